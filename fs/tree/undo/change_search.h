/* SPDX-License-Identifier: Apache-2.0 */
/* change_search.h - finds the revisions after which something has changed at or below a path.
 *
 * These are the revisions of the versions of all inodes that were ever there, because a change
 * of a name changes its directory, too. So the cost does not depend on the number of revisions.
 * A file that has moved elsewhere still counts. The view must not change meanwhile.
 *
 * Functions return 0 or a negative errno, as those of revision_reader.h do. */
#ifndef FS_TREE_UNDO_CHANGE_SEARCH_H
#define FS_TREE_UNDO_CHANGE_SEARCH_H

#include "fs/tree/history/revision_reader.h"

struct fs_change_search;

/* r and the absolute path are lent. */
struct fs_change_search *fs_change_search_new(struct kv_reader *r,
					      const char *path,
					      struct fs_revisions revisions);
void fs_change_search_free(struct fs_change_search *s);
/* Do a part of the work. -EAGAIN: call it again. */
[[nodiscard]] int fs_change_search_step(struct fs_change_search *s);
/* Return the first such revision from `first` to `last`, or else `last`. */
uint64_t fs_change_search_next(const struct fs_change_search *s, uint64_t first,
			       uint64_t last);

#endif
