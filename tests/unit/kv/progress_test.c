/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a call waits for as long as the entries that it needs make progress, and fails
 * within the timeout otherwise. A proposal is not sent again while it may be on its way.
 * The status shows a stall for as long as changes time out. */
#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"
#include "kv/status/status.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

/* What happens at each tick. */
enum {
	ANSWERS = 1, /* the leader answers keep-alives */
	PARTS = 2,   /* a part of a large entry arrives */
	REPORTS = 4, /* the answers say that the leader makes progress */
	APPLIES = 8, /* an entry of another node is applied */
	LAGS = 16,   /* the answers show that the leader is far ahead */
	TRAILS = 32, /* they show that it is one entry ahead */
	SENDS = 64,  /* a part of this node's entry reaches the leader */
	UNLED = 128, /* no leader with a majority is heard */
};

static void answer(struct kv_fixture *fixture, unsigned what)
{
	struct heard heard = {.session = fixture->kv->proposals.session,
			      .sent_ms = clock_ms(),
			      .wall_ms = clock_wall_ns() / 1000000,
			      .applied = (what & LAGS) != 0 ? 9999 : 0,
			      .makes_progress = (what & REPORTS) != 0};
	struct buffer reply = {};

	if (what & TRAILS) {
		heard.applied = kv_applied(fixture->kv) + 1;
	}
	heard_encode(&heard, &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));
	buffer_deinit(&reply);
}

static void pass(struct kv_fixture *fixture, uint64_t ms, unsigned what)
{
	for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += KV_TICK_MS) {
		if (!(what & UNLED)) {
			fakenode_led(fixture->node);
		}
		if (what & PARTS) {
			fakenode_part_moved(fixture->node);
		}
		if (what & SENDS) {
			fakenode_part_delivered(fixture->node);
		}
		if (what & APPLIES) {
			fakenode_commit_entry(fixture->node,
					      entry_new(ENTRY_NOOP, nullptr,
							0));
		}
		fakenode_sleep(fixture->node, KV_TICK_MS);
		if ((what & ANSWERS) &&
		    fixture->kv->session.alive_ms == clock_ms()) {
			answer(fixture, what);
		}
	}
}

static void GIVEN_SENT(struct kv_fixture *fixture)
{
	static struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
}

static void assert_failed(struct kv_fixture *fixture, int status)
{
	char *text = mem_printf("a=%s ", status_text(status));

	assert_told(fixture, text);
	mem_free(text);
}

KV_FIXTURE_TEST(a_proposal_fails_one_timeout_after_its_progress)
{
	GIVEN_SENT(*state);
	pass(*state, 20000, ANSWERS | PARTS);
	pass(*state, 20000, ANSWERS | REPORTS);
	pass(*state, 20000, ANSWERS | APPLIES | LAGS);
	pass(*state, 4800, ANSWERS | LAGS);
	assert_told(*state, "");
	pass(*state, 200, ANSWERS | LAGS);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(the_work_of_a_busy_cluster_is_no_progress)
{
	GIVEN_SENT(*state);
	pass(*state, 5000, ANSWERS | APPLIES);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(parts_do_not_count_if_nothing_reaches_the_leader)
{
	GIVEN_SENT(*state);
	pass(*state, 3000, ANSWERS | PARTS);
	pass(*state, 5000, PARTS);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(an_upload_counts_while_keep_alives_wait_behind_it)
{
	GIVEN_SENT(*state);
	pass(*state, 1000, ANSWERS | SENDS);
	pass(*state, 3000, SENDS);
	pass(*state, 4800, PARTS);
	assert_told(*state, "");
	pass(*state, 200, PARTS);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(an_upload_to_a_leader_that_has_resigned_does_not_count)
{
	GIVEN_SENT(*state);
	pass(*state, 1000, ANSWERS | SENDS);
	pass(*state, 5000, SENDS | UNLED);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(parts_that_never_make_an_entry_stop_counting)
{
	GIVEN_SENT(*state);
	pass(*state, 20000, ANSWERS | PARTS);
	pass(*state, 100, ANSWERS | APPLIES);
	pass(*state, 300000, ANSWERS | PARTS);
	assert_told(*state, "");
	pass(*state, 5100, ANSWERS | PARTS);
	assert_failed(*state, STATUS_UNKNOWN);
}

/* An entry can be applied in the tick that first sees its last part. */
KV_FIXTURE_TEST(the_parts_of_an_earlier_write_use_up_no_time)
{
	static struct waiter a;
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	pass(fixture, 100, ANSWERS | APPLIES);
	pass(fixture, 100, ANSWERS | PARTS);
	pass(fixture, PROGRESS_ENTRY_MS, ANSWERS);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	pass(fixture, 20000, ANSWERS | PARTS);
	assert_told(fixture, "");
}

KV_FIXTURE_TEST(a_proposal_that_keeps_losing_its_route_fails)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SENT(fixture);
	for (size_t copies = 2; copies <= 5; copies++) {
		pass(fixture, 6000, ANSWERS | PARTS);
		fakenode_route(fixture->node, false);
		fakenode_route(fixture->node, true);
		assert_int_equal(fakenode_take(fixture->node), copies);
	}
	pass(fixture, 5000, ANSWERS | PARTS);
	assert_failed(fixture, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(progress_does_not_delay_an_interruption)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SENT(fixture);
	kv_interrupt(fixture->kv, fixture->kv->proposals.last_id);
	pass(fixture, 1000, ANSWERS | PARTS);
	assert_failed(fixture, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(a_proposal_waits_for_those_before_it)
{
	struct kv_fixture *fixture = *state;
	struct waiter b, c;

	GIVEN_SENT(fixture);
	kv_fixture_propose(fixture, &b, "b");
	kv_fixture_propose(fixture, &c, "c");
	assert_int_equal(fakenode_take(fixture->node), 3);
	for (size_t i = 0; i < 3; i++) {
		pass(fixture, 3000, ANSWERS);
		fakenode_commit(fixture->node, i);
	}
	assert_told(fixture, "a=ok:a; b=ok:a;b; c=ok:a;b;c; ");
}

KV_FIXTURE_TEST(a_proposal_is_repeated_only_if_nothing_is_on_its_way)
{
	struct kv_fixture *fixture = *state;
	static struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose_in(fixture, &a, "a", KV_FIXTURE_FIRST_SESSION,
			      nullptr);
	assert_int_equal(fakenode_take(fixture->node), 1);
	pass(fixture, 20000, ANSWERS | PARTS);
	assert_int_equal(fakenode_take(fixture->node), 1);
	pass(fixture, 5000, ANSWERS);
	assert_int_equal(fakenode_take(fixture->node), 2);
	pass(fixture, 20000, ANSWERS | LAGS);
	assert_int_equal(fakenode_take(fixture->node), 2);
}

KV_FIXTURE_TEST(a_read_waits_while_its_node_catches_up)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			9999, 0);
	pass(fixture, 20000, PARTS);
	pass(fixture, 20000, APPLIES);
	assert_told(fixture, "");
	pass(fixture, 5000, 0);
	assert_failed(fixture, STATUS_NO_QUORUM);
}

KV_FIXTURE_TEST(a_proposal_waits_behind_the_small_entries_of_others)
{
	GIVEN_SENT(*state);
	pass(*state, 20000, ANSWERS | REPORTS | APPLIES | TRAILS);
	assert_told(*state, "");
	pass(*state, 5000, ANSWERS | REPORTS | TRAILS);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(the_leaders_progress_does_not_help_a_stuck_node)
{
	GIVEN_SENT(*state);
	pass(*state, 5000, ANSWERS | REPORTS | LAGS);
	assert_failed(*state, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(a_proposal_waits_for_an_opening_behind_a_backlog)
{
	struct kv_fixture *fixture = *state;
	static struct waiter a;

	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 1);
	kv_fixture_propose(fixture, &a, "a");
	pass(fixture, 20000, ANSWERS | APPLIES | LAGS);
	pass(fixture, 20000, ANSWERS | REPORTS);
	assert_told(fixture, "");
	pass(fixture, 5000, ANSWERS);
	assert_failed(fixture, STATUS_TIMED_OUT);
}

KV_FIXTURE_TEST(an_answer_without_a_session_renews_none)
{
	struct kv_fixture *fixture = *state;
	struct buffer reply = {};

	GIVEN_FOLLOWER(fixture);
	pass(fixture, 7000, 0);
	heard_encode(&(struct heard){.sent_ms = fixture->kv->session.alive_ms},
		     &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));
	buffer_deinit(&reply);
	pass(fixture, 1000, 0);
	assert_false(kv_fixture_session_usable(fixture));
}

KV_FIXTURE_TEST(parts_do_not_count_behind_a_stalled_disk)
{
	struct kv *kv;
	static struct node_status status;

	GIVEN_SENT(*state);
	pass(*state, 1000, ANSWERS);
	kv = ((struct kv_fixture *)*state)->kv;
	status.raft.commit = status.raft.last = kv_applied(kv) + 1;
	status.part_moved = clock_ms();
	pthread_mutex_lock(&kv->lock);
	kv_progress_tick(kv, &status, clock_ms());
	pthread_mutex_unlock(&kv->lock);
	assert_false(kv_progress_is_recent(kv, clock_ms()));
}

KV_FIXTURE_TEST(the_first_answer_on_a_new_route_confirms_nothing)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SENT(fixture);
	pass(fixture, 3000, PARTS);
	fakenode_route(fixture->node, false);
	fakenode_route(fixture->node, true);
	fixture->kv->session.is_alive_urgent = true;
	pass(fixture, 100, ANSWERS | PARTS);
	pass(fixture, 1900, PARTS);
	assert_failed(fixture, STATUS_UNKNOWN);
}

KV_FIXTURE_TEST(a_read_waits_for_its_index_while_the_leader_advances)
{
	static struct waiter a;

	GIVEN_FOLLOWER(*state);
	kv_fixture_barrier(*state, &a, "a", KV_READS_FRESH);
	pass(*state, 20000, ANSWERS | REPORTS);
	assert_told(*state, "");
	pass(*state, 5000, ANSWERS);
	assert_failed(*state, STATUS_NO_QUORUM);
}

static bool is_stalled(struct kv_fixture *fixture)
{
	static struct kv_status status;

	kv_status(fixture->kv, &status);
	return status.is_stalled;
}

KV_FIXTURE_TEST(a_timeout_stalls_the_node_until_its_late_result)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SENT(fixture);
	pass(fixture, 4800, ANSWERS);
	assert_false(is_stalled(fixture));
	pass(fixture, 6000, ANSWERS);
	assert_true(is_stalled(fixture));
	fakenode_commit(fixture->node, 0);
	assert_false(is_stalled(fixture));
}

KV_FIXTURE_TEST(a_lost_proposal_stalls_an_idle_node_for_two_timeouts)
{
	GIVEN_SENT(*state);
	pass(*state, 14800, ANSWERS | APPLIES);
	assert_true(is_stalled(*state));
	pass(*state, 400, ANSWERS);
	assert_false(is_stalled(*state));
}

KV_FIXTURE_TEST(a_wait_without_a_deadline_stalls_only_without_progress)
{
	struct kv_fixture *fixture = *state;
	static struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose_in(fixture, &a, "a", KV_FIXTURE_FIRST_SESSION,
			      nullptr);
	assert_int_equal(fakenode_take(fixture->node), 1);
	pass(fixture, 20000, ANSWERS | PARTS);
	assert_false(is_stalled(fixture));
	pass(fixture, 5200, ANSWERS);
	assert_true(is_stalled(fixture));
	pass(fixture, 1200, ANSWERS | PARTS);
	assert_false(is_stalled(fixture));
}

KV_FIXTURE_TEST(overdue_entries_stall_a_node_without_callers)
{
	GIVEN_FOLLOWER(*state);
	pass(*state, 20000, ANSWERS);
	assert_false(is_stalled(*state));
	pass(*state, 20000, ANSWERS | APPLIES | LAGS);
	assert_false(is_stalled(*state));
	pass(*state, 5200, ANSWERS | LAGS);
	assert_true(is_stalled(*state));
}

KV_FIXTURE_TEST(a_session_that_does_not_open_stalls_the_node)
{
	struct kv_fixture *fixture = *state;

	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	pass(fixture, 4800, ANSWERS);
	assert_false(is_stalled(fixture));
	pass(fixture, 400, ANSWERS);
	assert_true(is_stalled(fixture));
}

KV_FIXTURE_TEST(an_interrupted_proposal_is_no_stall)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SENT(fixture);
	kv_interrupt(fixture->kv, fixture->kv->proposals.last_id);
	pass(fixture, 2000, ANSWERS);
	assert_failed(fixture, STATUS_UNKNOWN);
	assert_false(is_stalled(fixture));
}
