/* SPDX-License-Identifier: Apache-2.0 */
/* whole_search.h - finds the nearest revision that has lost nothing at or below a path.
 *
 * It walks the path in one revision. At a name that is lost, it moves to the nearest
 * revision in which that name is not, and walks again. The view must not change meanwhile.
 *
 * Functions return 0 or a negative errno, as those of revision_reader.h do. */
#ifndef FS_TREE_UNDO_WHOLE_SEARCH_H
#define FS_TREE_UNDO_WHOLE_SEARCH_H

#include "fs/tree/history/revision_reader.h"

enum fs_search_direction { FS_SEARCH_BACK, FS_SEARCH_FORWARD };

/* It begins as all zeros, and the caller sets the first two fields. */
struct fs_whole_search {
	const char *path;
	/* Absolute paths, each with a NUL, at and below which anything may be lost. */
	struct bytes excepted;

	struct fs_revision_reader old_tree; /* the revision that is examined */
	struct fs_version top;		    /* what the path names there */
	struct buffer lost; /* the first path that was found lost */

	enum fs_search_direction direction;
	uint64_t bound;
	unsigned move_count;
	struct buffer stack; /* of the open directories */
	struct buffer
		place; /* the path of the last name; after a move, the lost one */
};

/* Begin with this revision, and go back or forward as far as `bound`. It may be called
 * again for another search. */
void fs_whole_search_begin(struct fs_whole_search *s,
			   const struct fs_revision_reader *first,
			   enum fs_search_direction direction, uint64_t bound);
/* Do a bounded part of the work. 0: old_tree is whole. -EAGAIN: call it again. -ENODATA: no
 * revision was found. -ENOENT: the path did not exist in the first revision. */
[[nodiscard]] int fs_whole_search_step(struct fs_whole_search *s);
void fs_whole_search_deinit(struct fs_whole_search *s);

/* Get the number and the time by which users know the state of a path in a revision. For
 * a file, these are the last and the first revision that have this state. A directory may
 * hold something else in each, so both are those of the revision. */
[[nodiscard]] int fs_version_label(const struct fs_revision_reader *old_tree,
				   const char *path, uint64_t *number,
				   int64_t *time_s);

#endif
