/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/progress.h"

#include <sys/param.h>

#include "kv/kv_internal.h"

/* A keep-alive counts only if it was sent this long after the route opened (PG3). */
enum { ROUTE_SETTLE_MS = 2 * KV_TICK_MS };

uint64_t kv_progress_interval_ms(const struct kv *kv)
{
	return MAX(kv->timeout_ms / 5, 2 * KV_TICK_MS);
}

uint64_t kv_leader_deadline(const struct kv *kv)
{
	uint64_t since = kv->route.lost_ms;

	if (kv->route.is_open) {
		return UINT64_MAX;
	}
	if (kv->barriers.cut_off && kv->barriers.cut_off_ms < since) {
		since = kv->barriers.cut_off_ms;
	}
	return since + kv->timeout_ms;
}

static bool is_overdue(const struct kv *kv, const struct backlog *b,
		       uint64_t now_ms)
{
	return b->done < b->target &&
	       now_ms >= b->since_ms + kv_progress_interval_ms(kv);
}

/* Return whether it was overdue, and has shrunk. `last` falls if items are given up. */
static bool follow_backlog(const struct kv *kv, struct backlog *b,
			   uint64_t done, uint64_t last, uint64_t now_ms)
{
	bool has_shrunk = is_overdue(kv, b, now_ms) && done > b->done;

	b->done = done;
	if (done >= b->target || last < b->target) {
		b->target = last;
		b->since_ms = now_ms;
	}
	return has_shrunk;
}

/* What a tick finds counts from the tick before, so that no outage is reported late. */
static void follow_backlogs(struct kv *kv, raft_index last, uint64_t now_ms)
{
	const struct proposals *own = &kv->proposals;
	struct kv_progress *p = &kv->progress;
	uint64_t applied = kv_applied(kv);

	if (applied > p->entries.done) {
		p->applied_ms = p->ticked_ms;
		p->parts_since_ms = 0;
	}
	if (follow_backlog(kv, &p->entries, applied, MAX(last, kv->lag.index),
			   now_ms)) {
		p->moved_ms = p->ticked_ms;
	}
	if (follow_backlog(kv, &p->proposals, own->applied_id,
			   own->count > 0 ? own->last_id : 0, now_ms)) {
		p->moved_ms = p->ticked_ms;
	}
	p->ticked_ms = now_ms;
}

/* PG4. Parts do not help a node whose disk keeps it from applying what is committed. */
static void follow_parts(struct kv *kv, const struct node_status *status)
{
	struct kv_progress *p = &kv->progress;
	uint64_t part_ms = MAX(status->part_moved, p->reported_ms);
	uint64_t pause_ms = (uint64_t)kv->barriers.timeout_ms + KV_TICK_MS;

	if (part_ms <= MAX(p->moved_ms, p->applied_ms) ||
	    p->entries.done < status->raft.commit) {
		return;
	}
	if (p->parts_since_ms == 0 || part_ms > p->part_ms + pause_ms) {
		p->parts_since_ms = part_ms;
	}
	p->part_ms = part_ms;
	if (part_ms < p->parts_since_ms + PROGRESS_ENTRY_MS) {
		p->moved_ms = part_ms;
	}
}

/* Has this node lacked a route, a session, a result or overdue entries? See PG5. */
static bool lacks_something(const struct kv *kv, uint64_t now_ms)
{
	return !kv->route.is_open || !kv->proposals.usable ||
	       kv->proposals.count > 0 ||
	       is_overdue(kv, &kv->progress.entries, now_ms);
}

void kv_progress_tick(struct kv *kv, const struct node_status *status,
		      uint64_t now_ms)
{
	struct kv_progress *p = &kv->progress;
	uint64_t delivered_ms = MIN(status->part_delivered, status->led);
	uint64_t reached_ms = MAX(kv->session.renewed_ms, delivered_ms);
	uint64_t confirmed_ms;

	follow_backlogs(kv, status->raft.last, now_ms);
	follow_parts(kv, status);
	if (p->served_ms == 0 || !lacks_something(kv, now_ms)) {
		p->served_ms = now_ms;
	}
	p->behind_ms = is_overdue(kv, &p->entries, now_ms)
			       ? now_ms
			       : MAX(p->behind_ms, p->moved_ms);
	confirmed_ms = MIN(p->moved_ms, reached_ms);
	if (confirmed_ms > p->confirmed_ms &&
	    reached_ms >= kv->route.opened_ms + ROUTE_SETTLE_MS) {
		p->confirmed_ms = confirmed_ms;
		proposals_postpone(&kv->proposals, kv_progress_deadline(kv, 0));
	}
	barriers_postpone(&kv->barriers, p->confirmed_ms,
			  MAX(p->moved_ms, p->applied_ms));
}

void kv_progress_hear(struct kv *kv, uint64_t sent_ms, uint64_t leader_applied)
{
	struct kv_progress *p = &kv->progress;

	p->moved_ms = MAX(p->moved_ms, MIN(p->applied_ms, sent_ms));
	if (leader_applied <= kv_applied(kv)) {
		p->reported_ms = sent_ms;
	}
}

bool kv_progress_is_recent(const struct kv *kv, uint64_t now_ms)
{
	return kv->progress.moved_ms != 0 &&
	       now_ms < kv->progress.moved_ms + kv_progress_interval_ms(kv);
}

uint64_t kv_progress_deadline(const struct kv *kv, uint64_t deadline_ms)
{
	uint64_t limit_ms = kv_leader_deadline(kv);

	if (kv->progress.confirmed_ms != 0) {
		deadline_ms = MAX(deadline_ms,
				  kv->progress.confirmed_ms + kv->timeout_ms);
	}
	return MIN(deadline_ms, limit_ms);
}

void kv_progress_on_result(struct kv *kv)
{
	kv->progress.served_ms = kv->progress.ticked_ms;
	kv->progress.timed_out_ms = 0;
}

/* The lack of a route or a session counts by itself, and no longer than it lasts. */
void kv_progress_on_expired(struct kv *kv, const struct proposal_list *expired)
{
	const struct proposal *at;

	TAILQ_FOREACH (at, expired, link) {
		if (!at->interrupted && kv->route.is_open &&
		    kv->proposals.usable) {
			kv->progress.timed_out_ms = kv->progress.ticked_ms;
		}
	}
}

/* While no call waits, progress is confirmed only ten times in a session timeout. */
bool kv_progress_is_stalled(const struct kv *kv)
{
	const struct kv_progress *p = &kv->progress;
	uint64_t patience_ms = MAX(kv->timeout_ms, kv->session_ms / 5);

	if (p->timed_out_ms != 0 &&
	    p->ticked_ms < p->timed_out_ms + 2 * (uint64_t)kv->timeout_ms) {
		return true;
	}
	return p->ticked_ms >= MAX(p->served_ms, p->confirmed_ms) + patience_ms;
}
