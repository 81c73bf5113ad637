/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/command_call.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "fs/tree/journal/journal.h"
#include "kv/status/status.h"

/* --- Waiting -------------------------------------------------------------- */

enum call_progress call_wait(struct command_call *call, call_step next,
			     void (*interrupt)(struct command_call *call))
{
	call->next = next;
	call->interrupt = interrupt;
	return CALL_WAITS;
}

void call_wake(void *call)
{
	const struct call_env *env = ((struct command_call *)call)->env;

	env->wake(call);
}

void call_wake_with_text(void *call, int status, const char *text)
{
	struct command_call *woken = call;

	woken->status = status;
	buffer_reset(&woken->text);
	buffer_printf(&woken->text, "%s", text);
	call_wake(woken);
}

enum call_progress call_yield(struct command_call *call, call_step next)
{
	call_wake(call);
	return call_wait(call, next, nullptr);
}

/* No event concerns this path, so only the time ends the sleep. */
enum call_progress call_pause(struct command_call *call, uint32_t ms,
			      call_step next)
{
	struct fs_journal_span span = {};

	(void)fs_journal_span(kv_newest(call->kv), &span);
	call->watch = (struct waiting_watch){.path = "/.raftfs",
					     .next_event = span.next};
	call->sleep_ms = ms;
	call->next = next;
	return CALL_SLEEPS;
}

/* A fresh read that fell back is answered from the applied state, as by a mount.
 * `raftfsctl status` shows that. */
static void on_ready(void *context, int status, bool fell_back)
{
	struct command_call *call = context;

	call->fell_back = fell_back;
	call->status = status;
	call_wake(call);
}

static void interrupt_barrier(struct command_call *call)
{
	kv_barrier_interrupt(call->kv, call->number);
}

static enum call_progress end_barrier(struct command_call *call)
{
	return call->status == STATUS_NO_QUORUM && call_has_root(call)
		       ? call_await_leader(call, call->after_barrier)
		       : call->after_barrier(call);
}

enum call_progress call_barrier(struct command_call *call, enum kv_reads reads,
				call_step next)
{
	call->after_barrier = next;
	call->number = kv_barrier(call->kv, reads, on_ready, call);
	return call_wait(call, end_barrier, interrupt_barrier);
}

static void on_applied(void *context, int status, struct bytes result)
{
	struct command_call *call = context;

	call->status = status;
	if (status == 0 && fs_result_decode(result, &call->result) != 0) {
		call->status = STATUS_CORRUPT;
	}
	call_wake(call);
}

static void interrupt_proposal(struct command_call *call)
{
	kv_interrupt(call->kv, call->number);
}

static struct fs_origin origin_of(const struct command_call *call)
{
	struct fs_origin origin = {.uid = call->uid, .process = "raftfsctl"};
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);

	memcpy(origin.node, status->name, sizeof origin.node);
	return origin;
}

uint64_t call_send_proposal(struct command_call *call, const struct fs_op *op,
			    kv_done done, void *context)
{
	CLEANUP(buffer_deinit) struct buffer encoded = {};
	struct fs_op attributed = *op;

	if (call->origin.node[0] == '\0') {
		call->origin = origin_of(call);
	}
	attributed.origin = call->origin;
	attributed.caller_fence = call->fence;
	fs_op_encode(&attributed, &encoded);
	return kv_propose(call->kv, buffer_bytes(&encoded), call->deadline_ms,
			  done, context);
}

enum call_progress call_propose(struct command_call *call,
				const struct fs_op *op, call_step next)
{
	call->number = call_send_proposal(call, op, on_applied, call);
	return call_wait(call, next, interrupt_proposal);
}

static void on_empty_change(void *context, int status, struct bytes)
{
	if (status == 0) {
		on_ready(context, 0, false);
	} else {
		call_wake(context);
	}
}

/* The state is current when an empty change has been applied. That change is harmless
 * if it takes effect later. */
enum call_progress call_await_leader(struct command_call *call, call_step next)
{
	static const struct fs_op empty = {.kind = FS_OP_SETATTR,
					   .ino = FS_ROOT};

	if (clock_ms() >= kv_deadline(call->kv, call->deadline_ms)) {
		return next(call);
	}
	call->number = call_send_proposal(call, &empty, on_empty_change, call);
	return call_wait(call, next, interrupt_proposal);
}

void call_renew_deadline(struct command_call *call)
{
	call->deadline_ms = clock_ms() + call->env->config.timeout_ms;
}

/* --- Reading -------------------------------------------------------------- */

struct kv_reader *call_open_view(struct command_call *call)
{
	call_close_view(call);
	call->view = kv_view_open(call->kv);
	return &call->view->reader;
}

void call_close_view(struct command_call *call)
{
	if (call->view != nullptr) {
		kv_view_close(call->kv, call->view);
		call->view = nullptr;
	}
}

int call_resolve(struct command_call *call, struct kv_reader *r,
		 struct fs_attr *attr)
{
	int rc = scope_check(call->scope, r);

	return rc != 0 ? rc : fs_resolve(r, call->request.path, attr);
}

bool call_has_root(const struct command_call *call)
{
	struct fs_attr root;

	return fs_getattr(kv_newest(call->kv), FS_ROOT, &root) == 0;
}

bool call_crosses_link(const struct command_call *call, struct kv_reader *r)
{
	struct fs_attr attr;

	return fs_resolve(r, call->request.path, &attr) == -ELOOP;
}

struct kv_status *call_node_status(const struct command_call *call)
{
	struct kv_status *status = mem_zalloc(sizeof *status);

	kv_status(call->kv, status);
	return status;
}
