/* SPDX-License-Identifier: Apache-2.0 */
/* segment.h - the bytes of a segment file: its header and its records. Pure.
 *
 * All numbers are little-endian, all checksums XXH3-64. The first block:
 *
 *     0   8  "raftlog" and a zero byte
 *     8   4  format version        12   4  size of the file
 *    16   8  segment number        24   8  seed: drawn once for each log
 *    32   8  number of its first record
 *    40   8  checksum of the record before that, to continue the chain
 *    48  16  term, vote            64   8  commit index, as of its start
 *    72  16  index and term of the log's last entry, as of its start
 *    88   8  number of the segment with which this log was begun anew, so that
 *            earlier segments no longer count; 0: never
 *  4088   8  checksum of the block up to here
 *
 * Then records, each from a sector of its own, then zeros to the end:
 *
 *     0   4  magic                  4   4  size in all, whole sectors
 *     8   8  segment number        16   8  record number: no gaps
 *    24   8  checksum of the record before
 *    32  16  term, vote            48  16  keep: index and term
 *    64   8  commit index          72   4  number of entries
 *    76   4  how many of its sectors are all zero
 *    80   8  checksum of the header, seeded with the log's seed
 *    88   -  entries, then zeros
 *   -16   8  checksum of all before, seeded with that of the record before
 *    -8   8  the record's number (4) and an end mark (4)
 *
 * An entry is {checksum 8, term 8, time 8, size 4, kind 4, data}; its checksum
 * is seeded with seed ^ index, so each entry can be verified by itself.
 *
 * Torn or damaged? Space that was never written is zero. A write that a power
 * cut interrupts leaves a prefix of the bytes or some of the sectors, and zeros
 * elsewhere. So a record that fails a checksum is torn in three cases:
 *
 *   - its last byte is zero
 *   - it has more zero sectors than its header says
 *   - its header is incomplete, and only zeros follow the header
 *
 * In all other cases the record was complete once, and is damaged. Overwriting
 * more of a torn record with zeros leaves it torn, so a power cut may also
 * interrupt the cutting of the tail.
 *
 * Damage that turns the last byte, a sector or a header into zeros looks like a
 * torn write. Nobody can tell then whether the record was acknowledged, and it
 * is taken for torn. Power cuts are common and such damage is rare, so refusing
 * to start after each power cut would cost more than it saves. */
#ifndef RAFT_LOG_SEGMENT_H
#define RAFT_LOG_SEGMENT_H

#include "raft/log/log.h"

enum {
	SEGMENT_VERSION = 1,
	SEGMENT_HEADER_BYTES = 4096,
	SEGMENT_SECTOR_BYTES = 512,
	SEGMENT_BYTES_MIN = 8192,
	SEGMENT_BYTES_MAX = 256 << 20,
	SEGMENT_NAME_BYTES = 24,
	RECORD_HEADER_BYTES = 88,
	RECORD_ENTRY_BYTES = 32,
	RECORD_TRAILER_BYTES = 16,
};

struct segment_header {
	uint32_t bytes;
	uint64_t number;
	uint64_t seed;
	uint64_t record; /* number of its first one */
	uint64_t chain;	 /* checksum of the record before */
	struct raft_hard hard;
	raft_index commit;
	struct raft_pos last;
	uint64_t begun; /* segment; 0: the log was never reset */
};

/* segment_name() writes "log-%016x", and segment_number() reads it. False: the
 * name is not that of a segment. */
void segment_name(uint64_t number, char name[SEGMENT_NAME_BYTES]);
bool segment_number(const char *name, uint64_t *number);

/* block has SEGMENT_HEADER_BYTES. */
void segment_encode(const struct segment_header *h, uint8_t *block);
/* Set the block's checksum. segment_encode() does this, too. */
void segment_seal(uint8_t *block);
/* STATUS_CORRUPT; STATUS_VERSION: the block is intact but of another format. */
[[nodiscard]] int segment_decode(const uint8_t *block,
				 struct segment_header *h);

/* The position of a record in the chain. */
struct record_place {
	uint64_t seed;
	uint64_t segment;
	uint64_t number;
	uint64_t chain; /* checksum of the record before */
};

struct record {
	uint32_t size;
	struct raft_hard hard;
	struct raft_pos keep;
	raft_index commit;
	uint32_t count;
	uint64_t chain;	      /* its own checksum */
	struct bytes entries; /* borrowed: count of them, well-formed */
};

struct record_entry {
	raft_term term;
	uint64_t time_ns;
	enum entry_kind kind;
	struct bytes data; /* borrowed */
};

/* The size of r in the file, in whole sectors. */
size_t record_size(const struct log_record *r);
/* Write r into out, which has record_size() bytes. keep is r->keep with its
 * term. commit is saved instead of r->commit. */
void record_encode(const struct record_place *place, const struct log_record *r,
		   struct raft_pos keep, raft_index commit, uint8_t *out);

enum record_verdict {
	RECORD_VALID,
	RECORD_NONE, /* its header is all zero, or there is no space for one */
	RECORD_TORN,
	RECORD_DAMAGED,
	/* Intact, but an entry has a kind or a size that this build does not
	 * know. */
	RECORD_NEWER,
};

/* Check the record at offset `at` of a whole segment. Sets *r only if the
 * record is valid; otherwise *reason says in a few words why not. */
enum record_verdict record_decode(struct bytes segment, size_t at,
				  const struct record_place *place,
				  struct record *r, const char **reason);
/* The offset, behind `at`, of a valid record with a number above place->number;
 * 0: there is none. */
size_t record_after(struct bytes segment, size_t at,
		    const struct record_place *place);

/* Remove the next entry from the front of entries, which record_decode() has
 * found well-formed. */
void record_next(struct bytes *entries, struct record_entry *e);
/* Check and decode `in`, which holds exactly one entry. STATUS_CORRUPT. */
[[nodiscard]] int record_entry_decode(struct bytes in, uint64_t seed,
				      raft_index index, struct record_entry *e);

/* The size of bytes without trailing zeros. */
size_t segment_used(struct bytes bytes);

#endif
