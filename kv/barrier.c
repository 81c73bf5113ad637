/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/barrier.h"

#include "base/mem.h"

enum {
	LOST_MS = 2 * LIMIT_HEARTBEAT_MS, /* a ticket this old may be lost */
	PAUSE_MS = 20,			  /* after a refusal */
	WAIT_MS_MIN = 2 * LIMIT_ELECTION_MS,
};

void barriers_init(struct barriers *b, uint32_t timeout_ms)
{
	*b = (struct barriers){
		.timeout_ms =
			timeout_ms > WAIT_MS_MIN ? timeout_ms : WAIT_MS_MIN,
	};
	TAILQ_INIT(&b->asking);
	TAILQ_INIT(&b->applying);
}

struct barrier *barriers_add(struct barriers *b, bool strict, uint64_t index,
			     uint64_t now_ms, kv_ready ready, void *context)
{
	struct barrier *new;

	if (b->count >= LIMIT_PROPOSALS) {
		return nullptr;
	}
	new = mem_zalloc(sizeof *new);
	new->id = ++b->last_id;
	new->strict = strict;
	/* It never joins a request in flight (B1). */
	new->first_ticket = b->issued + 1;
	new->index = index;
	new->since_ms = now_ms;
	new->due_ms = now_ms + b->timeout_ms;
	new->ready = ready;
	new->context = context;
	if (index == 0) {
		TAILQ_INSERT_TAIL(&b->asking, new, link);
	} else {
		TAILQ_INSERT_TAIL(&b->applying, new, link);
	}
	b->count++;
	return new;
}

void barriers_set_shown(struct barriers *b, uint64_t index)
{
	if (!atomic_load(&b->may_go_back)) {
		atomic_store(&b->may_go_back, true);
		b->shown_index = index;
	}
}

void barriers_session_opened(struct barriers *b)
{
	if (b->shown_index == BARRIERS_UNTIL_SESSION) {
		atomic_store(&b->may_go_back, false);
		b->shown_index = 0;
	}
}

/* The low bit of a ticket records whether a lease may have answered it. It has
 * no meaning for the node and the core. */
static uint64_t ticket_of(uint64_t number, bool lease)
{
	return number << 1 | (lease ? 1 : 0);
}

static bool any_strict(const struct barriers *b)
{
	const struct barrier *at;

	TAILQ_FOREACH (at, &b->asking, link) {
		if (at->strict) {
			return true;
		}
	}
	return false;
}

uint64_t barriers_ask(struct barriers *b, uint64_t now_ms, bool hurry,
		      bool *lease)
{
	uint64_t since = now_ms - b->asked_ms;

	if ((TAILQ_EMPTY(&b->asking) && !b->cut_off) ||
	    b->in_flight >= READ_TICKETS) {
		return 0;
	}
	if (!hurry && b->issued > 0 &&
	    ((b->in_flight > 0 && since < LOST_MS) ||
	     (b->refused && since < PAUSE_MS))) {
		return 0;
	}
	*lease = !any_strict(b);
	b->issued++;
	b->in_flight++;
	b->asked_ms = now_ms;
	b->refused = false;
	return ticket_of(b->issued, *lease);
}

static void answer(struct barriers *b, struct barrier *a, int status,
		   bool fell_back, struct barrier_list *answers)
{
	if (a->index == 0) {
		TAILQ_REMOVE(&b->asking, a, link);
	} else {
		TAILQ_REMOVE(&b->applying, a, link);
	}
	b->count--;
	if (status == 0 && !fell_back && atomic_load(&b->may_go_back)) {
		atomic_store(&b->may_go_back, false);
	}
	a->status = status;
	a->fell_back = fell_back;
	TAILQ_INSERT_TAIL(answers, a, link);
}

void barriers_answered(struct barriers *b, uint64_t ticket, uint64_t index,
		       int status, uint64_t applied,
		       struct barrier_list *answers)
{
	uint64_t number = ticket >> 1;
	bool lease = (ticket & 1) != 0;
	struct barrier *at;
	struct barrier *next;

	b->in_flight -= b->in_flight > 0 ? 1 : 0;
	if (status != 0) {
		b->refused = true;
		return;
	}
	b->cut_off = false;
	index = index > 0 ? index : 1; /* 0 means "not known yet" */
	for (at = TAILQ_FIRST(&b->asking); at != nullptr; at = next) {
		next = TAILQ_NEXT(at, link);
		if (at->first_ticket > number) {
			break; /* B1: this one and all after it came later */
		}
		/* B2: no lease is asked for while a strict barrier waits. */
		CHECK(!at->strict || !lease);
		TAILQ_REMOVE(&b->asking, at, link);
		TAILQ_INSERT_TAIL(&b->applying, at, link);
		at->index = index;
		if (index <= applied) {
			answer(b, at, 0, false, answers);
		}
	}
}

void barriers_applied(struct barriers *b, uint64_t applied,
		      struct barrier_list *answers)
{
	struct barrier *at;
	struct barrier *next;

	if (b->shown_index > 0 && applied >= b->shown_index) {
		atomic_store(&b->may_go_back, false);
		b->shown_index = 0;
	}
	for (at = TAILQ_FIRST(&b->applying); at != nullptr; at = next) {
		next = TAILQ_NEXT(at, link);
		if (at->index <= applied) {
			answer(b, at, 0, false, answers);
		}
	}
}

bool barriers_await_keys(const struct barriers *b, uint64_t then_ms)
{
	const struct barrier *at;

	TAILQ_FOREACH (at, &b->applying, link) {
		if (at->may_end_early && at->since_ms <= then_ms) {
			return true;
		}
	}
	return false;
}

void barriers_know_keys(struct barriers *b, uint64_t through,
			struct barrier_list *answers)
{
	struct barrier *at;
	struct barrier *next;

	for (at = TAILQ_FIRST(&b->applying); at != nullptr; at = next) {
		next = TAILQ_NEXT(at, link);
		if (at->may_end_early && at->index <= through) {
			answer(b, at, STATUS_PENDING, false, answers);
		}
	}
}

/* --- Time ----------------------------------------------------------------- */

uint64_t barriers_leader_wait_ms(const struct barriers *b)
{
	uint64_t half = b->timeout_ms / 2;

	return half < LIMIT_BARRIER_MS ? half : LIMIT_BARRIER_MS;
}

void barriers_limit_wait(const struct barriers *b, struct barrier *barrier)
{
	barrier->falls_back_when_due = true;
	barrier->due_ms = barrier->since_ms + barriers_leader_wait_ms(b);
}

/* Return since when the barrier has waited without a leader. */
static uint64_t unheard_since(const struct barriers *b, const struct barrier *a)
{
	return a->since_ms > b->heard_ms ? a->since_ms : b->heard_ms;
}

static const struct barrier *find_unheard(const struct barriers *b,
					  const struct barrier_list *list,
					  uint64_t now_ms)
{
	const struct barrier *at;

	TAILQ_FOREACH (at, list, link) {
		if (now_ms >=
		    unheard_since(b, at) + barriers_leader_wait_ms(b)) {
			return at;
		}
	}
	return nullptr;
}

static const struct barrier *any_unheard(const struct barriers *b,
					 uint64_t now_ms)
{
	const struct barrier *found = find_unheard(b, &b->asking, now_ms);

	return found != nullptr ? found : find_unheard(b, &b->applying, now_ms);
}

static bool may_be_delayed(const struct barriers *b, uint64_t now_ms)
{
	return b->has_slow_link && now_ms < b->heard_ms +
						    barriers_leader_wait_ms(b) +
						    b->timeout_ms / 4;
}

void barriers_heard(struct barriers *b, uint64_t heard_ms)
{
	if (heard_ms > b->heard_ms) {
		b->heard_ms = heard_ms;
		b->cut_off = false;
	}
}

static int failure_status(const struct barriers *b)
{
	return b->lacks_space && !b->cut_off ? STATUS_NO_SPACE
					     : STATUS_NO_QUORUM;
}

static void expire_list(struct barriers *b, struct barrier_list *list,
			uint64_t now_ms, struct barrier_list *answers)
{
	struct barrier *at;
	struct barrier *next;

	for (at = TAILQ_FIRST(list); at != nullptr; at = next) {
		bool falls_back = at->falls_back_when_due ||
				  (b->cut_off && !at->strict &&
				   !atomic_load(&b->may_go_back));

		next = TAILQ_NEXT(at, link);
		if (b->cut_off || now_ms >= at->due_ms) {
			answer(b, at, falls_back ? 0 : failure_status(b),
			       falls_back, answers);
		}
	}
}

void barriers_expire(struct barriers *b, uint64_t now_ms,
		     struct barrier_list *answers)
{
	const struct barrier *unheard = any_unheard(b, now_ms);

	if (unheard != nullptr && !b->cut_off && !may_be_delayed(b, now_ms)) {
		b->cut_off = true;
		b->cut_off_ms = unheard_since(b, unheard);
	}
	expire_list(b, &b->asking, now_ms, answers);
	expire_list(b, &b->applying, now_ms, answers);
}

static void postpone_list(struct barrier_list *list, uint64_t due_ms)
{
	struct barrier *at;

	TAILQ_FOREACH (at, list, link) {
		if (!at->falls_back_when_due && at->due_ms < due_ms) {
			at->due_ms = due_ms;
		}
	}
}

void barriers_postpone(struct barriers *b, uint64_t asking_ms,
		       uint64_t applying_ms)
{
	postpone_list(&b->asking, asking_ms + b->timeout_ms);
	postpone_list(&b->applying, applying_ms + b->timeout_ms);
}

static void renew_list(struct barrier_list *list, uint64_t now_ms,
		       uint64_t wait_ms)
{
	struct barrier *at;

	TAILQ_FOREACH (at, list, link) {
		at->since_ms = now_ms;
		if (at->due_ms < now_ms + wait_ms) {
			at->due_ms = now_ms + wait_ms;
		}
	}
}

void barriers_renew(struct barriers *b, uint64_t now_ms)
{
	uint64_t wait_ms = barriers_leader_wait_ms(b);

	renew_list(&b->asking, now_ms, wait_ms);
	renew_list(&b->applying, now_ms, wait_ms);
}

/* --- Interruption and end ------------------------------------------------- */

static bool interrupt_in(struct barriers *b, struct barrier_list *list,
			 uint64_t id, struct barrier_list *answers)
{
	struct barrier *at;

	TAILQ_FOREACH (at, list, link) {
		if (at->id == id) {
			answer(b, at, STATUS_INTERRUPTED, false, answers);
			return true;
		}
	}
	return false;
}

void barriers_interrupt(struct barriers *b, uint64_t id,
			struct barrier_list *answers)
{
	if (!interrupt_in(b, &b->asking, id, answers)) {
		(void)interrupt_in(b, &b->applying, id, answers);
	}
}

static void end_list(struct barriers *b, struct barrier_list *list, int status,
		     struct barrier_list *answers)
{
	while (!TAILQ_EMPTY(list)) {
		answer(b, TAILQ_FIRST(list), status, false, answers);
	}
}

void barriers_end(struct barriers *b, int status, struct barrier_list *answers)
{
	end_list(b, &b->asking, status, answers);
	end_list(b, &b->applying, status, answers);
}

void barriers_tell(struct barrier_list *answers)
{
	while (!TAILQ_EMPTY(answers)) {
		struct barrier *a = TAILQ_FIRST(answers);

		TAILQ_REMOVE(answers, a, link);
		a->ready(a->context, a->status, a->fell_back);
		mem_free(a);
	}
}
