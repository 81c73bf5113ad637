/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/leader_contact.h"

#include <string.h>

#include "tests/sim/raft_invariants.h"
#include "tests/sim/sim_internal.h"

enum { SLACK_MS = 100 }; /* the interval at which kv checks */

/* The last contact, on the node's clock; 0: none in this life. */
static uint64_t heard_ms[SIM_NODES_MAX];

void leader_contact_begin(void)
{
	memset(heard_ms, 0, sizeof heard_ms);
}

void leader_contact_died(int node)
{
	heard_ms[node] = 0;
}

static uint64_t silence_ms(void)
{
	uint64_t half = sim_plan()->timeout_ms / 2;

	return (half < LIMIT_BARRIER_MS ? half : LIMIT_BARRIER_MS) - SLACK_MS;
}

void leader_contact_stepped(int node)
{
	const struct raft_status *s = invariants_status(node);
	uint64_t heard = 0;

	if (s->role == RAFT_LEADER && 2 * s->voters_heard > s->voters) {
		heard = sim_clock_ms(node);
	} else if (s->role == RAFT_FOLLOWER && s->leader != 0) {
		heard = s->leader_heard;
	}
	if (heard > heard_ms[node]) {
		heard_ms[node] = heard;
	}
}

void leader_contact_booted(int node, raft_id id, const struct raft_boot *boot)
{
	struct host *h = &sim.hosts[node];
	const struct raft_members *m = &boot->members;
	bool is_member = sim_has(m->voters, m->voter_count, id) ||
			 sim_has(m->outgoing, m->outgoing_count, id) ||
			 sim_has(m->learners, m->learner_count, id);

	if (id != h->id) {
		h->first_change_index = 0;
	}
	h->is_new = h->first_change_index == 0 ||
		    boot->applied < h->first_change_index || !is_member;
}

void leader_contact_served(int node)
{
	sim.hosts[node].is_new = false;
}

void leader_contact_changed(int node)
{
	struct host *h = &sim.hosts[node];
	struct raft_status status;

	if (h->first_change_index == 0 && sim_core(node) != nullptr) {
		raft_status(sim_core(node), &status);
		h->first_change_index = status.commit;
	}
}

bool leader_contact_is_unproven(int node)
{
	const struct host *h = &sim.hosts[node];
	struct raft_status status;

	if (h->repairs || h->is_new || sim_core(node) == nullptr) {
		return true;
	}
	raft_status(sim_core(node), &status);
	return status.applied < h->shown_applied;
}

static uint64_t unheard_ms(int node)
{
	return sim_clock_ms(node) - heard_ms[node];
}

bool leader_contact_is_lost(int node)
{
	return heard_ms[node] == 0 || unheard_ms(node) >= silence_ms();
}

void leader_contact_fell_back(int node)
{
	if (!leader_contact_is_lost(node)) {
		sim_fail("H6 %s: a read falls back, although a leader with a "
			 "quorum was heard %lu ms ago",
			 sim_name(node), (unsigned long)unheard_ms(node));
	}
}

void leader_contact_failed(int node, uint64_t began_ms, bool unproven)
{
	uint64_t waited = sim_clock_ms(node) - began_ms;

	if (!unproven && waited < sim_plan()->timeout_ms) {
		sim_fail("H6 %s: a fresh read fails after %lu ms of %lu",
			 sim_name(node), (unsigned long)waited,
			 (unsigned long)sim_plan()->timeout_ms);
	}
}
