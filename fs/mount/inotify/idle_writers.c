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
};

/* A mark in progress. */
struct sending {
	struct idle_writers *writers;
	uint64_t ino;
};

/* --- Marking -------------------------------------------------------------- */

/* The close may have overtaken the mark. */
static void sent(void *context, int, struct bytes)
{
	struct sending *s = context;
	struct idle_writers *w = s->writers;

	if (!handles_has_writer(w->handles, s->ino)) {
		close_queue_add(w->closes, s->ino);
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
	w->candidates.size -= i * sizeof *all;
	memmove(all, all + i, w->candidates.size);
}

static void run(struct work *work)
{
	struct idle_writers *w = CONTAINER_OF(work, struct idle_writers, work);
	struct mount_common *c = w->common;
	bool may_mark = !c->stopping && kv_level(c->kv) >= FS_LEVEL_UNDO &&
			handles_may_mark(w->handles);
	uint64_t session = may_mark ? kv_session(c->kv) : 0, ino;
	struct buffer inos = {};
	bool is_queued;

	pthread_mutex_lock(&w->handles->lock);
	take_locked(w, session, &inos);
	is_queued = w->is_queued = w->candidates.size > 0 && !c->stopping;
	handles_unlock(w->handles);
	if (inos.size > 0) {
		close_queue_flush(
			w->closes); /* or a close would remove the mark */
	}
	for (size_t pos = 0; pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		send_mark(w, ino);
	}
	buffer_deinit(&inos);
	if (is_queued) {
		workers_submit_later(&c->workers, work);
	} else {
		mount_done(c);
	}
}

/* --- Candidates ----------------------------------------------------------- */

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

static void unlock(struct idle_writers *w)
{
	bool submits =
		w->candidates.size > 0 && !w->is_queued && !w->common->stopping;

	w->is_queued |= submits;
	handles_unlock(w->handles);
	if (submits) {
		mount_busy(w->common);
		workers_submit_later(&w->common->workers, &w->work);
	}
}

void idle_writers_open(struct idle_writers *w, struct handle *handle)
{
	if (handle->is_writable) {
		pthread_mutex_lock(&w->handles->lock);
		add_locked(w, handle);
		unlock(w);
	}
}

/* One of the other writers is enough, because its close finds the next. */
bool idle_writers_close(struct idle_writers *w, struct handle *handle)
{
	struct handle *other;
	bool is_reported;

	pthread_mutex_lock(&w->handles->lock);
	is_reported = handle->has_written;
	if (is_reported) {
		handle->inode->marked_session = 0;
	}
	other = is_reported || handle->is_mark_due
			? LIST_FIRST(&handle->inode->handles)
			: nullptr;
	handle->is_mark_due = false;
	while (other != nullptr && (other == handle || !other->is_writable ||
				    other->is_closed || other->id == 0)) {
		other = LIST_NEXT(other, inode_link);
	}
	if (other != nullptr) {
		add_locked(w, other);
	}
	unlock(w);
	return is_reported;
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
