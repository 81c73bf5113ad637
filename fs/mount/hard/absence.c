/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/hard/absence.h"

#include <errno.h>
#include <linux/fuse.h>
#include <uthash.h>

#include "base/log.h"
#include "base/mem.h"
#include "fs/mount/handle/database_memory.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/kubelet.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/tree/lock/lock.h"

enum { KEPT_FLUSHES_MAX = 1 << 16 };

static_assert(sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in) <=
		      TAKEOVER_STATE_KEPT_BYTES,
	      "the arguments of a WRITE are kept");

/* A handle of which a WRITE is kept (AB2). */
struct refused_handle {
	uint64_t key; /* twice its id, plus 1 for a write-back */
	UT_hash_handle hh;
};

struct absence {
	struct takeover_state *state;
	int device;
	struct refused_handle *refused; /* uthash by key */
	/* By slot: a daemon may have begun to serve the request (AB3). */
	bool is_inherited[TAKEOVER_STATE_REQUESTS_MAX + 1];
};

int absence_error(uint32_t opcode, pid_t thread)
{
	return opcode == FUSE_LOOKUP ? ENOMEM
				     : kubelet_error(opcode, thread, ETIMEDOUT);
}

/* Only a holder can fail the call of process 1 and let the others wait. */
bool absence_lets_wait(struct absence_watch *w, uint64_t now_ms)
{
	const struct takeover_state_head *head = takeover_state_head(w->state);

	return head->is_hard &&
	       now_ms < head->unserved_ms + LIMIT_HARD_ABSENCE_MS &&
	       !caller_init_is_stuck(&w->init_since_ms, w->timeout_ms) &&
	       (head->holder[0] != '\0' || !caller_awaits_reply(1));
}

/* --- Answers -------------------------------------------------------------- */

/* Return whether the request is the first failed WRITE of its kind through its
 * handle. */
static bool add_refused(struct absence *a, struct bytes request)
{
	struct refused_handle *found;
	struct fuse_write_in in;
	bool is_write_back = kernel_request_is_write_back(request, &in);
	uint64_t key;

	if (!is_write_back && !kernel_request_is_direct_write(request, &in)) {
		return false;
	}
	key = 2 * in.fh + is_write_back;
	HASH_FIND(hh, a->refused, &key, sizeof key, found);
	if (found != nullptr) {
		return false;
	}
	found = mem_zalloc(sizeof *found);
	found->key = key;
	HASH_ADD(hh, a->refused, key, sizeof key, found);
	return true;
}

static bool keep(struct absence *a, struct bytes request)
{
	if (!takeover_state_keep(a->state, request)) {
		log_warn("cannot keep a request for the next daemon, so a file "
			 "may stay open: %s",
			 strerror(errno));
		return false;
	}
	return true;
}

static bool is_inherited(const struct absence *a, struct pending p)
{
	return p.record != nullptr && a->is_inherited[p.slot];
}

/* Does this failure leave locks in the session that no program will free? See AB4. */
static bool costs_session(const struct absence *a, struct pending p,
			  struct bytes request)
{
	struct fuse_write_in in;

	switch (kernel_request_header(request).opcode) {
	case FUSE_FLUSH:
		return true;
	case FUSE_SETLK:
	case FUSE_SETLKW:
		return is_inherited(a, p) || kernel_request_is_unlock(request);
	case FUSE_WRITE:
		return !kernel_request_is_direct_write(request, &in);
	default:
		return false;
	}
}

/* AB5. The lock of flock(2) ends with its handle. A record lock that the last daemon
 * has asked for could be granted after the FLUSH, so the next daemon withdraws the request. */
static bool spare_session(struct absence *a, struct bytes request,
			  bool will_close)
{

	switch (kernel_request_header(request).opcode) {
	case FUSE_FLUSH:
		return takeover_state_head(a->state)->kept_count <
			       KEPT_FLUSHES_MAX &&
		       takeover_state_keep(a->state, request);
	case FUSE_SETLK:
	case FUSE_SETLKW:
		return will_close;
	case FUSE_WRITE:
		return true;
	default:
		return false;
	}
}

static void record_failure(struct absence *a, struct pending p,
			   struct bytes request, bool will_close)
{
	struct takeover_state_head *head = takeover_state_head(a->state);
	bool is_known = !add_refused(a, request) || keep(a, request);

	head->has_failed_requests = true;
	if (costs_session(a, p, request) &&
	    !(is_known && spare_session(a, request, will_close))) {
		head->must_end_session = true;
	}
}

/* AB6. Return whether the request is answered. */
static bool keep_memory(struct absence *a, struct pending p,
			struct bytes request)
{
	size_t pos =
		sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in);
	struct fuse_write_in in;

	if (!kernel_request_is_write_back(request, &in) ||
	    request.size != pos + in.size ||
	    !database_memory_write_recorded(
		    a->state, kernel_request_header(request).nodeid, in.offset,
		    bytes_of(request.data + pos, in.size))) {
		return false;
	}
	(void)kernel_request_reply_written(a->device, p.unique, in.size);
	return true;
}

/* After a failed unlock, SQLite would trust its cache. So that one is reported as done (AB7). */
static bool is_unlock_of_sqlite(struct bytes request)
{
	struct fuse_lk_in in;

	return kernel_request_is_unlock(request) &&
	       kernel_request_arguments(request, &in, sizeof in) &&
	       in.lk.start >= FS_LOCK_LOCAL_FIRST &&
	       in.lk.end < FS_LOCK_NODE_BYTE;
}

void absence_answer(struct absence *a, struct pending p, struct bytes request,
		    int error, bool will_close)
{
	uint32_t opcode = kernel_request_header(request).opcode;
	bool is_release = opcode == FUSE_RELEASE || opcode == FUSE_RELEASEDIR;
	bool is_served = is_release || keep_memory(a, p, request);

	if (is_release) {
		(void)keep(a, request);
	} else if (!is_served && error != 0) {
		record_failure(a, p, request, will_close);
	}
	if (is_release || !is_served) {
		(void)kernel_request_reply(
			a->device, p.unique,
			is_unlock_of_sqlite(request) ? 0 : error);
	}
	if (is_inherited(a, p) && !is_served) {
		p.record->replays = PENDING_FAILED;
		return;
	}
	if (p.record != nullptr) {
		a->is_inherited[p.slot] = false;
	}
	pending_end(a->state, &p);
}

struct pending *absence_unanswered(const struct absence *a, size_t *count)
{
	struct pending *all = pending_list(a->state, count);
	size_t waiting = 0;

	for (size_t i = 0; i < *count; i++) {
		if (pending_needs_reply(all[i].record)) {
			all[waiting++] = all[i];
		}
	}
	*count = waiting;
	return all;
}

/* --- Life cycle ----------------------------------------------------------- */

struct absence *absence_begin(struct takeover_state *state, int device)
{
	struct absence *a = mem_zalloc(sizeof *a);
	CLEANUP(buffer_deinit) struct buffer request = {};
	uint32_t slot = 0;

	a->state = state;
	a->device = device;
	takeover_state_reload(state);
	kernel_requests_reconcile(state, device);
	while (takeover_state_next(state, TAKEOVER_STATE_REQUESTS, &slot) !=
	       nullptr) {
		a->is_inherited[slot] = true;
	}
	for (uint64_t i = 0; takeover_state_kept(state, i, &request); i++) {
		(void)add_refused(a, buffer_bytes(&request));
	}
	return a;
}

void absence_end(struct absence *a)
{
	struct refused_handle *each = a->refused;

	HASH_CLEAR(hh, a->refused);
	while (each != nullptr) {
		struct refused_handle *next = each->hh.next;

		mem_free(each);
		each = next;
	}
	mem_free(a);
}
