/* SPDX-License-Identifier: Apache-2.0 */
/* tree_walk.h - describes an inode of any reader, and all that is below it, as the
 * steps of copy_step.h. Pure.
 *
 * The first step is a BEGIN for the top, without a name, and the last one is COMMIT.
 * An inode has its BEGIN or MAKE, then its LIMITS if it is the top of a quota, then its
 * content or its names, and then its attributes. Holes and registered files are skipped.
 * Each name of a hard link is described in full. */
#ifndef FS_SERVER_COPY_TREE_WALK_H
#define FS_SERVER_COPY_TREE_WALK_H

#include "fs/control/copy_step.h"

struct tree_walk;

/* r must not change. omitted has paths below the top, such as "/a/b", each with a NUL.
 * They get no step, and are not read. Both are lent until tree_walk_free(). */
struct tree_walk *tree_walk_new(struct kv_reader *r, const struct fs_attr *top,
				struct bytes omitted);
/* w may be nullptr. */
void tree_walk_free(struct tree_walk *w);
/* Get the next step, which is lent until the next call. Return 0 or the negative errno of
 * a read. -ENAMETOOLONG: a name lies deeper than LIMIT_REPLACE_DEPTH. */
[[nodiscard]] int tree_walk_next(struct tree_walk *w, struct copy_step *step);
/* The last step has made a file. Leave out the rest of its content. */
void tree_walk_skip_content(struct tree_walk *w);
/* Return the path of the last step, also if that has failed. The top has "". */
const char *tree_walk_path(struct tree_walk *w);

#endif
