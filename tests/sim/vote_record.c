/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/vote_record.h"

#include <string.h>

#include "tests/lib/models/raft_properties.h"
#include "tests/sim/sim.h"

static struct {
	raft_id *given; /* by term, as the candidates received them */
	size_t capacity;
	struct raft_hard sent; /* the newest term, and the vote in it */
} nodes[SIM_NODES_MAX];

void votes_reset(void)
{
	memset(nodes, 0, sizeof nodes);
}

void votes_new_member(int node)
{
	memset(&nodes[node], 0, sizeof nodes[node]);
}

void votes_disk_restored(int node)
{
	nodes[node].sent = (struct raft_hard){};
}

void votes_sent(int node, const struct raft_msg *m)
{
	struct raft_hard *sent = &nodes[node].sent;

	/* The term of a pre-vote is one that nobody is in yet. */
	if (m->kind == RAFT_PREVOTE || m->kind == RAFT_PREVOTE_REPLY ||
	    m->term < sent->term) {
		return;
	}
	if (m->term > sent->term) {
		*sent = (struct raft_hard){.term = m->term};
	}
	if (m->kind == RAFT_VOTE) {
		sent->vote = m->from;
	} else if (m->kind == RAFT_VOTE_REPLY && !m->reject) {
		sent->vote = m->to;
	}
}

bool votes_has(int voter, raft_term term, raft_id candidate)
{
	return term < nodes[voter].capacity &&
	       nodes[voter].given[term] == candidate;
}

void votes_granted(int voter, raft_term term, raft_id candidate)
{
	raft_id *given =
		record_space(nodes[voter].given, &nodes[voter].capacity,
			     sizeof *given, term);

	nodes[voter].given = given;
	if (given[term] != 0 && given[term] != candidate) {
		sim_fail("RP2 %s voted for two in term %lu", sim_name(voter),
			 (unsigned long)term);
	}
	given[term] = candidate;
}

void votes_check_boot(int node, const struct raft_boot *boot)
{
	struct raft_hard sent = nodes[node].sent;

	if (boot->hard.term < sent.term ||
	    (boot->hard.term == sent.term && sent.vote != 0 &&
	     boot->hard.vote != sent.vote)) {
		sim_fail("RI6 %s told others of term %lu and its vote for %lx, "
			 "and boots in term %lu with its vote for %lx",
			 sim_name(node), (unsigned long)sent.term,
			 (unsigned long)sent.vote,
			 (unsigned long)boot->hard.term,
			 (unsigned long)boot->hard.vote);
	}
}
