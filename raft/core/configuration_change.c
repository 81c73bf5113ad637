/* SPDX-License-Identifier: Apache-2.0 */
/* configuration_change.c - a leader proposes the next configuration (Raft
 * thesis, chapter 4).
 *
 * Voters change only through a joint configuration of C_old and C_new. Once
 * that is committed, C_new alone follows. Learners may change with either of
 * them.
 *
 * All changes must pass the same conditions (tests/PITFALLS.md, 32): an entry
 * of the leader's own term is committed (pitfalls 30 and 38), the
 * configuration in force is committed, and the new one may follow it.
 *
 * raft_status() tells the driver when it must propose to leave a joint
 * configuration. This is computed from the state each time, because an event
 * could get lost when the leader changes (pitfall 36). */
#include "raft/core/raft_internal.h"

#include <string.h>

static bool is_same(const raft_id *a, uint32_t a_count, const raft_id *b,
		    uint32_t b_count)
{
	return a_count == b_count && memcmp(a, b, a_count * sizeof(*a)) == 0;
}

static bool is_successor(const struct raft_members *now,
			 const struct raft_members *next)
{
	if (!members_are_valid(next)) {
		return false;
	}
	if (now->outgoing_count == 0 && next->outgoing_count > 0) {
		return is_same(next->outgoing, next->outgoing_count,
			       now->voters, now->voter_count);
	}
	return next->outgoing_count == 0 &&
	       is_same(next->voters, next->voter_count, now->voters,
		       now->voter_count);
}

int change_propose(struct raft *r, const struct raft_members *members,
		   uint32_t size)
{
	int rc;

	if (r->role != RAFT_LEADER) {
		return STATUS_NOT_LEADER;
	}
	if (r->commit < r->noop) {
		return STATUS_NOT_READY;
	}
	if (r->members_index > r->commit || transfer_is_on(r)) {
		return STATUS_PENDING;
	}
	if (!is_successor(&r->members, members)) {
		return STATUS_INVALID;
	}
	rc = replicate_change(r, size);
	if (rc != 0) {
		return rc;
	}
	members_append(r, runs_last(&r->runs), members);
	commit_count(r); /* the new majority counts for all entries */
	return 0;
}

bool change_is_leave_due(const struct raft *r)
{
	return r->role == RAFT_LEADER && r->members.outgoing_count > 0 &&
	       r->commit >= r->noop && r->members_index <= r->commit &&
	       !transfer_is_on(r);
}
