/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/peers/slow_link.h"

#include <sys/param.h>

#include "raft/node/node_internal.h"

/* The frames of other peers can fill the uplink long after this one has got its own. */
enum { REMEMBERED_MS = 60000 };

bool slow_link_leads_to(const struct node *n, const struct peer *p)
{
	raft_ms moved = peer_link(p) == 0 ? 0
					  : MAX(p->in->slow_part_moved,
						p->out->slow_part_moved);

	return moved != 0 && n->now < moved + REMEMBERED_MS;
}

/* The first large frame can overflow the sender's modem before it has taken long. On a fast
 * link, a frame is incomplete for a few round trips only. */
static bool may_be_slow(const struct node *n, const struct peer *p)
{
	return slow_link_leads_to(n, p) ||
	       (peer_link(p) != 0 && p->in->whole.size > 0);
}

bool slow_link_may_exist(const struct node *n)
{
	for (size_t i = 0; i < n->links.peer_count; i++) {
		if (may_be_slow(n, n->links.peers[i])) {
			return true;
		}
	}
	return false;
}

static bool is_briefly_silent(const struct node *n, raft_id id)
{
	struct raft_peer_status peer = {.heard = n->raft.leader_heard};
	raft_ms election_ms = n->options.core.election_ms;
	bool is_awaited = node_leads(n) ? raft_peer(n->core, id, &peer) == 0
					: id == n->raft.leader;

	return is_awaited && n->now > peer.heard + election_ms / 2 &&
	       n->now <= peer.heard + 2 * election_ms;
}

void slow_link_iterate(struct node *n)
{
	if (n->now <
	    n->contact.grace_given + n->options.core.heartbeat_ms / 2) {
		return;
	}
	for (size_t i = 0; i < n->links.peer_count; i++) {
		const struct peer *p = n->links.peers[i];

		if (may_be_slow(n, p) && is_briefly_silent(n, p->member.id)) {
			struct raft_event ev = {.kind = RAFT_EV_DATA_ARRIVED,
						.data_arrived = {p->member.id,
								 n->now}};

			n->contact.grace_given = n->now;
			(void)driver_step(n, &ev);
		}
	}
}
