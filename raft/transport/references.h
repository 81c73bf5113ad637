/* SPDX-License-Identifier: Apache-2.0 */
/* references.h - spares a follower the return of its own large proposals.
 *
 *   follower                               leader
 *   PROPOSE {payload, digest} -----------> appends the payload
 *   finds the payload by its digest <----- APPEND {digest}, called a reference
 *
 *   RF1  The digest is the SHA-256 of the payload. A number would name other bytes after a
 *        restart or a rollback, and users could make a weaker checksum collide. Only the
 *        follower computes it, because only the follower relies on it.
 *   RF2  The leader refers to an entry at most once. A follower that lacks the payload takes
 *        the append only up to that entry. Raft repairs the gap as it does after a lost
 *        message, and the entry then comes with its payload.
 *   RF3  An entry stays here while something else holds it too: on the follower the client that
 *        awaits its result, on the leader the tail of the log. Its reference may also come after
 *        the client has given up, and RF2 is costly on a slow link. So REFERENCES_KEPT_BYTES of
 *        such entries stay until they return or the route changes. A copy that the client offers
 *        again gets no digest.
 *   RF4  Without help from the CPU, a digest takes half as long as the transfer at 1 Gbit/s.
 *        If an entry returns sooner than such a link allows, the follower computes no
 *        digests for a while. A busy machine cannot make a link look faster than it is.
 *   RF5  References let the leader commit faster than its uplink can serve the other members,
 *        whose reads would wait ever longer. So it sends none while one of them lacks
 *        REFERENCE_LAG_BYTES of the earlier entries.
 *
 * Event loop only. */
#ifndef RAFT_TRANSPORT_REFERENCES_H
#define RAFT_TRANSPORT_REFERENCES_H

#include "raft/transport/wire.h"

enum {
	REFERENCE_BYTES_MIN = 64 << 10, /* of a payload */
	/* Further entries travel with their payload. */
	REFERENCES_MAX = LIMIT_WINDOW_BYTES / REFERENCE_BYTES_MIN,
	REFERENCES_KEPT_BYTES = 8 << 20,
	REFERENCE_LAG_BYTES = 2 * LIMIT_ENTRY_BYTES,
};

struct reference {
	struct entry *entry;
	raft_id proposer; /* 0: this node */
	bool is_used;
	bool is_expected;	/* it was forwarded on the present route */
	uint64_t fast_until_ns; /* a return before it shows a fast link (RF4) */
	uint8_t digest[WIRE_DIGEST_BYTES];
};

/* The owner sets the first two fields, and zeroes the rest. The digests and payloads that the
 * functions give out are lent until references_sweep(). */
struct references {
	uint64_t (*clock_ns)(void);
	uint32_t bytes_min;	  /* of a payload */
	uint64_t paused_until_ns; /* no digests are computed until then (RF4) */
	size_t count;
	struct reference at[REFERENCES_MAX];
};

/* A follower is about to forward these entries in one message, and holds each once. Set
 * digests[i] to the digest to send with entries[i], or to nullptr. */
void references_offer(struct references *r, struct entry *const *entries,
		      size_t count, const uint8_t **digests);
/* Give the references of a decoded CORE their payloads. Shorten the append if one is missing
 * (RF2), or if they exceed the size of a message. */
void references_resolve(struct references *r, struct wire_message *m);
void references_on_new_route(struct references *r);

/* The leader has received e with this digest, which is copied. nullptr: it had none. */
void references_note(struct references *r, struct entry *e, raft_id proposer,
		     const uint8_t *digest);
/* Return the digest to send to that member in place of the payload, or nullptr. */
const uint8_t *references_take(struct references *r, const struct entry *e,
			       raft_id to);

/* Drop the entries that were used, or that RF3 does not keep. */
void references_sweep(struct references *r);
void references_deinit(struct references *r);

#endif
