/* SPDX-License-Identifier: Apache-2.0 */
/* read_index.c - linearizable reads without log entries (Raft thesis,
 * section 6.4).
 *
 * The read index is the commit index at the time when the read arrives at the
 * leader. If the leader's first entry (tests/PITFALLS.md, 55) or its highest
 * offer (early_commit.c, EC4) is later, it is that. The read is answered once
 * its index is committed and a quorum has acknowledged a round that began after
 * the arrival. Each append carries the number of the newest round, and the
 * reply echoes it. A round never confirms a read that came after the round was
 * sent (pitfall 56). While a round is in progress, reads wait for the next
 * one, so one round serves many reads.
 *
 * The leader lease: a quorum that has acknowledged a round sent at time t
 * elects no other leader before t + election_ms. Until t + lease_ms, therefore,
 * reads need no round (Raft thesis, section 6.4.1; pitfall 57). The leader
 * lease of an only voter never ends. Once the leader has told another voter to
 * stand, that one may be elected at any time, so there is no leader lease any
 * more (pitfall 58).
 *
 * A follower asks the leader. One request serves all reads that wait when it is
 * sent, and only one is in progress at a time. A lost request is repeated with
 * the same number. */
#include "raft/core/raft_internal.h"
#include "raft/core/random.h"

#include <string.h>

void read_init(struct raft *r)
{
	r->reads.number = random_next(&r->random) >> 1;
}

/* --- Rounds and the leader lease ------------------------------------------ */

void read_begin_round(struct raft *r)
{
	r->reads.round++;
	r->reads.sent[r->reads.round % ROUNDS_MAX] = r->now;
	replicate_to_all(r);
}

void read_acknowledged(struct raft *r, struct raft_progress *p, uint64_t round)
{
	if (round <= p->round) {
		return;
	}
	p->round = round;
	/* An older round gives no leader lease: its send time is
	 * overwritten. */
	if (r->reads.round - round < ROUNDS_MAX) {
		p->round_sent = r->reads.sent[round % ROUNDS_MAX];
	}
}

static uint64_t round_of(const struct raft *r, const struct raft_progress *p)
{
	return members_is_self(r, p) ? r->reads.round : p->round;
}

static uint64_t sent_of(const struct raft *r, const struct raft_progress *p)
{
	return members_is_self(r, p) ? RAFT_NEVER : p->round_sent;
}

raft_ms read_leader_lease_until(const struct raft *r)
{
	raft_ms since;

	if (r->role != RAFT_LEADER || r->commit < r->noop ||
	    r->leader_lease_over) {
		return 0;
	}
	since = members_agree(r, sent_of);
	if (since == 0 || since == RAFT_NEVER) {
		return since; /* no lease; or this is the only voter */
	}
	return since + r->config.lease_ms;
}

raft_ms read_at_commit_until(const struct raft *r)
{
	return r->early_commit.offered > r->commit ? 0
						   : read_leader_lease_until(r);
}

/* The round that must confirm a read that arrives now. 0: none is needed. */
static uint64_t round_needed(const struct raft *r, bool lease)
{
	if (lease && r->now < read_leader_lease_until(r)) {
		return 0;
	}
	return r->reads.round + 1;
}

/* --- Answers -------------------------------------------------------------- */

static void answer(struct raft *r, uint64_t ticket, raft_index index,
		   int status)
{
	struct raft_action *action = action_add(r, RAFT_DO_READ, 0);

	action->read.ticket = ticket;
	action->read.index = index;
	action->read.status = status;
}

static void reply(struct raft *r, raft_id to, uint64_t number, raft_index index,
		  bool reject)
{
	struct raft_msg m = {
		.kind = RAFT_READ_REPLY,
		.to = to,
		.pos.index = index,
		.round = number,
		.reject = reject,
	};

	action_send(r, m, 0);
}

raft_index read_index_now(const struct raft *r)
{
	raft_index index = r->commit < r->noop ? r->noop : r->commit;

	return index < r->early_commit.offered ? r->early_commit.offered
					       : index;
}

static void forget(struct reads *reads, uint32_t i)
{
	reads->count--;
	memmove(&reads->ticket[i], &reads->ticket[i + 1],
		(reads->count - i) * sizeof(reads->ticket[0]));
}

static void answer_confirmed(struct raft *r)
{
	struct reads *reads = &r->reads;
	uint64_t round = members_agree(r, round_of);
	uint32_t i = 0;

	while (i < reads->count) {
		if (reads->ticket[i].round > round ||
		    reads->ticket[i].index > r->commit) {
			i++;
			continue;
		}
		answer(r, reads->ticket[i].ticket, reads->ticket[i].index, 0);
		forget(reads, i);
	}
	for (i = 0; i < r->peer_count; i++) {
		struct raft_progress *p = &r->peer[i];

		if (p->read_number == 0 || p->read_round > round ||
		    p->read_index > r->commit) {
			continue;
		}
		reply(r, p->id, p->read_number, p->read_index, false);
		p->read_number = 0;
	}
}

void read_abandon(struct raft *r, int status)
{
	struct reads *reads = &r->reads;
	uint32_t i;

	for (i = 0; i < reads->count; i++) {
		answer(r, reads->ticket[i].ticket, 0, status);
	}
	reads->count = 0;
	reads->asking = false;
	if (r->role != RAFT_LEADER) {
		return;
	}
	for (i = 0; i < r->peer_count; i++) {
		if (r->peer[i].read_number != 0) {
			reply(r, r->peer[i].id, r->peer[i].read_number, 0,
			      true);
		}
		r->peer[i].read_number = 0;
	}
}

/* --- Requests ------------------------------------------------------------- */

int read_local(struct raft *r, uint64_t ticket, bool lease)
{
	struct read_ticket *t;

	if (r->leader == 0) {
		return STATUS_NOT_LEADER;
	}
	if (lease && r->now < read_at_commit_until(r)) {
		answer(r, ticket, r->commit, 0);
		return 0;
	}
	if (r->reads.count == LIMIT_READS) {
		return STATUS_FULL;
	}

	t = &r->reads.ticket[r->reads.count++];
	*t = (struct read_ticket){.ticket = ticket, .lease = lease};
	if (r->role == RAFT_LEADER) {
		t->round = round_needed(r, lease);
		t->index = read_index_now(r);
	}
	return 0;
}

void read_on_read(struct raft *r, const struct raft_msg *m)
{
	struct raft_progress *p = members_find(r, m->from);

	if (m->round == 0 || r->role != RAFT_LEADER) {
		reply(r, m->from, m->round, 0, true);
		return;
	}
	if (m->lease && r->now < read_at_commit_until(r)) {
		reply(r, m->from, m->round, r->commit, false);
		return;
	}
	if (p->read_number == m->round) {
		return; /* a repeated request, which waits already */
	}
	p->read_number = m->round;
	p->read_round = round_needed(r, m->lease);
	p->read_index = read_index_now(r);
}

void read_on_reply(struct raft *r, const struct raft_msg *m)
{
	struct reads *reads = &r->reads;
	uint32_t i = 0;

	if (!reads->asking || m->from != r->leader ||
	    m->round != reads->number) {
		r->counters.messages_ignored++;
		return;
	}
	reads->asking = false;
	while (i < reads->count) {
		if (reads->ticket[i].round != m->round) {
			i++;
			continue;
		}
		answer(r, reads->ticket[i].ticket, m->reject ? 0 : m->pos.index,
		       m->reject ? STATUS_NO_QUORUM : 0);
		forget(reads, i);
	}
}

/* --- The end of a step ---------------------------------------------------- */

static bool is_round_wanted(const struct raft *r)
{
	uint64_t next = r->reads.round + 1;
	uint32_t i;

	if (r->now >= r->heartbeat_due) {
		return true;
	}
	if (members_agree(r, round_of) < r->reads.round) {
		return false; /* the last round is not confirmed yet */
	}
	for (i = 0; i < r->reads.count; i++) {
		if (r->reads.ticket[i].round == next) {
			return true;
		}
	}
	for (i = 0; i < r->peer_count; i++) {
		if (r->peer[i].read_number != 0 &&
		    r->peer[i].read_round == next) {
			return true;
		}
	}
	return false;
}

static void ask(struct raft *r)
{
	struct raft_msg m = {
		.kind = RAFT_READ,
		.to = r->leader,
		.round = r->reads.number,
		.lease = r->reads.lease,
	};

	action_send(r, m, 0);
	r->reads.asked = r->now;
}

static void gather(struct raft *r)
{
	struct reads *reads = &r->reads;
	uint32_t i;

	reads->asking = true;
	reads->number++;
	reads->lease = true;
	for (i = 0; i < reads->count; i++) {
		reads->ticket[i].round = reads->number;
		reads->lease = reads->lease && reads->ticket[i].lease;
	}
	ask(r);
}

void read_flush(struct raft *r)
{
	if (r->role == RAFT_LEADER) {
		if (is_round_wanted(r)) {
			read_begin_round(r);
		}
		answer_confirmed(r);
		return;
	}
	if (r->reads.count == 0) {
		return;
	}
	if (!r->reads.asking) {
		gather(r);
	} else if (r->now >= read_deadline(r)) {
		ask(r);
	}
}

void read_link_up(struct raft *r, raft_id peer)
{
	if (r->reads.asking && peer == r->leader) {
		ask(r);
	}
}

raft_ms read_deadline(const struct raft *r)
{
	if (r->role == RAFT_LEADER) {
		return r->heartbeat_due;
	}
	return r->reads.asking ? r->reads.asked + r->config.heartbeat_ms
			       : RAFT_NEVER;
}
