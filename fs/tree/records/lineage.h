/* SPDX-License-Identifier: Apache-2.0 */
/* lineage.h - says what is left in a file of the content of its earlier versions.
 *
 * FS_OP_EMPTY arrives some time after the open that asked for it, and must remove
 * only what that open saw. A version and a size cannot tell an append from a longer
 * replacement, so a file records this from FS_LEVEL_EMPTYING on:
 *
 *   LI1  No byte is left of a version below `gone_below`.
 *   LI2  Each change of the content after the version `appended_after` was an append
 *        or a trim. A trim is the removal of the first bytes by FS_OP_EMPTY.
 *   LI3  `trims` has those trims whose index is above both numbers, in order.
 *
 * A file without a stored lineage has 0 for the first number and its version for the
 * second. That claims nothing, so it is also right for records of lower levels. */
#ifndef FS_TREE_RECORDS_LINEAGE_H
#define FS_TREE_RECORDS_LINEAGE_H

#include "base/bytes.h"
#include "base/check.h"

/* A trim is needed only by opens that overlap with its own. */
enum { LINEAGE_TRIMS_MAX = 8 };

struct lineage {
	uint64_t gone_below;
	uint64_t appended_after;
	size_t trim_count;
	struct lineage_trim {
		uint64_t index;
		uint64_t bytes;
	} trims[LINEAGE_TRIMS_MAX];
};

/* The entry `index` has changed the content in another way than LI2 allows. */
void lineage_rewrite(struct lineage *l, uint64_t index);
/* The entry `index` has removed the first `bytes`, which were all that was left of
 * `version`. If there is no room for it, the oldest trim counts as a rewrite. */
void lineage_trim(struct lineage *l, uint64_t index, uint64_t version,
		  uint64_t bytes);
/* Find how many bytes at the start of the file are left of `version`, which had
 * `size` bytes. False: that is not known, or they are not only at the start. */
bool lineage_find_left(const struct lineage *l, uint64_t version, uint64_t size,
		       uint64_t *left_bytes);
/* Is this possible for a file of that version? */
bool lineage_is_sound(const struct lineage *l, uint64_t version);

/* The encoding is a byte with the number of trims, the two numbers, and the index and
 * the bytes of each trim. These have 8 bytes each, little-endian. */
size_t lineage_encoded_size(const struct lineage *l);
void lineage_encode(const struct lineage *l, uint8_t *out);
/* Decode the start of `encoded`. -EUCLEAN: it is damaged. */
MUST_USE int lineage_decode(struct bytes encoded, struct lineage *l);

#endif
