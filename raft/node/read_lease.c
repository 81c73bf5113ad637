/* SPDX-License-Identifier: Apache-2.0 */
/* read_lease.c - connects the core's read lease (raft/core/extensions/read_lease.h) with the
 * client, which wants it and revokes entries. */
#include "base/clock.h"
#include "raft/node/node_internal.h"

raft_ms node_read_lease(const struct node *n)
{
	raft_ms until = atomic_load(&n->published.read_lease_until);

	return until != 0 && clock_ms() < until ? until : 0;
}

void node_want_read_lease(struct node *n, bool wanted)
{
	if (atomic_exchange(&n->inbox.wants_read_lease, wanted) != wanted) {
		inbox_poke(n);
	}
}

bool read_lease_binds(const struct node *n)
{
	raft_ms until = n->raft.read_lease_binds_until;

	return until != 0 && clock_ms() < until;
}

void read_lease_iterate(struct node *n)
{
	bool wanted = atomic_load(&n->inbox.wants_read_lease) &&
		      !atomic_load(&n->inbox.stop);
	struct raft_event ev = {.kind = RAFT_EV_READ_LEASE,
				.read_lease.wanted = wanted};

	n->read_lease.retry_due = 0;
	if (n->raft.unrevoked && (wanted || read_lease_binds(n))) {
		ev.read_lease.revoked = n->client->has_revoked(n->context);
		n->read_lease.retry_due =
			ev.read_lease.revoked ? 0 : n->now + 1;
	}
	if (ev.read_lease.revoked || wanted != n->read_lease.wanted) {
		n->read_lease.wanted = wanted;
		(void)driver_step(n, &ev);
	}
}
