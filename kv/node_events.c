/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/node_events.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/metrics/metric.h"
#include "kv/apply/command.h"
#include "kv/cluster_time.h"
#include "kv/kv_internal.h"
#include "kv/state/snapshot.h"

enum {
	ALIVE_GAP_MS = 100, /* between two keep-alives at least */
	/* A session must survive an outage of half its time. That may begin just
	 * before a keep-alive and end just after one, and the node gives up after
	 * four fifths (client_session.h). */
	ALIVES_PER_SESSION = 10,
	TICK_BUSY_MS = 20, /* while barriers ask for a read index */
	/* A tick that is so late shows that the process did not run. */
	STOPPED_MS = LIMIT_BARRIER_MS / 2,
};

/* --- Keep-alives ---------------------------------------------------------- */

/* Add the leader's clock and its verdict on the others to an answer. Return
 * whether the verdict should be logged. Lock held. */
static bool tell_clocks(struct kv *kv, struct heard *h)
{
	uint64_t now = clock_ms();

	clocks_check(&kv->clocks, &kv->keepalives, kv->identity.self,
		     now - (now < kv->session_ms ? now : kv->session_ms), now,
		     &h->off);
	h->wall_ms = clock_wall_ns() / 1000000;
	h->applied = atomic_load(&kv->applied);
	return clocks_take(&kv->clocks, &h->off, now);
}

static void on_alive(struct kv *kv, raft_id from, const struct alive *a)
{
	struct heard heard = {
		.session = a->session,
		.sent_ms = a->sent_ms,
		.session_ms = kv->session_ms,
	};
	CLEANUP(buffer_deinit) struct buffer reply = {};
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	struct kv_space_due due = {false, 0};
	bool heard_it;
	bool log = false;

	node_status(kv->node, status);
	pthread_mutex_lock(&kv->lock);
	if (a->session == 0) {
		keepalives_await(&kv->keepalives, from, a->newest, clock_ms());
		heard.applied = kv_applied(kv);
	}
	heard_it = kv->leading && a->session != 0 &&
		   keepalives_hear(&kv->keepalives, a, from, clock_ms());
	if (heard_it) {
		heard.received =
			keepalives_last_report(&kv->keepalives, from)->received;
		due = kv_space_tick(kv, status);
		log = tell_clocks(kv, &heard);
		ready_voters_judge(&kv->ready_voters, status, &kv->keepalives,
				   kv->space.is_low, clock_ms(),
				   &heard.unready);
	}
	if (heard_it && a->wants_backlog_keys) {
		backlog_keys_list(kv, a->newest, &heard.backlog_keys);
	}
	heard.makes_progress = kv_progress_is_recent(kv, clock_ms());
	heard.full = kv->space.is_full;
	heard.has_margin = kv->space.cluster_has_margin;
	pthread_mutex_unlock(&kv->lock);
	kv_space_do(kv, &due);
	if ((heard_it || a->session == 0) && kv_leads_quorum(kv)) {
		heard_encode(&heard, &reply);
		node_send(kv->node, from, buffer_bytes(&reply));
	}
	if (log) {
		kv_log_clocks(kv);
	}
}

/* Does the leader's session timeout differ from this node's, without having
 * been logged? Lock held. */
static bool has_odd_timeout(struct kv *kv, const struct heard *h)
{
	uint32_t odd = h->session_ms != kv->session_ms ? h->session_ms : 0;
	bool is_new = odd != kv->session.odd_timeout_ms;

	if (h->session_ms == 0) {
		return false;
	}
	kv->session.odd_timeout_ms = odd;
	return is_new && odd != 0;
}

static void hear_lag(struct kv *kv, const struct heard *h, uint64_t now)
{
	if (atomic_load(&kv->applied) >= kv->lag.index) {
		kv->lag.index = h->applied;
		kv->lag.since_ms = now;
	}
}

/* Compare this node's clock with the one in an answer to its own keep-alive. A
 * difference that is new to the leader is reported soon. Return whether the
 * leader's verdict should be logged. Lock held. */
static bool hear_clocks(struct kv *kv, const struct heard *h)
{
	uint64_t now = clock_ms();
	int64_t before = kv->clocks.ahead_ms;

	if (h->wall_ms == 0 || kv->leading || h->sent_ms > now ||
	    h->session != kv->proposals.session) {
		return false;
	}
	kv->clocks.ahead_ms = clocks_compare(
		h->sent_ms, now, clock_wall_ns() / 1000000, h->wall_ms);
	if (!kv->clocks.compared || clocks_far(before, kv->clocks.ahead_ms)) {
		kv->session.is_alive_urgent = true;
	}
	kv->clocks.compared = true;
	hear_lag(kv, h, now);
	return clocks_take(&kv->clocks, &h->off, now);
}

/* Encode a keep-alive and return the leader, or 0 if none can be sent. Lock
 * held. */
static raft_id prepare_alive(struct kv *kv, uint64_t now,
			     struct buffer *message)
{
	struct alive a = {
		.session = kv->proposals.usable ? kv->proposals.session : 0,
		.sent_ms = now,
		.newest = atomic_load(&kv->applied),
		.wants_backlog_keys = backlog_keys_are_wanted(kv, now),
		.low = kv->space.is_low,
		.has_margin = kv->space.has_margin,
		.can_lead = kv->successor.can_lead && kv->proposals.usable,
		.compared = kv->clocks.compared,
		.ahead_ms = kv->clocks.ahead_ms,
		.unready = kv->ready_voters.seen,
	};

	if ((a.session == 0 && !client_session_is_late(kv, now)) ||
	    kv->leader == 0 || kv->leading) {
		return 0;
	}
	if (a.session != 0) {
		usage_scan_send(&kv->usage, &a);
	}
	alive_encode(&a, message);
	kv->session.alive_ms = now;
	kv->session.is_alive_urgent = false;
	return kv->leader;
}

/* Send and free what prepare_alive() has made, if anything. */
static void send_alive(struct kv *kv, raft_id leader, struct buffer *message)
{
	if (leader != 0) {
		node_send(kv->node, leader, buffer_bytes(message));
	}
	buffer_deinit(message);
}

/* Send the next part of a long report, if the leader has received the last. */
static void continue_report(struct kv *kv, const struct heard *h)
{
	struct buffer message = {};
	raft_id leader = 0;

	pthread_mutex_lock(&kv->lock);
	if (h->session == kv->proposals.session &&
	    report_acknowledge(&kv->usage.sender, &h->received)) {
		leader = prepare_alive(kv, clock_ms(), &message);
	}
	pthread_mutex_unlock(&kv->lock);
	send_alive(kv, leader, &message);
}

/* Count from when the keep-alive was sent. The leader counts from its arrival, which is later,
 * so this node gives up its session first. Lock held. */
static void renew(struct kv *kv, const struct heard *h)
{
	if (h->sent_ms > kv->session.renewed_ms &&
	    h->sent_ms <= kv->session.alive_ms) {
		client_session_renew(kv, h->sent_ms);
		if (h->makes_progress) {
			kv_progress_hear(kv, h->sent_ms, h->applied);
		}
	}
}

/* Such an answer confirms progress, but must not renew a session that is in use. */
static void on_heard_without_session(struct kv *kv, const struct heard *h)
{
	pthread_mutex_lock(&kv->lock);
	if (!kv->proposals.usable && !kv->leading) {
		hear_lag(kv, h, clock_ms());
		renew(kv, h);
	}
	pthread_mutex_unlock(&kv->lock);
}

static void on_heard(struct kv *kv, const struct heard *h)
{
	struct barrier_list answers = TAILQ_HEAD_INITIALIZER(answers);
	bool odd;
	bool log;

	pthread_mutex_lock(&kv->lock);
	odd = has_odd_timeout(kv, h);
	log = hear_clocks(kv, h);
	if (h->session == kv->proposals.session) {
		renew(kv, h);
	}
	if (h->session == kv->proposals.session && !kv->leading) {
		(void)kv_space_set(kv, h->full, h->has_margin);
		backlog_keys_take(kv, &h->backlog_keys, &answers);
	}
	if (h->wall_ms != 0) {
		ready_voters_hear(&kv->ready_voters, &h->unready, clock_ms());
	}
	pthread_mutex_unlock(&kv->lock);
	barriers_tell(&answers);
	if (odd) {
		log_warn("--session-timeout differs from the leader's, but "
			 "should be the same on every node: seconds=%g "
			 "leader=%g",
			 kv->session_ms / 1000.0, h->session_ms / 1000.0);
	}
	if (log) {
		kv_log_clocks(kv);
	}
}

static void on_message(void *context, raft_id from, struct bytes message)
{
	struct kv *kv = context;
	enum peer_kind kind;
	struct alive a;
	struct heard h;

	if (cluster_trace_receive(kv, from, message) ||
	    erasure_poll_receive(kv, from, message) ||
	    verifier_receive(kv, from, message) ||
	    overview_receive(kv, from, message)) {
		return;
	}
	if (peer_decode(message, &kind, &a, &h) != 0) {
		log_warn("keep-alive does not decode from=%016" PRIx64
			 " bytes=%zu",
			 from, message.size);
		return;
	}
	if (kind == PEER_ALIVE) {
		on_alive(kv, from, &a);
	} else if (h.session == 0) {
		on_heard_without_session(kv, &h);
	} else {
		on_heard(kv, &h);
		continue_report(kv, &h);
	}
}

static void on_role(void *context, const struct raft_status *status)
{
	struct kv *kv = context;
	bool leads = status->role == RAFT_LEADER;
	bool found;

	pthread_mutex_lock(&kv->lock);
	if (leads && !kv->leading) {
		keepalives_reset(&kv->keepalives);
		kv_space_on_elected(kv);
		leader_tasks_on_elected(kv, status->last);
		kv->clocks.undecided_ms = 0;
	}
	found = status->leader != 0 && status->leader != kv->leader;
	kv->session.is_alive_urgent = kv->session.is_alive_urgent || found;
	if (found) { /* fresh reads wait for the new leader */
		process_metrics.leader_changes++;
		successor_on_leader(kv, status->leader);
		kv->clocks.compared = false;
		kv->lag.index = 0;
		kv->usage.sender.received = 0;
		kv->barriers.cut_off = false;
	}
	kv->leading = leads;
	kv->leader = status->leader;
	pthread_mutex_unlock(&kv->lock);
	if (found) {
		kv_request_read_index(kv, true);
	}
}

/* --- Time ----------------------------------------------------------------- */

/* Encode a keep-alive if one is due, and return the leader, else 0. After a long
 * silence the first one that gets through must not come late. Lock held. */
static raft_id alive_due(struct kv *kv, uint64_t now, struct buffer *message)
{
	bool is_overdue =
		kv_elapsed(kv->session.renewed_ms, now) >= kv->session_ms / 2;
	bool is_urgent = kv->session.is_alive_urgent ||
			 backlog_keys_are_awaited(kv, now);
	uint64_t gap = is_urgent || is_overdue ? ALIVE_GAP_MS
		       : kv->successor.can_lead
			       ? SUCCESSOR_REPORT_MS
			       : kv->session_ms / ALIVES_PER_SESSION;

	if (kv->proposals.count + kv->barriers.count > 0) {
		gap = MIN(gap, kv_progress_interval_ms(kv));
	}
	return kv_elapsed(kv->session.alive_ms, now) < gap
		       ? 0
		       : prepare_alive(kv, now, message);
}

static void log_cut_off(bool is_cut_off, bool may_go_back)
{
	if (is_cut_off && may_go_back) {
		log_warn("no leader with a quorum answers: reads fail, because "
			 "this node has not caught up yet");
	} else if (is_cut_off) {
		log_warn("no leader with a quorum answers: reads fall back to "
			 "the applied state, strict ones fail");
	} else {
		log_info("a leader with a quorum answers: reads are fresh "
			 "again");
	}
}

/* Is this tick so late that the process cannot have run meanwhile? Messages
 * that a leader sent in that time have not been read yet. A pause that is too
 * short to be noticed must not use up more than half of
 * barriers_leader_wait_ms(). Lock held. */
static bool has_paused(const struct kv *kv, uint64_t now)
{
	uint64_t half = barriers_leader_wait_ms(&kv->barriers) / 2;

	return kv->tick.due_ms != 0 &&
	       kv_elapsed(kv->tick.due_ms, now) >=
		       (half < STOPPED_MS ? half : STOPPED_MS);
}

/* End the calls that were waiting when the node diverged. Lock held. */
static void end_calls(struct kv *kv, struct proposal_list *answers,
		      struct barrier_list *barriers)
{
	proposals_expire(&kv->proposals, KV_NO_DEADLINE, answers);
	barriers_end(&kv->barriers, STATUS_DIVERGED, barriers);
}

/* Lock held. */
static void expire_barriers(struct kv *kv, const struct node_status *status,
			    uint64_t now, struct barrier_list *answers)
{
	if (has_paused(kv, now)) {
		barriers_renew(&kv->barriers, now);
	}
	barriers_heard(&kv->barriers, node_led(kv->node));
	kv->barriers.lacks_space = node_space_low(kv->node);
	kv->barriers.has_slow_link = status->has_slow_link;
	barriers_expire(&kv->barriers, now, answers);
}

/* Lock held. */
static void note_contact(struct kv *kv, uint64_t now)
{
	uint64_t heard_ms = kv->proposals.usable ? node_led(kv->node) : 0;

	kv_contact_tick(&kv->contact, now, heard_ms, kv_applied(kv));
}

static void hand_over_as_marked(struct kv *kv, raft_id to)
{
	if (to != 0) {
		log_info("this node should not lead: transferring leadership "
			 "to an unmarked voter");
		status_events_hand_over(kv, "it is marked avoid-leading");
		node_hand_over(kv->node, to);
	}
}

static raft_ms on_tick(void *context, raft_ms now)
{
	struct kv *kv = context;
	struct proposal_list answers = TAILQ_HEAD_INITIALIZER(answers);
	struct barrier_list barriers = TAILQ_HEAD_INITIALIZER(barriers);
	struct buffer message = {};
	bool quorum = kv->leading && kv_leads_quorum(kv);
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	struct kv_space_due space;
	bool was_cut_off, is_cut_off;
	bool silent, wake;
	raft_id successor, leader;
	raft_ms due;

	node_status(kv->node, status);
	pthread_mutex_lock(&kv->lock);
	if (status->raft.has_diverged) {
		end_calls(kv, &answers, &barriers);
	}
	kv_progress_tick(kv, status, now);
	proposals_expire(&kv->proposals, now, &answers);
	kv_progress_on_expired(kv, &answers);
	was_cut_off = kv->tick.was_cut_off;
	expire_barriers(kv, status, now, &barriers);
	is_cut_off = kv->barriers.cut_off;
	kv->tick.was_cut_off = is_cut_off;
	if (is_cut_off && !was_cut_off) {
		proposals_shorten(&kv->proposals, kv_leader_deadline(kv));
	}
	space = kv_space_tick(kv, status);
	kv_space_pace(kv, now, &answers);
	successor_tick(kv, status, now);
	successor = space.to == 0 ? successor_of_marked(kv, status, now) : 0;
	ready_voters_tick(&kv->ready_voters, status->raft.commit, now);
	ready_voters_look(status, now, &kv->ready_voters.seen);
	silent = client_session_tick(kv, now, quorum);
	note_contact(kv, now);
	leader = alive_due(kv, now, &message);
	leader_tasks_tick(kv, now);
	proposals_repeat_oldest(&kv->proposals, now, kv->progress.behind_ms,
				kv->timeout_ms);
	wake = kv_route_has_entry(kv, now);
	due = now +
	      (TAILQ_EMPTY(&kv->barriers.asking) ? KV_TICK_MS : TICK_BUSY_MS);
	due = kv->proposals.due_ms < due ? kv->proposals.due_ms : due;
	kv->tick.due_ms = due;
	pthread_mutex_unlock(&kv->lock);
	verifier_tick(kv, status, now);
	status_events_tick(kv, status, now);

	if (silent) {
		log_warn("no contact with a leader that has a quorum: the "
			 "session counts as ended");
	}
	if (is_cut_off != was_cut_off) {
		log_cut_off(is_cut_off, kv->barriers.may_go_back);
	}
	proposals_tell(&answers);
	barriers_tell(&barriers);
	kv_space_do(kv, &space);
	hand_over_as_marked(kv, successor);
	send_alive(kv, leader, &message);
	if (wake) {
		node_wake(kv->node);
	}
	kv_read_lease_tick(kv, now);
	cluster_trace_tick(kv, now);
	erasure_poll_tick(kv, now);
	kv_request_read_index(kv, false);
	return due;
}

static void on_failed(void *context, const char *line)
{
	struct kv *kv = context;

	kv->failed(kv->context, line);
}

static void on_repair_wanted(void *context, const char *what)
{
	struct kv *kv = context;

	if (kv->repair_wanted != nullptr) {
		kv->repair_wanted(kv->context, what);
	}
}

static uint64_t on_cluster_time(void *context)
{
	return kv_cluster_time_ns(context);
}

const struct node_client kv_client = {
	.take = kv_route_on_take,
	.commit = kv_on_commit,
	.appended = kv_read_lease_on_appended,
	.has_revoked = kv_read_lease_has_revoked,
	.route = kv_route_on_change,
	.read_done = kv_route_on_read_done,
	.message = on_message,
	.role = on_role,
	.went_back = rollback_on_loss,
	.tick = on_tick,
	.failed = on_failed,
	.repair_wanted = on_repair_wanted,
	.changed = kv_on_changed,
	.flush = eraser_on_flush,
	.may_snapshot = eraser_may_snapshot,
	.cluster_time_ns = on_cluster_time,
	.is_suspect = verifier_is_suspect,
	.lacks_state = repair_turn_is_awaited_by,
	.snapshot = kv_on_snapshot,
	.verify = kv_on_verify,
	.load = kv_on_load,
};
