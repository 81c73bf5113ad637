/* SPDX-License-Identifier: Apache-2.0 */
/* tree_gc.h - a leader's garbage collection on the tree of tree_fixture.h. */
#ifndef TESTS_UNIT_FS_TREE_TREE_GC_H
#define TESTS_UNIT_FS_TREE_TREE_GC_H

#include "tests/unit/fs/tree/tree_fixture.h"

struct tree_gc {
	uint64_t held_ino; /* the inode that a node reports as in use, or 0 */
	uint64_t now_ns;   /* 0: the time of the fixture */
	/* The results of a run. */
	unsigned proposal_count;
	unsigned refused_count;
	unsigned gets_max; /* of one operation */
};

/* Run gc() once, with reports up to the last entry, and apply its proposals.
 * Return their number. */
unsigned tree_gc_run(struct tree_fixture *k, struct tree_gc *gc);

#endif
