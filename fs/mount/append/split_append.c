/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/append/split_append.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>

#include "fs/mount/append/write_place.h"
#include "fs/mount/kernel/kernel_format.h"

enum {
	PAGES_MIN = 256, /* of a piece that the kernel has cut */
	FULL_BYTES = (PAGES_MIN - 1) * PAGE_BYTES,
	STALL_MS = 2000,
	TURN_MS =
		200, /* for which a node may begin one unfinished call after another */
	GUESSES_MAX = 64, /* in a row; more are a stream of calls */
	GUESS_PAUSE_MS = STALL_MS / 2 / GUESSES_MAX, /* counts as one of them */
	WRONG_GUESS_MS = 60000,
	ARRIVAL_MS = 250, /* for the next piece of an asynchronous call */
};

static struct append_state *lock_state(const struct request *r)
{
	pthread_mutex_lock(&r->mount->handles.lock);
	return &r->handle->inode->appends;
}

static void unlock_state(const struct request *r)
{
	pthread_mutex_unlock(&r->mount->handles.lock);
}

static struct append_state state_of(const struct request *r)
{
	struct append_state s = *lock_state(r);

	unlock_state(r);
	return s;
}

static uint32_t writer_of(const struct request *r)
{
	pid_t thread = fuse_req_ctx(r->req)->pid;

	return thread != 0 ? (uint32_t)thread : (uint32_t)r->handle->id;
}

static bool may_continue(const struct request *r, const struct append_call *c)
{
	return c->rest != APPEND_REST_NONE && c->rest != APPEND_REST_WRITTEN &&
	       c->writer == writer_of(r) && c->next == r->offset;
}

/* Has the next piece of an asynchronous call arrived? */
static bool has_successor(const struct request *r)
{
	bool has = lock_state(r)->piece_count > 1 && r->size >= PAGES_MIN;

	unlock_state(r);
	return has;
}

/* --- The rest that is written already (SA1) ------------------------------- */

/* If the holder has failed a piece, the call was short, and the program writes the rest again. */
static bool repeats_rest(const struct request *r, const struct append_call *c)
{
	struct kv_view *view = kv_view_open(r->mount->kv);
	CLEANUP(buffer_deinit) struct buffer found = {};
	bool repeats =
		fs_read(&view->reader, r->ino, c->file_size - c->rest_bytes,
			r->size, &found, nullptr) == 0 &&
		bytes_equal(buffer_bytes(&found), r->op.data);

	kv_view_close(r->mount->kv, view);
	return repeats;
}

/* The kernel has learned the size of the whole call, so a new call has another offset. */
bool split_append_is_written(struct request *r)
{
	struct append_call c = state_of(r).call;

	if (c.rest != APPEND_REST_WRITTEN || c.writer != writer_of(r)) {
		return false;
	}
	if (c.unique == r->pending.unique) {
		return true; /* the last daemon has counted it */
	}
	if (r->size > c.rest_bytes ||
	    (c.next != r->offset && !repeats_rest(r, &c))) {
		return false;
	}
	c.unique = r->pending.unique;
	c.next = r->offset + r->size;
	c.rest_bytes -= (uint32_t)r->size;
	lock_state(r)->call = c;
	append_state_save(&r->mount->handles, r->handle->inode);
	unlock_state(r);
	return true;
}

/* --- Guesses (SA4) -------------------------------------------------------- */

/* The files whose last guess was not confirmed. This outlives their descriptors, because a shell
 * opens the file for each append. The lock of the handles guards it. */
static struct guess {
	uint64_t ino, made_ms;
} guesses[64];

static struct guess *guess_of(const struct request *r)
{
	return &guesses[r->ino % COUNT_OF(guesses)];
}

/* A buffered stream flushes whole blocks, each in a call of its own. */
static bool seems_cut(struct bytes piece)
{
	return piece.size >= FULL_BYTES ||
	       (piece.size >= PAGES_MIN && piece.size % PAGE_BYTES != 0 &&
		piece.data[piece.size - 1] != '\n' &&
		memchr(piece.data, '\n', piece.size) != nullptr &&
		memchr(piece.data, '\0', piece.size) == nullptr);
}

/* r continues a guess. The pieces of one call come without pauses. After a takeover, the length of
 * the pause is not known. */
static uint8_t count_guesses(const struct request *r,
			     const struct append_state *s)
{
	uint64_t pause_ms = s->replied_ms != 0 && r->arrived_ms > s->replied_ms
				    ? r->arrived_ms - s->replied_ms
				    : 0;

	return (uint8_t)MIN(s->call.guess_count + 1 + pause_ms / GUESS_PAUSE_MS,
			    GUESSES_MAX);
}

static enum append_rest guess(const struct request *r)
{
	bool seems = seems_cut(r->op.data);
	const struct append_state *s = lock_state(r);
	struct guess *last = guess_of(r);
	bool may =
		r->write.continues && s->call.rest == APPEND_REST_GUESSED
			? count_guesses(r, s) < GUESSES_MAX
			: last->ino != r->ino ||
				  clock_ms() >= last->made_ms + WRONG_GUESS_MS;

	if (seems && may) {
		*last = (struct guess){r->ino, clock_ms()};
	}
	unlock_state(r);
	return seems && may ? APPEND_REST_GUESSED : APPEND_REST_UNKNOWN;
}

/* --- Waiting -------------------------------------------------------------- */

static void poll_soon(struct request *r, void (*run)(struct work *work))
{
	r->work.run = run;
	workers_submit_soon(&r->mount->common.workers, &r->work);
}

/* A node that began its next call at once would always come before those that wait (SA2). */
static int await_turn(struct request *r)
{
	struct append_state *s = lock_state(r);
	uint64_t now_ms = clock_ms();
	bool waits = now_ms < s->pause_end_ms && now_ms >= s->turn_ms + TURN_MS;

	if (now_ms >= s->pause_end_ms) {
		s->turn_ms = now_ms;
	}
	unlock_state(r);
	return waits ? stages_poll(r, workers_submit_soon) : 0;
}

static void await_finish(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);
	uint64_t now_ms = clock_ms();
	struct fs_tail tail;

	if (fs_tail(kv_newest(r->mount->kv), r->ino, &tail) != 0 ||
	    !tail.is_unfinished) {
		stages_resume(r, 0);
		return;
	}
	if (tail.version != r->write.awaited_version) {
		r->write.awaited_version = tail.version;
		r->write.awaited_ms = now_ms;
	}
	if (now_ms < r->write.awaited_ms + STALL_MS &&
	    now_ms < r->arrived_ms + r->mount->config.timeout_ms / 2) {
		poll_soon(r, await_finish);
		return;
	}
	r->op.flags &= ~(uint32_t)FS_YIELDS;
	stages_resume(r, 0);
}

static void abandoned(struct request *r, int)
{
	stages_resume(r, r->error);
}

int split_append_refused(struct request *r)
{
	struct fs_op finish = {.kind = FS_OP_SETATTR,
			       .flags = FS_AT_SIZE,
			       .ino = r->ino,
			       .size = r->op.size};

	r->error = r->result.error;
	if (r->error == EBUSY) {
		await_finish(&r->work);
		return STAGE_WAITS;
	}
	if (r->error != ECANCELED && r->write.continues) {
		request_propose(r, &finish, abandoned);
		return STAGE_WAITS;
	}
	if (r->error != ECANCELED || r->write.must_adjoin) {
		return r->error == ECANCELED ? EIO : r->error;
	}
	r->write.continues = false;
	r->op.flags = (r->op.flags & ~(uint32_t)FS_AT_SIZE) | FS_YIELDS;
	return 0;
}

/* --- Does more follow? ---------------------------------------------------- */

static int decide(struct request *r, enum append_rest rest)
{
	r->write.rest = rest;
	if (rest == APPEND_REST_GUESSED || rest == APPEND_REST_AWAITED) {
		r->op.flags |= FS_UNFINISHED;
	}
	return 0;
}

static int decide_by_rest(struct request *r, ssize_t rest_bytes)
{
	r->write.rest_bytes = (uint32_t)MAX(rest_bytes, 0);
	return decide(r, rest_bytes < 0		     ? guess(r)
			 : r->op.data.size > r->size ? APPEND_REST_WRITTEN
			 : rest_bytes > 0	     ? APPEND_REST_AWAITED
						     : APPEND_REST_NONE);
}

int split_append_await_turn(struct request *r)
{
	if (r->write.searches_call) {
		r->write.searches_call = false;
		(void)decide_by_rest(r, r->write.found_bytes);
	}
	return (r->op.flags & FS_UNFINISHED) != 0 && !r->write.continues
		       ? await_turn(r)
		       : 0;
}

/* The kernel sends the pieces of an asynchronous call without waiting for replies. Older kernels
 * do so only with O_DIRECT. */
static void await_successor(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);
	struct mount *m = r->mount;

	if (has_successor(r)) {
		stages_resume(r, decide(r, APPEND_REST_AWAITED));
	} else if (clock_ms() < r->write.awaited_ms + ARRIVAL_MS &&
		   mount_is_behind(m, clock_ms())) {
		poll_soon(r, await_successor);
	} else {
		bool is_sure =
			r->write.follows &&
			r->write.caller.way == CALLER_WRITES_ASYNCHRONOUSLY;

		stages_resume(r, decide(r, is_sure ? APPEND_REST_UNKNOWN
						   : guess(r)));
	}
}

/* Plain appends must not pay for a read of /proc. A piece that is exactly one line tears no line.
 * And one that is as long as the last write(2) here is taken for another such call, until a second
 * node has appended. */
static bool is_plain(const struct request *r, const struct append_state *s)
{
	const uint8_t *last = r->op.data.data + r->size - 1;

	return r->size < FULL_BYTES && !r->write.has_caller &&
	       (memchr(r->op.data.data, '\n', r->size) == last ||
		(r->size == s->plain_bytes && !r->handle->waits.is_shared_log));
}

static int examine(struct request *r, const struct append_state *s)
{
	const struct caller_write *caller = write_place_caller(r);
	bool is_visible = caller->way == CALLER_WRITES_SYNCHRONOUSLY;
	/* A buffer takes its whole pages, and parts of two more. */
	bool may_be_cut =
		caller->buffer_count > 0
			? 2 * caller->buffer_count + r->size / PAGE_BYTES >=
				  PAGES_MIN
			: caller->size > r->size;

	if (is_visible && !may_be_cut) {
		lock_state(r)->plain_bytes =
			caller->buffer_count > 0 ? 0 : r->size;
		unlock_state(r);
		return decide(r, APPEND_REST_NONE);
	}
	if (is_visible && !r->order.carries) {
		/* A page fault in the buffers would wait for a truncation that r carries. */
		r->write.may_gather =
			(s->slot != 0 ||
			 r->mount->config.takeover_state == nullptr) &&
			r->handle->inode->memory == nullptr;
		r->write.may_be_later = may_continue(r, &s->call);
		r->write.searches_call = true;
		return 0;
	}
	if (caller->way == CALLER_WRITES_ASYNCHRONOUSLY || r->write.follows ||
	    (r->fi.flags & O_DIRECT)) {
		r->write.awaited_ms = clock_ms();
		poll_soon(r, await_successor);
		return STAGE_WAITS;
	}
	return decide(r, has_successor(r) ? APPEND_REST_AWAITED : guess(r));
}

/* Any append of this node ends its unfinished call, and so need not wait for it. */
int split_append_prepare(struct request *r)
{
	struct append_state s = state_of(r);
	bool is_guess = s.call.rest == APPEND_REST_GUESSED;
	bool is_unfinished = is_guess || s.call.rest == APPEND_REST_AWAITED;

	if (kv_level(r->mount->kv) < FS_LEVEL_UNDO) {
		return decide(r, APPEND_REST_UNKNOWN);
	}
	request_keep_data(r);
	r->op.flags |= is_unfinished ? FS_AT_SIZE : FS_YIELDS;
	r->op.size = is_unfinished ? s.call.file_size : 0;
	r->write.continues = is_unfinished && may_continue(r, &s.call);
	r->write.must_adjoin =
		r->write.continues &&
		(!is_guess || count_guesses(r, &s) < GUESSES_MAX);
	if (r->write.continues && s.call.rest_bytes > 0) {
		return decide_by_rest(
			r, MAX(s.call.rest_bytes - (ssize_t)r->size, 0));
	}
	if (r->size < PAGES_MIN) {
		return decide(r, APPEND_REST_NONE);
	}
	return is_plain(r, &s) ? decide(r, APPEND_REST_UNKNOWN)
			       : examine(r, &s);
}

/* The entry may be one that the last daemon has proposed, so its result has the last word. */
static struct append_call call_after(const struct request *r)
{
	struct append_call c = {.unique = r->pending.unique,
				.next = r->offset + r->size,
				.file_size = r->result.attr.size,
				.rest_bytes = r->write.rest_bytes,
				.writer = writer_of(r),
				.rest = r->write.rest};

	if (r->result.written > r->size) {
		c.rest = APPEND_REST_WRITTEN;
		c.rest_bytes = (uint32_t)(r->result.written - r->size);
	} else if (c.rest == APPEND_REST_WRITTEN ||
		   (has_successor(r) &&
		    kv_level(r->mount->kv) >= FS_LEVEL_UNDO)) {
		c.rest = APPEND_REST_AWAITED;
	}
	return c;
}

/* Has the call that was guessed to go on done so? The next piece of an asynchronous one can
 * arrive while r is proposed. */
static bool confirms_guess(const struct request *r,
			   const struct append_state *s,
			   const struct append_call *c)
{
	return c->rest != APPEND_REST_GUESSED &&
	       (r->write.rest == APPEND_REST_GUESSED ||
		(r->write.continues && s->call.rest == APPEND_REST_GUESSED &&
		 count_guesses(r, s) < GUESSES_MAX));
}

void split_append_end(struct request *r, bool was_applied)
{
	enum { PAUSE_MIN_MS = 10, PAUSE_MAX_MS = 100 };
	uint64_t now_ms = clock_ms();
	struct append_call c = call_after(r);
	struct append_state *s = lock_state(r);

	if (!was_applied) {
		s->call.writer = 0; /* nothing continues it */
	} else if (s->call.unique != c.unique) {
		if (r->write.continues && c.rest == APPEND_REST_GUESSED) {
			c.guess_count = count_guesses(r, s);
		} else if (confirms_guess(r, s, &c)) {
			*guess_of(r) = (struct guess){};
		}
		s->call = c;
		s->replied_ms = now_ms;
	}
	if (was_applied && r->write.continues) {
		s->pause_end_ms = s->replied_ms + PAUSE_MIN_MS +
				  MIN(now_ms - r->arrived_ms, PAUSE_MAX_MS);
	}
	unlock_state(r);
}
