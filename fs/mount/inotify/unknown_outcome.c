/* SPDX-License-Identifier: Apache-2.0 */
/* unknown_outcome.c - raises the events for changes of this mount that take
 * effect although their system calls have failed.
 *
 * The journal does not say which call made a change. So the first change
 * through this mount of the same inode or name is taken to be the one. If the
 * failed call never takes effect, the event of a later call may be raised
 * twice. */
#include "fs/mount/inotify/inotify_internal.h"
#include "fs/tree/cache_key.h"

/* Once the cluster works again, a proposal is applied or lost in much less than
 * this time. */
enum { EXPIRY_MS = 60000 };

uint64_t inotify_event_key(const struct fs_op *op)
{
	if (op->kind == FS_OP_RENAME) {
		return fs_cache_key_of_name(op->new_dir, op->new_name);
	}
	if (op->dir != 0) {
		return fs_cache_key_of_name(op->dir, op->name);
	}
	/* The kernel raises no event for a store into a memory map. */
	return op->kind == FS_OP_PATCH ||
			       (op->kind == FS_OP_SETATTR && op->valid == 0)
		       ? 0
		       : op->ino;
}

static uint64_t event_key_of(const struct fs_event *e)
{
	const uint8_t *slash =
		e->path.size > 0 ? memrchr(e->path.data, '/', e->path.size)
				 : nullptr;

	if (e->kind == FS_EVENT_WRITE || e->kind == FS_EVENT_ATTRIB ||
	    slash == nullptr) {
		return e->ino;
	}
	return fs_cache_key_of_name(
		e->dir,
		bytes_of(slash + 1,
			 e->path.size - (size_t)(slash + 1 - e->path.data)));
}

/* The kernel may have raised IN_CLOSE_WRITE before the change. */
static void raise_own(struct inotify *inotify, const struct fs_event *e)
{
	bool writes = S_ISREG(e->type) &&
		      (e->kind == FS_EVENT_WRITE || e->kind == FS_EVENT_CREATE);
	int error =
		rules_may_be_watched(inotify, e) ? event_raise(inotify, e) : -1;

	if (error == 0 && writes &&
	    !handles_has_writer(inotify->handles, e->ino)) {
		(void)event_raise_close(inotify, e);
	}
}

/* Return whether the outcome is still unknown. */
static bool resolve(struct inotify *inotify, struct unknown_outcome *u,
		    struct buffer *memory)
{
	struct kv *kv = inotify->kv;
	struct fs_event e;

	if (u->number == UINT64_MAX) {
		struct kv_view *view = kv_view_open(kv);
		int rc = fs_journal_find(&view->reader,
					 (struct fs_position){u->index, 0},
					 &u->number);

		(void)rc; /* on failure, start at the oldest event */
		kv_view_close(kv, view);
	}
	for (; u->number < inotify->seen.event; u->number++) {
		if (fs_journal_get(kv_newest(kv), u->number, memory, &e) == 0 &&
		    mount_is_origin(inotify->common, &e.origin) &&
		    event_key_of(&e) == u->event_key) {
			raise_own(inotify, &e);
			return false;
		}
		u->until_ms =
			u->until_ms != 0 ? u->until_ms : clock_ms() + EXPIRY_MS;
	}
	return u->until_ms == 0 || clock_ms() < u->until_ms ||
	       !kv_session_is_confirmed(kv, kv_session(kv));
}

void unknown_outcomes_resolve(struct inotify *inotify)
{
	struct buffer *all = &inotify->unknown_outcomes;
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct unknown_outcome u;
	size_t kept = 0;

	pthread_mutex_lock(&inotify->lock);
	if (all->size < UNKNOWN_OUTCOMES_MAX * sizeof u) {
		buffer_append_bytes(all, buffer_bytes(&inotify->new_outcomes));
		buffer_reset(&inotify->new_outcomes);
	}
	pthread_mutex_unlock(&inotify->lock);
	for (size_t pos = 0; pos < all->size; pos += sizeof u) {
		memcpy(&u, all->data + pos, sizeof u);
		if (resolve(inotify, &u, &memory)) {
			memcpy(all->data + kept, &u, sizeof u);
			kept += sizeof u;
		}
	}
	all->size = kept;
}
