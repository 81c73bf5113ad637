/* SPDX-License-Identifier: Apache-2.0 */
/* slow_link.h - gives a peer behind a slow line more time before it counts as silent.
 *
 * The limit of raft/core/extensions/flight.h follows a line only after a round trip. If several
 * connections begin to send at once, the modem's buffer overflows. If the other direction
 * fills, TCP slows down with much data queued. Either can hold heartbeats up for longer
 * than an election timeout.
 *
 * So a link counts as slow for a minute after a large frame has taken long on it, and may be slow
 * while only some parts of a frame have arrived. In both cases, the leader's resignation and the
 * follower's election come up to two election timeouts later. That extends no lease, and ends
 * when a connection closes. Event loop only. */
#ifndef RAFT_NODE_PEERS_SLOW_LINK_H
#define RAFT_NODE_PEERS_SLOW_LINK_H

struct node;
struct peer;

bool slow_link_leads_to(const struct node *n, const struct peer *p);
bool slow_link_may_exist(const struct node *n);
/* Call this several times in each election timeout. It may step the core. */
void slow_link_iterate(struct node *n);

#endif
