/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - the invariants of the core's state.
 *
 *   R1  base <= applied <= applying <= commit <= last.
 *   R2  The runs of the log are valid (runs.h), and none has a term above the
 *       current one.
 *   R3  The numbers of saves rise. Each save covers at least as much of the log
 *       as the one before it, and the newest covers all. If no save is
 *       unfinished, the whole log is durable.
 *   R4  A leader has voted for itself, durably, and knows itself as the leader.
 *       If it is a member, its own match is what is durable on its disk.
 *   R5  A candidate or pre-candidate knows no leader. A candidate has voted for
 *       itself.
 *   R6  What a leader knows of each peer is valid (progress.h, PR1 and PR3).
 *   R7  What a leader has committed in its term is durable on a majority of
 *       each half of the configuration, or was before a member lost its log.
 *       While the entry of a joint configuration is not committed, the majority
 *       of C_old is enough.
 *   R8  The number of uncommitted bytes is 0 if everything is committed, and
 *       always 0 on a node that is not the leader.
 *   R9  settled <= commit, and everything up to settled is durable here.
 *   R10 Reads wait only while a leader is known. On the leader they wait for a
 *       round or a commit, on a follower for a request. That is the present one
 *       or the next.
 *   R11 Answers to vote requests are kept only by candidates and
 *       pre-candidates.
 *   R12 A follower does not know itself as the leader.
 *   R13 The configuration in force is valid, or there is none. Its entry is not
 *       after the end of the log. The configuration before it is older.
 *   R14 The peers are exactly the members of the configuration in force.
 *   R15 The target of a leadership transfer is another voter, and the transfer
 *       ends at most election_ms after the read leases. A leader without a vote
 *       in a committed configuration is transferring the leadership.
 *   R16 A snapshot that is being loaded ends after the commit index. The node
 *       follows the leader that sent it.
 *   R17 A node under repair is a follower. Only such a node has a repair
 *       target.
 *   R18 A leader has everything that it is known to have acknowledged.
 *   R19 A node that has diverged is a follower without a leader.
 *   R20 Only a leader has made offers, and it has saved them. Only a node that
 *       follows a leader has got one.
 *
 * The checks run after every step in every build, so none loops over the log's
 * entries. */
#include "raft/core/raft_internal.h"

/* The indexes are in order, and the runs are valid (R1, R2, R9). */
static void check_log(const struct raft *r)
{
	CHECK(r->runs.base.index <= r->applied);
	CHECK(r->applied <= r->applying && r->applying <= r->commit);
	CHECK(r->commit <= runs_last(&r->runs));
	runs_check(&r->runs);
	CHECK(runs_last_pos(&r->runs).term <= r->hard.term);
	CHECK(r->settled <= r->commit && r->settled <= r->saves.index);
}

/* Each save covers at least as much as the one before it (R3). */
static void check_saves(const struct raft *r)
{
	const struct saves *s = &r->saves;
	raft_index last = s->index;
	raft_seq seq = s->durable;
	uint32_t i;

	CHECK(s->count <= SAVES_MAX);
	for (i = 0; i < s->count; i++) {
		const struct save *save = &s->ring[(s->head + i) % SAVES_MAX];

		CHECK(save->seq > seq && save->last >= last);
		seq = save->seq;
		last = save->last;
	}
	CHECK(seq == s->newest && last == runs_last(&r->runs));
	CHECK(s->hard <= s->newest);
	CHECK(!r->stage.used);
}

/* Has a majority saved everything that is committed? `outgoing` chooses the
 * voters of C_old instead of the present ones. */
static bool is_durable(const struct raft *r, bool outgoing)
{
	size_t voters = 0, have = 0;
	uint32_t i;

	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (!(outgoing ? p->outgoing : p->voter)) {
			continue;
		}
		voters++;
		have += p->match >= r->commit || p->had >= r->commit;
	}
	return have >= quorum_size(voters);
}

/* A leader's vote is durable, and so is what it has committed, on a majority (R4, R6 to R8). */
static void check_leader(const struct raft *r)
{
	bool joint = r->members.outgoing_count > 0;
	uint32_t i;

	CHECK(r->hard.vote == r->config.self);
	CHECK(r->leader == r->config.self && save_of_hard(r) == 0);
	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (members_is_self(r, p)) {
			CHECK(p->match == r->saves.index);
		} else {
			progress_check(p, runs_last(&r->runs));
		}
	}
	if (r->commit >= r->noop) {
		CHECK(is_durable(r, joint));
		CHECK(!joint || r->commit < r->members_index ||
		      is_durable(r, false));
	}
	CHECK(r->commit < runs_last(&r->runs) || r->uncommitted == 0);
}

/* The vote, the known leader and the offers fit the role (R5, R8, R12, R20). */
static void check_role(const struct raft *r)
{
	CHECK(r->role == RAFT_LEADER || r->uncommitted == 0);
	CHECK(r->early_commit.offered <=
	      (r->role == RAFT_LEADER ? r->saves.index : 0));
	CHECK(r->early_commit.offer.index == 0 ||
	      (r->role == RAFT_FOLLOWER && r->leader != 0));
	switch (r->role) {
	case RAFT_FOLLOWER:
		CHECK(r->leader != r->config.self);
		break;
	case RAFT_CANDIDATE:
		CHECK(r->hard.vote == r->config.self);
		CHECK(r->leader == 0);
		break;
	case RAFT_PRECANDIDATE:
		CHECK(r->leader == 0);
		break;
	case RAFT_LEADER:
		check_leader(r);
		break;
	}
}

/* Each read waits for something that will come (R10). */
static void check_reads(const struct raft *r)
{
	const struct reads *reads = &r->reads;
	uint32_t i;

	CHECK(reads->count <= LIMIT_READS);
	CHECK(reads->count == 0 || r->leader != 0);
	CHECK(!reads->asking || r->role == RAFT_FOLLOWER);
	for (i = 0; i < reads->count; i++) {
		const struct read_ticket *t = &reads->ticket[i];

		if (r->role == RAFT_LEADER) {
			CHECK(t->round <= reads->round + 1);
			CHECK(t->round > 0 || t->index > r->commit);
		} else {
			CHECK(t->round == 0 || t->round == reads->number);
		}
	}
}

static bool is_none(const struct raft_change *change)
{
	return change->index == 0 && change->members.voter_count == 0;
}

/* The peers are the members of a valid configuration (R11, R13, R14). */
static void check_members(const struct raft *r)
{
	const struct raft_members *m = &r->members;
	uint32_t i, voters = 0, outgoing = 0, learners = 0;

	CHECK(r->members_index <= runs_last(&r->runs));
	CHECK(r->peer_count == 0 || members_are_valid(m));
	if (!is_none(&r->before)) {
		CHECK(members_are_valid(&r->before.members));
		CHECK(r->before.index < r->members_index);
	}
	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		voters += p->voter;
		outgoing += p->outgoing;
		learners += !p->voter && !p->outgoing;
		CHECK(r->role == RAFT_PRECANDIDATE ||
		      r->role == RAFT_CANDIDATE ||
		      p->answer == PROGRESS_SILENT);
	}
	CHECK(voters == m->voter_count && outgoing == m->outgoing_count &&
	      learners == m->learner_count);
}

/* Only a leader transfers, to another voter, and for a limited time (R15). */
static void check_transfer(const struct raft *r)
{
	const struct transfer *t = &r->transfer;
	bool found = false;
	uint32_t i;

	if (r->role != RAFT_LEADER) {
		CHECK(t->target == 0 && !r->leader_lease_over);
		return;
	}
	CHECK(t->target != 0 || members_is_voter(r) ||
	      r->members_index > r->commit);
	if (t->target == 0) {
		return;
	}
	for (i = 0; i < r->peer_count; i++) {
		found |= r->peer[i].id == t->target && r->peer[i].voter;
	}
	CHECK(found && t->target != r->config.self);
	CHECK(r->now < t->until);
	CHECK(!t->told || r->leader_lease_over);
}

/* A snapshot that is being loaded is ahead of the commit index (R16). */
static void check_snapshot(const struct raft *r)
{
	if (!snapshot_is_loading(r)) {
		return;
	}
	CHECK(r->role == RAFT_FOLLOWER && r->leader != 0);
	CHECK(r->loading.index > r->commit);
	CHECK(r->loading.term <= r->hard.term);
	CHECK(r->loading_change.index <= r->loading.index);
	CHECK(members_are_valid(&r->loading_change.members));
}

/* A node that lacks entries or has diverged does not lead (R17 to R19). */
static void check_repair(const struct raft *r)
{
	CHECK(r->repair.number == 0 || r->role == RAFT_FOLLOWER);
	CHECK(r->repair.number != 0 || r->repair.target == 0);
	CHECK(r->role != RAFT_LEADER || acked_index_lost(r).index == 0);
	CHECK(!r->divergence.is_certain ||
	      (r->role == RAFT_FOLLOWER && r->leader == 0));
}

void raft_check(const struct raft *r)
{
	check_repair(r);
	check_log(r);
	check_members(r);
	check_transfer(r);
	check_snapshot(r);
	check_saves(r);
	check_role(r);
	check_reads(r);
	read_lease_grant_check(r);
}
