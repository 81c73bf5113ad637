/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster_members.c - derives configurations from the logs, independently
 * of the cores. */
#include "tests/lib/models/core_cluster_internal.h"

#include <string.h>

uint32_t core_cluster_change_new(struct core_cluster *w,
				 const struct raft_members *members)
{
	CHECK(w->change_count + 1 < CORE_CLUSTER_CHANGES);
	w->changes[++w->change_count] = *members;
	return w->change_count;
}

struct raft_change core_cluster_change_at(const struct core_cluster *w,
					  const struct core_cluster_log *log,
					  raft_index index)
{
	struct raft_change change = log->base_change;
	raft_index i;

	for (i = index; i > log->base.index; i--) {
		if (log->entry[i].change == 0) {
			continue;
		}
		change.index = i;
		change.members = w->changes[log->entry[i].change];
		break;
	}
	return change;
}

void core_cluster_boot_members(const struct core_cluster *w,
			       const struct core_cluster_log *log,
			       struct raft_boot *boot)
{
	struct raft_change newest = core_cluster_change_at(w, log, log->last);

	boot->members = newest.members;
	boot->members_index = newest.index;
	if (newest.index > log->base.index) {
		boot->before = core_cluster_change_at(w, log, newest.index - 1);
	}
}

void core_cluster_members_moved(struct core_cluster *w,
				struct core_cluster_node *n, raft_index keep)
{
	raft_index i;

	if (n->change > keep) {
		n->change = core_cluster_change_at(w, &n->log, keep).index;
	}
	for (i = keep + 1; i <= n->log.last; i++) {
		if (n->log.entry[i].change != 0) {
			n->change = i;
		}
	}
}

static bool is_same_list(const raft_id *a, const raft_id *b, uint32_t count)
{
	return memcmp(a, b, count * sizeof(*a)) == 0;
}

static bool is_same(const struct raft_members *a, const struct raft_members *b)
{
	return a->voter_count == b->voter_count &&
	       a->outgoing_count == b->outgoing_count &&
	       a->learner_count == b->learner_count &&
	       is_same_list(a->voters, b->voters, a->voter_count) &&
	       is_same_list(a->outgoing, b->outgoing, a->outgoing_count) &&
	       is_same_list(a->learners, b->learners, a->learner_count);
}

void core_cluster_check_members(const struct core_cluster *w,
				const struct core_cluster_node *n,
				const struct raft_status *s)
{
	const struct raft_members *want = &n->log.base_change.members;

	if (n->change > n->log.base.index) {
		want = &w->changes[n->log.entry[n->change].change];
	}
	/* The newest configuration is in force (core_cluster.h, W3). */
	CHECK(s->members_index == n->change);
	CHECK(is_same(raft_members(n->core), want));
	CHECK(s->members_committed == (n->change <= s->commit));
	CHECK(s->joint == (want->outgoing_count > 0));
}
