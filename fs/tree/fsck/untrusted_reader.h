/* SPDX-License-Identifier: Apache-2.0 */
/* untrusted_reader.h - lets the ordinary functions of the tree read a state that
 * may contain anything.
 *
 * A record of a newer version makes the process exit (record.h). In a state
 * that is being examined, such a version is one more wrong byte. So this reader
 * gives such a record as an empty one, which every decoder refuses.
 *
 * It also tells a failure of the store from a wrong record, which the functions
 * of the tree do not. After a failure it reads nothing more. */
#ifndef FS_TREE_FSCK_UNTRUSTED_READER_H
#define FS_TREE_FSCK_UNTRUSTED_READER_H

#include "kv/store/batch.h"

struct untrusted_reader {
	struct kv_reader reader;
	struct kv_reader *inner;
	int failure; /* the first status of inner that was an error, or 0 */
};

/* inner is borrowed while u is in use. Nothing needs to be freed. */
void untrusted_reader_init(struct untrusted_reader *u, struct kv_reader *inner);
/* Return the record, or an empty one if its version is newer. This is for a
 * record that did not come from the reader, or lies within another one. */
struct bytes untrusted_record(struct bytes record);

#endif
