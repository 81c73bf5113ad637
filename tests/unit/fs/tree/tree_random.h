/* SPDX-License-Identifier: Apache-2.0 */
/* tree_random.h - random operations on the tree of tree_fixture.h. */
#ifndef TESTS_UNIT_FS_TREE_TREE_RANDOM_H
#define TESTS_UNIT_FS_TREE_TREE_RANDOM_H

#include "tests/tools/replay_ops.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* Apply so many operations of k->level, which three sessions propose in turn. */
void tree_random_apply(struct tree_fixture *k, struct replay_ops *g,
		       unsigned count);

#endif
