/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/propose.h"

#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/metrics/trace.h"
#include "kv/apply/command.h"

enum {
	/* How long an interrupted proposal waits for its outcome. */
	INTERRUPT_MS = 1000,
	LOST_ROUTES_MAX =
		3, /* after that, the deadline is not postponed (P8) */
};

void proposals_init(struct proposals *p)
{
	*p = (struct proposals){.low = 1, .next = 1, .due_ms = UINT64_MAX};
	TAILQ_INIT(&p->waiting);
}

uint64_t proposals_add(struct proposals *p, struct bytes operation,
		       uint64_t due_ms, kv_done done, void *context,
		       int *status)
{
	struct proposal *new;

	if (operation.size > COMMAND_OPERATION_BYTES) {
		*status = STATUS_TOO_BIG;
		return 0;
	}
	if (p->count >= LIMIT_PROPOSALS ||
	    p->waiting_bytes >= LIMIT_WAITING_BYTES) {
		*status = STATUS_FULL;
		return 0;
	}
	new = mem_zalloc(sizeof *new);
	new->id = ++p->last_id;
	new->due_ms = due_ms;
	new->began_ns = metric_begin();
	new->entry = command_operation(operation);
	new->entry->is_background = done == nullptr;
	new->done = done;
	new->context = context;
	HASH_ADD(by_id, p->by_id, id, sizeof new->id, new);
	TAILQ_INSERT_TAIL(&p->waiting, new, link);
	p->count++;
	p->waiting_bytes += new->entry->size;
	if (due_ms < p->due_ms) {
		p->due_ms = due_ms;
	}
	return new->id;
}

void proposals_bind(struct proposals *p)
{
	CHECK(p->usable);
	TAILQ_LAST(&p->waiting, proposal_list)->session = p->session;
}

void proposals_pace(struct proposals *p, uint64_t bytes)
{
	TAILQ_LAST(&p->waiting, proposal_list)->paced_bytes = bytes;
}

static struct proposal **slot(struct proposals *p, uint64_t number)
{
	return &p->window[number % LIMIT_WINDOW_PROPOSALS];
}

/* --- Resume point and saved results (session_resume.h) -------------------- */

void proposals_want_saved_result(struct proposals *p,
				 struct kv_saved_result *saved_result)
{
	TAILQ_LAST(&p->waiting, proposal_list)->saved_result = saved_result;
}

/* Between two sessions the resume point names none, so its numbers always
 * belong to the session that it names. */
static void update_resume_point(const struct proposals *p)
{
	if (p->resume_point != nullptr && p->usable) {
		p->resume_point->next = p->next;
		p->resume_point->low = p->low;
		p->resume_point->session = p->session;
	} else if (p->resume_point != nullptr) {
		p->resume_point->session = 0;
	}
}

void proposals_move_resume_point(struct proposals *p,
				 struct kv_resume_point *resume_point)
{
	p->resume_point = resume_point;
	update_resume_point(p);
}

static void save_number(const struct proposals *p, const struct proposal *a)
{
	update_resume_point(p);
	if (a->saved_result != nullptr) {
		a->saved_result->session = p->session;
		a->saved_result->number = a->number;
		a->saved_result->outcome = KV_UNKNOWN;
	}
}

void proposals_save_result(struct kv_saved_result *saved_result,
			   struct bytes result)
{
	CHECK(result.size <= sizeof saved_result->result);
	if (result.size > 0) {
		memcpy(saved_result->result, result.data, result.size);
	}
	saved_result->result_size = (uint32_t)result.size;
	saved_result->outcome = KV_APPLIED;
}

void proposals_save_unknown(struct kv_saved_result *saved_result)
{
	saved_result->session = 0;
	saved_result->outcome = KV_UNKNOWN;
}

static void save_result(const struct proposal *a, struct bytes result)
{
	if (a->saved_result != nullptr) {
		proposals_save_result(a->saved_result, result);
	}
}

/* P3 does not hold for what the previous daemon proposed: that may have been
 * applied before this daemon began to watch for results. */
static void save_session_end(struct proposal *a)
{
	if (a->is_void) {
		a->is_void = false;
		a->saved_result = nullptr;
	} else if (a->saved_result != nullptr) {
		a->saved_result->outcome = KV_NOT_APPLIED;
	}
}

/* --- Handing over --------------------------------------------------------- */

static bool next_fits_window(const struct proposals *p)
{
	const struct proposal *first = TAILQ_FIRST(&p->waiting);

	return first != nullptr && p->next - p->low < LIMIT_WINDOW_PROPOSALS &&
	       (first->paced_bytes == 0 || p->credit_bytes > 0) &&
	       (p->handed_bytes == 0 ||
		p->handed_bytes + first->entry->size <= LIMIT_WINDOW_BYTES);
}

bool proposals_wanted(const struct proposals *p)
{
	return p->usable && (p->offer_count > 0 || next_fits_window(p));
}

static struct entry *copy_of(const struct entry *e)
{
	struct entry *copy = entry_new(ENTRY_COMMAND, e->data, e->size);

	copy->is_background = e->is_background;
	return copy;
}

/* Return the proposal with the lowest number that must be offered again. It is
 * a new entry, because the first copy may be in a log already and must not
 * change. */
static struct entry *take_again(struct proposals *p, size_t bytes_max)
{
	struct proposal *found;
	struct entry *copy;

	if (p->offer_from < p->low) {
		p->offer_from = p->low;
	}
	for (found = nullptr; found == nullptr; p->offer_from++) {
		struct proposal *at = *slot(p, p->offer_from);

		CHECK(p->offer_from < p->next);
		if (at != nullptr && at->offer) {
			found = at;
			break;
		}
	}
	if (found->entry->size > bytes_max) {
		return nullptr;
	}
	found->offer = false;
	p->offer_count--;
	copy = copy_of(found->entry);
	command_stamp(copy, p->session, found->number, p->low);
	return copy;
}

static void enter_window(struct proposals *p, struct proposal *a)
{
	/* It is handed over only in its own session (P5). */
	CHECK(a->session == 0 || a->session == p->session);
	TAILQ_REMOVE(&p->waiting, a, link);
	p->waiting_bytes -= a->entry->size;
	p->handed_bytes += a->entry->size;
	p->credit_bytes -= (int64_t)a->paced_bytes;
	a->number = p->next++;
	CHECK(*slot(p, a->number) == nullptr); /* it lies in the window (P4) */
	*slot(p, a->number) = a;
}

struct entry *proposals_take(struct proposals *p, size_t bytes_max)
{
	struct proposal *first = TAILQ_FIRST(&p->waiting);

	if (!proposals_wanted(p)) {
		return nullptr;
	}
	if (p->offer_count > 0) {
		return take_again(p, bytes_max);
	}
	if (first->entry->size > bytes_max) {
		return nullptr;
	}
	enter_window(p, first);
	/* It is saved before it is handed over (session_resume.h, SU1). */
	save_number(p, first);
	command_stamp(first->entry, p->session, first->number, p->low);
	trace_change(TRACE_TAKEN, first->context);
	return entry_ref(first->entry);
}

/* Remove a proposal from the window, and move low past all that are
 * answered. */
static void leave_window(struct proposals *p, struct proposal *gone)
{
	CHECK(*slot(p, gone->number) == gone);
	*slot(p, gone->number) = nullptr;
	p->handed_bytes -= gone->entry->size;
	p->offer_count -= gone->offer ? 1 : 0;
	while (p->low < p->next && *slot(p, p->low) == nullptr) {
		p->low++;
	}
	update_resume_point(p);
}

void proposals_offer_again(struct proposals *p)
{
	p->offer_from = p->low;
	for (uint64_t n = p->low; n < p->next; n++) {
		struct proposal *at = *slot(p, n);

		if (at != nullptr && !at->offer) {
			at->offer = true;
			at->lost_routes++;
			p->offer_count++;
		}
	}
}

void proposals_repeat_oldest(struct proposals *p, uint64_t now_ms,
			     uint64_t behind_ms, uint64_t interval_ms)
{
	struct proposal *oldest = p->low < p->next ? *slot(p, p->low) : nullptr;

	if (oldest == nullptr || oldest->due_ms != KV_NO_DEADLINE) {
		return;
	}
	if (oldest->id != p->oldest_id || oldest->offer) {
		p->oldest_id = oldest->id;
		p->oldest_since_ms = now_ms;
	} else if (now_ms >= MAX(p->oldest_since_ms, behind_ms) + interval_ms) {
		p->oldest_since_ms = now_ms;
		p->offer_from = p->low;
		p->offer_count++;
		oldest->offer = true;
	}
}

/* --- Sessions ------------------------------------------------------------- */

void proposals_open(struct proposals *p, uint64_t session)
{
	CHECK(p->low == p->next); /* all of the previous session are settled */
	p->has_gone_back = false;
	p->session = session;
	p->usable = true;
	p->low = 1;
	p->next = 1;
	update_resume_point(p);
}

void proposals_inherit(struct proposals *p, const struct kv_session_resume *s,
		       kv_done done, void *context)
{
	int status = 0;

	p->session = p->resume_point->session;
	p->usable = true;
	p->low = p->resume_point->low;
	for (p->next = p->low; p->next < p->resume_point->next;) {
		(void)proposals_add(p, s->void_operation, s->deadline_ms, done,
				    context, &status);
		CHECK(status == 0);
		TAILQ_FIRST(&p->waiting)->is_void = true;
		enter_window(p, TAILQ_FIRST(&p->waiting));
	}
	for (size_t i = 0; i < s->saved_result_count; i++) {
		struct kv_saved_result *r = s->saved_results[i];

		if (r->outcome == KV_UNKNOWN && r->session == p->session &&
		    r->number >= p->low && r->number < p->next) {
			(*slot(p, r->number))->saved_result = r;
		}
	}
	proposals_offer_again(p);
}

void proposals_suspend(struct proposals *p)
{
	p->usable = false;
	update_resume_point(p);
}

/* Let all that were handed over wait again (P3). */
static void take_back(struct proposals *p)
{
	uint64_t end = p->next;

	/* Begin with the highest number, so that the lowest ends up first. */
	for (uint64_t n = end; n-- > p->low;) {
		struct proposal *at = *slot(p, n);
		struct entry *fresh;

		if (at == nullptr) {
			continue;
		}
		*slot(p, n) = nullptr;
		save_session_end(at);
		at->number = 0;
		at->offer = false;
		/* Others may still use the entry, so it must not be stamped
		 * again. */
		fresh = copy_of(at->entry);
		entry_unref(at->entry);
		at->entry = fresh;
		p->waiting_bytes += at->entry->size;
		TAILQ_INSERT_HEAD(&p->waiting, at, link);
	}
	p->low = p->next;
	p->handed_bytes = 0;
	p->offer_count = 0;
}

/* --- Answers -------------------------------------------------------------- */

static void answer(struct proposals *p, struct proposal *a, int status,
		   struct bytes result, struct proposal_list *answers)
{
	if (a->is_void && status != 0 && p->keeps_from != 0) {
		proposals_suspend(
			p); /* or the state would forget its result (P7) */
	}
	if (a->number > 0) {
		leave_window(p, a);
	} else {
		TAILQ_REMOVE(&p->waiting, a, link);
		p->waiting_bytes -= a->entry->size;
	}
	/* a is in the table, so uthash's pointers are not nullptr.
	 * NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
	HASH_DELETE(by_id, p->by_id, a);
	p->count--;
	a->status = status;
	a->result = result;
	TAILQ_INSERT_TAIL(answers, a, link);
}

/* The first entry of a proposal answers it, as does a snapshot that covers that entry. So
 * only a void proposal can still be waiting when a copy is applied. */
bool proposals_is_foreign(struct proposals *p, uint64_t number,
			  struct bytes operation, bool is_copy)
{
	const struct proposal *own = *slot(p, number);
	struct kv_command c;

	if (own == nullptr || own->number != number || own->is_void) {
		return number >= p->next;
	}
	return is_copy || command_decode(&c, entry_bytes(own->entry)) != 0 ||
	       !bytes_equal(c.operation, operation);
}

struct proposal *proposals_applied(struct proposals *p, uint64_t session,
				   uint64_t number, struct bytes result,
				   struct proposal_list *answers)
{
	struct proposal *found = *slot(p, number);

	if (session != p->session || number < p->low || number >= p->next ||
	    found == nullptr) {
		return nullptr;
	}
	if (number == p->low) {
		p->applied_id = found->id;
	}
	/* The state forgets it once `low` has passed (session_resume.h, SU2). */
	save_result(found, result);
	answer(p, found, 0, result, answers);
	return found;
}

static int status_when_due(const struct proposal *a)
{
	return a->number != 0	? STATUS_UNKNOWN
	       : a->interrupted ? STATUS_INTERRUPTED
				: STATUS_TIMED_OUT;
}

/* Nothing is handed over any more. */
static void leave_session(struct proposals *p, struct proposal_list *answers)
{
	struct proposal *next;

	p->session = 0;
	proposals_suspend(p);
	for (struct proposal *at = TAILQ_FIRST(&p->waiting); at != nullptr;
	     at = next) {
		next = TAILQ_NEXT(at, link);
		if (at->session != 0) {
			answer(p, at, STATUS_SESSION_ENDED, bytes_of("", 0),
			       answers);
		}
	}
}

void proposals_ended(struct proposals *p, uint64_t session,
		     struct proposal_list *answers)
{
	if (session == p->session) {
		take_back(p);
		leave_session(p, answers);
	}
}

void proposals_lost(struct proposals *p, struct proposal_list *answers)
{
	uint64_t end = p->next;

	for (uint64_t n = p->low; n < end; n++) {
		struct proposal *at = *slot(p, n);

		if (at != nullptr) {
			answer(p, at, status_when_due(at), bytes_of("", 0),
			       answers);
		}
	}
	CHECK(p->low == p->next && p->handed_bytes == 0);
	leave_session(p, answers);
}

void proposals_went_back(struct proposals *p, struct proposal_list *answers)
{
	struct proposal *at;
	struct proposal *next;

	if (p->resume_point != nullptr) {
		p->resume_point->next = KV_RESUME_WENT_BACK;
	}
	p->has_gone_back = true;
	p->session = 0;
	proposals_suspend(p);
	HASH_ITER (by_id, p->by_id, at, next) {
		if (at->saved_result != nullptr) {
			proposals_save_unknown(at->saved_result);
		}
		answer(p, at, STATUS_UNKNOWN, bytes_of("", 0), answers);
	}
}

void proposals_refuse_paced(struct proposals *p, struct proposal_list *answers)
{
	struct proposal *next;

	for (struct proposal *at = TAILQ_FIRST(&p->waiting); at != nullptr;
	     at = next) {
		next = TAILQ_NEXT(at, link);
		if (at->paced_bytes > 0) {
			answer(p, at, STATUS_NO_SPACE, bytes_of("", 0),
			       answers);
		}
	}
}

void proposals_shorten(struct proposals *p, uint64_t due_ms)
{
	struct proposal *at;
	struct proposal *next;

	HASH_ITER (by_id, p->by_id, at, next) {
		if (at->due_ms > due_ms &&
		    (at->session == 0 || at->due_ms != KV_NO_DEADLINE)) {
			at->due_ms = due_ms;
		}
	}
	if (p->count > 0 && due_ms < p->due_ms) {
		p->due_ms = due_ms;
	}
}

void proposals_postpone(struct proposals *p, uint64_t due_ms)
{
	struct proposal *at;
	struct proposal *next;

	HASH_ITER (by_id, p->by_id, at, next) {
		if (!at->is_hurried && !at->is_void &&
		    at->lost_routes <= LOST_ROUTES_MAX) {
			at->due_ms = MAX(at->due_ms, due_ms);
		}
	}
}

void proposals_expire(struct proposals *p, uint64_t now_ms,
		      struct proposal_list *answers)
{
	struct proposal *at;
	struct proposal *next;

	if (now_ms < p->due_ms) {
		return;
	}
	p->due_ms = UINT64_MAX;
	HASH_ITER (by_id, p->by_id, at, next) {
		if (at->due_ms <= now_ms) {
			answer(p, at, status_when_due(at), bytes_of("", 0),
			       answers);
		} else if (at->due_ms < p->due_ms) {
			p->due_ms = at->due_ms;
		}
	}
}

void proposals_expire_one(struct proposals *p, uint64_t id,
			  struct proposal_list *answers)
{
	struct proposal *found;

	HASH_FIND(by_id, p->by_id, &id, sizeof id, found);
	if (found != nullptr) {
		answer(p, found, status_when_due(found), bytes_of("", 0),
		       answers);
	}
}

void proposals_interrupt(struct proposals *p, uint64_t id, uint64_t now_ms,
			 struct proposal_list *answers)
{
	struct proposal *found;

	HASH_FIND(by_id, p->by_id, &id, sizeof id, found);
	if (found == nullptr) {
		return;
	}
	if (found->number == 0) {
		answer(p, found, STATUS_INTERRUPTED, bytes_of("", 0), answers);
		return;
	}
	found->is_hurried = true;
	if (!found->interrupted && now_ms + INTERRUPT_MS < found->due_ms) {
		found->interrupted = true;
		found->due_ms = now_ms + INTERRUPT_MS;
	}
	if (found->due_ms < p->due_ms) {
		p->due_ms = found->due_ms;
	}
}

void proposals_end(struct proposals *p, struct proposal_list *answers)
{
	struct proposal *at;
	struct proposal *next;

	HASH_ITER (by_id, p->by_id, at, next) {
		answer(p, at, at->number > 0 ? STATUS_UNKNOWN : STATUS_ENDED,
		       bytes_of("", 0), answers);
	}
}

void proposals_tell(struct proposal_list *answers)
{
	while (!TAILQ_EMPTY(answers)) {
		struct proposal *a = TAILQ_FIRST(answers);

		TAILQ_REMOVE(answers, a, link);
		metric_end_change(a->status, a->began_ns);
		if (a->done != nullptr) {
			a->done(a->context, a->status, a->result);
		}
		entry_unref(a->entry);
		mem_free(a);
	}
}
