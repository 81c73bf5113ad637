/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every proposal is answered once, and the answer claims only what is
 * certain. The answer "not applied" is never wrong. A proposal number is resent
 * only within the same session. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/apply/command.h"
#include "kv/propose.h"
#include "tests/lib/unit.h"

enum { SESSION = 40 };

/* What was answered, as text: "a=ok:result b=timed out ". */
struct told {
	struct proposals *p;
	struct proposal_list answers;
	struct buffer text;
	int done_count;
};

struct waiter {
	struct told *told;
	const char *name;
};

static void on_done(void *context, int status, struct bytes result)
{
	struct waiter *w = context;

	buffer_printf(&w->told->text, "%s=%s%s%.*s ", w->name,
		      status == 0 ? "" : status_text(status),
		      status == 0 ? "ok:" : "", (int)result.size,
		      (const char *)result.data);
	w->told->done_count++;
}

static void GIVEN_PROPOSALS(struct told *t)
{
	memset(t, 0, sizeof *t);
	t->p = malloc(sizeof *t->p);
	proposals_init(t->p);
	TAILQ_INIT(&t->answers);
}

static void drop(struct told *t)
{
	proposals_end(t->p, &t->answers);
	proposals_tell(&t->answers);
	buffer_deinit(&t->text);
	free(t->p);
}

/* Add a proposal with the deadline 1000. name is also its operation. */
static uint64_t add(struct told *t, struct waiter *w, const char *name)
{
	int status = 0;

	*w = (struct waiter){t, name};
	return proposals_add(t->p, bytes_of_text(name), 1000, on_done, w,
			     &status);
}

static void assert_told(struct told *t, const char *expected)
{
	proposals_tell(&t->answers);
	assert_string_equal(buffer_text(&t->text), expected);
	buffer_reset(&t->text);
}

/* Take the next proposal and assert that it has these values. */
static void assert_take(struct told *t, uint64_t session, uint64_t number,
			uint64_t low, const char *operation)
{
	struct entry *e = proposals_take(t->p, SIZE_MAX);
	struct kv_command c;

	assert_non_null(e);
	assert_int_equal(command_decode(&c, entry_bytes(e)), 0);
	assert_int_equal(c.session, session);
	assert_int_equal(c.number, number);
	assert_int_equal(c.low, low);
	assert_true(bytes_equal(c.operation, bytes_of_text(operation)));
	entry_unref(e);
}

static void assert_take_nothing(struct told *t)
{
	assert_false(proposals_wanted(t->p));
	assert_null(proposals_take(t->p, SIZE_MAX));
}

static void applied(struct told *t, uint64_t session, uint64_t number,
		    const char *result)
{
	proposals_applied(t->p, session, number, bytes_of_text(result),
			  &t->answers);
}

static void assert_only_the_first_is_in_the_background(struct told *t)
{
	for (int i = 0; i < 2; i++) {
		struct entry *e = proposals_take(t->p, SIZE_MAX);

		assert_int_equal(e->is_background, i == 0);
		entry_unref(e);
	}
}

/* --- Promises ------------------------------------------------------------- */

/* No read lease is charged for it (raft/core/extensions/read_lease.h, RL5). */
TEST(a_proposal_without_a_callback_is_in_the_background)
{
	struct told t;
	struct waiter a;
	int status = 0;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, 7);
	assert_true(proposals_add(t.p, bytes_of_text("gc"), 1000, nullptr,
				  nullptr, &status));
	add(&t, &a, "a");
	assert_only_the_first_is_in_the_background(&t);
	proposals_offer_again(t.p);
	assert_only_the_first_is_in_the_background(&t);
	proposals_ended(t.p, 7, &t.answers);
	proposals_open(t.p, 8);
	assert_only_the_first_is_in_the_background(&t);
	applied(&t, 8, 1, "");
	assert_told(&t, "");
	drop(&t);
}

TEST(a_proposal_waits_for_a_session)
{
	struct told t;
	struct waiter a;

	GIVEN_PROPOSALS(&t);
	add(&t, &a, "a");
	assert_take_nothing(&t);

	proposals_open(t.p, SESSION);

	assert_take(&t, SESSION, 1, 1, "a");
	assert_take_nothing(&t);
	applied(&t, SESSION, 1, "r");
	assert_told(&t, "a=ok:r ");
	drop(&t);
}

TEST(low_is_the_lowest_number_unanswered)
{
	struct told t;
	struct waiter a, b, c, d;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	add(&t, &b, "b");
	add(&t, &c, "c");
	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");
	applied(&t, SESSION, 2, "");
	assert_take(&t, SESSION, 3, 1, "c");
	applied(&t, SESSION, 1, "");

	add(&t, &d, "d");

	assert_take(&t, SESSION, 4, 3, "d");
	drop(&t);
}

TEST(a_lost_route_resends_under_the_same_number)
{
	struct told t;
	struct waiter a, b, c;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	add(&t, &b, "b");
	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");
	add(&t, &c, "c");

	proposals_offer_again(t.p);

	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");
	assert_take(&t, SESSION, 3, 1, "c");
	applied(&t, SESSION, 1, "r");
	applied(&t, SESSION, 1, "r");
	assert_told(&t, "a=ok:r ");
	drop(&t);
}

TEST(an_applied_proposal_is_not_resent)
{
	struct told t;
	struct waiter a, b;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	add(&t, &b, "b");
	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");
	proposals_offer_again(t.p);

	applied(&t, SESSION, 1, "r");

	assert_take(&t, SESSION, 2, 2, "b");
	assert_take_nothing(&t);
	drop(&t);
}

/* A copy in a log does not change when its proposal is offered again. */
TEST(a_second_copy_is_another_entry)
{
	struct told t;
	struct waiter a, b;
	struct entry *first;
	struct entry *second;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	first = proposals_take(t.p, SIZE_MAX);
	proposals_offer_again(t.p);
	second = proposals_take(t.p, SIZE_MAX);
	assert_ptr_not_equal(first, second);
	proposals_ended(t.p, SESSION, &t.answers);
	proposals_open(t.p, SESSION + 1);
	add(&t, &b, "b");
	assert_take(&t, SESSION + 1, 1, 1, "a");

	assert_true(bytes_equal(entry_bytes(first), entry_bytes(second)));
	entry_unref(first);
	entry_unref(second);
	drop(&t);
}

TEST(an_unsent_proposal_times_out)
{
	struct told t;
	struct waiter a;

	GIVEN_PROPOSALS(&t);
	add(&t, &a, "a");
	assert_int_equal(t.p->due_ms, 1000);

	proposals_expire(t.p, 999, &t.answers);
	assert_told(&t, "");
	proposals_expire(t.p, 1000, &t.answers);

	assert_told(&t, "a=timed out before it was proposed ");
	proposals_open(t.p, SESSION);
	assert_take_nothing(&t);
	drop(&t);
}

TEST(a_sent_proposal_has_an_unknown_outcome_at_the_deadline)
{
	struct told t;
	struct waiter a, b;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	assert_take(&t, SESSION, 1, 1, "a");

	proposals_expire(t.p, 1000, &t.answers);

	assert_told(&t, "a=outcome unknown ");
	proposals_offer_again(t.p);
	assert_take_nothing(&t);
	applied(&t, SESSION, 1, "late");
	assert_told(&t, "");
	/* The old number is void now. From the next entry on, a copy of that
	 * proposal is ignored. */
	add(&t, &b, "b");
	assert_take(&t, SESSION, 2, 2, "b");
	drop(&t);
}

TEST(the_end_of_the_session_gives_a_new_number)
{
	struct told t;
	struct waiter a, b, c;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	add(&t, &b, "b");
	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");
	add(&t, &c, "c");

	proposals_ended(t.p, SESSION, &t.answers);
	assert_take_nothing(&t);
	proposals_open(t.p, SESSION + 5);

	assert_take(&t, SESSION + 5, 1, 1, "a");
	assert_take(&t, SESSION + 5, 2, 1, "b");
	assert_take(&t, SESSION + 5, 3, 1, "c");
	applied(&t, SESSION, 1, "old");
	assert_told(&t, "");
	applied(&t, SESSION + 5, 1, "new");
	assert_told(&t, "a=ok:new ");
	drop(&t);
}

/* The end of the session was applied before any copy of the proposal. So the
 * proposal certainly had no effect. */
TEST(a_timeout_after_the_session_ended_is_a_definite_failure)
{
	struct told t;
	struct waiter a;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	assert_take(&t, SESSION, 1, 1, "a");
	proposals_offer_again(t.p);
	assert_take(&t, SESSION, 1, 1, "a");

	proposals_ended(t.p, SESSION, &t.answers);
	proposals_expire(t.p, 1000, &t.answers);

	assert_told(&t, "a=timed out before it was proposed ");
	drop(&t);
}

/* kv/propose.h, P3a: only a snapshot shows that the session has ended. */
TEST(proposals_of_a_lost_session_have_an_unknown_outcome)
{
	struct told t;
	struct waiter a;
	struct waiter b;
	struct waiter c;
	struct waiter d;

	GIVEN_PROPOSALS(&t);
	(void)add(&t, &a, "a");
	(void)add(&t, &b, "b");
	(void)add(&t, &c, "c");
	proposals_open(t.p, SESSION);
	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");
	assert_take(&t, SESSION, 3, 1, "c");
	(void)add(&t, &d, "d");
	applied(&t, SESSION, 1, "x");
	proposals_offer_again(t.p);

	proposals_lost(t.p, &t.answers);

	assert_told(&t, "a=ok:x b=outcome unknown c=outcome unknown ");
	assert_take_nothing(&t);
	proposals_open(t.p, SESSION + 1);
	assert_take(&t, SESSION + 1, 1, 1, "d");
	applied(&t, SESSION + 1, 1, "y");
	assert_told(&t, "d=ok:y ");
	drop(&t);
}

TEST(a_suspended_session_hands_nothing_over)
{
	struct told t;
	struct waiter a, b;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	assert_take(&t, SESSION, 1, 1, "a");

	proposals_suspend(t.p);
	add(&t, &b, "b");
	proposals_offer_again(t.p);

	assert_take_nothing(&t);
	applied(&t, SESSION, 1, "r");
	assert_told(&t, "a=ok:r ");
	drop(&t);
}

TEST(an_interrupt_answers_an_unsent_proposal_at_once)
{
	struct told t;
	struct waiter a;
	uint64_t id;

	GIVEN_PROPOSALS(&t);
	id = add(&t, &a, "a");

	proposals_interrupt(t.p, id, 10, &t.answers);

	assert_told(&t, "a=interrupted ");
	proposals_interrupt(t.p, id, 10, &t.answers);
	assert_told(&t, "");
	drop(&t);
}

TEST(an_interrupt_gives_a_sent_proposal_a_second)
{
	struct told t;
	struct waiter a, b;
	uint64_t first;
	uint64_t second;
	int status;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	a = (struct waiter){&t, "a"};
	b = (struct waiter){&t, "b"};
	first = proposals_add(t.p, bytes_of_text("a"), 9000, on_done, &a,
			      &status);
	second = proposals_add(t.p, bytes_of_text("b"), 9000, on_done, &b,
			       &status);
	assert_take(&t, SESSION, 1, 1, "a");
	assert_take(&t, SESSION, 2, 1, "b");

	proposals_interrupt(t.p, first, 10, &t.answers);
	proposals_interrupt(t.p, second, 10, &t.answers);
	applied(&t, SESSION, 2, "r");
	assert_int_equal(t.p->due_ms, 1010);
	proposals_expire(t.p, 1010, &t.answers);

	assert_told(&t, "b=ok:r a=outcome unknown ");
	drop(&t);
}

TEST(the_window_bounds_what_is_handed_over)
{
	struct told t;
	static struct waiter many[LIMIT_WINDOW_PROPOSALS + 1];

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	for (size_t i = 0; i < COUNT_OF(many); i++) {
		add(&t, &many[i], "x");
	}
	for (uint64_t n = 1; n <= LIMIT_WINDOW_PROPOSALS; n++) {
		assert_take(&t, SESSION, n, 1, "x");
	}

	assert_take_nothing(&t);
	applied(&t, SESSION, 2, "");
	assert_take_nothing(&t);
	applied(&t, SESSION, 1, "");
	assert_take(&t, SESSION, LIMIT_WINDOW_PROPOSALS + 1, 3, "x");
	proposals_tell(&t.answers);
	drop(&t);
}

TEST(large_proposals_wait_for_space)
{
	struct told t;
	struct waiter w[20];
	uint8_t *megabyte = calloc(1, LIMIT_WRITE_BYTES);
	size_t taken = 0;
	struct entry *e;
	int status;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	for (size_t i = 0; i < COUNT_OF(w); i++) {
		w[i] = (struct waiter){&t, "w"};
		proposals_add(t.p, bytes_of(megabyte, LIMIT_WRITE_BYTES), 1000,
			      on_done, &w[i], &status);
	}

	while ((e = proposals_take(t.p, SIZE_MAX)) != nullptr) {
		entry_unref(e);
		taken++;
	}

	assert_int_equal(taken, LIMIT_WINDOW_BYTES / (LIMIT_WRITE_BYTES + 32));
	drop(&t);
	free(megabyte);
}

TEST(what_is_too_big_or_too_many_is_refused)
{
	struct told t;
	uint8_t *bytes = calloc(1, LIMIT_ENTRY_BYTES);
	struct waiter w = {&t, "w"};
	int status = 0;
	size_t count = 0;

	GIVEN_PROPOSALS(&t);
	assert_int_equal(proposals_add(t.p, bytes_of(bytes, LIMIT_ENTRY_BYTES),
				       1000, on_done, &w, &status),
			 0);
	assert_int_equal(status, STATUS_TOO_BIG);
	while (proposals_add(t.p, bytes_of(bytes, LIMIT_WRITE_BYTES), 1000,
			     on_done, &w, &status) != 0) {
		count++;
	}

	assert_int_equal(status, STATUS_FULL);
	assert_int_equal(count, LIMIT_WAITING_BYTES / LIMIT_WRITE_BYTES);
	assert_int_equal(t.done_count, 0);
	drop(&t);
	free(bytes);
}

TEST(closing_tells_failed_from_unknown_outcomes)
{
	struct told t;
	struct waiter a, b;

	GIVEN_PROPOSALS(&t);
	proposals_open(t.p, SESSION);
	add(&t, &a, "a");
	assert_take(&t, SESSION, 1, 1, "a");
	add(&t, &b, "b");

	proposals_end(t.p, &t.answers);

	assert_told(&t, "a=outcome unknown b=session ended ");
	assert_int_equal(t.p->count, 0);
	drop(&t);
}
