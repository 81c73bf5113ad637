/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a follower asks for a read lease only while it wants one, accepts
 * only its own, and reports what it has revoked (raft/core/extensions/read_lease.h). */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

/* Node 1 follows node 2 in term 2, and the time is 1000. */
static int set_up(void **)
{
	single_core_init(&s, 3, 2, 2, LOG(1, 2));
	single_core_append(&s, 2, POS(2, 2), 2, EMPTY);
	return 0;
}

static int tear_down(void **)
{
	single_core_deinit(&s);
	return 0;
}

static void tell(bool wanted, bool revoked)
{
	single_core_step(&s,
			 (struct raft_event){.kind = RAFT_EV_READ_LEASE,
					     .read_lease = {wanted, revoked}});
}

static const struct raft_msg *report(void)
{
	const struct raft_action *action =
		single_core_sent(&s, RAFT_READ_LEASE_REPORT, 2, 0);

	return action != nullptr ? &action->send : nullptr;
}

/* Return the number of this start. */
static uint64_t ask(void)
{
	tell(true, true);
	assert_non_null(report());
	assert_true(report()->lease);
	assert_int_equal(report()->time, s.now);
	return report()->round;
}

/* Return when the node's lease ends after this grant. */
static raft_ms grant(raft_id from, uint64_t start, raft_ms until)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ_LEASE_GRANT,
					       .from = from,
					       .term = 2,
					       .round = start,
					       .time = until});
	return single_core_status(&s).read_lease_until;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(it_asks_twice_a_heartbeat_while_it_wants_a_lease)
{
	tell(false, true);
	assert_null(report());
	ask();
	single_core_clock(&s, 49);
	assert_null(report());
	single_core_clock(&s, 1);
	assert_non_null(report());
	tell(false, false);
	single_core_clock(&s, 100);
	assert_null(report());
}

FIXTURE_TEST(a_late_grant_neither_prolongs_nor_shortens_the_lease)
{
	uint64_t start = ask();

	tell(false, false);
	single_core_clock(&s, 300);
	assert_int_equal(grant(2, start, 1400), 1400);
	assert_int_equal(grant(2, start, 1350), 1400);
	assert_int_equal(single_core_status(&s).read_lease_binds_until, 1800);
}

FIXTURE_TEST(a_grant_of_another_node_or_for_too_long_is_ignored)
{
	uint64_t start = ask();

	assert_int_equal(grant(3, start, 1400), 0);
	assert_int_equal(grant(2, start, 1501), 0);
}

FIXTURE_TEST(a_refusal_is_shown_while_a_lease_is_wanted)
{
	uint64_t start = ask();

	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ_LEASE_GRANT,
					       .from = 2,
					       .term = 2,
					       .round = start,
					       .refusal = RAFT_REFUSAL_DELAY});
	assert_int_equal(single_core_status(&s).read_lease_until, 0);
	assert_int_equal(single_core_status(&s).read_lease_refusal,
			 RAFT_REFUSAL_DELAY);
	tell(false, false);
	assert_false(single_core_status(&s).read_lease_refusal);
	tell(true, false);
	assert_int_equal(grant(2, start, 1400), 1400);
	assert_false(single_core_status(&s).read_lease_refusal);
}

FIXTURE_TEST(a_grant_for_another_start_is_ignored)
{
	assert_int_equal(grant(2, ask() + 1, 1400), 0);
}

FIXTURE_TEST(a_new_term_ends_the_lease_and_needs_an_entry)
{
	assert_int_equal(grant(2, ask(), 1400), 1400);
	s.now += 100;
	single_core_append(&s, 3, POS(2, 2), 2, EMPTY);
	assert_int_equal(single_core_status(&s).read_lease_until, 0);
	assert_null(report());
	single_core_append(&s, 3, POS(2, 2), 2, LOG(3));
	ask();
	assert_int_equal(report()->pos.term, 3);
}

FIXTURE_TEST(an_entry_is_not_reported_before_it_is_revoked)
{
	ask();
	single_core_append(&s, 2, POS(2, 2), 2, LOG(2));
	single_core_save_newest(&s);
	single_core_clock(&s, 50);
	assert_int_equal(report()->pos.index, 2);
	tell(true, true);
	assert_int_equal(report()->pos.index, 3);
}

FIXTURE_TEST(an_entry_that_replaces_a_revoked_one_is_unrevoked)
{
	single_core_append(&s, 2, POS(2, 2), 2, LOG(2));
	tell(true, true);
	assert_false(single_core_status(&s).unrevoked);
	single_core_append(&s, 3, POS(2, 2), 2, LOG(3));
	assert_true(single_core_status(&s).unrevoked);
}

FIXTURE_TEST(a_report_does_not_wait_long_for_the_disk)
{
	ask();
	single_core_append(&s, 2, POS(2, 2), 2, LOG(2));
	tell(true, true);
	assert_null(report());
	assert_int_equal(raft_deadline(s.core), 1002);
	single_core_clock(&s, 2);
	assert_int_equal(report()->pos.index, 3);
	assert_int_equal(
		single_core_sent(&s, RAFT_READ_LEASE_REPORT, 2, 0)->after, 0);
}

FIXTURE_TEST(it_reports_as_long_as_a_lost_grant_may_last)
{
	ask();
	tell(false, false);
	s.now = 1499;
	single_core_append(&s, 2, POS(2, 2), 2, LOG(2));
	single_core_save_newest(&s);
	tell(false, true);
	assert_false(report()->lease);
	s.now = 1500;
	single_core_append(&s, 2, POS(2, 3), 2, LOG(2));
	single_core_save_newest(&s);
	tell(false, true);
	assert_null(report());
}
