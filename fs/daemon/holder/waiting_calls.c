/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/waiting_calls.h"

#include <errno.h>
#include <linux/fuse.h>
#include <sys/param.h>

#include "base/mem.h"
#include "fs/mount/request.h"
#include "fs/mount/takeover/absence.h"
#include "fs/mount/takeover/kernel_request.h"

/* The request itself is in the takeover state. */
struct call {
	struct pending pending;
	uint64_t due_ms;
	int error;
	bool is_inherited; /* a daemon may have begun to serve it */
};

struct waiting_calls {
	struct takeover_state *state;
	struct absence *absence;
	uint64_t deadline_ms;
	uint64_t next_due_ms;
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

static struct call call_of(const struct waiting_calls *w, struct pending p,
			   uint32_t opcode)
{
	if (opcode == FUSE_RELEASE || opcode == FUSE_RELEASEDIR ||
	    opcode == FUSE_DESTROY) {
		return (struct call){.pending = p};
	}
	return (struct call){.pending = p,
			     .due_ms = w->deadline_ms,
			     .error = absence_error(opcode)};
}

static void enqueue(struct waiting_calls *w, const struct call *call)
{
	buffer_append(&w->calls, call, sizeof *call);
	w->next_due_ms = MIN(w->next_due_ms, call->due_ms);
}

struct waiting_calls *waiting_calls_new(struct takeover_state *state,
					int device, uint64_t deadline_ms)
{
	struct waiting_calls *w = mem_zalloc(sizeof *w);
	struct pending *left;
	size_t count;

	w->state = state;
	w->absence = absence_begin(state, device);
	w->deadline_ms = deadline_ms;
	w->next_due_ms = UINT64_MAX;
	left = absence_unanswered(w->absence, &count);
	for (size_t i = 0; i < count; i++) {
		struct call call = call_of(w, left[i], left[i].record->opcode);

		call.is_inherited = true;
		enqueue(w, &call);
	}
	mem_free(left);
	return w;
}

void waiting_calls_free(struct waiting_calls *w)
{
	if (w != NULL) {
		absence_end(w->absence);
		buffer_deinit(&w->calls);
		mem_free(w);
	}
}

/* EINTR says that nothing has happened, which is not known of an inherited
 * request. A FLUSH that fails costs the session its locks, so it waits on. */
static void interrupt(struct waiting_calls *w, struct bytes request,
		      uint64_t now_ms)
{
	struct fuse_interrupt_in in;

	if (!kernel_request_arguments(request, &in, sizeof in)) {
		return;
	}
	for (size_t i = call_count(w); i-- > 0;) {
		struct call *call = call_at(w, i);

		if (call->pending.unique == in.unique && call->error != 0 &&
		    call->pending.record->opcode != FUSE_FLUSH) {
			call->due_ms = MIN(call->due_ms, now_ms + SIGNAL_MS);
			call->error = call->is_inherited ? call->error : EINTR;
			w->next_due_ms = MIN(w->next_due_ms, call->due_ms);
			return;
		}
	}
}

static void begin(struct waiting_calls *w, struct bytes request,
		  uint32_t opcode, uint64_t now_ms)
{
	struct call call = call_of(w, pending_begin(w->state, request), opcode);

	if (call.pending.record == NULL || call.due_ms <= now_ms) {
		absence_answer(w->absence, call.pending, request, call.error);
	} else {
		enqueue(w, &call);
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
		begin(w, request, header.opcode, now_ms);
	}
}

uint64_t waiting_calls_expire(struct waiting_calls *w, uint64_t now_ms)
{
	struct buffer all = w->calls;
	struct buffer request = {0};

	if (now_ms < w->next_due_ms) {
		return w->next_due_ms;
	}
	w->calls = (struct buffer){0};
	w->next_due_ms = UINT64_MAX;
	for (size_t pos = 0; pos < all.size; pos += sizeof(struct call)) {
		const struct call *call = (const void *)(all.data + pos);

		if (call->due_ms > now_ms) {
			enqueue(w, call);
			continue;
		}
		takeover_state_attachment(w->state, TAKEOVER_STATE_REQUESTS,
					  call->pending.slot, &request);
		absence_answer(w->absence, call->pending,
			       buffer_bytes(&request), call->error);
	}
	buffer_deinit(&request);
	buffer_deinit(&all);
	return w->next_due_ms;
}
