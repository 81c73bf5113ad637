/* SPDX-License-Identifier: Apache-2.0 */
/* op_tag.h - the operations of tags (tag.h). They return 0 or a negative errno
 * (record.h). */
#ifndef FS_TREE_TAGS_OP_TAG_H
#define FS_TREE_TAGS_OP_TAG_H

#include "fs/tree/change.h"

/* Run an operation that has FS_IN_TAG, in place of history_apply(). */
[[nodiscard]] int op_tag_apply_inside(struct change *c,
				      int (*operation)(struct change *c));
[[nodiscard]] int op_mark_copies(struct change *c);
[[nodiscard]] int op_tag(struct change *c);
[[nodiscard]] int op_untag(struct change *c);

#endif
