/* SPDX-License-Identifier: Apache-2.0 */
/* undo_room.h - tells beforehand whether the history can hold what one operation removes.
 *
 * The answer holds for the present state. Other changes of the same minute, and old
 * content that has yet to be freed, compete for the same room. */
#ifndef FS_TREE_UNDO_UNDO_ROOM_H
#define FS_TREE_UNDO_UNDO_ROOM_H

#include "fs/tree/tree.h"

struct fs_undo_room {
	bool is_on; /* the history is turned on */
	uint64_t bytes;
	uint64_t large_bytes; /* for the content of large files */
};

/* 0, or a negative errno (record.h). */
[[nodiscard]] int fs_undo_room(struct kv_reader *r, struct fs_undo_room *room);
/* Deduct an inode that loses a name of this size. False: it does not fit. */
bool fs_undo_room_take(struct fs_undo_room *room, const struct fs_attr *attr,
		       size_t name_size);

#endif
