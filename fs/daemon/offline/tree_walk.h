/* SPDX-License-Identifier: Apache-2.0 */
/* tree_walk.h - visits a file, or a directory with all that is below it.
 *
 * The state may be anything that a backup contains. So each name is checked to be a
 * plain one, and no directory is entered twice. The depth is not limited. Memory
 * grows with the number of directories and of files that have several names.
 *
 * Registered files are left out, because no restored cluster has them. */
#ifndef FS_DAEMON_OFFLINE_TREE_WALK_H
#define FS_DAEMON_OFFLINE_TREE_WALK_H

#include "fs/tree/tree.h"

#define TREE_WALK_TAGS "/.raftfs/tags"

/* It is borrowed for one call. */
struct tree_walk_entry {
	const char *path; /* in the tree, for messages; of any length */
	const char *name; /* nullptr: the walk began here */
	struct fs_attr attr;
	bool is_repeated; /* an earlier entry was a hard link to the same file */
};

/* A result other than 0 ends the walk, which returns it. */
struct tree_walk_visitor {
	int (*enter)(void *context, const struct tree_walk_entry *entry);
	/* For a directory, after its entries; may be nullptr. */
	int (*leave)(void *context, const struct tree_walk_entry *entry);
	void *context;
};

/* Begin at the absolute path. Symbolic links are not followed.
 * STATUS_NOT_FOUND: the path leads nowhere. STATUS_CORRUPT: the tree is damaged.
 * problem gets a line for both. */
[[nodiscard]] int tree_walk(struct kv_reader *r, const char *path,
			    const struct tree_walk_visitor *visitor,
			    struct buffer *problem);

struct tree_counts {
	uint64_t directories; /* the first one included */
	uint64_t files;	      /* hard links count once */
	uint64_t symlinks;
	uint64_t special_files;
	uint64_t bytes; /* of the files, holes included */
};

/* Add what the walk finds to counts. Errors as for tree_walk(). */
[[nodiscard]] int tree_walk_count(struct kv_reader *r, const char *path,
				  struct tree_counts *counts,
				  struct buffer *problem);

/* Describe the negative errno of a function of tree.h that read `path`. Return
 * STATUS_NOT_FOUND or STATUS_CORRUPT. */
int tree_walk_explain(int error, const char *path, struct buffer *problem);

/* Do what fs_resolve() does, but take a registered file for absent. A tag has the
 * path that it has in a mount. */
[[nodiscard]] int tree_walk_resolve(struct kv_reader *r, const char *path,
				    struct fs_attr *attr);

#endif
