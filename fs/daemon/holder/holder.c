/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/holder.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "fs/control/hard_question.h"
#include "fs/control/holder_question.h"
#include "fs/daemon/holder/held_mount.h"
#include "fs/daemon/holder/holder_socket.h"
#include "fs/daemon/holder/presence.h"
#include "fs/daemon/holder/protocol.h"
#include "fs/daemon/holder/waiting_calls.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/mount/serve/takeover.h"

enum {
	CLIENTS_MAX = 8, /* that have not sent a request yet */
	TICK_MS = 1000,
	REPLACE_MS = 5000,
	CLAIM_MS = 30000, /* for the daemon that has started it */
	RETRY_MS = 20,
};

struct holder {
	const struct options *options;
	struct holder_role role;
	bool is_kept;
	bool unmounts;	     /* a mount that has ended */
	bool expects_nobody; /* after the present daemon */
	uint64_t alone_ms;   /* since when it has had no daemon */
	uint32_t timeout_ms; /* that of the last daemon */
	struct holder_socket socket;
	struct held_mount mount;
	struct waiting_calls *calls; /* nullptr: this process does not answer */
	/* These descriptors are -1 while there is none. */
	int probe;
	int presence;
	int daemon;
	int clients[CLIENTS_MAX];
	size_t next_client;
	uint64_t tick_ms;
	bool is_done;
	struct buffer failure; /* why it is done, if that is an error */
};

static void close_and_clear(int *fd)
{
	if (*fd >= 0) {
		close(*fd);
	}
	*fd = -1;
}

/* --- Answering the kernel ------------------------------------------------- */

/* Daemons that fail before they serve do not move the deadline. */
static void start_answering(struct holder *h)
{
	struct takeover_state_head *head;

	if (h->mount.state == nullptr || h->calls != nullptr) {
		return;
	}
	head = takeover_state_head(h->mount.state);
	if (head->unserved_ms == 0) {
		head->unserved_ms = clock_ms();
	}
	h->calls = waiting_calls_new(h->mount.state, h->mount.device,
				     h->timeout_ms);
}

static void stop_answering(struct holder *h)
{
	waiting_calls_free(h->calls);
	h->calls = nullptr;
}

static bool is_question(struct bytes request, const char *name)
{
	size_t pos =
		sizeof(struct fuse_in_header) + sizeof(struct fuse_getxattr_in);

	return request.size > pos + strlen(name) &&
	       kernel_request_header(request).opcode == FUSE_GETXATTR &&
	       memcmp(request.data + pos, name, strlen(name) + 1) == 0;
}

static void take_request(struct holder *h, struct bytes request)
{
	int answer;

	if (is_question(request, HOLDER_QUESTION)) {
		answer = h->daemon < 0 ? HOLDER_NODE_STOPPED
				       : HOLDER_NODE_STARTING;
	} else if (is_question(request, HARD_QUESTION)) {
		answer = waiting_calls_is_hard(h->calls, request)
				 ? HARD_CALLS_WAIT
				 : HARD_CALLS_FAIL;
	} else {
		waiting_calls_add(h->calls, request, clock_ms());
		return;
	}
	(void)kernel_request_reply(
		h->mount.device, kernel_request_header(request).unique, answer);
}

/* --- The mount ------------------------------------------------------------ */

static void read_probe(struct holder *h)
{
	char is_alive;

	if (h->probe < 0 || recv(h->probe, &is_alive, 1, MSG_DONTWAIT) != 0) {
		return;
	}
	close_and_clear(&h->probe);
	/* The probe may have been killed. */
	h->probe = held_mount_probe(h->options->mountpoint);
	if (h->probe < 0 &&
	    held_mount_make(&h->mount, h->options, &h->failure) != 0) {
		h->is_done = true;
	}
	start_answering(h);
}

/* Closing the device may not end the mount. systemd has that of a mount that is not kept. The last
 * daemon's raftfs-pages has that of a hard one, while it waits for a write-back (serve/leave.h). */
static void remove_mount(struct holder *h)
{
	if (h->mount.state != nullptr && h->daemon < 0 &&
	    (takeover_state_head(h->mount.state)->is_hard || !h->is_kept)) {
		takeover_abort(h->mount.state, h->mount.device);
	}
	if (h->unmounts) {
		held_mount_remove(&h->mount, h->options);
	}
	held_mount_close(&h->mount);
}

static void end_mount(struct holder *h)
{
	stop_answering(h);
	remove_mount(h);
	h->is_done = true;
}

static void check_mount(struct holder *h)
{
	if (h->mount.state == nullptr || !held_mount_has_ended(&h->mount)) {
		return;
	}
	log_info("the mount has ended");
	end_mount(h);
	if (h->daemon >= 0) {
		(void)holder_send(h->daemon, HOLDER_UNMOUNTED, "", nullptr);
	}
}

/* Is the mount not kept, and will no daemon continue it? */
static bool is_forsaken(const struct holder *h)
{
	if (h->is_kept || h->daemon >= 0) {
		return false;
	}
	if (h->mount.state == nullptr) {
		return clock_ms() >= h->alone_ms + CLAIM_MS;
	}
	return h->expects_nobody ||
	       clock_ms() >=
		       h->alone_ms + MAX(LIMIT_HARD_ABSENCE_MS, h->timeout_ms);
}

/* Exit, but leave the mount to the others that have it. */
static void leave(struct holder *h)
{
	stop_answering(h);
	held_mount_close(&h->mount);
	h->is_done = true;
}

/* --- Requests ------------------------------------------------------------- */

static void reply_done(const struct holder *h, int client)
{
	struct descriptors mount = held_mount_descriptors(&h->mount);

	(void)holder_send(client, HOLDER_DONE, HOLDER_KNOWS_HARD_MOUNTS,
			  &mount);
}

static int show_presence(struct holder *h, struct buffer *problem)
{
	close_and_clear(&h->presence);
	if (h->is_kept ||
	    (h->presence = presence_show(h->mount.state, h->options->holder)) >=
		    0) {
		return 0;
	}
	leave(h);
	return status_invalid(problem, "it cannot lock the takeover state");
}

/* Make sure that the holder has a mount, and that it is the daemon's. */
static int agree_on_mount(struct holder *h, struct holder_message *m,
			  struct buffer *problem)
{
	int rc;

	if (h->mount.state != nullptr) {
		return m->mount.count == 0 ||
				       held_mount_is(&h->mount, &m->mount)
			       ? 0
			       : status_invalid(problem,
						"it keeps another mount");
	}
	if (m->mount.count == 0) {
		buffer_printf(problem,
			      "raftfs is already mounted at %s; if another "
			      "holder keeps that mount, name it with --holder",
			      h->options->mountpoint);
		return STATUS_BUSY;
	}
	rc = held_mount_adopt(&h->mount, &m->mount, problem);
	if (rc == 0) {
		close_and_clear(&h->probe);
	}
	return rc != 0 ? rc : show_presence(h, problem);
}

static int on_claim(struct holder *h, int client, struct holder_message *m,
		    struct buffer *problem)
{
	unsigned long timeout_ms = strtoul(m->text, nullptr, 10);
	bool is_new = client != h->daemon;
	int rc;

	if (timeout_ms == 0 || timeout_ms > INT32_MAX) {
		return status_invalid(problem, "the timeout is malformed");
	}
	if (is_new && h->daemon >= 0) {
		buffer_printf(problem, "another daemon has its mount");
		return STATUS_BUSY;
	}
	rc = agree_on_mount(h, m, problem);
	if (rc != 0) {
		return rc;
	}
	h->daemon = client;
	if (m->letter == HOLDER_SERVE) {
		h->timeout_ms = (uint32_t)timeout_ms;
		stop_answering(h);
	} else if (is_new) {
		start_answering(h);
	}
	reply_done(h, client);
	return 0;
}

static int on_renew(struct holder *h, struct buffer *problem)
{
	stop_answering(h);
	if (held_mount_renew(&h->mount, h->options, &h->failure) != 0) {
		h->is_done = true;
		return status_invalid(problem, "%s", buffer_text(&h->failure));
	}
	if (show_presence(h, problem) != 0) {
		return STATUS_INVALID;
	}
	start_answering(h);
	reply_done(h, h->daemon);
	return 0;
}

/* Only the daemon knows whether it reads the device. So if there is one, the
 * next holder gets the mount from it. */
static int on_replace(struct holder *h, int client, struct buffer *problem)
{
	if (!h->role.is_stand_in) {
		return status_invalid(problem, "it is not a stand-in");
	}
	log_info("another holder replaces this one");
	stop_answering(h);
	if (h->daemon >= 0) {
		(void)holder_send(client, HOLDER_LEAVING, "", nullptr);
	} else {
		reply_done(h, client);
	}
	leave(h);
	return 0;
}

/* A guard starts its successor at once. systemd would have passed the mount on. */
static int on_evict(struct holder *h, int client, struct buffer *problem)
{
	if (h->daemon >= 0 || h->role.guard >= 0) {
		return status_invalid(problem, "its mount goes on");
	}
	end_mount(h);
	reply_done(h, client);
	return 0;
}

static int serve(struct holder *h, int client, struct holder_message *m,
		 struct buffer *problem)
{
	if (m->letter == HOLDER_CLAIM || m->letter == HOLDER_SERVE) {
		return on_claim(h, client, m, problem);
	}
	if (m->letter == HOLDER_REPLACE && client != h->daemon) {
		return on_replace(h, client, problem);
	}
	if (m->letter == HOLDER_RENEW && client == h->daemon) {
		return on_renew(h, problem);
	}
	if (m->letter == HOLDER_DISMISS && client == h->daemon) {
		log_info("the daemon needs this holder no longer");
		leave(h);
		reply_done(h, client);
		return 0;
	}
	if (m->letter == HOLDER_LAST && client == h->daemon) {
		h->expects_nobody = h->unmounts = true;
		reply_done(h, client);
		return 0;
	}
	if (m->letter == HOLDER_EVICT && !h->is_kept) {
		return on_evict(h, client, problem);
	}
	return status_invalid(problem, "it does not know this request");
}

/* Serve one request if there is one. Return what holder_receive() does. */
static int read_client(struct holder *h, int client)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct holder_message m;
	int received = holder_receive(client, &m);
	int rc = 0;

	if (received == 0 || received == STATUS_MALFORMED) {
		rc = serve(h, client, &m, &problem);
	}
	if (rc != 0) {
		(void)holder_send(client,
				  rc == STATUS_BUSY ? HOLDER_BUSY
						    : HOLDER_REFUSED,
				  buffer_text(&problem), nullptr);
	}
	descriptors_close(&m.mount);
	return received;
}

static void read_daemon(struct holder *h)
{
	if (h->daemon >= 0 && read_client(h, h->daemon) == STATUS_ENDED) {
		log_info("the daemon has gone");
		close_and_clear(&h->daemon);
		h->alone_ms = clock_ms();
		h->tick_ms = 0; /* the next one must find the socket */
		start_answering(h);
	}
}

/* A client has one request, unless that makes it the daemon. */
static void read_new_client(struct holder *h, int *client)
{
	check_mount(h);
	if (h->is_done || read_client(h, *client) == STATUS_PENDING) {
		return;
	}
	if (*client == h->daemon) {
		*client = -1;
	}
	close_and_clear(client);
}

/* Clients that stay silent give way to later ones. */
static void accept_client(struct holder *h)
{
	int fd = holder_socket_accept(&h->socket);

	if (fd >= 0) {
		int *place = &h->clients[h->next_client++ % CLIENTS_MAX];

		close_and_clear(place);
		*place = fd;
	}
}

/* --- The loop ------------------------------------------------------------- */

/* Without its socket, no daemon could ever take the mount over. */
static void check_socket(struct holder *h)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc;

	if (holder_socket_is_reachable(&h->socket)) {
		return;
	}
	holder_socket_close(&h->socket);
	rc = holder_socket_open(&h->socket, h->options->holder, &problem);
	if (rc == 0) {
		log_warn("the socket was removed, and has been made again");
	} else if (rc == STATUS_BUSY) {
		buffer_printf(&h->failure, "%s", buffer_text(&problem));
		leave(h);
	}
}

enum { STOP, GUARD, DEVICE, TABLE, PROBE, DAEMON, LISTENER, CLIENTS };

static void await_events(struct holder *h, int stop_fd, struct pollfd *wait)
{
	bool has_mount = h->mount.state != nullptr;
	uint64_t now_ms = clock_ms();
	uint64_t due_ms = h->tick_ms;

	if (h->calls != nullptr) {
		uint64_t next_ms = waiting_calls_expire(h->calls, now_ms);

		due_ms = MIN(due_ms, next_ms);
	}
	wait[STOP] = (struct pollfd){stop_fd, POLLIN, 0};
	wait[GUARD] = (struct pollfd){h->role.guard, 0, 0};
	/* While a daemon serves, each of its requests would wake the holder. */
	wait[DEVICE] = (struct pollfd){
		h->calls != nullptr ? h->mount.device : -1, POLLIN, 0};
	wait[TABLE] =
		(struct pollfd){has_mount ? h->mount.watch.fd : -1, POLLPRI, 0};
	wait[PROBE] = (struct pollfd){h->probe, POLLIN, 0};
	wait[DAEMON] = (struct pollfd){h->daemon, POLLIN, 0};
	wait[LISTENER] = (struct pollfd){h->socket.listener, POLLIN, 0};
	for (size_t i = 0; i < CLIENTS_MAX; i++) {
		wait[CLIENTS + i] = (struct pollfd){h->clients[i], POLLIN, 0};
	}
	(void)poll(wait, CLIENTS + CLIENTS_MAX,
		   due_ms > now_ms ? (int)(due_ms - now_ms) : 0);
}

/* The end of a daemon comes before the claim of the next. */
static void handle_events(struct holder *h, const struct pollfd *wait)
{
	if (wait[GUARD].revents != 0) {
		close_and_clear(&h->role.guard);
		h->expects_nobody = true;
	}
	if (wait[DEVICE].revents == POLLIN && !is_forsaken(h)) {
		take_request(h, waiting_calls_read(h->calls));
	}
	if (wait[TABLE].revents != 0 || (wait[DEVICE].revents & POLLERR) != 0) {
		check_mount(h);
	}
	if (wait[PROBE].revents != 0) {
		read_probe(h);
	}
	if (wait[DAEMON].revents != 0 && !h->is_done) {
		read_daemon(h);
	}
	for (size_t i = 0; i < CLIENTS_MAX; i++) {
		if (wait[CLIENTS + i].revents != 0) {
			read_new_client(h, &h->clients[i]);
		}
	}
	if (wait[LISTENER].revents != 0) {
		accept_client(h);
	}
	if (clock_ms() >= h->tick_ms && !h->is_done) {
		h->tick_ms = clock_ms() + TICK_MS;
		check_socket(h);
	}
	if (is_forsaken(h)) {
		end_mount(h);
	}
}

int holder_run(struct holder *h, int stop_fd, struct buffer *problem)
{
	struct pollfd wait[CLIENTS + CLIENTS_MAX] = {};

	while (!h->is_done && wait[STOP].revents == 0) {
		await_events(h, stop_fd, wait);
		handle_events(h, wait);
	}
	buffer_append_bytes(problem, buffer_bytes(&h->failure));
	return h->failure.size == 0 ? 0 : STATUS_IO;
}

/* --- Opening and closing -------------------------------------------------- */

/* Ask the holder at the socket to exit, and adopt what it sends. False: it
 * stays. */
static bool replace_stand_in(struct holder *h)
{
	struct pollfd reply = {.events = POLLIN};
	struct holder_message m = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (holder_socket_connect(h->options->holder, &reply.fd, &problem) ==
	    0) {
		if (holder_send(reply.fd, HOLDER_REPLACE, "", nullptr) &&
		    poll(&reply, 1, REPLACE_MS) > 0 &&
		    holder_receive(reply.fd, &m) == 0 && m.mount.count > 0 &&
		    h->mount.state == nullptr &&
		    held_mount_adopt(&h->mount, &m.mount, &problem) != 0) {
			log_error("%s", buffer_text(&problem));
		}
		close(reply.fd);
	}
	if (m.letter == HOLDER_LEAVING) { /* its daemon may read the device */
		held_mount_close(&h->mount);
	}
	descriptors_close(&m.mount);
	return m.letter != HOLDER_REFUSED;
}

static int open_socket(struct holder *h, struct buffer *problem)
{
	uint64_t until_ms = clock_ms() + REPLACE_MS;
	int rc = holder_socket_open(&h->socket, h->options->holder, problem);

	while (rc == STATUS_BUSY && !h->role.is_stand_in &&
	       clock_ms() < until_ms && replace_stand_in(h)) {
		(void)poll(nullptr, 0, RETRY_MS);
		buffer_reset(problem);
		rc = holder_socket_open(&h->socket, h->options->holder,
					problem);
	}
	return rc;
}

int holder_open(const struct options *o, struct holder_role role,
		struct holder **holder, struct buffer *problem)
{
	struct holder *h = mem_zalloc(sizeof *h);
	int rc;

	h->options = o;
	h->role = role;
	h->is_kept = !holder_socket_is_unkept(o->holder);
	h->expects_nobody = !role.has_restarter;
	h->unmounts = h->is_kept || role.auto_unmount;
	h->alone_ms = clock_ms();
	h->timeout_ms = o->timeout_ms;
	h->probe = h->presence = h->daemon = -1;
	for (size_t i = 0; i < CLIENTS_MAX; i++) {
		h->clients[i] = -1;
	}
	rc = open_socket(h, problem);
	if (rc == 0 && h->is_kept && h->mount.state == nullptr) {
		h->probe = held_mount_probe(o->mountpoint);
		rc = h->probe < 0 ? held_mount_make(&h->mount, o, problem) : 0;
	}
	if (rc != 0) {
		leave(h);
		holder_close(h);
		return rc;
	}
	start_answering(h);
	*holder = h;
	return 0;
}

/* The socket goes first, so that a client that sees the end finds its place
 * free. */
void holder_close(struct holder *h)
{
	stop_answering(h);
	if (h->daemon >= 0 || !h->is_kept) {
		held_mount_close(&h->mount);
	}
	if (h->daemon >= 0) {
		(void)holder_send(h->daemon, HOLDER_LEAVING, "", nullptr);
	}
	remove_mount(h);
	holder_socket_close(&h->socket);
	close_and_clear(&h->daemon);
	close_and_clear(&h->probe);
	close_and_clear(&h->presence);
	for (size_t i = 0; i < CLIENTS_MAX; i++) {
		close_and_clear(&h->clients[i]);
	}
	buffer_deinit(&h->failure);
	mem_free(h);
}
