/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/space.h"

#include <sys/param.h>

#include "base/log.h"
#include "base/wait.h"
#include "kv/apply/command.h"
#include "kv/kv_internal.h"

enum {
	HAND_OVER_GAP_MS = 1000, /* between two attempts */
	/* After this time operations that add data are refused. */
	HAND_OVER_MS = 5000,
	HEAR_MS = 1000, /* in which a new leader learns who has space */
	PAUSE_MS = 200, /* between two attempts on a full disk */
	/* A rough bound on what an entry adds to the state besides its
	 * content. */
	ENTRY_OVERHEAD_BYTES = 1 << 10,
	/* At this pace, all write-backs that a kernel sends at once take half of the
	 * default timeout. */
	OVERWRITE_BYTES_PER_MS = 16 << 10,
	OVERWRITE_OVERHEAD_BYTES =
		LIMIT_BLOCK_BYTES, /* a block is written whole */
};

static bool is_accepted_overwrite(struct kv *kv, struct bytes operation)
{
	return !atomic_load(&kv->space.is_refusing_overwrites) &&
	       kv->machine.overwrites != nullptr &&
	       kv->machine.overwrites(kv->machine.context, kv_newest(kv),
				      operation);
}

bool kv_space_refuses(struct kv *kv, struct bytes operation,
		      uint64_t *paced_bytes)
{
	const struct kv_machine *m = &kv->machine;

	*paced_bytes = 0;
	if (!atomic_load(&kv->space.is_refusing) || m->adds == nullptr ||
	    !m->adds(m->context, operation)) {
		return false;
	}
	if (!is_accepted_overwrite(kv, operation)) {
		return true;
	}
	*paced_bytes = operation.size + OVERWRITE_OVERHEAD_BYTES;
	if (m->extra_bytes != nullptr) {
		*paced_bytes += m->extra_bytes(m->context, operation);
	}
	return false;
}

void kv_space_pace(struct kv *kv, uint64_t now_ms,
		   struct proposal_list *answers)
{
	int64_t *credit = &kv->proposals.credit_bytes;
	uint64_t elapsed_ms = MIN(kv_elapsed(kv->space.paced_ms, now_ms), 1000);

	kv->space.paced_ms = now_ms;
	*credit = MIN(*credit + (int64_t)elapsed_ms * OVERWRITE_BYTES_PER_MS,
		      (int64_t)KV_TICK_MS * OVERWRITE_BYTES_PER_MS);
	if (atomic_load(&kv->space.is_refusing_overwrites)) {
		proposals_refuse_paced(&kv->proposals, answers);
	}
}

bool kv_space_set(struct kv *kv, bool full, bool has_margin)
{
	struct kv_space *s = &kv->space;
	bool changed = full != s->is_full;
	bool had_margin = s->cluster_has_margin;

	s->is_full = full;
	s->cluster_has_margin = full && has_margin;
	atomic_store(&s->is_refusing_overwrites,
		     (s->is_full && !s->cluster_has_margin) ||
			     (s->is_low && !s->has_margin));
	atomic_store(&s->is_refusing, s->is_full || s->is_low);
	if (changed && full) {
		log_warn("the data disks are nearly full: writes that add data "
			 "are refused");
	} else if (changed) {
		log_info("the data disks have free space: writes are accepted "
			 "again");
	}
	return changed || had_margin != s->cluster_has_margin;
}

void kv_space_on_elected(struct kv *kv)
{
	kv->space.low_leads_ms = 0;
}

/* Return how long this node has been the leader with a disk that is nearly
 * full. Lock held. */
static uint64_t low_leads_for(struct kv *kv, bool low, uint64_t now)
{
	if (!kv->leading || !low) {
		kv->space.low_leads_ms = 0;
		return 0;
	}
	if (kv->space.low_leads_ms == 0) {
		kv->space.low_leads_ms = now;
	}
	return kv_elapsed(kv->space.low_leads_ms, now);
}

static bool is_self(const struct node_status *s, const struct node_member *m)
{
	return m->id == s->raft.self;
}

/* Is the member's disk nearly full, as far as this node knows? A new leader has
 * no reports yet, and a voter that is away sends none. In a full cluster that must
 * not be taken for free space. Lock held. */
static bool is_low(const struct kv *kv, const struct node_status *s,
		   const struct node_member *m)
{
	const struct keepalives_entry *report =
		keepalives_last_report(&kv->keepalives, m->id);

	if (is_self(s, m)) {
		return kv->space.is_low;
	}
	return report != nullptr ? report->low : kv->space.is_full;
}

/* Has the member used up its margin? Without a report, the new leader of a full
 * cluster keeps to what the last one said. Lock held. */
static bool lacks_margin(const struct kv *kv, const struct node_status *s,
			 const struct node_member *m)
{
	const struct keepalives_entry *report =
		keepalives_last_report(&kv->keepalives, m->id);

	if (!is_low(kv, s, m)) {
		return false;
	}
	if (is_self(s, m)) {
		return !kv->space.has_margin;
	}
	return report != nullptr ? !report->has_margin
				 : !kv->space.cluster_has_margin;
}

/* A voter that is away has no say here, or a margin could never come back without it. Lock
 * held. */
static bool a_voter_reports_no_margin(const struct kv *kv,
				      const struct node_status *s)
{
	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];

		if (m->voter &&
		    keepalives_last_report(&kv->keepalives, m->id) != nullptr &&
		    lacks_margin(kv, s, m)) {
			return true;
		}
	}
	return false;
}

typedef bool (*shortage)(const struct kv *kv, const struct node_status *s,
			 const struct node_member *m);

/* A joint configuration has two halves and needs a majority in each. */
static bool is_in_half(const struct node_member *m, bool is_new)
{
	return m->voter &&
	       m->standing != (is_new ? WIRE_OUTGOING : WIRE_INCOMING);
}

/* Lock held. */
static bool half_has_space(const struct kv *kv, const struct node_status *s,
			   bool is_new, shortage is_short)
{
	size_t voters = 0;
	size_t with_space = 0;

	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];

		if (is_in_half(m, is_new)) {
			voters++;
			with_space += is_short(kv, s, m) ? 0 : 1;
		}
	}
	return 2 * with_space > voters || voters == 0;
}

/* Lock held. */
static bool majority_has_space(const struct kv *kv, const struct node_status *s,
			       shortage is_short)
{
	return half_has_space(kv, s, false, is_short) &&
	       half_has_space(kv, s, true, is_short);
}

struct kv_space_due kv_space_tick(struct kv *kv, const struct node_status *s)
{
	bool low = node_space_low(kv->node);
	bool has_margin = low && node_space_has_margin(kv->node);
	bool cluster_has_margin = kv->space.cluster_has_margin;
	uint64_t now = clock_ms();
	uint64_t low_ms = low_leads_for(kv, low, now);
	struct kv_space_due due = {false, 0};
	bool full = kv->space.is_full;
	raft_id to = 0;

	if (low != kv->space.is_low || has_margin != kv->space.has_margin) {
		kv->space.is_low = low;
		kv->space.has_margin = has_margin;
		kv->session.is_alive_urgent = true;
	}
	if (kv->leading) {
		cluster_has_margin = (!low || has_margin) &&
				     majority_has_space(kv, s, lacks_margin) &&
				     !a_voter_reports_no_margin(kv, s);
		full = !majority_has_space(kv, s, is_low);
		to = low && !full ? successor_with_space(kv, s, now) : 0;
		full = full ||
		       (low && low_ms >= (to != 0 ? HAND_OVER_MS : HEAR_MS));
	}
	if (to != 0 && now - kv->space.hand_over_ms >= HAND_OVER_GAP_MS) {
		kv->space.hand_over_ms = now;
		successor_note_attempt(kv, to, now);
		due.to = to;
	}
	due.tell = kv_space_set(kv, full, cluster_has_margin) && kv->leading;
	return due;
}

static void tell(struct kv *kv)
{
	struct heard heard[KEEPALIVES_SESSIONS];
	raft_id to[KEEPALIVES_SESSIONS];
	const struct keepalives_entry *at;
	CLEANUP(buffer_deinit) struct buffer message = {};
	size_t count = 0;

	pthread_mutex_lock(&kv->lock);
	for (at = kv->keepalives.sessions; at != nullptr; at = at->hh.next) {
		if (at->node != 0) {
			to[count] = at->node;
			heard[count++] = (struct heard){
				.session = at->session,
				.sent_ms = at->sent_ms,
				.full = kv->space.is_full,
				.has_margin = kv->space.cluster_has_margin,
				.session_ms = kv->session_ms,
			};
		}
	}
	pthread_mutex_unlock(&kv->lock);
	for (size_t i = 0; i < count; i++) {
		buffer_reset(&message);
		heard_encode(&heard[i], &message);
		node_send(kv->node, to[i], buffer_bytes(&message));
	}
}

void kv_space_do(struct kv *kv, const struct kv_space_due *due)
{
	if (due->tell) {
		tell(kv);
	}
	if (due->to != 0) {
		log_info("this leader's data disk is nearly full: transferring "
			 "leadership to a voter with free space");
		status_events_hand_over(kv, "its data disk is nearly full");
		node_hand_over(kv->node, due->to);
	}
}

/* --- Space for the state -------------------------------------------------- */

/* Changes that fit into memory need no disk space now, so a removal works on a
 * disk that is completely full. A larger batch may start a flush, and the space
 * for that must be there first: a store that has met a full disk continues only
 * seconds later, even with the reserve. Other programs may take the space at
 * any time, so it is checked for each batch. */
static bool has_space(struct kv *kv, uint64_t bytes)
{
	const struct store_ops *ops = kv->store->ops;

	if (kv->space.unmeasured_bytes >= node_space_pace(kv->node) ||
	    node_space_low(kv->node)) {
		kv->space.unmeasured_bytes = 0;
		node_space_look(kv->node);
	}
	return ops->fits(kv->store, bytes) ||
	       node_space_has(kv->node, ops->need(kv->store));
}

/* The entries need space for their content, keys and records. */
int kv_space_try_apply(struct kv *kv, struct entry **entries, size_t count,
		       size_t bytes)
{
	return has_space(kv, count * ENTRY_OVERHEAD_BYTES + 2 * bytes)
		       ? applier_apply(&kv->applier, entries, count)
		       : STATUS_NO_SPACE;
}

bool kv_space_pause(struct kv *kv, pthread_cond_t *wake)
{
	struct timespec until = wait_until(PAUSE_MS);
	bool over;
	int rc = 0;

	pthread_mutex_lock(&kv->lock);
	while (!kv->stopping && kv->apply_thread.install == nullptr &&
	       rc == 0) {
		rc = pthread_cond_timedwait(wake, &kv->lock, &until);
	}
	over = kv->stopping || kv->apply_thread.install != nullptr;
	pthread_mutex_unlock(&kv->lock);
	return !over;
}
