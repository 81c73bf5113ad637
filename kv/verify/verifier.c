/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/verifier.h"

#include "base/mem.h"
#include "base/wait.h"
#include "kv/apply/command.h"
#include "kv/kv_internal.h"

enum {
	/* A wrong node stays so long after the verdict, so that the others
	 * can show it. A leader repeats its hand-over as often. */
	LEAVE_MS = 1000,
	/* So many attempts to hand over go to unmarked voters, if there are any. */
	UNMARKED_ATTEMPTS = 2,
};

/* --- Beginning and ending ------------------------------------------------- */

void verifier_init(struct verifier *v)
{
	wait_init(&v->wake);
	round_init(&v->round);
}

void verifier_deinit(struct kv *kv)
{
	struct verifier *v = &kv->verifier;

	if (v->view != nullptr) {
		kv_view_close(kv, v->view);
	}
	for (size_t i = 0; i < ROUND_SUBJECTS_MAX; i++) {
		buffer_deinit(&v->names[i]);
		buffer_deinit(&v->result.names[i]);
	}
	round_deinit(&v->round);
	pthread_cond_destroy(&v->wake);
}

/* Lock held. */
static void wish_soon(struct verifier *v)
{
	v->wish = v->wish == WISH_NONE ? WISH_AUTOMATIC : v->wish;
	v->wish_ms = clock_ms() + SCHEDULE_SETTLE_MS;
}

void verifier_on_opened(struct kv *kv)
{
	struct verifier *v = &kv->verifier;

	v->marks = state_marks_load(kv->data, &kv->state_file);
	v->equal_ms = clock_ms();
	v->schedule.last_ms = v->equal_ms;
	wish_soon(v);
}

/* End the thread's work on the present round. Return the view if the thread has
 * not taken it yet. Lock held. */
static struct kv_view *cancel(struct verifier *v)
{
	struct kv_view *view = v->view;

	v->view = nullptr;
	v->cancels++;
	pthread_cond_signal(&v->wake);
	return view;
}

static void close_view(struct kv *kv, struct kv_view *view)
{
	if (view != nullptr) {
		kv_view_close(kv, view);
	}
}

/* A node that is still catching up may meet an old round, whose results the
 * others no longer have. So only a round after the opening of its session
 * fulfills an automatic wish. Lock held. */
static void begin_round(struct kv *kv, const struct apply_event *e,
			struct kv_view *view)
{
	struct verifier *v = &kv->verifier;
	uint64_t now_ms = clock_ms();

	round_begin(&v->round, e->index, now_ms);
	schedule_on_began(&v->schedule, e->is_requested, now_ms);
	v->round.members[0].latest.work_done = 0;
	v->view = view;
	v->named_count = 0;
	v->name_count = 0;
	if (kv->proposals.usable) {
		v->wish = WISH_NONE;
	} else if (v->wish == WISH_REQUESTED) {
		v->wish = WISH_AUTOMATIC;
	}
}

/* A repair may replay the very round that has caused it. Lock held. */
static bool takes_part(const struct kv *kv)
{
	return !kv->verifier.is_leaving &&
	       (!kv->began_under_repair || kv->proposals.session != 0);
}

/* The entry of a round ends its batch, so the store is at that index. */
void verifier_on_applied(struct kv *kv)
{
	const struct applier *a = &kv->applier;
	struct kv_view *view;

	if (a->event_count == 0 ||
	    a->events[a->event_count - 1].kind != APPLY_VERIFY) {
		return;
	}
	view = kv->store->ops->view_for_scan(kv->store);
	pthread_mutex_lock(&kv->lock);
	if (takes_part(kv)) {
		struct kv_view *unused = cancel(&kv->verifier);

		begin_round(kv, &a->events[a->event_count - 1], view);
		view = unused;
	}
	pthread_mutex_unlock(&kv->lock);
	close_view(kv, view);
}

/* What is known about the old state says nothing about the new one. */
void verifier_on_installed(struct kv *kv)
{
	struct verifier *v = &kv->verifier;
	struct kv_view *view;

	pthread_mutex_lock(&kv->lock);
	view = cancel(v);
	round_begin(&v->round, 0, clock_ms());
	v->named_count = 0;
	v->marks = (struct state_marks){.is_copy = true};
	v->is_leaving = false;
	wish_soon(v);
	pthread_mutex_unlock(&kv->lock);
	close_view(kv, view);
}

void kv_verify_cancel(struct kv *kv)
{
	static const struct scan_result canceled = {.outcome = SCAN_CANCELED};
	struct verifier *v = &kv->verifier;
	struct kv_view *view = nullptr;

	pthread_mutex_lock(&kv->lock);
	if (v->round.index != 0 &&
	    v->round.members[0].result.outcome == SCAN_NONE) {
		view = cancel(v);
		round_set_own(&v->round, &canceled, nullptr);
		wish_soon(v);
	}
	pthread_mutex_unlock(&kv->lock);
	close_view(kv, view);
}

/* --- Requests of users ---------------------------------------------------- */

uint64_t kv_verify_request(struct kv *kv)
{
	struct verifier *v = &kv->verifier;
	uint64_t index;

	pthread_mutex_lock(&kv->lock);
	v->wish = WISH_REQUESTED;
	index = v->round.index > v->result.index ? v->round.index
						 : v->result.index;
	pthread_mutex_unlock(&kv->lock);
	return index;
}

void kv_verify_wait(struct kv *kv, struct kv_verify_waiter *w)
{
	pthread_mutex_lock(&kv->lock);
	w->next = kv->verifier.waiters;
	kv->verifier.waiters = w;
	pthread_mutex_unlock(&kv->lock);
}

static void wake_waiters(struct kv_verify_waiter *w)
{
	while (w != nullptr) {
		struct kv_verify_waiter *next = w->next;

		w->wake(w->context);
		w = next;
	}
}

void kv_verify_wake_all(struct kv *kv)
{
	struct kv_verify_waiter *waiters;

	pthread_mutex_lock(&kv->lock);
	waiters = kv->verifier.waiters;
	kv->verifier.waiters = nullptr;
	pthread_mutex_unlock(&kv->lock);
	wake_waiters(waiters);
}

bool verifier_is_suspect(void *context)
{
	struct kv *kv = context;
	bool is;

	pthread_mutex_lock(&kv->lock);
	is = kv->verifier.marks.is_suspect || kv->repair_turn.is_awaited;
	pthread_mutex_unlock(&kv->lock);
	return is;
}

bool verifier_is_outvoted(struct kv *kv)
{
	const struct verifier *v = &kv->verifier;
	bool is;

	pthread_mutex_lock(&kv->lock);
	is = v->marks.is_suspect && v->marks.is_outvoted;
	pthread_mutex_unlock(&kv->lock);
	return is;
}

/* --- One tick; lock held -------------------------------------------------- */

/* What a tick has decided, to be done without the lock. */
struct tick {
	const struct node_status *status;
	uint64_t now_ms;
	bool is_wrong; /* this node is different or damaged */
	bool must_log;
	bool must_wake_node;
	raft_id hand_over_to;
	size_t send_count;
	struct {
		raft_id to;
		struct buffer message;
	} sends[LIMIT_PEERS];
};

/* A view keeps deleted data on the disk, so a node that lacks space asks for no
 * round of its own accord. */
static void update_own_report(struct kv *kv, const struct tick *t)
{
	struct verifier *v = &kv->verifier;
	struct round_report *own = &v->round.members[0].latest;
	bool is_settled = t->now_ms >= v->wish_ms && kv->proposals.usable &&
			  !t->status->raft.repairing && !kv->space.is_low;

	own->round = v->round.index;
	own->applied = atomic_load(&kv->applied);
	own->wish =
		v->wish == WISH_REQUESTED || is_settled ? v->wish : WISH_NONE;
	own->is_repairing = t->status->raft.repairing;
	own->awaits_turn = kv->repair_turn.is_awaited;
	own->is_suspect = v->marks.is_suspect;
}

static void update_marks(struct verifier *v, const struct verdict *verdict)
{
	struct state_marks next = v->marks;

	if (verdict->replicas[0] == KV_REPLICA_DIFFERENT ||
	    verdict->replicas[0] == KV_REPLICA_DISPUTED) {
		next.is_suspect = true;
		next.is_outvoted = verdict->replicas[0] == KV_REPLICA_DIFFERENT;
	} else if (verdict->prevails) {
		next.is_suspect = false;
		next.is_outvoted = false;
	}
	next.is_copy = next.is_copy && !verdict->are_voters_equal;
	if (next.is_suspect != v->marks.is_suspect ||
	    next.is_outvoted != v->marks.is_outvoted ||
	    next.is_copy != v->marks.is_copy) {
		v->marks = next;
		v->must_save_marks = true;
		pthread_cond_signal(&v->wake);
	}
}

static bool is_wrong(enum kv_replica found)
{
	return found == KV_REPLICA_DIFFERENT || found == KV_REPLICA_DAMAGED;
}

static bool is_found_wrong(const struct verifier *v, raft_id id)
{
	for (size_t i = 0; i < v->result.count; i++) {
		if (v->result.ids[i] == id) {
			return is_wrong(v->result.replicas[i].found) &&
			       !v->result.replicas[i].is_replaced;
		}
	}
	return false;
}

bool verifier_doubts_own_state(const struct kv *kv)
{
	const struct verifier *v = &kv->verifier;

	return v->marks.is_suspect || v->is_leaving ||
	       kv->repair_turn.is_awaited ||
	       is_found_wrong(v, kv->identity.self);
}

/* The successor changes with the time, in case one fails to take over. */
static raft_id find_successor(const struct verifier *v, uint64_t now_ms,
			      bool may_be_marked)
{
	const struct round *r = &v->round;

	for (size_t n = 0; n + 1 < r->count; n++) {
		const struct round_member *m =
			&r->members[1 +
				    (n + now_ms / LEAVE_MS) % (r->count - 1)];

		if (m->is_voter && m->is_connected &&
		    (may_be_marked || !m->avoids_leading) &&
		    !m->latest.awaits_turn && !is_found_wrong(v, m->id)) {
			return m->id;
		}
	}
	return 0;
}

/* A wrong leader hands over even if its repair must wait, because it can send no
 * snapshot. It needs no verdict for that, since a round may need a snapshot to
 * commit. */
static void hand_over(struct verifier *v, struct tick *t)
{
	if (t->now_ms < v->leave_ms) {
		return;
	}
	v->leave_ms = t->now_ms + LEAVE_MS;
	if (v->hand_overs++ < UNMARKED_ATTEMPTS) {
		t->hand_over_to = find_successor(v, t->now_ms, false);
	}
	if (t->hand_over_to == 0) {
		t->hand_over_to = find_successor(v, t->now_ms, true);
	}
}

/* This node is wrong. Without a leader it stays, because the election may need
 * its vote. */
static void leave(struct kv *kv, const struct verdict *verdict,
		  const struct tick *t)
{
	struct verifier *v = &kv->verifier;

	if (!kv->leading && kv->leader != 0 && t->now_ms >= v->leave_ms &&
	    t->now_ms >= v->verdict_ms + LEAVE_MS &&
	    (verdict_allows_repair(&v->round, verdict, t->now_ms) ||
	     verdict_allows_damage_repair(&v->round, verdict, kv->leader))) {
		v->is_leaving = true;
		pthread_cond_signal(&v->wake);
	}
}

/* The first status has no term, because it is from before the node knew its members. */
static void await_turn(struct kv *kv, struct tick *t)
{
	struct repair_turn *turn = &kv->repair_turn;
	struct verifier *v = &kv->verifier;
	const char *obstacle = verdict_turn_obstacle(&v->round, kv->leader,
						     turn->commit, t->now_ms);

	t->is_wrong = true;
	if (obstacle != nullptr) {
		turn->obstacle = obstacle;
	} else if (t->status->raft.term != 0 && t->now_ms >= v->leave_ms) {
		v->is_leaving = true;
		pthread_cond_signal(&v->wake);
	}
}

/* The result is published only with the names of what differs. */
static void judge(struct kv *kv, struct tick *t)
{
	struct verifier *v = &kv->verifier;
	struct verdict verdict;

	round_look(&v->round, t->now_ms);
	if (v->round.ended_ms == 0) {
		return;
	}
	verdict_judge(&v->round, &verdict);
	update_marks(v, &verdict);
	t->is_wrong = is_wrong(verdict.replicas[0]);
	if (v->named_count < v->round.subject_count) {
		pthread_cond_signal(&v->wake);
		return;
	}
	t->must_log = verifier_publish(v, &verdict, t->now_ms);
	v->verdict_ms = t->must_log ? t->now_ms : v->verdict_ms;
	if (t->is_wrong) {
		leave(kv, &verdict, t);
	}
}

/* Return the strongest wish. That of a member which has yet to apply the last
 * round's entry will be fulfilled by it. */
static enum round_wish strongest_wish(const struct round *r, uint64_t now_ms)
{
	enum round_wish wish = r->members[0].latest.wish;

	for (size_t i = 1; i < r->count; i++) {
		const struct round_report *report = &r->members[i].latest;

		if (round_hears(&r->members[i], now_ms) &&
		    report->applied >= r->index && report->wish > wish) {
			wish = report->wish;
		}
	}
	return wish;
}

/* A leader that has restarted does not know the round in which others are. */
static bool is_any_scanning(const struct round *r, uint64_t now_ms)
{
	for (size_t i = 1; i < r->count; i++) {
		if (round_is_scanning(&r->members[i], now_ms)) {
			return true;
		}
	}
	return false;
}

static void lead(struct kv *kv, struct tick *t)
{
	struct verifier *v = &kv->verifier;
	enum round_wish wish = strongest_wish(&v->round, t->now_ms);

	if (kv->has_root && v->result.index >= v->round.index &&
	    (wish == WISH_REQUESTED || !kv->space.is_full) &&
	    !is_any_scanning(&v->round, t->now_ms) &&
	    schedule_is_due(&v->schedule, wish, t->now_ms)) {
		schedule_on_proposed(&v->schedule, t->now_ms);
		kv_route_push(kv, command_verify(wish == WISH_REQUESTED));
		t->must_wake_node = true;
	}
}

/* Return how often the member is asked for its report; 0: not at all. */
static uint64_t ask_gap_ms(const struct kv *kv, const struct round_member *m,
			   const struct tick *t)
{
	const struct round *r = &kv->verifier.round;
	bool lacks = round_lacks(r, m);

	if ((lacks && r->ended_ms == 0) || t->is_wrong ||
	    (m->id == kv->leader && r->members[0].latest.wish != WISH_NONE)) {
		return ROUND_ASK_MS;
	}
	if (lacks || m->latest.is_suspect || m->latest.awaits_turn ||
	    m->latest.result.outcome == SCAN_DAMAGED ||
	    round_is_scanning(m, t->now_ms)) {
		return ROUND_ASK_LATE_MS;
	}
	return 0;
}

static void ask_members(struct kv *kv, struct tick *t)
{
	struct round *r = &kv->verifier.round;

	for (size_t i = 1; i < r->count; i++) {
		struct round_member *m = &r->members[i];
		uint64_t gap_ms = ask_gap_ms(kv, m, t);

		if (m->is_connected &&
		    (m->must_be_told ||
		     (gap_ms != 0 && t->now_ms >= m->asked_ms + gap_ms))) {
			m->asked_ms = t->now_ms;
			m->must_be_told = false;
			t->sends[t->send_count].to = m->id;
			round_tell(r, m, true,
				   &t->sends[t->send_count++].message);
		}
	}
}

/* --- The event loop ------------------------------------------------------- */

static void carry_out(struct kv *kv, struct tick *t)
{
	for (size_t i = 0; i < t->send_count; i++) {
		node_send(kv->node, t->sends[i].to,
			  buffer_bytes(&t->sends[i].message));
		buffer_deinit(&t->sends[i].message);
	}
	if (t->must_log) {
		verifier_log(kv);
	}
	if (t->hand_over_to != 0) {
		status_events_hand_over(kv, "its replica may be damaged");
		node_hand_over(kv->node, t->hand_over_to);
	}
	if (t->must_wake_node) {
		node_wake(kv->node);
	}
}

void verifier_tick(struct kv *kv, const struct node_status *status,
		   uint64_t now_ms)
{
	struct verifier *v = &kv->verifier;
	struct tick t = {.status = status, .now_ms = now_ms};
	struct kv_verify_waiter *waiters;

	if (!kv_serves_level(kv) && !kv->repair_turn.is_awaited) {
		return;
	}
	if (node_space_low(kv->node)) {
		kv_verify_cancel(kv);
	}
	pthread_mutex_lock(&kv->lock);
	round_set_members(&v->round, status);
	update_own_report(kv, &t);
	if (kv->repair_turn.is_awaited) {
		await_turn(kv, &t);
	} else {
		judge(kv, &t);
	}
	verifier_see_replaced(v);
	if (kv->leading && (t.is_wrong || v->marks.is_outvoted)) {
		hand_over(v, &t);
	} else {
		v->hand_overs = 0;
	}
	if (kv->leading) {
		lead(kv, &t);
	}
	ask_members(kv, &t);
	waiters = v->waiters;
	v->waiters = nullptr;
	pthread_mutex_unlock(&kv->lock);
	carry_out(kv, &t);
	wake_waiters(waiters);
}

bool verifier_receive(struct kv *kv, raft_id from, struct bytes message)
{
	struct round *r = &kv->verifier.round;
	struct round_report report;
	struct round_member *m;
	CLEANUP(buffer_deinit) struct buffer answer = {};
	struct bytes sketch;

	if (round_report_decode(message, &report, &sketch) != 0) {
		return false;
	}
	pthread_mutex_lock(&kv->lock);
	m = round_find(r, from);
	if (m != nullptr && m != &r->members[0]) {
		round_hear(r, m, &report, sketch, clock_ms());
		/* A node that awaits its turn would count on this one (VD6). */
		if (report.wants_answer &&
		    !(report.awaits_turn && kv->verifier.is_leaving)) {
			round_tell(r, m, false, &answer);
		}
	}
	pthread_mutex_unlock(&kv->lock);
	if (answer.size > 0) {
		node_send(kv->node, from, buffer_bytes(&answer));
	}
	return true;
}
