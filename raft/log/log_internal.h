/* SPDX-License-Identifier: Apache-2.0 */
/* log_internal.h - the inside of struct log, for the log_*.c files.
 *
 * Each entry in (base, base + count] has a place. The segments are ordered by
 * number, without gaps. The last one is in use, and everything behind `end`
 * in it is zero, except for `remains`. The segment numbers of the places
 * never fall as the index grows, because an entry is written after the one
 * before it. */
#ifndef RAFT_LOG_LOG_INTERNAL_H
#define RAFT_LOG_LOG_INTERNAL_H

#include <pthread.h>

#include "raft/log/segment.h"

#define SPARE_NAME "log-spare"	 /* all zero and synced, to be renamed */
#define SPARE_NEW_NAME "log-new" /* a spare that is not finished */

struct place {
	raft_term term;
	uint32_t segment; /* number */
	uint32_t at;
	uint32_t size; /* with the entry's header */
	enum entry_kind kind;
};
static_assert(sizeof(struct place) <= 24, "24 bytes for each entry held");

struct segment {
	uint64_t number;
	uint32_t bytes;
	uint32_t references; /* the log's and each reader's; log->mutex */
	struct disk_file *file;
};

enum spare { SPARE_NONE, SPARE_BUSY, SPARE_READY };

/* What log_write.c knows about the segment in use. */
struct log_writer {
	struct disk_file *direct; /* nullptr: use the page cache */
	uint32_t written;	  /* later blocks may be only allocated */
	/* `blocks` begins with the part of a block that ends at this offset in
	 * the segment; 0: it does not. */
	uint32_t front_end;
	uint8_t *blocks; /* aligned, within `memory` */
	uint8_t *memory;
};

struct log {
	struct disk *disk;
	uint32_t segment_bytes; /* of new ones */
	uint64_t seed;

	/* The saver only. */
	uint64_t record; /* number of the next one */
	uint64_t chain;	 /* checksum of the last one */
	uint64_t begun;	 /* segment of the last reset; 0: none */
	uint32_t end;	 /* where the next one goes */
	/* Bytes behind `end` that a save without space may have written, in
	 * part and not durably; 0: all of them are zero. */
	uint32_t remains;
	uint64_t retiring; /* segment still to be removed; 0: none */
	bool is_poisoned;
	struct log_writer writer;
	struct buffer scratch;
	struct buffer problem;

	/* Only the thread that has made the spare busy. */
	bool is_spare_written;	/* it is known to be more than allocated */
	bool leaves_space;	/* log_leave_space() */
	unsigned refusal_count; /* for that reason, in a row */

	pthread_mutex_t mutex; /* for all below; not held during disk I/O */
	pthread_cond_t spare_settled; /* `spare` is no longer busy */
	enum spare spare;
	bool has_large_records; /* a large record has begun the last segment */
	struct raft_hard hard;
	raft_index commit;
	struct raft_pos base;
	struct place *places;
	size_t count;
	size_t capacity;
	struct segment **segments;
	size_t segment_count;
};

/* log.c. These take the mutex themselves. */

/* What in r violates log.h, L4, given the state so far; nullptr: nothing. r may
 * reach below the base only during recovery, which learns the base from r. */
const char *log_objection(struct log *log, const struct record *r,
			  bool recovering);
/* Add r, which is at log->end of the last segment, to the state. */
void log_take(struct log *log, const struct record *r);
/* Append a segment to the list. The log takes over the file. */
void log_add_segment(struct log *log, uint64_t number, uint32_t bytes,
		     struct disk_file *file);
/* Durably overwrite the record of `size` bytes at `at` with zeros, its header
 * last. A power cut at any point then leaves a torn record. */
[[nodiscard]] int log_erase(struct log *log, struct disk_file *file,
			    uint32_t at, uint32_t size);
/* Set the problem, "NAME: WHAT: why rc", and return rc. */
[[nodiscard]] int log_trouble(struct log *log, int rc, const char *name,
			      const char *what);

/* The last segment. The saver only: nobody else adds or drops segments, so it
 * needs no mutex. */
const struct segment *log_segment_in_use(const struct log *log);

/* The caller holds the mutex: */
raft_index log_last(const struct log *log);
const struct place *log_place(const struct log *log, raft_index index);
/* Drop one reference. If it was the last one, return s; the caller then closes
 * it with log_segment_close(), after releasing the mutex. */
struct segment *log_segment_unref(struct segment *s);
void log_segment_close(struct log *log,
		       struct segment *s); /* nullptr is fine */

/* log_write.c. The saver only. */

/* The offset, rounded up to whole blocks. */
uint32_t log_block_end(uint32_t at);
/* Turn to the segment in use, whose first `written` bytes are known to be more
 * than allocated. */
void log_writer_open(struct log *log, uint32_t written);
void log_writer_close(struct log *log); /* also if it was not opened */
/* Write the record at log->end, without a sync. */
[[nodiscard]] int log_write(struct log *log, struct bytes record);

/* log_segments.c */

/* Prepare the segments from now on for records of that size. */
void log_expect(struct log *log, size_t record_size);

/* Begin the next segment, from the spare or from a new file. STATUS_NO_SPACE:
 * the disk has no space for it, nothing has changed, and the caller may try
 * again. The saver only. */
[[nodiscard]] int log_advance(struct log *log);
/* Begin the next segment as the first one of a log that is empty after base.
 * Once it is durable, the segments before it no longer count. The saver
 * only. */
[[nodiscard]] int log_begin_empty(struct log *log, struct raft_pos base);
/* Durably remove the file of a segment that is no longer needed, or keep it as
 * material for the next spare. STATUS_NO_SPACE: the file still exists. The
 * saver only. */
[[nodiscard]] int log_retire(struct log *log, uint64_t number);
/* Durably remove a file that log_retire() has kept, if it still has entries.
 * STATUS_PENDING: it is being overwritten or replaced. The saver only. */
[[nodiscard]] int log_remove_retired(struct log *log);
/* Can log_advance() take a prepared segment? */
bool log_has_spare(struct log *log);

#endif
