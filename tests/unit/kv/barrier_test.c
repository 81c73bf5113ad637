/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a barrier passes only when this node has applied a read index that
 * was requested after the barrier arrived. It never waits longer than its
 * timeout. It falls back to local data only while no leader is heard. */
#include <string.h>

#include "kv/barrier.h"
#include "tests/lib/unit.h"

struct reads {
	struct barriers b;
	struct barrier_list answers;
	struct buffer text; /* "a=fresh b=fell back " */
};

struct waiter {
	struct reads *r;
	const char *name;
};

static void on_ready(void *context, int status, bool fell_back)
{
	struct waiter *w = context;

	buffer_printf(&w->r->text, "%s=%s ", w->name,
		      status != 0 ? status_text(status)
		      : fell_back ? "fell back"
				  : "fresh");
}

static void GIVEN_READS(struct reads *r)
{
	memset(r, 0, sizeof *r);
	barriers_init(&r->b, LIMIT_TIMEOUT_MS);
	TAILQ_INIT(&r->answers);
}

static void drop(struct reads *r)
{
	barriers_end(&r->b, STATUS_ENDED, &r->answers);
	barriers_tell(&r->answers);
	buffer_deinit(&r->text);
}

static uint64_t add(struct reads *r, struct waiter *w, const char *name,
		    bool strict, uint64_t now)
{
	*w = (struct waiter){r, name};
	return barriers_add(&r->b, strict, 0, now, on_ready, w)->id;
}

static void assert_told(struct reads *r, const char *expected)
{
	barriers_tell(&r->answers);
	assert_string_equal(buffer_text(&r->text), expected);
	buffer_reset(&r->text);
}

/* Assert that a read index is requested now, and return the ticket. */
static uint64_t ask(struct reads *r, uint64_t now, bool lease_expected)
{
	bool lease;
	uint64_t ticket = barriers_ask(&r->b, now, false, &lease);

	assert_int_not_equal(ticket, 0);
	assert_int_equal(lease, lease_expected);
	return ticket;
}

static void assert_no_ask(struct reads *r, uint64_t now)
{
	bool lease;

	assert_int_equal(barriers_ask(&r->b, now, false, &lease), 0);
}

TEST(barriers_that_wait_together_share_a_ticket)
{
	struct reads r;
	struct waiter a, b;
	uint64_t ticket;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	add(&r, &b, "b", false, 0);
	ticket = ask(&r, 0, true);
	assert_no_ask(&r, 1);

	barriers_answered(&r.b, ticket, 7, 0, 6, &r.answers);
	assert_told(&r, "");
	barriers_applied(&r.b, 7, &r.answers);

	assert_told(&r, "a=fresh b=fresh ");
	drop(&r);
}

TEST(a_barrier_never_joins_a_ticket_in_flight)
{
	struct reads r;
	struct waiter a, b;
	uint64_t first;
	uint64_t second;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	first = ask(&r, 0, true);
	add(&r, &b, "b", false, 1);

	barriers_answered(&r.b, first, 7, 0, 9, &r.answers);

	assert_told(&r, "a=fresh ");
	second = ask(&r, 1, true);
	barriers_answered(&r.b, second, 8, 0, 9, &r.answers);
	assert_told(&r, "b=fresh ");
	drop(&r);
}

TEST(a_strict_barrier_takes_no_lease)
{
	struct reads r;
	struct waiter a, b;
	uint64_t first;
	uint64_t second;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	first = ask(&r, 0, true);
	add(&r, &b, "b", true, 0);
	barriers_answered(&r.b, first, 7, 0, 9, &r.answers);
	assert_told(&r, "a=fresh ");

	second = ask(&r, 0, false);

	barriers_answered(&r.b, second, 7, 0, 9, &r.answers);
	assert_told(&r, "b=fresh ");
	drop(&r);
}

TEST(a_refusal_is_asked_again_after_a_pause)
{
	struct reads r;
	struct waiter a;
	bool lease;
	uint64_t ticket;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	ticket = ask(&r, 0, true);

	barriers_answered(&r.b, ticket, 0, STATUS_NOT_LEADER, 9, &r.answers);

	assert_told(&r, "");
	assert_no_ask(&r, 5);
	ticket = ask(&r, 20, true);
	barriers_answered(&r.b, ticket, 0, STATUS_NOT_LEADER, 9, &r.answers);
	/* A new leader is asked without delay. */
	assert_int_not_equal(barriers_ask(&r.b, 21, true, &lease), 0);
	drop(&r);
}

TEST(a_lost_ticket_is_followed_by_another)
{
	struct reads r;
	struct waiter a;
	uint64_t first;
	uint64_t second;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	first = ask(&r, 0, true);
	assert_no_ask(&r, 100);
	second = ask(&r, 200, true);

	barriers_answered(&r.b, second, 5, 0, 9, &r.answers);
	barriers_answered(&r.b, first, 5, 0, 9, &r.answers);

	assert_told(&r, "a=fresh ");
	drop(&r);
}

TEST(a_barrier_that_waits_too_long_cuts_the_node_off)
{
	struct reads r;
	struct waiter a, b, c;
	uint64_t ticket;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	add(&r, &b, "b", false, 900);
	(void)ask(&r, 0, true);

	barriers_expire(&r.b, 999, &r.answers);
	assert_told(&r, "");
	assert_false(r.b.cut_off);
	barriers_expire(&r.b, 1000, &r.answers);
	assert_true(r.b.cut_off);
	assert_told(&r, "a=fell back b=fell back ");

	/* The requests continue although no barrier is waiting. */
	ticket = ask(&r, 1200, true);
	barriers_answered(&r.b, ticket, 5, 0, 9, &r.answers);
	assert_false(r.b.cut_off);
	add(&r, &c, "c", false, 1300);
	barriers_expire(&r.b, 1301, &r.answers);
	assert_told(&r, "");
	drop(&r);
}

TEST(a_strict_barrier_fails_without_a_quorum)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	add(&r, &a, "a", true, 0);
	(void)ask(&r, 0, false);

	barriers_expire(&r.b, LIMIT_BARRIER_MS, &r.answers);

	assert_told(&r, "a=no quorum ");
	assert_true(r.b.cut_off);
	drop(&r);
}

/* Otherwise a path of three names would take three times as long to fail. */
TEST(waiting_strict_barriers_fail_when_the_node_is_cut_off)
{
	struct reads r;
	struct waiter a, b;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	add(&r, &b, "b", true, 900);

	barriers_expire(&r.b, LIMIT_BARRIER_MS, &r.answers);

	assert_told(&r, "a=fell back b=no quorum ");
	drop(&r);
}

/* Simulate a message from the leader every 100 ms between `from` and `end`. */
static void hear_leader(struct reads *r, uint64_t from, uint64_t end)
{
	for (uint64_t now = from; now <= end; now += 100) {
		barriers_heard(&r->b, now);
		barriers_expire(&r->b, now, &r->answers);
	}
}

/* The path to the status leads through the root. It must stay reachable while
 * the node catches up. */
TEST(a_yielding_barrier_waits_a_second_during_catch_up)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	a = (struct waiter){&r, "a"};
	barriers_limit_wait(&r.b,
			    barriers_add(&r.b, false, 100, 0, on_ready, &a));

	hear_leader(&r, 0, LIMIT_BARRIER_MS - 100);
	assert_told(&r, "");
	hear_leader(&r, LIMIT_BARRIER_MS, LIMIT_BARRIER_MS);
	assert_told(&r, "a=fell back ");
	drop(&r);
}

/* A disk that stalls repeatedly looks like a series of pauses. They must not
 * each restart the whole timeout. */
TEST(a_pause_gives_time_to_hear_a_leader_and_no_more)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	add(&r, &a, "a", true, 0);
	hear_leader(&r, 100, LIMIT_TIMEOUT_MS - 100);

	barriers_renew(&r.b, LIMIT_TIMEOUT_MS + 600);
	hear_leader(&r, LIMIT_TIMEOUT_MS + 600, LIMIT_TIMEOUT_MS + 1500);
	assert_told(&r, "");
	hear_leader(&r, LIMIT_TIMEOUT_MS + 1600, LIMIT_TIMEOUT_MS + 1600);
	assert_told(&r, "a=no quorum ");
	drop(&r);
}

/* The node must not answer after a second with data that may be of any age. */
TEST(a_barrier_waits_and_then_fails_during_catch_up)
{
	struct reads r;
	struct waiter a, b, s;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	add(&r, &s, "s", true, 0);
	barriers_answered(&r.b, ask(&r, 0, false), 100, 0, 9, &r.answers);

	hear_leader(&r, 0, LIMIT_TIMEOUT_MS - 100);
	assert_told(&r, "");
	hear_leader(&r, LIMIT_TIMEOUT_MS, LIMIT_TIMEOUT_MS);
	assert_told(&r, "a=no quorum s=no quorum ");
	assert_false(r.b.cut_off);

	add(&r, &b, "b", false, 5100);
	barriers_answered(&r.b, ask(&r, 5100, true), 100, 0, 50, &r.answers);
	hear_leader(&r, 5100, 9000);
	assert_told(&r, "");
	barriers_applied(&r.b, 100, &r.answers);
	assert_told(&r, "b=fresh ");
	drop(&r);
}

/* The answer is queued behind the entries that the node has yet to receive. */
TEST(a_slow_answer_of_a_leader_that_is_heard_is_waited_for)
{
	struct reads r;
	struct waiter a;
	uint64_t ticket;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	ticket = ask(&r, 0, true);

	hear_leader(&r, 0, 3000);
	assert_told(&r, "");
	barriers_answered(&r.b, ticket, 5, 0, 9, &r.answers);

	assert_told(&r, "a=fresh ");
	drop(&r);
}

TEST(reads_fall_back_if_the_leader_is_lost_during_catch_up)
{
	struct reads r;
	struct waiter a, s;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	add(&r, &s, "s", true, 0);
	barriers_answered(&r.b, ask(&r, 0, false), 100, 0, 9, &r.answers);
	hear_leader(&r, 0, 2000);

	barriers_expire(&r.b, 2000 + LIMIT_BARRIER_MS - 1, &r.answers);
	assert_told(&r, "");
	barriers_expire(&r.b, 2000 + LIMIT_BARRIER_MS, &r.answers);

	assert_told(&r, "a=fell back s=no quorum ");
	assert_true(r.b.cut_off);
	assert_int_equal(r.b.cut_off_ms, 2000);
	drop(&r);
}

TEST(hearing_a_leader_ends_the_cut_off_state)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	barriers_heard(&r.b, 100);
	add(&r, &a, "a", false, 200);
	barriers_expire(&r.b, 1200, &r.answers);
	assert_told(&r, "a=fell back ");

	barriers_heard(&r.b, 100);
	assert_true(r.b.cut_off);
	barriers_heard(&r.b, 1250);

	assert_false(r.b.cut_off);
	drop(&r);
}

/* Otherwise the read would fail before the node knows that there is no leader.
 * However short the timeout, a leader may be late by an election timeout. */
TEST(with_a_short_timeout_it_falls_back_instead_of_failing)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	barriers_init(&r.b, 300);
	add(&r, &a, "a", false, 0);
	barriers_heard(&r.b, 50);

	barriers_expire(&r.b, 50 + LIMIT_ELECTION_MS - 1, &r.answers);
	assert_told(&r, "");
	barriers_expire(&r.b, 50 + LIMIT_ELECTION_MS, &r.answers);

	assert_told(&r, "a=fell back ");
	drop(&r);
}

/* See barrier.h, B4. If that applies for another reason, too, it still does
 * when the node reaches the index. */
TEST(reads_fall_back_only_once_served_entries_are_reapplied)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	barriers_set_shown(&r.b, 7);
	add(&r, &a, "a", false, 0);
	barriers_applied(&r.b, 6, &r.answers);
	barriers_expire(&r.b, LIMIT_BARRIER_MS, &r.answers);
	assert_told(&r, "a=no quorum ");
	barriers_applied(&r.b, 7, &r.answers);
	add(&r, &a, "a", false, LIMIT_BARRIER_MS);
	barriers_expire(&r.b, (uint64_t)2 * LIMIT_BARRIER_MS, &r.answers);
	assert_told(&r, "a=fell back ");

	atomic_store(&r.b.may_go_back, true);
	barriers_set_shown(&r.b, 8);
	barriers_applied(&r.b, 8, &r.answers);
	assert_true(r.b.may_go_back);
	drop(&r);
}

TEST(an_interrupted_barrier_is_answered_at_once)
{
	struct reads r;
	struct waiter a, b;
	uint64_t first;
	uint64_t second;
	uint64_t ticket;

	GIVEN_READS(&r);
	first = add(&r, &a, "a", false, 0);
	second = add(&r, &b, "b", false, 0);
	ticket = ask(&r, 0, true);
	barriers_interrupt(&r.b, first, &r.answers);
	assert_told(&r, "a=interrupted ");
	barriers_answered(&r.b, ticket, 100, 0, 9, &r.answers);
	barriers_interrupt(&r.b, second, &r.answers);
	assert_told(&r, "b=interrupted ");
	barriers_interrupt(&r.b, second, &r.answers);
	assert_told(&r, "");
	drop(&r);
}

TEST(tickets_in_flight_are_bounded)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	add(&r, &a, "a", false, 0);
	for (uint64_t i = 0; i < READ_TICKETS; i++) {
		(void)ask(&r, i * 1000, true);
	}

	assert_no_ask(&r, 1000000);
	drop(&r);
}

TEST(a_leader_behind_a_slow_link_may_be_silent_longer)
{
	struct reads r;
	struct waiter a;

	GIVEN_READS(&r);
	r.b.has_slow_link = true;
	barriers_heard(&r.b, 1000);
	add(&r, &a, "a", false, 1000);
	barriers_expire(&r.b, 3249, &r.answers);
	assert_told(&r, "");
	barriers_expire(&r.b, 3250, &r.answers);
	assert_told(&r, "a=fell back ");
	drop(&r);
}
