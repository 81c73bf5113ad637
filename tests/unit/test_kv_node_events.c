/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every proposal takes effect at most once, and its answer claims only
 * what is certain. This holds across leader changes, lost or duplicated
 * entries, and ended sessions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "kv/command.h"
#include "tests/lib/kvkit.h"

/* --- Changing ------------------------------------------------------------- */

static void a_proposal_is_answered_when_it_is_applied(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;

	GIVEN_FOLLOWER(kit);
	kv_watch(kit->kv, kvkit_noted, kit);
	kvkit_propose(kit, &a, "a");
	assert_int_equal(fakenode_take(kit->node), 1);
	assert_told(kit, "");

	fakenode_commit(kit->node, 0);

	assert_told(kit, "(a) a=ok:a; ");
	assert_log(kit, "a;");
}

static void proposals_wait_for_the_session_and_the_initial_state(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;

	GIVEN_OPEN(kit);
	kvkit_propose(kit, &a, "a");
	fakenode_role(kit->node, FAKENODE_OTHER);
	fakenode_route(kit->node, true);
	assert_int_equal(fakenode_take(kit->node), 1);
	assert_int_equal(fakenode_take(kit->node), 1);

	fakenode_commit(kit->node, 0);
	assert_true(kvkit_session_usable(kit));
	assert_int_equal(fakenode_take(kit->node), 1);
	fakenode_commit_entry(kit->node, command_birth(bytes_of_text("born")));
	fakenode_await_wake(kit->node);
	assert_int_equal(fakenode_take(kit->node), 2);
	fakenode_commit(kit->node, 1);

	assert_told(kit, "a=ok:born;a; ");
}

static void an_entry_in_the_log_twice_is_applied_once(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(kit);
	kvkit_propose(kit, &a, "a");
	kvkit_propose(kit, &b, "b");
	assert_int_equal(fakenode_take(kit->node), 2);

	fakenode_commit(kit->node, 0);
	fakenode_commit(kit->node, 0);
	fakenode_commit(kit->node, 1);
	fakenode_commit(kit->node, 0);

	assert_told(kit, "a=ok:a; b=ok:a;b; ");
	assert_log(kit, "a;b;");
}

static void pending_proposals_are_resent_to_the_next_leader(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(kit);
	kvkit_propose(kit, &a, "a");
	kvkit_propose(kit, &b, "b");
	assert_int_equal(fakenode_take(kit->node), 2);
	fakenode_commit(kit->node, 1);
	fakenode_lose(kit->node);
	fakenode_route(kit->node, false);
	assert_told(kit, "b=ok:b; ");

	fakenode_route(kit->node, true);
	assert_int_equal(fakenode_take(kit->node), 1);
	fakenode_commit(kit->node, 0);

	assert_told(kit, "a=ok:b;a; ");
}

/* Both the lost copy and the one offered again get into the log. */
static void a_resent_proposal_is_applied_once(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;

	GIVEN_FOLLOWER(kit);
	kvkit_propose(kit, &a, "a");
	assert_int_equal(fakenode_take(kit->node), 1);
	fakenode_route(kit->node, false);
	fakenode_route(kit->node, true);
	assert_int_equal(fakenode_take(kit->node), 2);

	fakenode_commit(kit->node, 1);
	fakenode_commit(kit->node, 0);

	assert_told(kit, "a=ok:a; ");
	assert_log(kit, "a;");
}

static void an_abandoned_proposal_may_still_be_applied_once(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;

	GIVEN_FOLLOWER(kit);
	kvkit_propose(kit, &a, "a");
	assert_int_equal(fakenode_take(kit->node), 1);
	fakenode_sleep(kit->node, KVKIT_TIMEOUT);
	assert_told(kit, "a=outcome unknown ");
	fakenode_route(kit->node, true);
	assert_int_equal(fakenode_take(kit->node), 1);

	fakenode_commit(kit->node, 0);
	fakenode_commit(kit->node, 0);

	assert_told(kit, "");
	assert_log(kit, "a;");
}

static void without_a_leader_a_proposal_times_out(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(kit);
	fakenode_route(kit->node, false);
	fakenode_sleep(kit->node, KVKIT_TIMEOUT - 100);
	kvkit_propose(kit, &a, "a");
	assert_told(kit, "");

	/* The time is up now for all waiting proposals at once. */
	fakenode_sleep(kit->node, 100);
	assert_told(kit, "a=timed out before it was proposed ");
	kvkit_propose(kit, &b, "b");

	assert_told(kit, "b=timed out before it was proposed ");
}

static void a_session_ended_by_the_leader_is_opened_anew(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(kit);
	kvkit_propose(kit, &a, "a");
	assert_int_equal(fakenode_take(kit->node), 1);

	fakenode_commit_entry(kit->node, command_end(KVKIT_FIRST_SESSION));
	fakenode_commit(kit->node, 0);
	assert_told(kit, "");
	assert_false(kvkit_session_usable(kit));
	kvkit_propose(kit, &b, "b");
	fakenode_settle(kit->node);

	assert_told(kit, "a=ok:a; b=ok:a;b; ");
	assert_log(kit, "a;b;");
}

static void silence_ends_the_use_of_a_session(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;

	GIVEN_FOLLOWER(kit);
	fakenode_sleep(kit->node, KVKIT_SESSION * 8 / 10 - 1);
	assert_true(kvkit_session_usable(kit));

	fakenode_sleep(kit->node, 1);
	assert_false(kvkit_session_usable(kit));
	kvkit_propose(kit, &a, "a");
	fakenode_settle(kit->node);

	assert_true(kvkit_session_usable(kit));
	assert_told(kit, "a=ok:a; ");
}

static void an_interrupted_proposal_that_waits_is_given_up(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;

	GIVEN_OPEN(kit);
	kvkit_propose(kit, &a, "a");

	kv_interrupt(kit->kv, a.id);

	assert_told(kit, "a=interrupted ");
}

static void close_answers_what_is_left(void **state)
{
	struct kvkit *kit = *state;
	struct waiter a;
	struct waiter b;
	struct waiter c;

	GIVEN_FOLLOWER(kit);
	kvkit_propose(kit, &a, "a");
	assert_int_equal(fakenode_take(kit->node), 1);
	kvkit_propose(kit, &b, "b");
	kvkit_barrier(kit, &c, "c", KV_READS_STRICT);

	kvkit_close(kit);

	assert_told(kit, "a=outcome unknown b=session ended c=session ended ");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		KVKIT_TEST(a_proposal_is_answered_when_it_is_applied),
		KVKIT_TEST(
			proposals_wait_for_the_session_and_the_initial_state),
		KVKIT_TEST(an_entry_in_the_log_twice_is_applied_once),
		KVKIT_TEST(pending_proposals_are_resent_to_the_next_leader),
		KVKIT_TEST(a_resent_proposal_is_applied_once),
		KVKIT_TEST(an_abandoned_proposal_may_still_be_applied_once),
		KVKIT_TEST(without_a_leader_a_proposal_times_out),
		KVKIT_TEST(a_session_ended_by_the_leader_is_opened_anew),
		KVKIT_TEST(silence_ends_the_use_of_a_session),
		KVKIT_TEST(an_interrupted_proposal_that_waits_is_given_up),
		KVKIT_TEST(close_answers_what_is_left),
	};

	return cmocka_run_group_tests_name("kv/node_events", tests, NULL, NULL);
}
