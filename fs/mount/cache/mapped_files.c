/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/mapped_files.h"

#include <sys/param.h>

#include "fs/tree/history/journal.h"

static void record(struct mount *m, uint64_t ino)
{
	uint64_t index = page_copies_valid_index(m->copies, ino);

	if (index != 0) {
		handles_save_valid_index(&m->handles, ino, index);
	}
}

/* The kernel drops all pages of a file when it is opened. */
void mapped_files_open(struct request *r)
{
	if (r->handle->may_map) {
		page_copies_open(r->mount->copies, r->ino, r->attr.version,
				 fuse_req_ctx(r->req)->uid);
		record(r->mount, r->ino);
	}
}

void mapped_files_close(struct mount *m, const struct handle *handle)
{
	if (handle->may_map) {
		page_copies_close(m->copies, handle->inode->ino);
	}
}

void mapped_files_on_notification(void *context, uint64_t index,
				  struct bytes encoded)
{
	struct mount *m = context;
	struct fs_notification notification;

	if (fs_notification_decode(encoded, &notification) != 0) {
		page_copies_changed(m->copies, 0, index, false);
	} else if (notification.kind == FS_NOTIFICATION_CONTENT) {
		page_copies_changed(m->copies, notification.ino, index,
				    mount_has_made(m, &notification));
		record(m, notification.ino);
	}
}

void mapped_files_dropped(struct mount *m, uint64_t ino, uint64_t index)
{
	page_copies_dropped(m->copies, ino, index);
	record(m, ino);
}

/* Report the writes after `index` that the journal has. */
static void replay_journal(struct mount *m, struct kv_reader *state,
			   uint64_t index)
{
	struct buffer memory = {0};
	struct fs_event e;
	uint64_t number;
	int rc =
		fs_journal_find(state, (struct fs_position){index, 0}, &number);

	for (; fs_journal_get(state, number, &memory, &e) == 0; number++) {
		if (rc != 0) { /* earlier ones are lost */
			page_copies_changed(m->copies, 0, e.index, false);
			rc = 0;
		}
		if (e.kind == FS_EVENT_WRITE) {
			page_copies_changed(m->copies, e.ino, e.index,
					    mount_is_origin(m, &e.origin));
		}
	}
	buffer_deinit(&memory);
}

/* A change that the journal does not explain was not made through this
 * mount. */
static void assume_foreign_change(struct mount *m, struct kv_reader *state,
				  uint64_t ino)
{
	struct fs_attr attr;

	if (fs_getattr(state, ino, &attr) == 0 &&
	    attr.version > page_copies_valid_index(m->copies, ino)) {
		page_copies_changed(m->copies, ino, attr.version, false);
	}
}

/* Release 0.2.0 records no index. It dropped the pages at each change. */
void mapped_files_resume(struct mount *m)
{
	struct kv_view *view;
	uint64_t oldest = UINT64_MAX;
	struct handle *handle;

	LIST_FOREACH (handle, &m->handles.all, all_link) {
		const struct open_inode *inode = handle->inode;
		struct fs_attr attr;

		handle->may_map = handle->may_map && !handle->is_closed;
		if (fs_getattr(kv_newest(m->kv), inode->ino, &attr) != 0) {
			attr.version = 1;
		}
		if (handle->may_map) {
			uint64_t index = inode->valid_index != 0
						 ? inode->valid_index
						 : attr.version;

			page_copies_open(m->copies, inode->ino, index,
					 handle->uid);
			oldest = attr.version > index ? MIN(oldest, index)
						      : oldest;
		}
	}
	view = kv_view_open(m->kv);
	if (oldest != UINT64_MAX) {
		replay_journal(m, &view->reader, oldest);
	}
	LIST_FOREACH (handle, &m->handles.all, all_link) {
		assume_foreign_change(m, &view->reader, handle->inode->ino);
	}
	kv_view_close(m->kv, view);
}
