/* SPDX-License-Identifier: Apache-2.0 */
/* replaced_tree.c - walks the old content after `raftfsctl apply` or `restore`.
 *
 * That lies in a staging directory, whose removal has no events (journal.h, JO3).
 * After an EDIT, it is the directory that the event names as replaced.
 * What is removed before the walk is left to inotify_end_watches(). */
#include "fs/mount/inotify/inotify_internal.h"

struct level {
	uint64_t dir;
	uint64_t cookie; /* of the last name that was visited */
};

struct walk {
	struct level at;
	struct fs_event event; /* for the next name */
	uint64_t cookie;
	struct buffer name;
};

static bool take_entry(void *context, const struct fs_dirent *entry)
{
	struct walk *w = context;

	buffer_reset(&w->name);
	buffer_append_bytes(&w->name, entry->name);
	w->event.path = buffer_bytes(&w->name);
	w->event.ino = entry->ino;
	w->event.type = entry->type;
	w->cookie = entry->cookie;
	return false;
}

/* No view stays open, because a visit may block. */
static bool read_next(struct kv *kv, struct walk *w)
{
	struct kv_view *view = kv_view_open(kv);
	int rc = w->at.dir == 0 ? fs_journal_old_content(&view->reader,
							 &w->event, &w->at.dir)
				: 0;

	w->event.ino = 0;
	if (rc == 0 && w->at.dir != 0) {
		rc = fs_readdir(&view->reader, w->at.dir, w->at.cookie,
				UINT64_MAX, take_entry, w);
	}
	kv_view_close(kv, view);
	return rc == 0 && w->event.ino != 0;
}

void replaced_tree_each(struct inotify *inotify, const struct fs_event *replace,
			void (*visit)(struct inotify *inotify,
				      const struct fs_event *e,
				      const void *context),
			const void *context)
{
	struct walk w = {.at.dir = replace->replaced,
			 .event = {.kind = FS_EVENT_DELETE,
				   .index = replace->index,
				   .ino = replace->ino}};
	CLEANUP(buffer_deinit) struct buffer above = {}; /* struct level */
	uint64_t emptied = 0;

	while (!inotify->is_stopping) {
		if (!read_next(inotify->kv, &w)) {
			if (above.size == 0) {
				break;
			}
			emptied = w.at.dir;
			above.size -= sizeof w.at;
			memcpy(&w.at, above.data + above.size, sizeof w.at);
		} else if (S_ISDIR(w.event.type) && w.event.ino != emptied &&
			   above.size < LIMIT_PATH_BYTES * sizeof w.at) {
			buffer_append(&above, &w.at, sizeof w.at);
			w.at = (struct level){.dir = w.event.ino};
		} else {
			w.at.cookie = w.cookie;
			w.event.dir =
				above.size > 0 ? w.at.dir : replace->replaced;
			if (w.event.dir != 0 || S_ISDIR(w.event.type)) {
				visit(inotify, &w.event, context);
			}
		}
	}
	if (replace->replaced != 0) {
		w.event.ino = replace->replaced;
		w.event.type = S_IFDIR;
		w.event.dir = 0;
		visit(inotify, &w.event, context);
	}
	buffer_deinit(&w.name);
}
