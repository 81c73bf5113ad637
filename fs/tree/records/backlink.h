/* SPDX-License-Identifier: Apache-2.0 */
/* backlink.h - leads from an inode to its names, from FS_LEVEL_HISTORY on.
 *
 * One name of an inode is its primary one and is found without a scan. So a
 * path costs one read for each of its names.
 *
 * Names that were made at a lower level have no backlinks at first. The leader
 * proposes FS_OP_BACKFILL until they all have one.
 *
 *   BL1  Each backlink has its directory entry, and no entry has two.
 *   BL2  An inode with backlinks has a primary one, which counts the others.
 *   BL3  When the backfill is complete, each entry has a backlink.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_RECORDS_BACKLINK_H
#define FS_TREE_RECORDS_BACKLINK_H

#include "fs/tree/tree.h"

struct change;

/* Return false to stop. name is borrowed. The map must not be changed. */
typedef bool (*fs_name_visit)(void *context, uint64_t dir, struct bytes name);

/* A name in a directory, copied. */
struct fs_name {
	uint64_t dir;
	size_t size;
	uint8_t data[LIMIT_NAME_BYTES];
};
/* Set the struct fs_name at context, and return false. As the callback of fs_names(),
 * it takes the first name. */
bool fs_name_take(void *context, uint64_t dir, struct bytes name);
struct bytes fs_name_text(const struct fs_name *name);

/* Visit the names of ino, the primary one first. There are up to LIMIT_LINKS.
 * -ENOENT: it has none. -EAGAIN: none is known, but the backfill may find
 * one. */
[[nodiscard]] int fs_names(struct kv_reader *r, uint64_t ino,
			   fs_name_visit visit, void *context);
/* Append the absolute path of name in dir or, if name is empty, the primary
 * path of the inode `dir`, which may be of any type. Errors as for fs_names(),
 * and -ENAMETOOLONG: it exceeds LIMIT_PATH_BYTES. Nothing is appended then. */
[[nodiscard]] int fs_path(struct kv_reader *r, uint64_t dir, struct bytes name,
			  struct buffer *out);
/* The same, but also -ENAMETOOLONG if the path has more than depth_max names. That
 * bounds the number of reads. 0: there is no such limit. */
[[nodiscard]] int fs_shallow_path(struct kv_reader *r, uint64_t dir,
				  struct bytes name, unsigned depth_max,
				  struct buffer *out);
/* Append a path of ino for people to read. Names in a staging directory have no
 * path and are skipped. If the path exceeds LIMIT_PATH_BYTES, "..." replaces
 * its first names. Errors as for fs_names(); nothing is appended then. */
[[nodiscard]] int fs_display_path(struct kv_reader *r, uint64_t ino,
				  struct buffer *out);

/* An operation calls these for each entry that it makes or removes. They do
 * nothing at lower levels. A failure of the store is left in c->failure. */
void backlink_add(struct change *c, uint64_t ino, uint64_t dir,
		  struct bytes name);
/* Add a name that has no backlink yet, and make it the primary name. */
void backlink_add_primary(struct change *c, uint64_t ino, uint64_t dir,
			  struct bytes name);
void backlink_remove(struct change *c, uint64_t ino, uint64_t dir,
		     struct bytes name);
/* Add the backlinks of the next entries. This is never refused. */
[[nodiscard]] int backlink_backfill(struct change *c);
void backlink_gc(const struct kv_gc *t);
[[nodiscard]] int backlink_is_complete(struct kv_reader *r, bool *is_complete);

/* Return false to stop. name is borrowed. */
typedef bool (*backlink_visit)(void *context, uint64_t ino, uint64_t dir,
			       struct bytes name);
/* Visit all backlinks, for fs_check(). -EUCLEAN: a record of the inode *ino is
 * bad, or violates BL2. */
[[nodiscard]] int backlink_each(struct kv_reader *r, backlink_visit visit,
				void *context, uint64_t *ino);

#endif
