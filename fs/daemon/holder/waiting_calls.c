/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/waiting_calls.h"

#include <errno.h>
#include <linux/fuse.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/daemon/holder/mount_facts.h"
#include "fs/mount/handle/handle.h"
#include "fs/mount/hard/absence.h"
#include "fs/mount/hard/soft_callers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/request.h"
#include "fs/mount/saved/kernel_request.h"

enum { HARD_POLL_MS = 100, MAPPERS_POLL_MS = 1000, READ_US = 20000 };

/* The request itself is in the takeover state. */
struct call {
	struct pending pending;
	uint64_t due_ms;
	int error;
	bool is_inherited; /* a daemon may have begun to serve it */
	/* These are set only on a hard mount. */
	bool is_hard; /* it may outlast due_ms */
	bool will_close; /* its caller is about to close the file (absence.h, AB5) */
	bool may_be_killed;
	uint64_t mapped_ino; /* of a write-back; otherwise 0 */
	pid_t caller;	     /* 0: it is hidden */
};

struct waiting_calls {
	struct takeover_state *state;
	int device;
	struct absence *absence;
	struct absence_watch watch;
	bool has_foreign_pids;
	uint64_t deadline_ms;
	uint64_t next_due_ms;
	uint64_t mappers_due_ms;
	struct buffer calls; /* at most TAKEOVER_STATE_REQUESTS_MAX */
};

static struct call *call_at(const struct waiting_calls *w, size_t i)
{
	return (struct call *)(void *)w->calls.data + i;
}

static size_t call_count(const struct waiting_calls *w)
{
	return w->calls.size / sizeof(struct call);
}

static pid_t thread_of(const struct waiting_calls *w,
		       struct fuse_in_header header)
{
	return w->has_foreign_pids ? 0 : (pid_t)header.pid;
}

/* The close of a program that is already exiting may bring no INTERRUPT. */
static void examine_caller(const struct waiting_calls *w, struct call *call,
			   struct bytes request)
{
	struct fuse_in_header header = kernel_request_header(request);
	pid_t thread = thread_of(w, header);
	struct fuse_write_in in;
	char name[32];

	caller_name(thread, name, sizeof name);
	call->caller = name[0] != '\0' ? thread : 0;
	call->will_close = soft_callers_has_name(name);
	call->is_hard = !call->will_close && caller_process(call->caller) != 1;
	call->may_be_killed = header.opcode == FUSE_FLUSH;
	if (header.opcode == FUSE_WRITE &&
	    !kernel_request_is_direct_write(request, &in)) {
		/* Whoever has caused it, a write-back has the stores of others. */
		call->mapped_ino = header.nodeid;
		call->will_close = false;
		call->is_hard = true;
	}
}

static struct call call_of(const struct waiting_calls *w, struct pending p,
			   struct bytes request)
{
	struct fuse_in_header header = kernel_request_header(request);
	struct call call = {.pending = p};

	if (header.opcode == FUSE_RELEASE || header.opcode == FUSE_RELEASEDIR ||
	    header.opcode == FUSE_DESTROY) {
		return call;
	}
	call.due_ms = w->deadline_ms;
	call.error = absence_error(header.opcode, thread_of(w, header));
	if (takeover_state_head(w->state)->is_hard) {
		examine_caller(w, &call, request);
	}
	return call;
}

bool waiting_calls_is_hard(const struct waiting_calls *w, struct bytes request)
{
	return call_of(w, (struct pending){}, request).is_hard;
}

static void enqueue(struct waiting_calls *w, const struct call *call,
		    uint64_t now_ms)
{
	buffer_append(&w->calls, call, sizeof *call);
	w->next_due_ms =
		MIN(w->next_due_ms,
		    call->is_hard ? now_ms + HARD_POLL_MS : call->due_ms);
}

static void on_alarm(int)
{
	/* The signal only has to interrupt a read(2). */
}

static void catch_alarm(void)
{
	struct sigaction action = {.sa_handler = on_alarm};

	sigemptyset(&action.sa_mask);
	sigaddset(&action.sa_mask, SIGALRM);
	sigaction(SIGALRM, &action, nullptr); /* no SA_RESTART */
	pthread_sigmask(SIG_UNBLOCK, &action.sa_mask, nullptr);
}

struct waiting_calls *waiting_calls_new(struct takeover_state *state,
					int device, uint32_t timeout_ms)
{
	const struct takeover_state_head *head = takeover_state_head(state);
	struct waiting_calls *w = mem_zalloc(sizeof *w);
	CLEANUP(buffer_deinit) struct buffer request = {};
	struct pending *left;
	size_t count;

	catch_alarm();
	w->state = state;
	w->device = device;
	w->absence = absence_begin(state, device);
	w->watch = (struct absence_watch){state, timeout_ms, 0};
	w->has_foreign_pids = mount_facts_have_other_pids(head);
	w->deadline_ms = head->unserved_ms + timeout_ms;
	w->next_due_ms = UINT64_MAX;
	left = absence_unanswered(w->absence, &count);
	for (size_t i = 0; i < count; i++) {
		struct call call;

		takeover_state_attachment(state, TAKEOVER_STATE_REQUESTS,
					  left[i].slot, &request);
		call = call_of(w, left[i], buffer_bytes(&request));
		call.is_inherited = true;
		enqueue(w, &call, 0);
	}
	mem_free(left);
	return w;
}

void waiting_calls_free(struct waiting_calls *w)
{
	if (w != nullptr) {
		absence_end(w->absence);
		buffer_deinit(&w->calls);
		mem_free(w);
	}
}

/* The read blocks if the caller was killed after poll(2), so a timer ends it.
 * O_NONBLOCK would also change the descriptor of the daemon. If this process is
 * killed, the next daemon finds the request in the inbox. */
struct bytes waiting_calls_read(const struct waiting_calls *w)
{
	static const struct itimerval on = {{0, READ_US}, {0, READ_US}}, off;
	void *inbox = takeover_state_inbox(w->state, 0);
	ssize_t size;

	(void)setitimer(ITIMER_REAL, &on, nullptr);
	size = read(w->device, inbox, TAKEOVER_STATE_INBOX_BYTES);
	(void)setitimer(ITIMER_REAL, &off, nullptr);
	return bytes_of(inbox, size > 0 ? (size_t)size : 0);
}

/* EINTR says that nothing has happened, which is not known of an inherited
 * request. On a soft mount, a FLUSH waits on, because its deadline is near. */
static void on_signal(struct call *call, uint64_t now_ms)
{
	if (call->is_hard && call->caller != 0) {
		call->may_be_killed = true;
	} else if (call->is_hard || call->will_close ||
		   call->pending.record->opcode != FUSE_FLUSH) {
		call->due_ms = MIN(call->is_hard ? UINT64_MAX : call->due_ms,
				   now_ms + SIGNAL_MS);
		call->error = call->is_inherited ? call->error : EINTR;
		call->is_hard = false;
	}
}

static void interrupt(struct waiting_calls *w, struct bytes request,
		      uint64_t now_ms)
{
	struct fuse_interrupt_in in;

	if (!kernel_request_arguments(request, &in, sizeof in)) {
		return;
	}
	for (size_t i = call_count(w); i-- > 0;) {
		struct call *call = call_at(w, i);

		if (call->pending.unique == in.unique && call->error != 0) {
			on_signal(call, now_ms);
			w->next_due_ms = MIN(w->next_due_ms, call->due_ms);
			return;
		}
	}
}

static void begin(struct waiting_calls *w, struct bytes request,
		  uint64_t now_ms)
{
	struct call call =
		call_of(w, pending_begin(w->state, request), request);

	if (call.pending.record == nullptr ||
	    (call.due_ms <= now_ms &&
	     !(call.is_hard && absence_lets_wait(&w->watch, now_ms)))) {
		absence_answer(w->absence, call.pending, request, call.error,
			       call.will_close);
	} else {
		enqueue(w, &call, now_ms);
	}
}

void waiting_calls_add(struct waiting_calls *w, struct bytes request,
		       uint64_t now_ms)
{
	struct fuse_in_header header;

	if (request.size < sizeof header) {
		return;
	}
	memcpy(&header, request.data, sizeof header);
	switch (header.opcode) {
	case FUSE_FORGET: /* no daemon inherits the counts of lookups */
	case FUSE_BATCH_FORGET:
	case FUSE_NOTIFY_REPLY:
		break;
	case FUSE_INTERRUPT:
		interrupt(w, request, now_ms);
		break;
	default:
		begin(w, request, now_ms);
	}
}

/* A program cannot exit before the pages of its maps are written back. */
static bool has_killed_mapper(const struct waiting_calls *w, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer processes = {};
	bool has = false;
	pid_t process;

	handles_list_recorded_mappers(w->state, ino, &processes);
	for (size_t pos = 0; pos < processes.size && !has;
	     pos += sizeof process) {
		memcpy(&process, processes.data + pos, sizeof process);
		has = caller_is_killed(process);
	}
	return has;
}

/* The kernel reports only the first signal, but a later one may kill the caller. */
static bool holds_up_exit(const struct waiting_calls *w, struct call *call,
			  uint64_t now_ms)
{
	if (call->may_be_killed && caller_is_killed(call->caller)) {
		call->will_close = true;
		return true;
	}
	return call->mapped_ino != 0 && call->due_ms <= now_ms &&
	       w->mappers_due_ms <= now_ms &&
	       has_killed_mapper(w, call->mapped_ino);
}

uint64_t waiting_calls_expire(struct waiting_calls *w, uint64_t now_ms)
{
	struct buffer all = w->calls;
	CLEANUP(buffer_deinit) struct buffer request = {};
	bool lets_wait;

	if (now_ms < w->next_due_ms) {
		return w->next_due_ms;
	}
	lets_wait = absence_lets_wait(&w->watch, now_ms);
	w->calls = (struct buffer){};
	w->next_due_ms = UINT64_MAX;
	for (size_t pos = 0; pos < all.size; pos += sizeof(struct call)) {
		struct call *call = (void *)(all.data + pos);

		if ((call->due_ms > now_ms || (call->is_hard && lets_wait)) &&
		    !holds_up_exit(w, call, now_ms)) {
			enqueue(w, call, now_ms);
			continue;
		}
		takeover_state_attachment(w->state, TAKEOVER_STATE_REQUESTS,
					  call->pending.slot, &request);
		absence_answer(w->absence, call->pending,
			       buffer_bytes(&request), call->error,
			       call->will_close);
	}
	if (w->mappers_due_ms <= now_ms) {
		w->mappers_due_ms = now_ms + MAPPERS_POLL_MS;
	}
	buffer_deinit(&all);
	return w->next_due_ms;
}
