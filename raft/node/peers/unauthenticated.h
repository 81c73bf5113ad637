/* SPDX-License-Identifier: Apache-2.0 */
/* unauthenticated.h - bounds what callers cost before their HELLO is accepted.
 *
 * Callers are grouped by a hash of their IP address. A host that floods the
 * port uses up the share of its own group, and members on other hosts still get
 * in. So a flood delays new connections only if it comes from four or more
 * addresses (LIMIT_HANDSHAKES). For raft/node/ only; the loop owns all of it. */
#ifndef RAFT_NODE_PEERS_UNAUTHENTICATED_H
#define RAFT_NODE_PEERS_UNAUTHENTICATED_H

#include "raft/transport/connection.h"

enum { UNAUTHENTICATED_GROUPS = 256 };

struct unauthenticated {
	uint64_t arrivals;
	/* Handshakes that have begun since the last sweep. */
	unsigned handshakes;
	unsigned group_handshakes[UNAUTHENTICATED_GROUPS];
};

/* Set host_group and arrival of a connection that was just accepted. */
void unauthenticated_arrive(struct unauthenticated *s, struct conn *c);
/* Return the connection to close in favor of a new one: the oldest one without
 * a peer, in the group that has most of those. nullptr: all have a peer. */
struct conn *unauthenticated_victim(struct conn *const *accepted, size_t count);
/* May c begin a handshake? If so, it is counted. */
[[nodiscard]] bool unauthenticated_take_handshake(struct unauthenticated *s,
						  const struct conn *c);
void unauthenticated_sweep(struct unauthenticated *s);

#endif
