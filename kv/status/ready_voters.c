/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/status/ready_voters.h"

#include <sys/param.h>

void ready_voters_tick(struct ready_voters *r, raft_index commit,
		       uint64_t now_ms)
{
	if (r->sampled_ms == 0 ||
	    now_ms >= r->sampled_ms + READY_VOTERS_PERIOD_MS) {
		r->commit_before = r->commit_sampled;
		r->commit_sampled = commit;
		r->sampled_ms = now_ms;
	}
}

/* Does the member seem ready, by what every node knows of it? */
static bool takes_part(const struct node_status *s, const struct node_member *m,
		       uint64_t now_ms)
{
	if (m->repairing || m->has_diverged) {
		return false;
	}
	if (m->id == s->raft.self) {
		return !s->raft.disk_stalled && !s->raft.loading &&
		       !s->raft.awaits_voters;
	}
	return m->connected && m->heard != 0 &&
	       now_ms < m->heard + READY_VOTERS_SILENT_MS;
}

static bool is_listed(const struct unready_voters *unready, raft_id id)
{
	for (size_t i = 0; i < unready->count; i++) {
		if (unready->ids[i] == id) {
			return true;
		}
	}
	return false;
}

static void add(struct unready_voters *unready, const struct node_member *m)
{
	if (m->voter && unready->count < COUNT_OF(unready->ids) &&
	    !is_listed(unready, m->id)) {
		unready->ids[unready->count++] = m->id;
	}
}

void ready_voters_look(const struct node_status *s, uint64_t now_ms,
		       struct unready_voters *unready)
{
	*unready = (struct unready_voters){};
	for (size_t i = 0; i < s->member_count; i++) {
		if (!takes_part(s, &s->members[i], now_ms)) {
			add(unready, &s->members[i]);
		}
	}
}

/* Add the voters that a voter names which is still counted. Then all voters that
 * are left hear each other. */
static void add_reported(const struct node_status *s,
			 const struct keepalives *keepalives,
			 struct unready_voters *unready)
{
	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];
		const struct keepalives_entry *report =
			m->voter && !is_listed(unready, m->id)
				? keepalives_last_report(keepalives, m->id)
				: nullptr;

		for (size_t k = 0; report != nullptr && k < s->member_count;
		     k++) {
			if (is_listed(&report->unready, s->members[k].id)) {
				add(unready, &s->members[k]);
			}
		}
	}
}

void ready_voters_judge(const struct ready_voters *r,
			const struct node_status *s,
			const struct keepalives *keepalives, bool is_low,
			uint64_t now_ms, struct unready_voters *unready)
{
	ready_voters_look(s, now_ms, unready);
	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];
		const struct keepalives_entry *report =
			m->voter ? keepalives_last_report(keepalives, m->id)
				 : nullptr;
		bool lacks_space = m->id == s->raft.self
					   ? is_low
					   : report != nullptr && report->low;

		if (lacks_space || m->match < r->commit_before) {
			add(unready, m);
		}
	}
	add_reported(s, keepalives, unready);
}

void ready_voters_hear(struct ready_voters *r,
		       const struct unready_voters *unready, uint64_t now_ms)
{
	r->told = *unready;
	r->told_ms = now_ms;
}

/* A node without a session sends no keep-alives, so the leader cannot tell it that
 * it is behind. It gets its session when it has caught up. */
static bool is_ready(const struct unready_voters *unready,
		     const struct kv_status *s, const struct node_member *m)
{
	if (kv_status_is_self(s, m) && (s->disk_low || s->session == 0)) {
		return false;
	}
	return takes_part(&s->node, m, s->taken_ms) &&
	       !is_listed(unready, m->id);
}

/* Return by how many the ready voters exceed a majority of all voters, but for
 * those of one standing. That is negative if they are no majority. */
static int margin_without(const struct kv_status *s,
			  enum wire_standing standing)
{
	int voters = 0, ready = 0;

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		if (m->voter && m->standing != standing) {
			voters++;
			ready += !s->is_unready[i];
		}
	}
	return ready - (voters / 2 + 1);
}

void ready_voters_count(const struct unready_voters *unready,
			struct kv_status *s)
{
	int old_margin, new_margin;

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		s->is_unready[i] = m->voter && !is_ready(unready, s, m);
	}
	/* A joint configuration needs a majority of each half. */
	old_margin = margin_without(s, WIRE_INCOMING);
	new_margin = margin_without(s, WIRE_OUTGOING);
	s->tolerated_failures =
		s->quorum ? (unsigned)MAX(0, MIN(old_margin, new_margin)) : 0;
}
