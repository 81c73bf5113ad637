/* SPDX-License-Identifier: Apache-2.0 */
/* edits.h - the operation FS_OP_EDIT, which changes many names and the rights of many
 * directories in one entry, from FS_LEVEL_UNDO on.
 *
 * Its `data` lists directories at or below `dir`, by ascending inode number, each with
 * its edits. An edit makes a name lead to an item, or removes the name. An item is an
 * entry of a staging directory (staging.h) whose name is a number. It may be a directory
 * with any content, so the work of the entry depends only on the length of the list.
 *
 *   ED1  An edit replaces whatever has its name. So no change of a file can make the
 *        operation fail.
 *   ED2  The first FS_EDITS_UNLINKS_MAX files that lose their names are unlinked at once,
 *        which spares a small change all later entries but a purge. Further ones, and all
 *        directories, move to the staging directory, where each costs this entry less.
 *   ED3  `staging_dir` and the staging directories of the list end: one that is empty is
 *        removed, and any other is RETIRED.
 *   ED4  Every other FILLING directory gets the index of the entry as its rival_index. The
 *        operation is refused if that of `staging_dir` is above `version`. So the proposer
 *        has seen all earlier edits, and two proposers never mix their files unawares.
 *   ED5  Each edit has an event. A directory that comes or goes also has FS_EVENT_REPLACE,
 *        which stands for all that is below it.
 *
 * EAGAIN: ED4, or a directory of the list is no longer at or below `dir`; ENOENT, ESTALE:
 * `dir` is not in the tree; ECANCELED: a staging directory was discarded, or lacks an item;
 * EXDEV: it has another quota than its directory; EPERM: a name is reserved; EMLINK: too
 * many subdirectories; EINVAL: the list is malformed or too long. */
#ifndef FS_TREE_OPS_EDITS_H
#define FS_TREE_OPS_EDITS_H

#include "fs/tree/tree.h"

enum {
	/* Directories and names in one list. The entry is applied in memory, which takes
	 * about 5 KiB for each. Other values need a new level. */
	FS_EDITS_MAX = 21504,
	FS_EDITS_BYTES_MAX = LIMIT_WRITE_BYTES,
	FS_EDITS_UNLINKS_MAX = 256,

	/* The parts of a list, without their names and attributes. */
	FS_EDITS_DIRECTORY_BYTES = 22,
	FS_EDITS_RIGHTS_BYTES = 28,
	FS_EDITS_NAME_BYTES = 5,
};

struct fs_edited_directory {
	uint64_t ino;
	uint64_t staging; /* for its names; 0 if there are none */
	uint32_t name_count;
	bool has_rights; /* it gets all that follows */
	uint32_t mode, uid, gid;
	/* As for FS_OP_QUOTA. They are ignored unless it is the top of a quota. */
	struct usage_part limits;
	struct bytes xattrs; /* made by fs_edits_add_xattr() */
};

struct fs_edit {
	uint32_t item; /* 0: the name is removed */
	struct bytes name;
};

/* Append a directory to a list, and then its name_count edits. */
void fs_edits_add_directory(struct buffer *list,
			    const struct fs_edited_directory *d);
void fs_edits_add(struct buffer *list, struct fs_edit edit);
/* Take them from the start of a list. False: it is malformed. */
bool fs_edits_take_directory(struct bytes *list, struct fs_edited_directory *d);
bool fs_edits_take(struct bytes *list, struct fs_edit *edit);

/* May dir have this name? -EINVAL: it is empty, "." or "..", or has a slash or a NUL;
 * -ENAMETOOLONG; -EPERM: it is reserved. */
[[nodiscard]] int fs_edits_check_name(uint64_t dir, struct bytes name);

/* Add to the attributes of an inode of this mode, which begin empty. Errors as for a SETXATTR,
 * and -EINVAL: the name is not new; -EFBIG: they exceed LIMIT_XATTR_BYTES. */
[[nodiscard]] int fs_edits_add_xattr(struct buffer *xattrs, uint32_t mode,
				     struct bytes name, struct bytes value);
void fs_edits_remove_xattr(struct buffer *xattrs, struct bytes name);
/* *value is lent until their next change. */
bool fs_edits_find_xattr(const struct buffer *xattrs, struct bytes name,
			 struct bytes *value);

/* Get what `version` must be at least (ED4). -ECANCELED: the directory is not FILLING. */
[[nodiscard]] int fs_edits_rival_index(struct kv_reader *r, uint64_t staging,
				       uint64_t *index);

/* A name in a staging directory. */
struct fs_staged_name {
	char text[LIMIT_NAME_BYTES + 1];
};

/* Return the name of an item. It points into memory. */
struct bytes fs_edits_item_name(struct fs_staged_name *memory, uint32_t item);
/* Return the name under which old content moves to the staging directory (ED2). It tells
 * where that came from, unless it would be too long; then it is empty. */
struct bytes fs_edits_retired_name(struct fs_staged_name *memory, uint64_t dir,
				   struct bytes name);
/* The reverse. *name points into retired. False: that is no such name. */
bool fs_edits_origin(struct bytes retired, uint64_t *dir, struct bytes *name);

#endif
