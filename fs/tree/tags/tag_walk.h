/* SPDX-License-Identifier: Apache-2.0 */
/* tag_walk.h - walks through the source of a tag (tag.h) in bounded steps. One walk measures
 * it before it is copied, and another one marks the copies. Both skip registered files.
 *
 * Functions return 0 or a negative errno, as the reads of tree.h do. -ENAMETOOLONG: a path
 * below the source has more than LIMIT_REPLACE_DEPTH names. */
#ifndef FS_TREE_TAGS_TAG_WALK_H
#define FS_TREE_TAGS_TAG_WALK_H

#include "fs/tree/tree.h"

/* It begins as all zeros. */
struct fs_tag_walk {
	struct usage_part size; /* the copy will be charged at most this */

	struct kv_reader *source; /* a view */
	struct buffer pending;	  /* directories */
	void *shared;		  /* tsearch(3): the files with several names */
};

/* top is the copy of dir, or 0 if the walk measures. */
void fs_tag_walk_begin(struct fs_tag_walk *w, struct kv_reader *source,
		       uint64_t dir, uint64_t top);
void fs_tag_walk_deinit(struct fs_tag_walk *w);
bool fs_tag_walk_has_ended(const struct fs_tag_walk *w);

[[nodiscard]] int fs_tag_walk_measure(struct fs_tag_walk *w);
/* Replace marks by the data of the next MARK_COPIES. `copies` has the complete copy.
 * -ECANCELED: that has been discarded. */
[[nodiscard]] int fs_tag_walk_mark(struct fs_tag_walk *w,
				   struct kv_reader *copies,
				   struct buffer *marks);

#endif
