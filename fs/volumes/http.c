/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/http.h"

#include <microhttpd.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "fs/volumes/timed_call.h"

enum {
	CONNECTIONS_MAX = 1024,
	SILENCE_S = 10, /* then a connection is closed */
	BODY_MS = 10000,
	DRAIN_STEP_MS = 10,
};

struct exchange {
	enum volume_call call;
	uint64_t deadline_ms; /* of the body */
	struct buffer body;
	bool is_too_large;
	struct volume_request request;
	bool has_mounted;
};

static atomic_int connection_count;

/* Each connection has one request. If the server closed an idle connection just when
 * Docker used it again, that call would fail. */
static enum MHD_Result reply(struct MHD_Connection *connection, unsigned status,
			     json_t *answer)
{
	char *text = json_dumps(answer, JSON_COMPACT);
	struct MHD_Response *response;
	enum MHD_Result result;

	CHECK(text != nullptr);
	json_decref(answer);
	response = MHD_create_response_from_buffer(strlen(text), text,
						   MHD_RESPMEM_MUST_FREE);
	CHECK(response != nullptr);
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
				"application/vnd.docker.plugins.v1.2+json");
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

static enum MHD_Result refuse_size(struct MHD_Connection *connection)
{
	return reply(connection, MHD_HTTP_CONTENT_TOO_LARGE,
		     driver_error("the request has more than %d bytes",
				  VOLUME_REQUEST_BYTES));
}

/* The mode of the socket says the same, but somebody else may have made it. */
static bool is_trusted(struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(
		connection, MHD_CONNECTION_INFO_CONNECTION_FD);
	struct ucred peer;
	socklen_t size = sizeof peer;

	return getsockopt(info->connect_fd, SOL_SOCKET, SO_PEERCRED, &peer,
			  &size) == 0 &&
	       (peer.uid == 0 || peer.uid == geteuid());
}

static enum MHD_Result begin(struct MHD_Connection *connection,
			     const char *path, const char *method, void **state)
{
	const char *length = MHD_lookup_connection_value(
		connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_LENGTH);
	struct exchange e = {.deadline_ms = clock_ms() + BODY_MS};

	if (!is_trusted(connection)) {
		return reply(connection, MHD_HTTP_FORBIDDEN,
			     driver_error("only root may use this socket"));
	}
	if (!volume_call_find(path, &e.call)) {
		return reply(connection, MHD_HTTP_NOT_FOUND,
			     driver_error("there is no such call"));
	}
	if (strcmp(method, MHD_HTTP_METHOD_POST) != 0) {
		return reply(connection, MHD_HTTP_METHOD_NOT_ALLOWED,
			     driver_error("the method must be POST"));
	}
	if (length != nullptr &&
	    strtoull(length, nullptr, 10) > VOLUME_REQUEST_BYTES) {
		return refuse_size(connection);
	}
	*state = mem_copy(&e, sizeof e);
	return MHD_YES;
}

/* The library cannot reply in the middle of a body, so an excess is discarded. */
static enum MHD_Result receive(struct exchange *e, const char *data,
			       size_t size)
{
	e->is_too_large |= size > VOLUME_REQUEST_BYTES - e->body.size;
	if (!e->is_too_large) {
		buffer_append(&e->body, data, size);
	}
	return clock_ms() < e->deadline_ms ? MHD_YES : MHD_NO;
}

static enum MHD_Result finish(const struct plugin *p,
			      struct MHD_Connection *connection,
			      struct exchange *e)
{
	unsigned status = MHD_HTTP_BAD_REQUEST;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	json_t *answer;

	if (e->is_too_large) {
		return refuse_size(connection);
	}
	if (volume_request_parse(e->call, buffer_bytes(&e->body), &e->request,
				 &problem)) {
		answer = timed_call(p, &e->request);
		status = driver_is_error(answer)
				 ? MHD_HTTP_INTERNAL_SERVER_ERROR
				 : MHD_HTTP_OK;
		e->has_mounted =
			e->call == VOLUME_MOUNT && status == MHD_HTTP_OK;
	} else {
		answer = driver_error("%s", buffer_text(&problem));
	}
	return reply(connection, status, answer);
}

/* It is called for the header, for each part of the body, and at the end. */
static enum MHD_Result on_request(void *plugin,
				  struct MHD_Connection *connection,
				  const char *path, const char *method,
				  const char *, const char *data, size_t *size,
				  void **state)
{
	size_t part_size = *size;

	*size = 0;
	if (*state == nullptr) {
		return begin(connection, path, method, state);
	}
	return part_size > 0 ? receive(*state, data, part_size)
			     : finish(plugin, connection, *state);
}

/* A caller that has gone before the answer to its Mount sends no Unmount. On a Unix
 * socket, the write of that answer fails. */
static void on_completed(void *plugin, struct MHD_Connection *, void **state,
			 enum MHD_RequestTerminationCode code)
{
	struct exchange *e = *state;

	if (e == nullptr) {
		return;
	}
	if (e->has_mounted && code != MHD_REQUEST_TERMINATED_COMPLETED_OK) {
		e->request.call = VOLUME_UNMOUNT;
		json_decref(timed_call(plugin, &e->request));
		log_info("undid a mount whose caller has gone volume=%s",
			 e->request.name);
	}
	buffer_deinit(&e->body);
	mem_free(e);
	*state = nullptr;
}

static void on_connection(void *, struct MHD_Connection *, void **,
			  enum MHD_ConnectionNotificationCode code)
{
	connection_count += code == MHD_CONNECTION_NOTIFY_STARTED ? 1 : -1;
}

struct MHD_Daemon *http_start(struct plugin *p, int listener)
{
	return MHD_start_daemon(
		MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION |
			MHD_USE_ITC,
		0, nullptr, nullptr, on_request, p, MHD_OPTION_LISTEN_SOCKET,
		listener, MHD_OPTION_CONNECTION_LIMIT,
		(unsigned)CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
		(unsigned)SILENCE_S, MHD_OPTION_NOTIFY_COMPLETED, on_completed,
		p, MHD_OPTION_NOTIFY_CONNECTION, on_connection, nullptr,
		MHD_OPTION_END);
}

void http_drain(struct MHD_Daemon *server)
{
	uint64_t deadline_ms = clock_ms() + TIMED_CALL_CHANGE_MS;

	(void)MHD_quiesce_daemon(server);
	driver_stop_waiting();
	do {
		(void)poll(nullptr, 0, DRAIN_STEP_MS);
	} while (connection_count > 0 && clock_ms() < deadline_ms);
}
