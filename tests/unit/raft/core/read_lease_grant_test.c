/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a leader commits nothing that the holder of a read lease has not
 * revoked, and no lease outlasts its own (raft/core/extensions/read_lease.h). Node 3 is the
 * holder. The leader's own lease has 500 ms left when a test begins. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

enum { ASKED = 70000 }; /* by the holder's clock */

static struct single_core s;
static uint64_t start;		  /* of the holder */
static enum raft_refusal refusal; /* in the last answer */

static int set_up(void **)
{
	single_core_init_leader(&s);
	start = 7;
	return 0;
}

static int tear_down(void **)
{
	single_core_deinit(&s);
	return 0;
}

static void report(struct raft_pos revoked, bool asks)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ_LEASE_REPORT,
					       .from = 3,
					       .term = 2,
					       .pos = revoked,
					       .round = start,
					       .lease = asks,
					       .time = ASKED});
}

/* Return how long the lease lasts for the holder; 0: it is refused. */
static raft_ms ask(raft_index revoked)
{
	const struct raft_action *action;

	report(POS(2, revoked), true);
	action = single_core_sent(&s, RAFT_READ_LEASE_GRANT, 3, 0);
	if (action == nullptr) {
		return 0;
	}
	assert_int_equal(action->send.round, start);
	refusal = action->send.refusal;
	if (refusal != RAFT_REFUSAL_NONE) {
		assert_int_equal(action->send.time, 0);
		return 0;
	}
	return action->send.time - ASKED;
}

static raft_index commit(void)
{
	return single_core_status(&s).commit;
}

static void majority_saves(void)
{
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, single_core_status(&s).last);
}

static void write_entry(void)
{
	assert_int_equal(single_core_propose(&s), 0);
	majority_saves();
}

static void answer(const struct raft_msg *append)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = append->to,
					       .term = 2,
					       .pos.index = append->last,
					       .last = append->last,
					       .round = append->round});
}

/* Let time pass while node 2 answers each heartbeat. */
static void pass(raft_ms ms)
{
	for (; ms > 0; ms--) {
		const struct raft_action *action;

		single_core_clock(&s, 1);
		action = single_core_sent(&s, RAFT_APPEND, 2, 0);
		if (action != nullptr) {
			answer(&action->send);
		}
	}
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

/* --- RL1 ------------------------------------------------------------------ */

FIXTURE_TEST(a_commit_goes_as_far_as_the_holder_has_revoked)
{
	assert_true(ask(2));
	write_entry();
	write_entry();
	single_core_acknowledge(&s, 3, 4); /* saving is not revoking */
	assert_int_equal(commit(), 2);
	report(POS(2, 3), false);
	assert_int_equal(commit(), 3);
	report(POS(2, 4), false);
	assert_int_equal(commit(), 4);
}

FIXTURE_TEST(a_member_that_does_not_ask_delays_nothing)
{
	report(POS(2, 2), false);
	write_entry();
	assert_int_equal(commit(), 3);
}

FIXTURE_TEST(a_member_behind_the_commit_index_gets_no_lease)
{
	write_entry();
	assert_false(ask(2));
	assert_int_equal(refusal, RAFT_REFUSAL_BEHIND);
	assert_true(ask(3));
}

FIXTURE_TEST(a_late_or_impossible_report_is_ignored)
{
	assert_true(ask(2));
	write_entry();
	report(POS(1, 3), false);
	report(POS(2, 4), false);
	assert_int_equal(commit(), 2);
	assert_int_equal(single_core_propose(&s), 0);
	single_core_save_newest(&s);
	report(POS(2, 4), false);
	assert_false(ask(3));
	single_core_acknowledge(&s, 2, 4);
	assert_int_equal(commit(), 4);
}

FIXTURE_TEST(the_leader_waits_for_its_own_revocation)
{
	struct raft_event revoked = {.kind = RAFT_EV_READ_LEASE,
				     .read_lease = {true, true}};

	single_core_step(&s, revoked);
	assert_int_equal(single_core_status(&s).read_lease_until, s.now + 416);
	write_entry();
	assert_int_equal(commit(), 2);
	single_core_step(&s, revoked);
	assert_int_equal(commit(), 3);
}

FIXTURE_TEST(a_removed_member_is_awaited_until_its_lease_ends)
{
	assert_true(ask(2));
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2),
							OUTGOING(1, 2, 3))),
			 0);
	majority_saves();
	report(POS(2, 3), false);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2))), 0);
	majority_saves();
	pass(499);
	assert_false(ask(4));
	assert_int_equal(commit(), 3);
	pass(1);
	assert_int_equal(commit(), 4);
}

/* --- RL2 ------------------------------------------------------------------ */

FIXTURE_TEST(a_lease_ends_earlier_for_its_holder)
{
	assert_int_equal(ask(2), 416);
	write_entry();
	single_core_clock(&s, 499);
	assert_int_equal(commit(), 2);
	assert_int_equal(raft_deadline(s.core), s.now + 1);
	single_core_clock(&s, 1);
	assert_int_equal(commit(), 3);
}

/* --- RL3 ------------------------------------------------------------------ */

FIXTURE_TEST(no_lease_outlasts_that_of_the_leader)
{
	single_core_clock(&s, 380);
	assert_int_equal(ask(2), 100); /* five sixths of 120 ms */
	single_core_clock(&s, 120);
	assert_false(ask(2));
	assert_int_equal(refusal, RAFT_REFUSAL_LEADER);
}

FIXTURE_TEST(a_transfer_waits_for_the_leases_while_writes_go_on)
{
	assert_true(ask(2));
	assert_int_equal(single_core_transfer(&s, 2), 0);
	assert_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 2, 0));
	write_entry();
	assert_false(ask(3));
	assert_int_equal(commit(), 3);
	pass(499);
	single_core_clock(&s, 1);
	assert_non_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 2, 0));
	assert_int_equal(single_core_propose(&s), STATUS_PENDING);
	pass(599); /* the wait has not used up its time */
	assert_int_equal(single_core_status(&s).transfer_target, 2);
}

static bool grants_vote(void)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_VOTE,
					       .from = 2,
					       .term = 4,
					       .pos = {2, 2}});
	return !single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject;
}

FIXTURE_TEST(a_former_leader_votes_only_after_the_leases)
{
	assert_true(ask(2));
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 2,
					       .term = 3,
					       .reject = true});
	single_core_save_newest(&s);
	single_core_clock(&s, 499);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_false(grants_vote());
	single_core_clock(&s, 1);
	assert_true(grants_vote());
}

/* Restart a node that has led term 2, and return how soon it stands. */
static raft_ms restart(struct raft_boot boot)
{
	static const struct raft_run runs[] = {{1, 2}, {2, 3}};

	boot.now = s.now;
	boot.hard.term = 2;
	boot.hard.vote = 1;
	boot.runs = runs;
	boot.run_count = 2;
	s.core = raft_init(s.core, &s.config, &boot);
	return raft_deadline(s.core) - s.now;
}

FIXTURE_TEST(a_restarted_only_voter_waits_for_its_learner)
{
	struct raft_boot boot = {.members = {VOTERS(1), LEARNERS(3)},
				 .members_index = 2,
				 .commit = 3};

	assert_int_equal(restart(boot), 0);
	boot.read_leases = true;
	assert_in_range(restart(boot), 600, 1200);
}

FIXTURE_TEST(it_also_waits_if_the_removal_is_not_committed)
{
	struct raft_boot boot = {.members = {VOTERS(1)},
				 .members_index = 2,
				 .before = {1, {VOTERS(1), LEARNERS(3)}},
				 .commit = 1,
				 .read_leases = true};

	assert_in_range(restart(boot), 600, 1200);
}

FIXTURE_TEST(the_only_member_waits_for_its_last_start)
{
	struct raft_boot boot = {.members = {VOTERS(1)},
				 .members_index = 2,
				 .commit = 3,
				 .read_leases = true};

	assert_int_equal(restart(boot), 600);
}

/* --- RL4 ------------------------------------------------------------------ */

FIXTURE_TEST(the_next_start_cannot_revoke_for_the_last)
{
	assert_true(ask(2));
	write_entry();
	start = 8;
	assert_false(ask(3));
	assert_int_equal(commit(), 2);
	pass(500);
	assert_true(ask(3));
}

/* --- RL5 ------------------------------------------------------------------ */

/* The holder renews its lease, and then lets a write wait. */
static void delay_a_write(raft_ms ms)
{
	assert_true(ask(commit()));
	write_entry();
	pass(ms);
	report(POS(2, single_core_status(&s).last), false);
}

/* The waits take 759 ms and cost 750. That is 250 ms more than may be owed, so
 * paying it back takes 5,000 ms from their beginning. */
FIXTURE_TEST(the_pause_is_twenty_times_the_excess)
{
	delay_a_write(103);
	delay_a_write(303);
	delay_a_write(353);
	assert_false(ask(5));
	assert_int_equal(refusal, RAFT_REFUSAL_DELAY);
	pass(4240);
	assert_false(ask(5));
	pass(1);
	assert_true(ask(5));
}

FIXTURE_TEST(a_silent_holder_owes_only_the_rest_of_its_lease)
{
	assert_true(ask(2));
	write_entry();
	pass(3000);
	assert_true(ask(3));
}

/* --- RL6 ------------------------------------------------------------------ */

/* Return how long the last entry waits for a holder that asks all the time, but
 * revokes nothing. */
static raft_ms wait_for_one_that_only_asks(void)
{
	raft_ms began = s.now;

	while (commit() < single_core_status(&s).last && s.now < began + 9000) {
		(void)ask(2);
		pass(50);
	}
	return s.now - began;
}

FIXTURE_TEST(a_holder_that_only_asks_delays_a_write_once)
{
	assert_true(ask(2));
	write_entry();
	assert_int_equal(wait_for_one_that_only_asks(), 500);
	assert_false(ask(2));
	write_entry();
	assert_int_equal(commit(), 4);
}

static void holder_proposes(void)
{
	static const uint32_t size = 10;
	struct raft_event own = {
		.kind = RAFT_EV_PROPOSE,
		.propose = {.sizes = &size, .count = 1, .proposer = 3},
	};

	assert_int_equal(single_core_step(&s, own), 0);
}

/* Other nodes' reads may wait for that entry. */
FIXTURE_TEST(it_cannot_hold_back_its_own_write_for_ever)
{
	assert_true(ask(2));
	holder_proposes();
	majority_saves();
	assert_int_equal(wait_for_one_that_only_asks(), 1000);
}

FIXTURE_TEST(its_own_write_does_not_hide_that_of_another)
{
	assert_true(ask(2));
	assert_int_equal(single_core_propose(&s), 0);
	holder_proposes();
	majority_saves();
	assert_int_equal(wait_for_one_that_only_asks(), 500);
}
