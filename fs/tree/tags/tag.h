/* SPDX-License-Identifier: Apache-2.0 */
/* tag.h - tags, which keep a read-only copy of a directory under a name, from
 * FS_LEVEL_UNDO on.
 *
 * The copy is a staging directory (staging.h), which is called its top. All
 * operations that fill or empty it have the flag FS_IN_TAG.
 *
 *   STAGE --> FILLING --TAG--> TAGGED --UNTAG--> DISCARDED
 *
 * Before TAG, MARK_COPIES gives each inode the times of its source, and an origin.
 *
 *   TG1  A staging directory is TAGGED exactly if a tag has it as its top.
 *   TG2  An origin belongs to an inode with a name, and names a top.
 *   TG3  An operation with FS_IN_TAG fails with ECANCELED unless it is in a top that
 *        is FILLING or, if it has FS_DISCARDED, one that is DISCARDED. No path and no
 *        file handle leads to these inodes, so no other operation names them.
 *   TG4  The history does not see an operation with FS_IN_TAG. So a tag never takes
 *        the room of old versions, not even when it is removed.
 *
 * A tag is a copy because one that pinned a revision would cover the whole tree, and
 * would grow later, until it had to refuse writes.
 *
 * `r` must be a view or a batch. Functions return 0 or a negative errno, as the reads
 * of tree.h do. */
#ifndef FS_TREE_TAGS_TAG_H
#define FS_TREE_TAGS_TAG_H

#include "fs/tree/tree.h"

struct fs_tag {
	char name[LIMIT_TAG_NAME_BYTES + 1];
	char path[LIMIT_PATH_BYTES]; /* of the source, without spare slashes */
	uint64_t top;
	int64_t time_ns;
	struct usage_part size;
	/* The top is charged to the quota of its source, so it cannot have the limits. */
	bool is_limited;
	struct usage_part limits;
	/* A user has made it through a mount, and may remove it. Otherwise only root may. */
	bool has_owner;
	uint32_t owner;
};

/* -ENOENT. */
[[nodiscard]] int fs_tag_get(struct kv_reader *r, const char *name,
			     struct fs_tag *tag);
[[nodiscard]] int fs_tag_of_top(struct kv_reader *r, uint64_t top,
				struct fs_tag *tag);
/* Was its source below this directory when the tag got its name? If a read fails: no. */
bool fs_tag_was_below(struct kv_reader *r, const struct fs_tag *tag,
		      uint64_t dir);
/* Visit the tags in the order of their names, until visit returns false. */
typedef bool (*fs_tag_visit)(void *context, const struct fs_tag *tag);
[[nodiscard]] int fs_tag_each(struct kv_reader *r, fs_tag_visit visit,
			      void *context);
/* Can a tag of this name be added? -EEXIST; -EMLINK: there are LIMIT_TAGS. */
[[nodiscard]] int fs_tag_require_free(struct kv_reader *r, struct bytes name);
/* Does a removed tag still have its top? */
bool fs_tag_lingers(struct kv_reader *r, uint64_t top);
/* Get the log index of the last UNTAG, or 0. */
[[nodiscard]] int fs_tag_last_removal(struct kv_reader *r, uint64_t *index);

struct fs_tag_origin {
	uint64_t top;
	uint64_t source; /* the inode of which this is a copy */
};
/* r may be the newest state. -ENOENT: ino is no such copy. */
[[nodiscard]] int fs_tag_origin(struct kv_reader *r, uint64_t ino,
				struct fs_tag_origin *origin);
/* Get an inode of a tag. -ESTALE: it is none, or its tag has been removed. */
[[nodiscard]] int fs_tag_getattr(struct kv_reader *r, uint64_t ino,
				 struct fs_attr *attr);

/* Reads like `present`, except that the top has the limits of its source. It owns nothing. */
struct fs_tag_reader {
	struct kv_reader reader;
	struct kv_reader *present;
	struct fs_tag tag;
};
/* -ENOENT. */
[[nodiscard]] int fs_tag_reader_init(struct fs_tag_reader *t,
				     struct kv_reader *r, const char *name);

/* --- Paths (tag_search.c) ------------------------------------------------- */

/* Find what an absolute path of the tree named when the tag was made. Errors as for
 * fs_resolve(). -EINVAL: it has "." or ".."; -EXDEV: it is not at or below tag->path. */
[[nodiscard]] int fs_tag_resolve(struct kv_reader *r, const struct fs_tag *tag,
				 const char *path, struct fs_attr *attr);
/* Find a tag with a copy of a file that is or was at the absolute path or below it. inos
 * are further such files, as uint64_t; they get sorted. This reads all origins.
 * -ENOENT: there is none; -EBUSY: a tag is being filled or emptied, and may be one. */
[[nodiscard]] int fs_tag_find_holder(struct kv_reader *r, const char *path,
				     struct buffer *inos, struct fs_tag *tag);

#endif
