/* SPDX-License-Identifier: Apache-2.0 */
/* locker_change.c - the changes of a mount (locker.h, LC10).
 *
 *                  .------ its session has ended, or kv is full ------.
 *                  v                                                  |
 *   call --> parked until a session is settled --> judged --> proposed in it
 *
 * A change is judged without the mutex, because has_lost() calls the locker. */
#include "base/mem.h"
#include "base/metrics/trace.h"
#include "fs/mount/lock/locker_internal.h"

enum change_state { PARKED, JUDGED, PROPOSED, ANSWERED };

struct change {
	struct locker *locker;
	struct locker_change call;
	enum change_state state;
	uint64_t began_ms;
	uint64_t rollback_count; /* kv_rollback_count() at that time */
	uint64_t session;	 /* in which it was last proposed */
	/* Until then: the one in which an earlier daemon proposed it, or 0. */
	uint64_t inherited_session;
	bool counts_as_parked; /* until it is proposed again or answered */
	bool is_enqueuing;     /* enqueue() is still using it */
	uint64_t number; /* kv's; 0: not known, or kv was told to end it */
	int status;	 /* why the tick ends it; 0: it goes on */
	TAILQ_ENTRY(change) link;
	STAILQ_ENTRY(change) tick_link;
};
STAILQ_HEAD(change_queue, change);

/* --- The mutex is held ---------------------------------------------------- */

static void count_as_parked(struct change *c, bool counts)
{
	c->locker->parked_count =
		c->locker->parked_count + counts - c->counts_as_parked;
	c->counts_as_parked = counts;
}

static void free_if_unused(struct change *c)
{
	struct locker *l = c->locker;

	if (c->state == ANSWERED && !c->is_enqueuing) {
		count_as_parked(c, false);
		TAILQ_REMOVE(&l->changes, c, link);
		l->users--;
		buffer_deinit(&c->call.operation);
		mem_free(c);
	}
}

bool changes_lag(const struct locker *l, uint64_t session)
{
	const struct change *c = TAILQ_FIRST(&l->changes);

	while (c != nullptr &&
	       (c->state != PROPOSED || c->session == session)) {
		c = TAILQ_NEXT(c, link);
	}
	return c != nullptr;
}

uint64_t changes_first_session(const struct locker *l, uint64_t session)
{
	const struct change *c;

	TAILQ_FOREACH (c, &l->changes, link) {
		if (c->inherited_session != 0 &&
		    c->inherited_session < session) {
			session = c->inherited_session;
		}
	}
	return session;
}

/* --- The mutex is not held ------------------------------------------------ */

/* Until an inherited change is settled, it may have had an effect. */
static void answer(struct change *c, int status, struct bytes result)
{
	struct locker_change call = c->call;
	struct locker *l = c->locker;

	trace_rekey(c, call.context);
	pthread_mutex_lock(&l->mutex);
	c->state = ANSWERED;
	free_if_unused(c);
	locker_unlock_and_act(l);
	if (call.is_inherited && status != 0) {
		status = STATUS_UNKNOWN;
	}
	call.done(call.context, status, result);
}

static void refuse(struct change *c, int status)
{
	answer(c, status, bytes_of("", 0));
}

static void park(struct change *c)
{
	struct locker *l = c->locker;
	bool is_stopped;

	pthread_mutex_lock(&l->mutex);
	is_stopped = l->is_stopped;
	c->state = is_stopped ? JUDGED : PARKED;
	count_as_parked(c, true);
	locker_want_tick(l);
	pthread_mutex_unlock(&l->mutex);
	if (is_stopped) {
		refuse(c, STATUS_ENDED);
	}
}

static void on_done(void *context, int status, struct bytes result)
{
	if (status == STATUS_SESSION_ENDED || status == STATUS_FULL) {
		park(context);
	} else {
		answer(context, status, result);
	}
}

static void enqueue(struct change *c, uint64_t session)
{
	struct locker *l = c->locker;
	struct kv *kv = l->config.kv;
	uint64_t number;
	bool is_stopped;

	pthread_mutex_lock(&l->mutex);
	c->state = PROPOSED;
	c->session = session;
	c->inherited_session = 0;
	c->is_enqueuing = true;
	c->number = 0;
	pthread_mutex_unlock(&l->mutex);
	number =
		kv_enqueue_in(kv, session, buffer_bytes(&c->call.operation),
			      KV_NO_DEADLINE, on_done, c, c->call.saved_result);
	pthread_mutex_lock(&l->mutex);
	c->is_enqueuing = false;
	c->number = number;
	count_as_parked(c, c->state == PARKED);
	is_stopped = l->is_stopped;
	locker_want_tick(l);
	free_if_unused(c);
	locker_unlock_and_act(l);
	if (is_stopped) {
		kv_interrupt(kv, number);
	}
}

/* Learn what became of an earlier daemon's proposal. Return true if it has had
 * no effect; otherwise the change is parked or answered. */
static bool settle(struct change *c)
{
	struct kv_saved_result *saved = c->call.saved_result;
	struct fs_result result;
	struct bytes encoded;

	if (!kv_settle(c->locker->config.kv, saved)) {
		park(c);
		return false;
	}
	encoded = bytes_of(saved->result, saved->result_size);
	if (saved->outcome == KV_UNKNOWN) {
		refuse(c, STATUS_UNKNOWN);
		return false;
	}
	if (saved->outcome == KV_APPLIED &&
	    (fs_result_decode(encoded, &result) != 0 || result.error == 0)) {
		answer(c, 0, encoded);
		return false;
	}
	saved->outcome = KV_NOT_APPLIED;
	c->call.is_inherited = false;
	return true;
}

/* The kernel sends RELEASE after close(2) has returned. So a change may overtake
 * the release that ends the loss of its process. */
static bool may_follow_release(const struct change *c)
{
	uint64_t now_ms = clock_ms();

	return now_ms < c->locker->lost_closing_ms &&
	       now_ms < c->began_ms + RELEASE_MS;
}

/* If the session ends after the judgement, kv refuses the change. */
static void judge(struct change *c, uint64_t session)
{
	if (session != 0 && c->call.is_inherited && !settle(c)) {
		return;
	}
	if (session != 0 && !c->call.has_lost(c->call.context)) {
		enqueue(c, session);
	} else if (session == 0 || may_follow_release(c)) {
		park(c);
	} else {
		refuse(c, STATUS_IO);
	}
}

void locker_propose(struct locker *l, const struct locker_change *change)
{
	struct change *c = mem_zalloc(sizeof *c);
	uint64_t session;

	*c = (struct change){.locker = l,
			     .call = *change,
			     .state = JUDGED,
			     .rollback_count = kv_rollback_count(l->config.kv),
			     .began_ms = clock_ms()};
	trace_rekey(change->context, c);
	if (change->is_inherited) {
		c->inherited_session = change->saved_result->session;
	}
	pthread_mutex_lock(&l->mutex);
	TAILQ_INSERT_TAIL(&l->changes, c, link);
	l->users += 2; /* the change, and this call */
	l->new_count++;
	session = l->is_stopped ? 0 : reclaim_settled_session(l);
	locker_unlock_and_act(l);
	judge(c, session);
	pthread_mutex_lock(&l->mutex);
	l->new_count--;
	l->users--;
	locker_unlock_and_act(l);
}

/* --- The tick ------------------------------------------------------------- */

struct ending {
	uint64_t number;
	int status;
};

/* Move a change that can go on or must end to `due`. If kv has it, append a
 * struct ending instead. The mutex is held. */
static void review(struct change *c, bool has_session, struct change_queue *due,
		   struct buffer *endings)
{
	bool is_proposed = c->state == PROPOSED && c->number != 0;

	if (c->is_enqueuing || (c->state != PARKED && !is_proposed)) {
		return;
	}
	c->status = c->locker->is_stopped
			    ? STATUS_ENDED
			    : c->call.patience(c->call.context, is_proposed);
	if (!is_proposed &&
	    c->rollback_count != kv_rollback_count(c->locker->config.kv)) {
		c->status =
			STATUS_UNKNOWN; /* it may have landed (rollback.h, RB3) */
	}
	if (is_proposed && c->status != 0) {
		buffer_append(endings, &(struct ending){c->number, c->status},
			      sizeof(struct ending));
		c->number = 0;
	} else if (!is_proposed && (has_session || c->status != 0)) {
		c->state = JUDGED;
		STAILQ_INSERT_TAIL(due, c, tick_link);
	}
}

static void end_proposals(struct kv *kv, struct bytes endings)
{
	struct ending e;

	for (size_t pos = 0; pos < endings.size; pos += sizeof e) {
		memcpy(&e, endings.data + pos, sizeof e);
		if (e.status == STATUS_TIMED_OUT) {
			kv_expire(kv, e.number);
		} else {
			kv_interrupt(kv, e.number);
		}
	}
}

void changes_advance(struct locker *l)
{
	struct change_queue due = STAILQ_HEAD_INITIALIZER(due);
	CLEANUP(buffer_deinit) struct buffer endings = {};
	struct kv *kv = l->config.kv;
	uint64_t session = 0;
	struct change *c;

	pthread_mutex_lock(&l->mutex);
	if (!TAILQ_EMPTY(&l->changes)) {
		session = reclaim_settled_session(l);
		locker_want_tick(l);
	}
	TAILQ_FOREACH (c, &l->changes, link) {
		review(c, session != 0, &due, &endings);
	}
	locker_unlock_and_act(l);
	end_proposals(kv, buffer_bytes(&endings));
	while ((c = STAILQ_FIRST(&due)) != nullptr) {
		STAILQ_REMOVE_HEAD(&due, tick_link);
		if (c->status != 0) {
			refuse(c, c->status);
		} else {
			judge(c, session);
			kv_wake(kv);
		}
	}
}
