/* SPDX-License-Identifier: Apache-2.0 */
/* tracked_reader.h - a reader that remembers the first failure of another one,
 * and reads nothing more after it.
 *
 * The functions of the tree return -EUCLEAN both for a wrong record and for a
 * damaged store, and some return only false. Whoever examines a state must tell
 * the two apart. */
#ifndef FS_TREE_FSCK_TRACKED_READER_H
#define FS_TREE_FSCK_TRACKED_READER_H

#include "kv/store/batch.h"

struct tracked_reader {
	struct kv_reader reader;
	struct kv_reader *inner;
	int failure; /* the first status of inner that was an error, or 0 */
};

/* inner is borrowed while t is in use. Nothing needs to be freed. */
void tracked_reader_init(struct tracked_reader *t, struct kv_reader *inner);

#endif
