/* SPDX-License-Identifier: Apache-2.0 */
/* lineage.h - says what is left in a file of the content of its earlier versions.
 *
 * FS_OP_EMPTY arrives some time after the open that asked for it, and must remove
 * only what that open saw. A version and a size cannot tell an append from a longer
 * replacement, so a file records this from FS_LEVEL_EMPTYING on:
 *
 *   LI1  No byte is left of a version below `gone_below`.
 *   LI2  Each change of the content after the version `extended_after` was an append,
 *        a positional write at or beyond the end, a trim or a punch. FS_OP_EMPTY makes
 *        the last two: a trim removes the first bytes, and a punch zeroes them.
 *   LI3  `trims` has those trims whose index is above both numbers, in order.
 *   LI4  `runs` has the latest runs of those positional writes since the last trim, in
 *        order. Appends separate the runs. A trim ends all versions before the last
 *        such write, so the earlier runs do not matter.
 *   LI5  From FS_LEVEL_UNDO on, a write in place or a resize begins the list `writes`. Unless that
 *        is empty, each change after the version `listed_after` was a positional write, a resize
 *        or an FS_OP_EMPTY that moved nothing. The list has what is left of those writes, in order,
 *        unless a later one covers them. The last resize counts as a write of no bytes at its size.
 *
 * A file without a stored lineage has 0 for the first number and its version for the
 * second. That claims nothing, so it is also right for records of lower levels. */
#ifndef FS_TREE_RECORDS_LINEAGE_H
#define FS_TREE_RECORDS_LINEAGE_H

#include "base/bytes.h"
#include "base/check.h"

/* A trim is needed only by opens that overlap with its own. */
enum { LINEAGE_TRIMS_MAX = 8 };
/* A file has several runs only if its writers differ in O_APPEND. */
enum { LINEAGE_RUNS_MAX = 8 };
/* Each takes room in every inode that is written in place. */
enum { LINEAGE_WRITES_MAX = 8 };

struct lineage {
	uint64_t gone_below;
	uint64_t extended_after;
	size_t trim_count;
	struct lineage_trim {
		uint64_t index;
		uint64_t bytes;
	} trims[LINEAGE_TRIMS_MAX];
	size_t run_count;
	struct lineage_run {
		uint64_t from; /* the size of the file before the run */
		uint64_t to;   /* and after it */
	} runs[LINEAGE_RUNS_MAX];
	uint64_t listed_after;
	size_t write_count;
	struct lineage_write {
		uint64_t index, from, to;
	} writes[LINEAGE_WRITES_MAX];
};

/* Where would the later bytes be, had the file been emptied at some version? */
enum lineage_later {
	LINEAGE_UNKNOWN,
	LINEAGE_AT_START, /* all were appended */
	LINEAGE_IN_PLACE, /* the first were written at a position */
};

/* The entry `index` has changed the content in another way than LI2 allows. */
void lineage_rewrite(struct lineage *l, uint64_t index);
/* A positional write at or beyond the end has changed the size from `from` to `to`. */
void lineage_extend(struct lineage *l, uint64_t from, uint64_t to);
/* LI5. The write has changed a file that had this version. One in place also counts as a rewrite.
 * If there is no room for it, the oldest write leaves the list. */
void lineage_list_write(struct lineage *l, uint64_t version,
			struct lineage_write write, bool is_in_place);
/* LI5. The entry `index` has set the size of a file that had this version. */
void lineage_list_resize(struct lineage *l, uint64_t version, uint64_t index,
			 uint64_t size);
/* The entry `index` has removed all but the listed writes after `version`. */
void lineage_keep_writes(struct lineage *l, uint64_t index, uint64_t version);
/* All that was left of `version` has been zeroed. */
void lineage_punch(struct lineage *l, uint64_t version);
/* The entry `index` has removed the first `bytes`, which were all that was left of
 * `version`. If there is no room for it, the oldest trim counts as a rewrite. */
void lineage_trim(struct lineage *l, uint64_t index, uint64_t version,
		  uint64_t bytes);
/* Find how many bytes at the start of the file are left of `version`, which had
 * `size` bytes. The number is not valid with LINEAGE_UNKNOWN. */
enum lineage_later lineage_find_left(const struct lineage *l, uint64_t version,
				     uint64_t size, uint64_t *left_bytes);
/* Is this possible for a file of that version and size? */
bool lineage_is_sound(const struct lineage *l, uint64_t version, uint64_t size);

/* The encoding begins with a byte that has the number of trims in its lower half and
 * that of runs in its upper half. The two numbers follow, then the two fields of each
 * trim, then those of each run. These have 8 bytes each, little-endian. If the highest bit
 * of the first number is set, `listed_after`, `write_count` and the writes follow likewise. */
size_t lineage_encoded_size(const struct lineage *l);
void lineage_encode(const struct lineage *l, uint8_t *out);
/* Decode the start of `encoded`. -EUCLEAN: it is damaged. */
[[nodiscard]] int lineage_decode(struct bytes encoded, struct lineage *l);

#endif
