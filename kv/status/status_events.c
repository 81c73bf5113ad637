/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/status/status_events.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/metrics/recent_events.h"
#include "kv/kv_internal.h"

/* An ordinary election takes less, and does not count as a loss of the quorum. */
enum { OUTAGE_MS = 2000 };

void status_events_hand_over(struct kv *kv, const char *why)
{
	CLEANUP(mem_release) struct node_status *s = mem_alloc(sizeof *s);

	node_status(kv->node, s);
	recent_did(RECENT_STEP_DOWN, s->raft.term, "%s wants to hand over: %s",
		   kv->name, why);
}

/* --- Members -------------------------------------------------------------- */

static const struct seen_member *find(const struct seen_member *members,
				      size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(members[i].name, name) == 0) {
			return &members[i];
		}
	}
	return nullptr;
}

static enum seen_state
compare_link(enum seen_state was, const struct node_member *m, uint64_t now_ms)
{
	if (m->connected &&
	    kv_elapsed(m->heard, now_ms) < READY_VOTERS_SILENT_MS) {
		if (was == SEEN_DOWN) {
			recent_saw(RECENT_LINK, 0, "%s is reachable again",
				   m->name);
		}
		return SEEN_UP;
	}
	if (was == SEEN_UP) {
		recent_saw(RECENT_LINK, 0, "lost contact with %s: %s", m->name,
			   m->connected ? "it stopped answering"
					: "the connection closed");
	}
	return was == SEEN_NEVER ? SEEN_NEVER : SEEN_DOWN;
}

/* The standings of a joint configuration last only for a moment. */
static void record_standing(const struct node_member *m)
{
	if (m->standing != WIRE_INCOMING && m->standing != WIRE_OUTGOING) {
		recent_saw(RECENT_MEMBER, 0,
			   "membership change: %s is now %s%s", m->name,
			   m->standing == WIRE_INVITED ? "" : "a ",
			   config_standing_text(m->standing));
	}
}

static void compare_members(struct status_events *e,
			    const struct node_status *s, uint64_t now_ms)
{
	struct seen_member seen[LIMIT_PEERS] = {};

	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];
		const struct seen_member *was =
			find(e->members, e->member_count, m->name);

		memcpy(seen[i].name, m->name, sizeof m->name);
		seen[i].standing = m->standing;
		if (e->member_count > 0 &&
		    (was == nullptr || was->standing != m->standing)) {
			record_standing(m);
		}
		if (m->id != s->raft.self) {
			seen[i].link = compare_link(was != nullptr ? was->link
								   : SEEN_NEVER,
						    m, now_ms);
		}
	}
	for (size_t i = 0; i < e->member_count; i++) {
		if (find(seen, s->member_count, e->members[i].name) ==
		    nullptr) {
			recent_saw(RECENT_MEMBER, 0,
				   "membership change: %s was removed",
				   e->members[i].name);
		}
	}
	memcpy(e->members, seen, sizeof seen);
	e->member_count = s->member_count;
}

/* --- The quorum, and catching up ------------------------------------------ */

static void begin_catch_up(struct status_events *e, raft_index from)
{
	e->is_catching_up = true;
	e->catch_up_from = from;
	e->catch_up_to = 0;
	e->catch_up_term = 0;
}

static void on_no_quorum(struct status_events *e, const struct node_status *s,
			 uint64_t now_ms)
{
	static const char prefix[] = "no quorum: ";
	const char *why = s->waiting;

	if (e->leaderless_ms == 0) {
		e->leaderless_ms = now_ms;
	}
	if (e->quorum == SEEN_UP && now_ms >= e->leaderless_ms + OUTAGE_MS) {
		why += strncmp(why, prefix, strlen(prefix)) == 0
			       ? strlen(prefix)
			       : 0;
		recent_saw(RECENT_QUORUM, 0, "quorum lost: %s", why);
		e->quorum = SEEN_DOWN;
		begin_catch_up(e, s->raft.last);
	}
}

static void on_quorum(struct status_events *e, uint64_t now_ms)
{
	if (e->quorum == SEEN_DOWN) {
		recent_saw(RECENT_QUORUM, 0,
			   "quorum regained after %" PRIu64
			   " s: a leader has a majority again",
			   kv_elapsed(e->leaderless_ms, now_ms) / 1000);
	}
	e->quorum = SEEN_UP;
	e->leaderless_ms = 0;
}

static void follow_catch_up(struct kv *kv, const struct node_status *s)
{
	struct status_events *e = &kv->status_events;
	/* If the leader was elected only now, no entries were written without this node. */
	bool was_absent = s->raft.term == e->catch_up_term ||
			  s->raft.vote != s->raft.leader;
	raft_index leader_commit = process_metrics.leader_commit;

	if (e->catch_up_to == 0) {
		e->catch_up_to = MAX(leader_commit, s->raft.commit);
	}
	e->is_catching_up = s->raft.commit < e->catch_up_to;
	if (!e->is_catching_up && e->catch_up_to > e->catch_up_from &&
	    was_absent) {
		recent_did(RECENT_CATCH_UP, s->raft.self + e->catch_up_to,
			   "%s caught up from log index %" PRIu64
			   " to %" PRIu64,
			   kv->name, e->catch_up_from, s->raft.commit);
	}
}

void status_events_tick(struct kv *kv, const struct node_status *s,
			uint64_t now_ms)
{
	struct status_events *e = &kv->status_events;

	if (!s->founded || process_metrics.started_ns == 0) {
		return;
	}
	/* Until the first step of the core, the status has neither a log nor a term. */
	if (e->member_count == 0) {
		begin_catch_up(e, atomic_load(&kv->applied));
	}
	if (e->catch_up_term == 0) {
		e->catch_up_term = s->raft.term;
	}
	compare_members(e, s, now_ms);
	if (s->waiting[0] != '\0') {
		on_no_quorum(e, s, now_ms);
		return;
	}
	on_quorum(e, now_ms);
	if (e->is_catching_up) {
		follow_catch_up(kv, s);
	}
}
