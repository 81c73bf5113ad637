/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/inotify/idle_writers.h"

#include "base/mem.h"
#include "fs/mount/handle/handle_invariants.h"

enum { IDLE_MS = 1000 };

struct candidate {
	uint64_t handle; /* its id */
	uint64_t due_ms;
};

/* The lock of the handles guards it. */
struct idle_writers {
	struct mount_common *common;
	struct handles *handles;
	struct close_queue *closes;
	struct work work;
	struct buffer candidates; /* oldest first */
	bool is_queued;		  /* `work` is submitted */
	uint64_t
		session; /* in which each writer is marked or a candidate; or 0 */
};

/* A mark in progress. */
struct sending {
	struct idle_writers *writers;
	uint64_t ino;
};

static bool is_writer(const struct handle *handle)
{
	return handle->is_writable && !handle->is_closed && handle->id != 0;
}

static void add_locked(struct idle_writers *w, struct handle *handle)
{
	if (!handle->is_mark_due) {
		handle->is_mark_due = true;
		buffer_append(&w->candidates,
			      &(struct candidate){handle->id,
						  clock_ms() + IDLE_MS},
			      sizeof(struct candidate));
	}
}

/* Add one writer of the inode other than `except`. Its close finds the next. */
static void add_other_locked(struct idle_writers *w, struct open_inode *inode,
			     const struct handle *except)
{
	struct handle *other = LIST_FIRST(&inode->handles);

	while (other != nullptr && (other == except || !is_writer(other))) {
		other = LIST_NEXT(other, inode_link);
	}
	if (other != nullptr) {
		add_locked(w, other);
	}
}

/* Release the lock of the handles, and let run() follow if it is wanted. */
static void unlock(struct idle_writers *w, bool wants_run)
{
	bool submits = wants_run && !w->is_queued && !w->common->stopping;

	w->is_queued |= submits;
	handles_unlock(w->handles);
	if (submits) {
		mount_busy(w->common);
		workers_submit_seldom(&w->common->workers, &w->work);
	}
}

/* --- Marking -------------------------------------------------------------- */

/* The close may have overtaken the mark. */
static void sent(void *context, int status, struct bytes)
{
	struct sending *s = context;
	struct idle_writers *w = s->writers;

	if (!handles_has_writer(w->handles, s->ino)) {
		close_queue_add(w->closes, s->ino);
	} else if (status != 0) {
		pthread_mutex_lock(&w->handles->lock);
		w->session = 0;
		unlock(w, true);
	}
	mem_free(s);
	mount_done(w->common);
}

static void send_mark(struct idle_writers *w, uint64_t ino)
{
	struct sending s = {w, ino};

	mount_busy(w->common);
	close_queue_propose(w->closes,
			    &(struct fs_op){.flags = FS_UNCLOSED, .ino = ino},
			    sent, mem_copy(&s, sizeof s));
}

/* Marks end with their session, so a new one needs them all again. */
static void renew_locked(struct idle_writers *w, uint64_t session)
{
	struct open_inode *inode, *next;

	w->session = session;
	HASH_ITER (hh, w->handles->inodes, inode, next) {
		add_other_locked(w, inode, nullptr);
	}
}

/* Drop the candidates that are closed or due, and append the files that need a mark. */
static void take_locked(struct idle_writers *w, uint64_t session,
			struct buffer *inos)
{
	struct candidate *all = (void *)w->candidates.data;
	size_t count = w->candidates.size / sizeof *all, i;
	uint64_t now_ms = clock_ms();

	for (i = 0; i < count; i++) {
		struct handle *handle =
			handles_find_published(w->handles, all[i].handle);

		if (handle == nullptr || handle->is_closed ||
		    !handle->is_mark_due) {
			continue;
		}
		if (all[i].due_ms > now_ms) {
			break;
		}
		handle->is_mark_due = false;
		if (session != 0 && handle->inode->marked_session != session) {
			handle->has_written = true;
			handles_save_locked(w->handles, handle);
			buffer_append(inos, &handle->inode->ino,
				      sizeof handle->inode->ino);
		}
	}
	if (i > 0) {
		w->candidates.size -= i * sizeof *all;
		memmove(all, all + i, w->candidates.size);
	}
}

static void run(struct work *work)
{
	struct idle_writers *w = CONTAINER_OF(work, struct idle_writers, work);
	struct mount_common *c = w->common;
	bool may_mark = !c->stopping && kv_level(c->kv) >= FS_LEVEL_UNDO &&
			handles_may_mark(w->handles);
	uint64_t session = may_mark ? kv_session_in_use(c->kv) : 0, ino;
	bool waits = may_mark &&
		     (session == 0 || !kv_session_is_confirmed(c->kv, session));
	CLEANUP(buffer_deinit) struct buffer inos = {};

	pthread_mutex_lock(&w->handles->lock);
	if (!waits && session != w->session) {
		renew_locked(w, session);
	}
	if (!waits) {
		take_locked(w, session, &inos);
	}
	w->is_queued = false;
	unlock(w,
	       waits ? w->handles->inodes != nullptr : w->candidates.size > 0);
	if (inos.size > 0) {
		close_queue_flush(
			w->closes); /* or a close would remove the mark */
	}
	for (size_t pos = 0; pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		send_mark(w, ino);
	}
	mount_done(c);
}

/* --- Candidates ----------------------------------------------------------- */

void idle_writers_open(struct idle_writers *w, struct handle *handle)
{
	if (handle->is_writable) {
		pthread_mutex_lock(&w->handles->lock);
		add_locked(w, handle);
		unlock(w, true);
	}
}

bool idle_writers_close(struct idle_writers *w, struct handle *handle)
{
	bool is_reported;

	pthread_mutex_lock(&w->handles->lock);
	is_reported = handle->has_written;
	if (is_reported) {
		handle->inode->marked_session = 0;
	}
	if (is_reported || handle->is_mark_due) {
		add_other_locked(w, handle->inode, handle);
	}
	handle->is_mark_due = false;
	unlock(w, w->candidates.size > 0);
	return is_reported;
}

void idle_writers_on_notification(void *writers, uint64_t, struct bytes)
{
	struct idle_writers *w = writers;

	pthread_mutex_lock(&w->handles->lock);
	unlock(w, w->handles->inodes != nullptr);
}

/* --- Life cycle ----------------------------------------------------------- */

struct idle_writers *idle_writers_new(struct mount_common *common,
				      struct handles *handles,
				      struct close_queue *closes)
{
	struct idle_writers w = {.common = common,
				 .handles = handles,
				 .closes = closes,
				 .work.run = run};

	return mem_copy(&w, sizeof w);
}

void idle_writers_free(struct idle_writers *w)
{
	buffer_deinit(&w->candidates);
	mem_free(w);
}
