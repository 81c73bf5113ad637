/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/lease_safety.h"

#include <string.h>

#include "base/mem.h"
#include "tests/sim/oracle.h"
#include "tests/sim/raft_invariants.h"

/* One life of a node. */
struct holder {
	int node;
	unsigned life;
	raft_ms until_ms;     /* by its own clock */
	uint64_t until_ns;    /* the same in true time */
	struct raft_pos last; /* of its log, before the present step */
	struct raft_pos revoked;
	struct holder *next;
};

static struct {
	struct holder living[SIM_NODES_MAX];
	struct holder *dead;
	raft_index checked;
} leases;

void lease_safety_begin(void)
{
	memset(&leases, 0, sizeof leases);
}

static bool holds(const struct holder *h)
{
	return sim_now() < h->until_ns;
}

/* A log that ends in some term has all entries up to its end that were committed
 * in that term or before. */
static void check(const struct holder *h)
{
	raft_index index = invariants_committed();
	raft_term term = invariants_term(index);

	if (!holds(h)) {
		return;
	}
	if (index > h->revoked.index || term > h->revoked.term) {
		sim_fail("LS1 entry %lu of term %lu is committed, but start %u "
			 "of %s has a lease for %lu us more and has revoked "
			 "only up to %lu of term %lu",
			 (unsigned long)index, (unsigned long)term, h->life,
			 sim_name(h->node),
			 (unsigned long)((h->until_ns - sim_now()) / 1000),
			 (unsigned long)h->revoked.index,
			 (unsigned long)h->revoked.term);
	}
}

static void check_commit(void)
{
	bool is_leased = false;

	for (unsigned i = 0; i < sim_nodes(); i++) {
		check(&leases.living[i]);
		is_leased = is_leased || holds(&leases.living[i]);
	}
	for (const struct holder *h = leases.dead; h != nullptr; h = h->next) {
		check(h);
	}
	if (is_leased) {
		mark_hit(MARK_LEASED_COMMITS);
	}
}

static struct raft_pos end_of_log(int node, const struct raft *core)
{
	raft_index last = invariants_status(node)->last;

	return (struct raft_pos){.term = raft_term_at(core, last),
				 .index = last};
}

void lease_safety_booted(int node, const struct raft *core)
{
	leases.living[node] = (struct holder){.node = node,
					      .life = sim_life(node),
					      .last = end_of_log(node, core)};
}

void lease_safety_stepped(int node, const struct raft *core,
			  const struct raft_event *event)
{
	const struct raft_status *s = invariants_status(node);
	struct holder *h = &leases.living[node];

	if (event->kind == RAFT_EV_READ_LEASE && event->read_lease.revoked) {
		h->revoked = h->last;
	}
	h->last = end_of_log(node, core);
	if (s->read_lease_until > h->until_ms) {
		h->until_ms = s->read_lease_until;
		h->until_ns = sim_time_of(node, h->until_ms);
		mark_hit(MARK_LEASES);
		check(h);
	}
	if (invariants_committed() > leases.checked) {
		leases.checked = invariants_committed();
		check_commit();
	}
}

void lease_safety_promised(int node, uint64_t until_ms)
{
	raft_ms lease_ms = leases.living[node].until_ms;

	if (until_ms > lease_ms) {
		sim_fail("LS2 %s promises attributes %lu ms beyond its lease",
			 sim_name(node), (unsigned long)(until_ms - lease_ms));
	}
}

void lease_safety_died(int node)
{
	struct holder *h = &leases.living[node];

	if (holds(h)) {
		h->next = leases.dead;
		leases.dead = mem_copy(h, sizeof *h);
		mark_hit(MARK_LEASES_OF_DEAD);
	}
	*h = (struct holder){};
}
