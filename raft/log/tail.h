/* SPDX-License-Identifier: Apache-2.0 */
/* tail.h - the last entries of the log, in memory.
 *
 * Entries that are not durable yet exist only here. For the others it saves
 * reads from the disk when they are sent or applied. The entries are
 * contiguous: [first, first + count).
 *
 *   TL1  The slot of each index holds that entry, with one reference.
 *   TL2  No entry above the pinned index is dropped, even if a bound is
 *        exceeded.
 *
 * Event loop only. */
#ifndef RAFT_LOG_TAIL_H
#define RAFT_LOG_TAIL_H

#include "raft/log/entry.h"

struct tail {
	struct entry **ring;
	size_t capacity;  /* a power of two, or 0 */
	raft_index first; /* of the entries held */
	size_t count;
	uint64_t bytes;
	uint64_t bytes_max;
	size_t count_max;
};

/* last is the last index of the log; the next entry is last + 1. */
void tail_init(struct tail *t, raft_index last, uint64_t bytes_max,
	       size_t count_max);
void tail_deinit(struct tail *t);

/* Add a reference to e, whose index is tail_last() + 1. */
void tail_append(struct tail *t, struct entry *e);
/* Drop the entries above keep. If keep is below the first entry held, the tail
 * becomes empty and continues at keep + 1. */
void tail_truncate(struct tail *t, raft_index keep);
/* Drop the oldest entries while a bound is exceeded, but none above pinned. */
void tail_trim(struct tail *t, raft_index pinned);
/* The same for a lower bound on the bytes. */
void tail_shrink(struct tail *t, raft_index pinned, uint64_t bytes_max);

raft_index tail_last(const struct tail *t);
/* The entry at index, borrowed until the next change; nullptr: not held. */
struct entry *tail_get(const struct tail *t, raft_index index);

#endif
