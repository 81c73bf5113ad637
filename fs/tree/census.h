/* SPDX-License-Identifier: Apache-2.0 */
/* census.h - finds the owners who have most of the tree's bytes and inodes.
 *
 * The tree does not keep these sums, because that would cost each write another
 * record. So a census reads all inodes, in steps of a bounded size. The tree may change
 * between the steps. Further links and padding (records/overhead.h) are left out. */
#ifndef FS_TREE_CENSUS_H
#define FS_TREE_CENSUS_H

#include "fs/tree/records/ledger.h"
#include "fs/tree/resources.h"

/* An inode takes one unit of a step, and one more for each 512 bytes of its record. */
enum { FS_CENSUS_STEP_UNITS = 1 << 15 };

/* It begins as all zeros. */
struct fs_census {
	/* Only their top_uid and top_used are set: by the last complete count or,
	 * before that, by a part of the first. */
	struct fs_resource bytes, inodes;
	bool is_complete;

	uint64_t next_ino;
	struct ledger owners;
};

/* Read further inodes for so many units. After the last, the next step begins a new
 * count. 0, or a negative errno (records/record.h). */
[[nodiscard]] int fs_census_step(struct fs_census *c, struct kv_reader *r,
				 size_t units);
/* Free its memory, and make it all zeros again. */
void fs_census_reset(struct fs_census *c);

#endif
