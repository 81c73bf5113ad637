/* SPDX-License-Identifier: Apache-2.0 */
/* commit.c - moves the commit index, and hands out entries to be applied.
 *
 * The commit index never falls (tests/PITFALLS.md, 19). A leader counts
 * replicas only for entries of its own term (Raft paper, section 5.4.2;
 * pitfall 15). It computes the result from all match indexes each time (pitfall
 * 17). An entry may be committed before the leader's own disk has it, but it is
 * applied only after that. It is not committed before the holders of read
 * leases have revoked it (read_lease.h, RL1). */
#include "raft/core/raft_internal.h"

enum { UNSAVED_BYTES_MAX = 2 * LIMIT_MESSAGE_BYTES };

void commit_advance(struct raft *r, raft_index index)
{
	if (index <= r->commit) {
		return;
	}
	CHECK(index <= runs_last(&r->runs));
	if (r->role == RAFT_LEADER) {
		r->uncommitted -= sizes_sum(&r->sizes, r->commit, index);
	}
	r->commit = index;
}

void commit_settle(struct raft *r, raft_index index)
{
	if (index > r->commit) {
		index = r->commit;
	}
	if (index > r->saves.index) {
		index = r->saves.index;
	}
	if (index > r->settled) {
		r->settled = index;
	}
}

static uint64_t match_of(const struct raft *, const struct raft_progress *p)
{
	return p->match;
}

/* Return index, or less if it is too far ahead of the leader's own disk. Entries stay in
 * memory until they are saved. If the followers have faster disks, only the wait for the
 * commit keeps their writers from filling the leader's memory. */
static raft_index limit_unsaved(const struct raft *r, raft_index index)
{
	uint64_t bytes = 0;

	for (raft_index i = r->saves.index; i < index; i++) {
		bytes += sizes_at(&r->sizes, i + 1);
		if (bytes > UNSAVED_BYTES_MAX) {
			return i;
		}
	}
	return index;
}

/* "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and
 * log[N].term == currentTerm: set commitIndex = N" (Raft paper, figure 2). */
void commit_count(struct raft *r)
{
	struct raft_progress *self = members_self(r);
	raft_index least = RAFT_NEVER, index;
	uint32_t i;

	/* The leader's own disk counts like any other (pitfall 42). */
	if (self != nullptr) {
		self->match = r->saves.index;
	}
	for (i = 0; i < r->peer_count; i++) {
		if (r->peer[i].match < least) {
			least = r->peer[i].match;
		}
	}
	index = limit_unsaved(r, members_agree(r, match_of));
	index = read_lease_grant_visible(r, index);
	if (runs_term(&r->runs, index) == r->hard.term) {
		commit_advance(r, index);
	}
	commit_settle(r, least);
}

/* "If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] to state
 * machine" (Raft paper, figure 2). The driver applies all such entries at once. */
void commit_apply(struct raft *r)
{
	struct raft_action *action;

	if (r->applying == r->commit) {
		return;
	}
	action = action_add(r, RAFT_DO_APPLY, save_covering(r, r->commit));
	action->apply.first = r->applying + 1;
	action->apply.last = r->commit;
	r->applying = r->commit;
}
