/* SPDX-License-Identifier: Apache-2.0 */
/* black_hole.h - recognizes a path that silently drops large packets, as one with a
 * wrong MTU does.
 *
 * On such a path each connection is greeted, gets stuck at its first large packet,
 * times out and is replaced. Unlike in an outage, small packets pass while it is
 * stuck. Unlike on a slow or lossy line, no connection gets far. Behind a TCP
 * relay, which acknowledges the data itself, such a path goes unnoticed.
 *
 * Time is counted in sweeps (links.h). Nothing but reports depends on the result. */
#ifndef RAFT_NODE_PEERS_BLACK_HOLE_H
#define RAFT_NODE_PEERS_BLACK_HOLE_H

#include <stdint.h>

enum {
	BLACK_HOLE_SWEEPS = 40, /* connections must get stuck for so long, */
	BLACK_HOLE_FORGET_SWEEPS = 20, /* with shorter gaps than this */
};

/* What TCP knows of the sending side of a connection. */
struct black_hole_sample {
	uint64_t acked_bytes;
	uint64_t flight_bytes;
	bool has_gap; /* packets behind a missing one have arrived */
};

/* Of the successive connections to one peer. All zeros at first. */
struct black_hole {
	uint64_t acked_bytes;  /* of the last sample */
	unsigned age_sweeps;   /* since the first one got stuck; 0: none has */
	unsigned stuck_sweeps; /* the age at which one was last stuck */
};

/* Return all zeros if the kernel does not tell. */
struct black_hole_sample black_hole_sample(int socket);
/* Call this once a sweep while there is a connection. is_heard: something has come from
 * the peer since the last sweep. */
void black_hole_look(struct black_hole *b, struct black_hole_sample now,
		     bool is_heard);
/* Call this once a sweep, with or without a connection. */
void black_hole_sweep(struct black_hole *b);
bool black_hole_is_found(const struct black_hole *b);

#endif
