/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/client.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/frame.h"
#include "base/mem.h"
#include "base/status.h"
#include "fs/control/tunnel.h"

enum { READ_BYTES = 65536, ROOM_PAUSE_MS = 20 };

struct client {
	int fd;
	bool is_tunnel;
	int silence_ms; /* of a tunnel */
	struct sockaddr_un address;
	struct buffer in; /* the previous frame ends at `used` */
	size_t used;
	uint64_t sent; /* frames */
	uint64_t received;
};

int client_open(const char *socket_path, unsigned silence_s,
		struct client **client)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct timeval silence = {.tv_sec = (time_t)silence_s};
	int fd;
	int rc;

	if (strlen(socket_path) >= sizeof address.sun_path) {
		return -ENAMETOOLONG;
	}
	memcpy(address.sun_path, socket_path, strlen(socket_path));
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0) {
		return -errno;
	}
	/* The send timeout also limits connect(), which blocks if the daemon is
	 * stopped and its backlog is full. */
	if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof silence) !=
		    0 ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence) !=
		    0 ||
	    connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
		rc = errno == EAGAIN ? -ETIMEDOUT : -errno;
		close(fd);
		return rc;
	}
	*client = mem_zalloc(sizeof **client);
	(*client)->fd = fd;
	(*client)->address = address;
	return 0;
}

struct client *client_of_tunnel(int fd, unsigned silence_s)
{
	struct client *client = mem_zalloc(sizeof *client);

	client->fd = fd;
	client->is_tunnel = true;
	client->silence_ms = (int)silence_s * 1000;
	return client;
}

void client_close(struct client *client)
{
	close(client->fd);
	buffer_deinit(&client->in);
	mem_free(client);
}

/* --- Tunnels, as send(2) and recv(2) with a timeout ----------------------- */

/* A mount without a daemon has other errors, but they all mean that the tunnel is gone. */
static int tunnel_call(const struct client *client, unsigned long number,
		       void *argument)
{
	if (ioctl(client->fd, number, argument) == 0) {
		return 0;
	}
	if (errno != EAGAIN && errno != EINTR && errno != ENOBUFS) {
		errno = ECONNRESET;
	}
	return -1;
}

static int tunnel_wait(const struct client *client, int timeout_ms, bool sends)
{
	return tunnel_call(client, TUNNEL_WAIT,
			   &(struct tunnel_wait){timeout_ms, sends});
}

static ssize_t tunnel_send(const struct client *client, const void *data,
			   size_t size)
{
	struct tunnel_part part = {
		.size = (uint32_t)MIN(size, sizeof part.data)};
	int rc, waited_ms = 0;

	memcpy(part.data, data, part.size);
	while ((rc = tunnel_call(client, TUNNEL_SEND, &part)) != 0 &&
	       errno == ENOBUFS && waited_ms < client->silence_ms) {
		(void)poll(nullptr, 0, ROOM_PAUSE_MS);
		waited_ms += ROOM_PAUSE_MS;
	}
	if (rc != 0) {
		return -1;
	}
	return part.size > 0 ? (ssize_t)part.size
			     : tunnel_wait(client, client->silence_ms, true);
}

static ssize_t tunnel_receive(const struct client *client, void *data)
{
	struct tunnel_part part;
	int rc;

	static_assert(sizeof part.data <= READ_BYTES);
	while ((rc = tunnel_call(client, TUNNEL_RECEIVE, &part)) == 0 &&
	       part.size == 0 &&
	       (rc = tunnel_wait(client, client->silence_ms, false)) == 0) {
	}
	if (rc != 0) {
		return -1;
	}
	memcpy(data, part.data, part.size);
	return part.size;
}

/* --- Frames --------------------------------------------------------------- */

/* EPIPE: the daemon has closed the connection while a request was sent. */
static int errno_of_peer(int error)
{
	if (error == EAGAIN || error == EWOULDBLOCK) {
		return -ETIMEDOUT;
	}
	return error == EPIPE ? -ECONNRESET : -error;
}

int client_send(struct client *client, const struct message_request *request)
{
	CLEANUP(buffer_deinit) struct buffer out = {};
	size_t at = 0;
	int rc = 0;

	message_encode_request(request, client->sent++, &out);
	while (at < out.size) {
		ssize_t sent = client->is_tunnel
				       ? tunnel_send(client, out.data + at,
						     out.size - at)
				       : send(client->fd, out.data + at,
					      out.size - at, MSG_NOSIGNAL);

		if (sent >= 0) {
			at += (size_t)sent;
		} else if (errno != EINTR) {
			rc = errno_of_peer(errno);
			break;
		}
	}
	return rc;
}

/* Append what the daemon sends next. */
static int read_more(struct client *client)
{
	uint8_t *place = buffer_reserve(&client->in, READ_BYTES);
	ssize_t size;

	do {
		size = client->is_tunnel
			       ? tunnel_receive(client, place)
			       : recv(client->fd, place, READ_BYTES, 0);
	} while (size < 0 && errno == EINTR);
	if (size < 0) {
		return errno_of_peer(errno);
	}
	buffer_grow(&client->in, (size_t)size);
	return size > 0 ? 0 : -ECONNRESET;
}

int client_receive(struct client *client, struct message_response *response)
{
	struct frame frame;
	size_t used;
	int rc;

	if (client->used > 0) {
		client->in.size -= client->used;
		memmove(client->in.data, client->in.data + client->used,
			client->in.size);
		client->used = 0;
	}
	for (;;) {
		rc = frame_parse(buffer_bytes(&client->in), client->received,
				 &frame, &used);
		if (rc != STATUS_SHORT ||
		    used > FRAME_HEADER_BYTES + MESSAGE_RESPONSE_BYTES) {
			break;
		}
		rc = read_more(client);
		if (rc != 0) {
			return rc;
		}
	}
	if (rc != 0 || frame.kind != MESSAGE_RESPONSE ||
	    message_decode_response(frame.body, response) != 0) {
		return -EPROTO;
	}
	client->received++;
	client->used = used;
	return 0;
}

bool client_wait(const struct client *client, int timeout_ms)
{
	struct pollfd in = {.fd = client->fd, .events = POLLIN};

	if (client->in.size > client->used) {
		return true;
	}
	return client->is_tunnel
		       ? tunnel_wait(client, timeout_ms, false) == 0 ||
				 errno == ECONNRESET
		       : poll(&in, 1, timeout_ms) > 0;
}

int client_fd(const struct client *client)
{
	return client->is_tunnel ? -1 : client->fd;
}

const char *client_socket(const struct client *client)
{
	return client->address.sun_path;
}

int client_exchange(struct client *client,
		    const struct message_request *request,
		    struct message_response *response, struct buffer *out)
{
	int rc = client_send(client, request);
	bool has_more = true;

	while (rc == 0 && has_more) {
		rc = client_receive(client, response);
		has_more = out != nullptr && response->more &&
			   response->error == 0;
		if (rc == 0 && out != nullptr) {
			buffer_append_bytes(out, response->data);
		}
	}
	return rc;
}

int client_ask(const char *socket, unsigned silence_s,
	       const struct message_request *request,
	       struct message_response *response, struct buffer *out)
{
	struct client *client = nullptr;
	int rc = client_open(socket, silence_s, &client);

	if (client == nullptr) {
		return rc;
	}
	rc = client_exchange(client, request, response, out);
	client_close(client);
	return rc;
}

int client_fetch(const char *socket, unsigned silence_s, const char *command,
		 struct buffer *out)
{
	struct message_request request = {.json = true};
	struct message_response response = {};
	int rc;

	(void)snprintf(request.command, sizeof request.command, "%s", command);
	rc = client_ask(socket, silence_s, &request, &response, out);
	return rc != 0 ? rc : -response.error;
}
