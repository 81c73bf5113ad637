/* SPDX-License-Identifier: Apache-2.0 */
/* retention.h - how much of the log is kept. Pure: the decision follows from
 * the struct retention_view alone.
 *
 *   RT1  No entry is dropped that the state does not hold durably.
 *   RT2  A tail of the log is kept for members that are a little behind:
 *        RETENTION_TAIL_ENTRIES, as far as they fit in RETENTION_TAIL_BYTES.
 *   RT3  Entries that some member has not saved are kept as well, until the log
 *        is larger than LIMIT_LOG_BYTES or LIMIT_LOG_ENTRIES. A member that is
 *        away for longer gets a snapshot (tests/PITFALLS.md, 51).
 *   RT4  Entries after a pin are kept. A pin is the log index of a snapshot
 *        that is on its way to a member; without the entries after it, the
 *        transfer would be useless. A pin is lost if it is not renewed for
 *        RETENTION_PIN_MS, or if the log grows larger than RETENTION_PIN_BYTES
 *        because of it. The transfer must then be given up.
 *   RT5  RT2 and RT3 do not apply to entries that are released, because their
 *        content must be erased.
 *
 * Event loop only. Only whole segments are dropped, so up to one more segment
 * is kept. */
#ifndef RAFT_LOG_RETENTION_H
#define RAFT_LOG_RETENTION_H

#include "raft/core/raft.h"

enum {
	RETENTION_TAIL_ENTRIES = 4096,
	RETENTION_TAIL_BYTES = 2 * LIMIT_SEGMENT_BYTES,
	RETENTION_PINS = 4,
	RETENTION_PIN_BYTES = 256 << 20,
	RETENTION_PIN_MS = 900000,
	RETENTION_LOOK_ENTRIES = 1024, /* applied since the last look */
	RETENTION_LOOK_MS = 1000,
};

struct retention {
	struct {
		raft_index index;
		raft_ms since;
		unsigned number; /* 0: free, or lost */
	} pins[RETENTION_PINS];
	unsigned last_pin;
	raft_index released;  /* the entries up to it must be erased (RT5) */
	raft_index looked_at; /* applied index at the last look */
	raft_ms looked_ms;
};

/* Keep the entries after index until retention_unpin(). Return the pin's
 * number, which is never 0; 0: there are too many pins. */
unsigned retention_pin(struct retention *r, raft_index index, raft_ms now);
/* Does the pin still hold? */
bool retention_pinned(const struct retention *r, unsigned pin);
/* The transfer is making progress: RETENTION_PIN_MS begins anew. A lost pin
 * stays lost. */
void retention_renew(struct retention *r, unsigned pin, raft_ms now);
void retention_unpin(struct retention *r,
		     unsigned pin); /* the pin may be lost already */

/* Let the next look, which is due at once, drop the entries up to index. */
void retention_release(struct retention *r, raft_index index);

/* Is it time to call retention_look()? */
bool retention_due(const struct retention *r, raft_index applied, raft_ms now);

/* For each limit: the index up to which whole segments must be dropped for the
 * log to fit; 0: it fits already. From log_excess(). */
struct retention_excess {
	raft_index tail;   /* RETENTION_TAIL_BYTES */
	raft_index limit;  /* LIMIT_LOG_BYTES */
	raft_index pinned; /* RETENTION_PIN_BYTES */
};

struct retention_view {
	raft_ms now;
	raft_index last;
	raft_index flushed; /* applied index that is durable in the state */
	raft_index applied;
	raft_index settled; /* every member has saved up to here */
	/* Number of entries: RETENTION_TAIL_ENTRIES, or fewer. */
	raft_index tail;
	struct retention_excess excess;
};

/* Return the index up to which the log may be cut; 0: not at all. Pins that
 * exceed a limit are lost now. */
raft_index retention_look(struct retention *r, const struct retention_view *v);

#endif
