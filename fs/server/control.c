/* SPDX-License-Identifier: Apache-2.0 */
/* control.c - the Unix socket: its connections, and the thread that serves
 * them.
 *
 *   CS1  Only the thread of the loop uses connections. It runs no step that may
 *        take long, so it answers `health` while other commands run. Other
 *        threads only put a notice into its queue, under the lock.
 *   CS2  A connection has at most one call. While it has one, no request is
 *        taken, unless the call wants the next one.
 *   CS3  A call that runs, waits or has proposals in flight outlives its
 *        connection, and keeps its place. Its answer is dropped then. So does one
 *        with CALL_GOES_ON, whose further steps run, too.
 *   CS4  The thread exits when the listener is closed, no call is left, and
 *        every connection is closed.
 *   CS5  Commands and watches each have a number of places, beyond which they are
 *        refused. There are more connections than places, and the loop closes
 *        idle ones to let a new one in. So `health` always gets through. Tunnels do
 *        not count as connections, and those of ordinary users get only half the places.
 *
 * A peer that sends anything other than frames with requests is disconnected,
 * and one line is logged. A connection without progress is closed after
 * IDLE_MS, so that a stuck peer does not keep a place and a view forever. */
#include "fs/server/control.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "base/frame.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/thread.h"
#include "base/workers.h"
#include "fs/control/message.h"
#include "fs/server/answer.h"
#include "fs/server/dispatch.h"
#include "fs/server/socket.h"
#include "fs/status/files.h"
#include "fs/status/local/holdings.h"

enum {
	SPARE_CONNECTIONS = 64, /* so that `health` always gets through (CS5) */
	COMMAND_THREADS = 3,
	IDLE_MS = 60000,
	CROWDED_IDLE_MS = 200, /* while a peer waits for a connection */
	SCAN_PAUSE_MS = 5,     /* so that one scan covers many changes */
	READ_BYTES = 65536,
};

struct connection;

enum call_phase {
	PHASE_ANSWERS, /* or it awaits the next request */
	PHASE_RUNS,    /* a step pool has it */
	PHASE_WAITS,
	PHASE_SLEEPS, /* it is in the set of watches */
};

/* A call, from its first request until it is freed. */
struct pending_call {
	struct control *control;
	struct command_call *call;
	struct connection *connection; /* nullptr: closed (CS3) */
	enum call_phase phase;
	bool has_place;	 /* it counts against the limit of its kind (CS5) */
	bool is_woken;	 /* before its step had returned */
	struct work job; /* its next step */
	enum call_progress progress; /* the result of that */
	LIST_ENTRY(pending_call) all;
};

struct connection {
	struct control *control;
	uv_pipe_t pipe;
	uv_timer_t idle;
	uv_write_t write;
	unsigned handles; /* open ones; at 0 the connection is freed */
	bool is_closing;
	bool is_silent; /* since on_crowded() last ran */
	struct buffer in;
	struct buffer out; /* the frame being sent */
	uint64_t received; /* frames */
	uint64_t sent;
	struct pending_call *pending_call; /* at most one (CS2) */
	bool more;			   /* another response follows `out` */
	pid_t pid;
	uint32_t uid;
	uint32_t gid;
	bool is_tunnel;
	struct visitor *visitor; /* of a tunnel, until its only call begins */
	LIST_ENTRY(connection) all;
};

/* What another thread tells the loop of a call, or of a new tunnel. */
struct notice {
	struct pending_call *pending;
	enum notice_kind { NOTICE_STEPPED, NOTICE_WOKEN, NOTICE_TUNNEL } kind;
	int fd;
	struct visitor *visitor;
	STAILQ_ENTRY(notice) next;
};
STAILQ_HEAD(notices, notice);

struct control {
	struct call_env env;
	struct fs_census census;
	char *socket;
	int directory; /* the open directory of the socket */
	uv_loop_t loop;
	uv_pipe_t listener;
	uv_async_t wake;
	pthread_t thread;
	/* Watches have their own, so that they and the other commands do not
	 * delay each other. */
	struct workers command_pool, watch_pool;
	bool is_stopping; /* the loop has seen it */

	LIST_HEAD(, connection) connections;
	size_t connection_count, connection_count_max;
	uv_timer_t crowded; /* runs while a peer waits to be accepted */
	LIST_HEAD(, pending_call) pending_calls;
	char received[READ_BYTES];

	struct watch_set watches;
	uv_timer_t scan;
	uint64_t scanned_ms;	  /* uv_now() after the last scan */
	atomic_bool wants_change; /* the next change must wake the loop */

	pthread_mutex_t lock; /* protects what follows */
	struct notices notices;
	bool is_stop_requested;
};

static void accept_peer(struct control *control);
static void accept_tunnel(struct control *control, int fd,
			  struct visitor *visitor);
static void receive(struct connection *c);
static void run_step(struct pending_call *pending);

/* --- Places (CS5) --------------------------------------------------------- */

static enum call_lane lane_of(const struct command_call *call)
{
	return call->command != nullptr ? call->command->lane : CALL_AT_ONCE;
}

static enum holding holding_of(const struct command_call *call)
{
	return lane_of(call) == CALL_WATCH ? HOLDING_WATCHES : HOLDING_COMMANDS;
}

static void divide_places(struct control *control, size_t descriptors)
{
	size_t spare = MIN(SPARE_CONNECTIONS, descriptors / 8);
	size_t commands = MIN(LIMIT_COMMANDS, descriptors / 4);
	size_t watches = MIN(LIMIT_WATCHES, descriptors - commands - spare);
	size_t tunnels = MIN(LIMIT_TUNNELS, descriptors / 8);

	holding_set_limits(HOLDING_COMMANDS,
			   (struct holding_limits){.max = commands});
	holding_set_limits(HOLDING_WATCHES,
			   (struct holding_limits){.max = watches});
	holding_set_limits(HOLDING_TUNNELS,
			   (struct holding_limits){tunnels, tunnels / 2 + 1,
						   8});
	control->connection_count_max = spare + commands + watches;
}

/* False: the refusal is filled in. */
static bool admit(struct pending_call *pending)
{
	struct command_call *call = pending->call;
	bool is_watch = lane_of(call) == CALL_WATCH;
	struct holding_use use = holding_use(holding_of(call));
	unsigned long long max = use.limits.max;

	if (lane_of(call) == CALL_AT_ONCE) {
		return true;
	}
	pending->has_place =
		(scope_is_admin(call->scope) || use.total < max / 2) &&
		holding_take(holding_of(call), call->uid, 1);
	if (pending->has_place) {
		return true;
	}
	answer_refuse(call, EAGAIN,
		      "the daemon already serves its maximum of %llu %s; %s",
		      scope_is_admin(call->scope) ? max : max / 2,
		      is_watch ? "watches" : "commands",
		      max < (is_watch ? LIMIT_WATCHES : LIMIT_COMMANDS)
			      ? "end some, or raise its limit of open files"
			      : "end some, or try again later");
	return false;
}

/* --- Closing -------------------------------------------------------------- */

static enum call_hangup hangup_of(const struct command_call *call)
{
	return call->command != nullptr ? call->command->hangup : CALL_ENDS;
}

/* Free the call, or have it wait for its proposals first (CS3). */
static void end_call(struct pending_call *pending)
{
	if (dispatch_lingers(pending->call)) {
		pending->connection = nullptr;
		pending->phase = PHASE_WAITS;
		pending->progress = CALL_WAITS;
		pending->is_woken = false;
		return;
	}
	if (pending->has_place) {
		holding_release(holding_of(pending->call), pending->call->uid,
				1);
	}
	LIST_REMOVE(pending, all);
	dispatch_free(pending->call);
	mem_free(pending);
}

static void on_handle_closed(uv_handle_t *handle)
{
	struct connection *c = handle->data;
	struct control *control = c->control;

	if (--c->handles > 0) {
		return;
	}
	LIST_REMOVE(c, all);
	control->connection_count -= !c->is_tunnel;
	visitor_free(c->visitor);
	buffer_deinit(&c->in);
	buffer_deinit(&c->out);
	mem_free(c);
	if (uv_is_active((uv_handle_t *)&control->crowded) &&
	    control->connection_count < control->connection_count_max) {
		CHECK(uv_timer_stop(&control->crowded) == 0);
		accept_peer(control);
	}
}

/* The call has no connection, and neither runs nor waits. */
static void continue_alone(struct pending_call *pending)
{
	if (hangup_of(pending->call) == CALL_GOES_ON &&
	    pending->call->next != nullptr && pending->has_place &&
	    !pending->control->is_stopping) {
		run_step(pending);
	} else {
		end_call(pending);
	}
}

static void abandon(struct pending_call *pending)
{
	pending->connection = nullptr;
	if (pending->phase == PHASE_SLEEPS) {
		watch_set_remove(&pending->control->watches,
				 &pending->call->watch);
	}
	if (pending->phase != PHASE_RUNS && pending->phase != PHASE_WAITS) {
		continue_alone(pending);
	}
}

static void connection_close(struct connection *c)
{
	if (c->is_closing) {
		return;
	}
	c->is_closing = true;
	if (c->pending_call) {
		abandon(c->pending_call);
		c->pending_call = nullptr;
	}
	uv_close((uv_handle_t *)&c->pipe, on_handle_closed);
	uv_close((uv_handle_t *)&c->idle, on_handle_closed);
}

static void on_idle(uv_timer_t *timer)
{
	connection_close(timer->data);
}

static void refuse(struct connection *c, const char *reason)
{
	if (!c->is_tunnel) { /* or any user could fill the log */
		log_warn("control: closed a connection: %s", reason);
	}
	connection_close(c);
}

/* Start or stop the idle timer. It runs only while the peer is to act. */
static void watch_idle(struct connection *c, bool on)
{
	int rc = on ? uv_timer_start(&c->idle, on_idle, IDLE_MS, 0)
		    : uv_timer_stop(&c->idle);

	CHECK(rc == 0);
}

/* While stopping, close all connections and interrupt all calls. The loop ends
 * after the last call (CS4). */
static void end_when_done(struct control *control)
{
	struct connection *c;
	struct pending_call *pending;

	LIST_FOREACH (c, &control->connections, all) {
		connection_close(c);
	}
	LIST_FOREACH (pending, &control->pending_calls, all) {
		if (pending->phase == PHASE_WAITS) {
			dispatch_interrupt(pending->call);
		}
	}
	if (LIST_EMPTY(&control->pending_calls) &&
	    !uv_is_closing((uv_handle_t *)&control->wake)) {
		uv_close((uv_handle_t *)&control->wake, nullptr);
	}
}

/* --- Responses ------------------------------------------------------------ */

static void on_written(uv_write_t *request, int status)
{
	struct connection *c = request->data;

	if (c->is_closing) {
		return;
	}
	if (status != 0) {
		connection_close(c); /* the peer has closed it: no error */
		return;
	}
	watch_idle(c, true);
	if (c->more) {
		run_step(c->pending_call);
		return;
	}
	if (!c->pending_call->call->wants_request) {
		end_call(c->pending_call);
		c->pending_call = nullptr;
	} else if (c->pending_call->call->is_lasting) {
		watch_idle(c, false);
	}
	receive(c);
}

static void respond(struct connection *c,
		    const struct message_response *response)
{
	uv_buf_t piece;

	buffer_reset(&c->out);
	message_encode_response(response, c->sent++, &c->out);
	c->more = response->more;
	c->write.data = c;
	piece = uv_buf_init((char *)c->out.data, (unsigned)c->out.size);
	watch_idle(c, true);
	if (uv_write(&c->write, (uv_stream_t *)&c->pipe, &piece, 1,
		     on_written) != 0) {
		connection_close(c);
	}
}

static void on_alloc(uv_handle_t *handle, size_t, uv_buf_t *piece)
{
	struct connection *c = handle->data;

	*piece = uv_buf_init(c->control->received, READ_BYTES);
}

/* --- Watches that sleep --------------------------------------------------- */

static void on_scan(uv_timer_t *timer);

static void scan_soon(struct control *control)
{
	uint64_t due_ms = control->scanned_ms + SCAN_PAUSE_MS;
	uint64_t now_ms = uv_now(&control->loop);

	if (control->watches.count > 0 &&
	    !uv_is_active((uv_handle_t *)&control->scan)) {
		CHECK(uv_timer_start(&control->scan, on_scan,
				     due_ms > now_ms ? due_ms - now_ms : 0,
				     0) == 0);
	}
}

static void wake_watch(struct waiting_watch *watch)
{
	struct pending_call *pending =
		CONTAINER_OF(watch, struct command_call, watch)->owner;

	uv_read_stop((uv_stream_t *)&pending->connection->pipe);
	run_step(pending);
}

/* A scan is short, and the newest events are in memory. */
static void on_scan(uv_timer_t *timer)
{
	struct control *control = timer->data;
	struct kv *kv = control->env.config.kv;
	struct kv_view *view;
	bool has_more;

	control->wants_change = true; /* before the view, so none is missed */
	view = kv_view_open(kv);
	has_more = watch_set_scan(&control->watches, &view->reader, wake_watch);
	kv_view_close(kv, view);
	uv_update_time(&control->loop);
	control->scanned_ms = uv_now(&control->loop);
	if (has_more) { /* with 0, libuv would not poll in between */
		CHECK(uv_timer_start(timer, on_scan, 1, 0) == 0);
	}
}

/* The applier calls this, so its cost must not depend on the watches. */
static void on_notification(void *context, uint64_t, struct bytes)
{
	struct control *control = context;

	if (atomic_exchange(&control->wants_change, false)) {
		CHECK(uv_async_send(&control->wake) == 0);
	}
}

static void end_sleep(struct connection *c)
{
	struct waiting_watch *watch = &c->pending_call->call->watch;

	watch_set_remove(&c->control->watches, watch);
	wake_watch(watch);
}

static void on_slept(uv_timer_t *timer)
{
	end_sleep(timer->data);
}

/* A peer that has left must not keep its place. One that sends its next request
 * gets the answer to this one first. */
static void on_read_asleep(uv_stream_t *stream, ssize_t size,
			   const uv_buf_t *piece)
{
	struct connection *c = stream->data;

	if (size < 0) {
		connection_close(c);
	} else if (size > 0) {
		buffer_append(&c->in, piece->base, (size_t)size);
		end_sleep(c);
	}
}

static void begin_sleep(struct pending_call *pending)
{
	struct connection *c = pending->connection;
	struct command_call *call = pending->call;

	if (c->in.size > 0) {
		run_step(pending);
		return;
	}
	pending->phase = PHASE_SLEEPS;
	watch_set_add(&c->control->watches, &call->watch);
	scan_soon(c->control);
	if (call->sleep_ms != 0) {
		CHECK(uv_timer_start(&c->idle, on_slept, call->sleep_ms, 0) ==
		      0);
	}
	if (uv_read_start((uv_stream_t *)&c->pipe, on_alloc, on_read_asleep) !=
	    0) {
		connection_close(c);
	}
}

/* --- Steps ---------------------------------------------------------------- */

/* Any thread. The signal is sent under the lock, so that the loop cannot end
 * before it. */
static void post(struct control *control, struct notice what)
{
	struct notice *notice = mem_copy(&what, sizeof what);

	pthread_mutex_lock(&control->lock);
	STAILQ_INSERT_TAIL(&control->notices, notice, next);
	CHECK(uv_async_send(&control->wake) == 0);
	pthread_mutex_unlock(&control->lock);
}

static void tell_loop(struct pending_call *pending, enum notice_kind kind)
{
	post(pending->control,
	     (struct notice){.pending = pending, .kind = kind});
}

void control_serve_tunnel(void *control, int fd, struct visitor *visitor)
{
	post(control, (struct notice){.kind = NOTICE_TUNNEL,
				      .fd = fd,
				      .visitor = visitor});
}

static void wake_call(struct command_call *call)
{
	tell_loop(call->owner, NOTICE_WOKEN);
}

static void step(struct work *job)
{
	struct pending_call *pending =
		CONTAINER_OF(job, struct pending_call, job);

	pending->progress = dispatch_step(pending->call);
	tell_loop(pending, NOTICE_STEPPED);
}

static void run_step(struct pending_call *pending)
{
	struct control *control = pending->control;
	enum call_lane lane = lane_of(pending->call);

	pending->phase = PHASE_RUNS;
	pending->is_woken = false;
	pending->job.run = step;
	if (pending->connection != nullptr) {
		watch_idle(pending->connection, false);
	}
	if (lane == CALL_AT_ONCE) {
		step(&pending->job);
	} else {
		workers_submit(lane == CALL_WATCH ? &control->watch_pool
						  : &control->command_pool,
			       &pending->job);
	}
}

static void on_read_waiting(uv_stream_t *stream, ssize_t size,
			    const uv_buf_t *piece)
{
	struct connection *c = stream->data;

	if (size != 0) {
		dispatch_interrupt(c->pending_call->call);
		uv_read_stop(stream);
	}
	if (size < 0) {
		connection_close(c);
	} else if (size > 0) {
		buffer_append(&c->in, piece->base, (size_t)size);
	}
}

static void begin_wait(struct pending_call *pending)
{
	struct connection *c = pending->connection;

	pending->phase = PHASE_WAITS;
	if (hangup_of(pending->call) == CALL_CANCELS &&
	    (c == nullptr || c->in.size > 0 ||
	     uv_read_start((uv_stream_t *)&c->pipe, on_alloc,
			   on_read_waiting) != 0)) {
		dispatch_interrupt(pending->call);
	}
}

/* The step has returned, and the call may have been woken. */
static void continue_call(struct pending_call *pending)
{
	if (pending->progress == CALL_WAITS && !pending->is_woken) {
		begin_wait(pending);
	} else if (pending->connection == nullptr) {
		continue_alone(pending);
	} else if (pending->progress == CALL_WAITS) {
		uv_read_stop((uv_stream_t *)&pending->connection->pipe);
		run_step(pending);
	} else if (pending->progress == CALL_SLEEPS) {
		begin_sleep(pending);
	} else {
		pending->phase = PHASE_ANSWERS;
		respond(pending->connection, &pending->call->response);
	}
}

static void begin_stop(struct control *control)
{
	control->is_stopping = true;
	uv_close((uv_handle_t *)&control->listener, nullptr);
	uv_close((uv_handle_t *)&control->crowded, nullptr);
	uv_close((uv_handle_t *)&control->scan, nullptr);
	end_when_done(control);
}

static void on_wake(uv_async_t *async)
{
	struct control *control = async->data;
	struct notices notices = STAILQ_HEAD_INITIALIZER(notices);
	struct notice *notice;
	bool is_stop_requested;

	pthread_mutex_lock(&control->lock);
	STAILQ_CONCAT(&notices, &control->notices);
	is_stop_requested = control->is_stop_requested;
	pthread_mutex_unlock(&control->lock);

	if (is_stop_requested && !control->is_stopping) {
		begin_stop(control);
	}
	while ((notice = STAILQ_FIRST(&notices)) != nullptr) {
		struct pending_call *pending = notice->pending;

		if (notice->kind == NOTICE_TUNNEL) {
			accept_tunnel(control, notice->fd, notice->visitor);
		} else {
			pending->is_woken |= notice->kind == NOTICE_WOKEN;
			if (notice->kind == NOTICE_STEPPED ||
			    pending->phase == PHASE_WAITS) {
				continue_call(pending);
			}
		}
		STAILQ_REMOVE_HEAD(&notices, next);
		mem_free(notice);
	}
	if (control->is_stopping) {
		end_when_done(control);
	} else if (!control->wants_change) {
		scan_soon(control);
	}
}

/* --- Connections ---------------------------------------------------------- */

static bool has_hung_up(const struct connection *c)
{
	struct pollfd peer = {};

	return uv_fileno((const uv_handle_t *)&c->pipe, &peer.fd) != 0 ||
	       (poll(&peer, 1, 0) > 0 && (peer.revents & POLLHUP) != 0);
}

/* This is done when the request arrives, because the process may be killed and its
 * run may end before the command proposes anything. False: the peer has left, so that
 * may have happened already, as while this daemon was frozen. */
static bool find_fence(const struct connection *c, struct command_call *call)
{
	const struct control_config *config = &call->env->config;

	if (config->find_fence == nullptr || lane_of(call) != CALL_COMMAND) {
		return true;
	}
	config->find_fence(config->callers, c->pid, c->uid, &call->fence);
	return !has_hung_up(c);
}

static void begin_call(struct connection *c,
		       const struct message_request *request)
{
	struct pending_call *pending = mem_zalloc(sizeof *pending);

	pending->control = c->control;
	pending->connection = c;
	pending->call = dispatch_new(&c->control->env, request, c->uid, c->gid);
	pending->call->owner = pending;
	pending->call->pid = c->pid;
	pending->call->scope = c->is_tunnel ? scope_new(c->visitor) : nullptr;
	c->visitor = nullptr;
	LIST_INSERT_HEAD(&c->control->pending_calls, pending, all);
	c->pending_call = pending;
	if (!find_fence(c, pending->call)) {
		connection_close(c);
	} else if (admit(pending)) {
		run_step(pending);
	} else {
		respond(c, &pending->call->response);
	}
}

static void on_request(struct connection *c, struct bytes body)
{
	CLEANUP(mem_release) struct message_request *request =
		mem_alloc(sizeof *request);

	if (message_decode_request(body, request) != 0) {
		refuse(c, "not a request");
	} else if (c->pending_call != nullptr) {
		dispatch_take_request(c->pending_call->call, request);
		run_step(c->pending_call);
	} else if (c->is_tunnel && c->visitor == nullptr) {
		refuse(c, "a tunnel has only one command");
	} else {
		begin_call(c, request);
	}
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *piece)
{
	struct connection *c = stream->data;

	if (size < 0) {
		connection_close(c); /* end of file, or the peer was killed */
	} else if (size > 0) {
		c->is_silent = false;
		buffer_append(&c->in, piece->base, (size_t)size);
		receive(c);
	}
}

/* Carry out the next request in the buffer, or read more. */
static void receive(struct connection *c)
{
	struct frame frame;
	size_t used;
	int rc = frame_parse(buffer_bytes(&c->in), c->received, &frame, &used);

	if (rc == STATUS_SHORT &&
	    used <= FRAME_HEADER_BYTES + MESSAGE_REQUEST_BYTES) {
		rc = uv_read_start((uv_stream_t *)&c->pipe, on_alloc, on_read);
		CHECK(rc == 0 || rc == UV_EALREADY);
		return;
	}
	if (rc != 0 || frame.kind != MESSAGE_REQUEST) {
		refuse(c, "not a frame of this protocol");
		return;
	}
	uv_read_stop((uv_stream_t *)&c->pipe);
	c->received++;
	on_request(c, frame.body);
	/* The call has its own copy; keep what follows the frame. */
	memmove(c->in.data, c->in.data + used, c->in.size - used);
	c->in.size -= used;
}

static bool is_peer_allowed(struct connection *c)
{
	struct ucred peer;
	socklen_t size = sizeof peer;
	uv_os_fd_t fd;

	if (uv_fileno((uv_handle_t *)&c->pipe, &fd) != 0 ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
		return false;
	}
	c->pid = peer.pid;
	c->uid = peer.uid;
	c->gid = peer.gid;
	return peer.uid == 0 || peer.uid == geteuid();
}

static struct connection *connection_new(struct control *control)
{
	struct connection *c = mem_zalloc(sizeof *c);

	c->control = control;
	c->handles = 2;
	CHECK(uv_pipe_init(&control->loop, &c->pipe, 0) == 0);
	CHECK(uv_timer_init(&control->loop, &c->idle) == 0);
	c->pipe.data = c;
	c->idle.data = c;
	LIST_INSERT_HEAD(&control->connections, c, all);
	return c;
}

static void accept_tunnel(struct control *control, int fd,
			  struct visitor *visitor)
{
	struct connection *c = connection_new(control);

	c->is_tunnel = true;
	c->visitor = visitor;
	c->pid = visitor->process;
	c->uid = visitor->uid;
	c->gid = visitor->gid;
	CHECK(uv_pipe_open(&c->pipe, fd) == 0);
	watch_idle(c, true);
	receive(c);
}

static void accept_peer(struct control *control)
{
	uv_stream_t *listener = (uv_stream_t *)&control->listener;
	struct connection *c = connection_new(control);

	control->connection_count++;
	if (uv_accept(listener, (uv_stream_t *)&c->pipe) != 0) {
		connection_close(c);
	} else if (!is_peer_allowed(c)) {
		refuse(c, "neither root nor the owner");
	} else {
		watch_idle(c, true);
		receive(c);
	}
}

/* Close the connections that have no place and have been silent since the last
 * call. */
static void on_crowded(uv_timer_t *timer)
{
	struct control *control = timer->data;
	struct connection *c;

	LIST_FOREACH (c, &control->connections, all) {
		if (c->is_silent && !c->is_tunnel &&
		    (c->pending_call == nullptr ||
		     !c->pending_call->has_place)) {
			connection_close(c);
		}
		c->is_silent = true;
	}
}

/* Until the peer is accepted, libuv leaves further ones in the backlog. */
static void on_connection(uv_stream_t *listener, int status)
{
	struct control *control = listener->data;

	if (status != 0) {
		log_warn("control: accept: %s", uv_strerror(status));
	} else if (control->connection_count < control->connection_count_max) {
		accept_peer(control);
	} else {
		CHECK(uv_timer_start(&control->crowded, on_crowded,
				     CROWDED_IDLE_MS, CROWDED_IDLE_MS) == 0);
	}
}

/* --- Start and stop ------------------------------------------------------- */

/* The thread has all signals blocked, so a peer that closes its connection causes
 * no SIGPIPE. */
static void *serve(void *context)
{
	struct control *control = context;

	uv_run(&control->loop, UV_RUN_DEFAULT);
	return nullptr;
}

static void control_free(struct control *control)
{
	workers_stop(&control->command_pool);
	workers_stop(&control->watch_pool);
	watch_set_deinit(&control->watches);
	CHECK(uv_loop_close(&control->loop) == 0);
	pthread_mutex_destroy(&control->lock);
	fs_census_reset(&control->census);
	mem_free(control->socket);
	mem_free(control);
}

static struct control *control_new(const struct control_config *config)
{
	struct control *control = mem_zalloc(sizeof *control);

	control->env = (struct call_env){.config = *config,
					 .wake = wake_call,
					 .census = &control->census};
	control->socket = mem_strdup(config->socket);
	control->env.config.socket = control->socket;
	LIST_INIT(&control->connections);
	LIST_INIT(&control->pending_calls);
	STAILQ_INIT(&control->notices);
	CHECK(pthread_mutex_init(&control->lock, nullptr) == 0);
	CHECK(uv_loop_init(&control->loop) == 0);
	CHECK(uv_pipe_init(&control->loop, &control->listener, 0) == 0);
	CHECK(uv_async_init(&control->loop, &control->wake, on_wake) == 0);
	CHECK(uv_timer_init(&control->loop, &control->crowded) == 0);
	CHECK(uv_timer_init(&control->loop, &control->scan) == 0);
	control->listener.data = control;
	control->wake.data = control;
	control->crowded.data = control;
	control->scan.data = control;
	divide_places(control, config->descriptors_max != 0
				       ? config->descriptors_max
				       : SIZE_MAX);
	workers_start(&control->command_pool, "raftfs-command",
		      COMMAND_THREADS);
	workers_start(&control->watch_pool, "raftfs-watch", 1);
	return control;
}

/* Set the content of `.raftfs/socket`. The path is made absolute, because a
 * reader may have another working directory. */
static void publish(const char *path)
{
	char *whole = realpath(path, nullptr);

	status_set_socket(whole ? whole : path);
	free(whole);
}

int control_start(const struct control_config *config, struct control **result,
		  struct buffer *problem)
{
	struct control *control;
	int fd = -1;
	int directory = -1;
	int rc = socket_bind(config->socket, &fd, &directory, problem);

	if (rc != 0) {
		return rc;
	}
	control = control_new(config);
	control->directory = directory;
	CHECK(uv_pipe_open(&control->listener, fd) == 0);
	rc = uv_listen((uv_stream_t *)&control->listener, SOMAXCONN,
		       on_connection);
	if (rc == 0) {
		rc = -thread_try_start(&control->thread, "raftfs-control",
				       serve, control);
	}
	if (rc != 0) {
		errno = -rc;
		rc = socket_fail(problem, config->socket, "listen");
		begin_stop(control);
		uv_run(&control->loop, UV_RUN_DEFAULT);
		socket_remove(control->socket, directory);
		control_free(control);
		return rc;
	}
	kv_watch(config->kv, on_notification, control);
	publish(control->socket);
	*result = control;
	return 0;
}

void control_stop(struct control *control)
{
	kv_unwatch(control->env.config.kv, on_notification, control);
	pthread_mutex_lock(&control->lock);
	control->is_stop_requested = true;
	CHECK(uv_async_send(&control->wake) == 0);
	pthread_mutex_unlock(&control->lock);
	CHECK(pthread_join(control->thread, nullptr) == 0);
	status_set_socket("");
	socket_remove(control->socket, control->directory);
	control_free(control);
}
