/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every proposal takes effect at most once, and its answer claims only
 * what is certain. This holds across leader changes, lost or duplicated
 * entries, and ended sessions. Keep-alives report what the usage scan has
 * found. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kv/apply/command.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

/* --- Changing ------------------------------------------------------------- */

KV_FIXTURE_TEST(a_proposal_is_answered_when_it_is_applied)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_watch(fixture->kv, kv_fixture_notified, fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	assert_told(fixture, "");

	fakenode_commit(fixture->node, 0);

	assert_told(fixture, "(a) a=ok:a; ");
	assert_log(fixture, "a;");
}

KV_FIXTURE_TEST(proposals_wait_for_the_session_and_the_initial_state)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_OPEN(fixture);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 1);
	assert_int_equal(fakenode_take(fixture->node), 1);

	fakenode_commit(fixture->node, 0);
	assert_true(kv_fixture_session_usable(fixture));
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("root")));
	fakenode_await_wake(fixture->node);
	assert_int_equal(fakenode_take(fixture->node), 2);
	fakenode_commit(fixture->node, 1);

	assert_told(fixture, "a=ok:root;a; ");
}

KV_FIXTURE_TEST(an_entry_in_the_log_twice_is_applied_once)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_propose(fixture, &b, "b");
	assert_int_equal(fakenode_take(fixture->node), 2);

	fakenode_commit(fixture->node, 0);
	fakenode_commit(fixture->node, 0);
	fakenode_commit(fixture->node, 1);
	fakenode_commit(fixture->node, 0);

	assert_told(fixture, "a=ok:a; b=ok:a;b; ");
	assert_log(fixture, "a;b;");
}

KV_FIXTURE_TEST(pending_proposals_are_resent_to_the_next_leader)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_propose(fixture, &b, "b");
	assert_int_equal(fakenode_take(fixture->node), 2);
	fakenode_commit(fixture->node, 1);
	fakenode_lose(fixture->node);
	fakenode_route(fixture->node, false);
	assert_told(fixture, "b=ok:b; ");

	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_commit(fixture->node, 0);

	assert_told(fixture, "a=ok:b;a; ");
}

/* Both the lost copy and the one offered again get into the log. */
KV_FIXTURE_TEST(a_resent_proposal_is_applied_once)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_route(fixture->node, false);
	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 2);

	fakenode_commit(fixture->node, 1);
	fakenode_commit(fixture->node, 0);

	assert_told(fixture, "a=ok:a; ");
	assert_log(fixture, "a;");
}

KV_FIXTURE_TEST(an_abandoned_proposal_may_still_be_applied_once)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_sleep(fixture->node, KV_FIXTURE_TIMEOUT);
	assert_told(fixture, "a=outcome unknown ");
	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 1);

	fakenode_commit(fixture->node, 0);
	fakenode_commit(fixture->node, 0);

	assert_told(fixture, "");
	assert_log(fixture, "a;");
}

KV_FIXTURE_TEST(without_a_leader_a_proposal_times_out)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(fixture);
	fakenode_route(fixture->node, false);
	fakenode_sleep(fixture->node, KV_FIXTURE_TIMEOUT - 100);
	kv_fixture_propose(fixture, &a, "a");
	assert_told(fixture, "");

	/* The time is up now for all waiting proposals at once. */
	fakenode_sleep(fixture->node, 100);
	assert_told(fixture, "a=timed out before it was proposed ");
	kv_fixture_propose(fixture, &b, "b");

	assert_told(fixture, "b=timed out before it was proposed ");
}

KV_FIXTURE_TEST(a_session_ended_by_the_leader_is_replaced)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);

	fakenode_commit_entry(fixture->node,
			      command_end(KV_FIXTURE_FIRST_SESSION));
	fakenode_commit(fixture->node, 0);
	assert_told(fixture, "");
	assert_false(kv_fixture_session_usable(fixture));
	kv_fixture_propose(fixture, &b, "b");
	fakenode_settle(fixture->node);

	assert_told(fixture, "a=ok:a; b=ok:a;b; ");
	assert_log(fixture, "a;b;");
}

KV_FIXTURE_TEST(silence_ends_the_use_of_a_session)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	fakenode_sleep(fixture->node, KV_FIXTURE_SESSION * 8 / 10 - 1);
	assert_true(kv_fixture_session_usable(fixture));

	fakenode_sleep(fixture->node, 1);
	assert_false(kv_fixture_session_usable(fixture));
	kv_fixture_propose(fixture, &a, "a");
	fakenode_settle(fixture->node);

	assert_true(kv_fixture_session_usable(fixture));
	assert_told(fixture, "a=ok:a; ");
}

KV_FIXTURE_TEST(an_interrupted_proposal_that_waits_is_given_up)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_OPEN(fixture);
	kv_fixture_propose(fixture, &a, "a");

	kv_interrupt(fixture->kv, a.id);

	assert_told(fixture, "a=interrupted ");
}

KV_FIXTURE_TEST(close_answers_what_is_left)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;
	struct waiter c;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	kv_fixture_propose(fixture, &b, "b");
	kv_fixture_barrier(fixture, &c, "c", KV_READS_STRICT);

	kv_fixture_close(fixture);

	assert_told(fixture,
		    "a=outcome unknown b=session ended c=session ended ");
}

/* --- Reporting ------------------------------------------------------------ */

/* A machine and a user. The entry 2 has deleted the objects from 100 on. Object
 * 9 is staged, 10 is in it, and 11 can never be staged. */
static struct core_cluster {
	struct kv_fixture *fixture;
	uint64_t deleted_count;
	bool has_staged;
	bool is_unreadable;
	uint64_t settled;
	uint64_t used;	   /* the user uses the objects up to this one */
	uint64_t stall_ms; /* each question takes so long */
	struct buffer calls;
} core_cluster;

static enum kv_staging classify(struct kv_reader *, uint64_t id)
{
	buffer_printf(&core_cluster.calls, "classify%u ", (unsigned)id);
	return id == 10	  ? KV_STAGED
	       : id == 11 ? KV_NEVER_STAGED
			  : KV_NOT_STAGED;
}

static bool name_objects(void *, struct kv_usage_scan *c)
{
	buffer_printf(&core_cluster.calls, "scan ");
	for (uint64_t i = 0; i < core_cluster.deleted_count; i++) {
		assert_true(c->deleted(c, 100 + i, 2));
	}
	if (core_cluster.has_staged) {
		c->staged(c, 9);
		c->staged_if(c, classify);
	}
	return !core_cluster.is_unreadable;
}

static uint64_t on_settled(void *)
{
	buffer_printf(&core_cluster.calls, "settled ");
	return core_cluster.settled;
}

static bool on_uses(void *, uint64_t id)
{
	buffer_printf(&core_cluster.calls, "uses%u ", (unsigned)id);
	if (core_cluster.stall_ms > 0) {
		fakenode_sleep(core_cluster.fixture->node,
			       core_cluster.stall_ms);
	}
	return id <= core_cluster.used;
}

static const struct kv_user user = {.settled = on_settled, .uses = on_uses};

static void GIVEN_DELETED(struct kv_fixture *fixture, uint64_t count)
{
	raft_id to;

	buffer_deinit(&core_cluster.calls);
	core_cluster = (struct core_cluster){
		.fixture = fixture, .deleted_count = count, .settled = 2};
	fixture->machine.usage_scan = name_objects;
	GIVEN_FOLLOWER(fixture);
	fakenode_sleep(fixture->node, 100);
	(void)fakenode_sent(fixture->node, &to);
}

static struct alive last_alive(struct kv_fixture *fixture)
{
	enum peer_kind kind;
	struct alive a;
	struct heard h;
	raft_id to;

	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &a, &h),
			 0);
	assert_int_equal(kind, PEER_ALIVE);
	assert_int_equal(to, FAKENODE_OTHER);
	return a;
}

/* Run a usage scan. Describe its calls, and the keep-alive that follows
 * early. */
static const char *scan(struct kv_fixture *fixture)
{
	uint64_t sent_ms = fixture->kv->session.alive_ms;
	struct alive a;

	buffer_reset(&core_cluster.calls);
	usage_scan_run(fixture->kv);
	fakenode_sleep(fixture->node, 100);
	if (fixture->kv->session.alive_ms == sent_ms) {
		buffer_printf(&core_cluster.calls, "-> nothing");
		return buffer_text(&core_cluster.calls);
	}
	a = last_alive(fixture);
	buffer_printf(&core_cluster.calls, "-> at %u:%s", (unsigned)a.applied,
		      a.many ? " many" : "");
	for (size_t i = 0; i < a.held.size && !a.many; i += 8) {
		buffer_printf(&core_cluster.calls, " %u",
			      (unsigned)get_be64(a.held.data + i));
	}
	return buffer_text(&core_cluster.calls);
}

KV_FIXTURE_TEST(only_deleted_objects_in_use_are_reported)
{
	struct kv_fixture *fixture = *state;

	GIVEN_DELETED(fixture, 3);
	for (uint64_t id = 1000; id < 6000; id++) {
		kv_ref(fixture->kv, id);
	}
	kv_ref(fixture->kv, 102);
	kv_ref(fixture->kv, 102);
	kv_unref(fixture->kv, 102);
	assert_string_equal(scan(fixture), "scan -> at 2: 102");

	kv_set_user(fixture->kv, &user);
	core_cluster.used = 100;
	assert_string_equal(
		scan(fixture),
		"settled scan uses100 uses101 uses102 -> at 2: 100 102");
	assert_string_equal(scan(fixture),
			    "settled scan uses100 uses102 -> nothing");

	kv_unref(fixture->kv, 102);
	kv_set_user(fixture->kv, nullptr);
	assert_string_equal(scan(fixture), "scan -> at 2:");
}

KV_FIXTURE_TEST(an_object_is_asked_about_until_it_is_settled)
{
	struct kv_fixture *fixture = *state;

	GIVEN_DELETED(fixture, 1);
	kv_set_user(fixture->kv, &user);
	core_cluster.settled = 1;
	assert_string_equal(scan(fixture), "settled scan uses100 -> at 1:");
	assert_int_equal(kv_applied(fixture->kv), 2);
	core_cluster.used = 100;
	assert_string_equal(scan(fixture), "settled scan uses100 -> nothing");

	core_cluster.settled = 2;
	assert_string_equal(scan(fixture), "settled scan uses100 -> at 2: 100");
}

KV_FIXTURE_TEST(staged_objects_are_reported_only_if_they_are_held)
{
	struct kv_fixture *fixture = *state;

	GIVEN_DELETED(fixture, 0);
	kv_set_user(fixture->kv, &user);
	core_cluster.used = 1000;
	core_cluster.has_staged = true;
	assert_string_equal(scan(fixture), "settled scan -> at 2:");
	for (uint64_t id = 9; id <= 11; id++) {
		kv_ref(fixture->kv, id);
	}
	assert_string_equal(
		scan(fixture),
		"settled scan classify9 classify10 classify11 -> at 2: 9 10");
	assert_string_equal(scan(fixture),
			    "settled scan classify9 classify10 -> nothing");

	core_cluster.has_staged = false;
	assert_string_equal(scan(fixture), "settled scan -> at 2:");
}

KV_FIXTURE_TEST(an_idle_node_neither_scans_nor_reports_early)
{
	struct kv_fixture *fixture = *state;

	GIVEN_DELETED(fixture, 0);
	assert_string_equal(scan(fixture), "scan -> at 2:");
	kv_ref(fixture->kv, 100);
	assert_string_equal(scan(fixture), "-> nothing");

	kv_fixture_done(fixture, "a", "a=ok:a; ");
	assert_string_equal(scan(fixture), "scan -> nothing");
}

KV_FIXTURE_TEST(a_failed_usage_scan_makes_no_report)
{
	struct kv_fixture *fixture = *state;

	GIVEN_DELETED(fixture, 1);
	core_cluster.is_unreadable = true;
	assert_string_equal(scan(fixture), "scan -> nothing");

	fakenode_sleep(fixture->node, 2000);
	assert_true(last_alive(fixture).many);
}

KV_FIXTURE_TEST(a_report_from_before_the_session_is_not_sent)
{
	struct kv_fixture *fixture = *state;

	GIVEN_DELETED(fixture, 0);
	assert_string_equal(scan(fixture), "scan -> at 2:");
	fakenode_commit_entry(fixture->node,
			      command_end(KV_FIXTURE_FIRST_SESSION));
	fakenode_settle(fixture->node);
	fakenode_sleep(fixture->node, 100);

	assert_true(last_alive(fixture).many);
	assert_string_equal(scan(fixture), "scan -> at 4:");
}

KV_FIXTURE_TEST(keep_alives_go_on_during_a_slow_usage_scan)
{
	struct kv_fixture *fixture = *state;
	struct alive a;

	GIVEN_DELETED(fixture, 1);
	kv_set_user(fixture->kv, &user);
	core_cluster.stall_ms = 2000;

	usage_scan_run(fixture->kv);

	a = last_alive(fixture);
	assert_true(a.many);
	assert_int_equal(a.applied, 0);
	assert_int_equal(a.newest, 2);
}

KV_FIXTURE_TEST(the_next_part_follows_the_answer_at_once)
{
	struct kv_fixture *fixture = *state;
	struct heard h = {.session = KV_FIXTURE_FIRST_SESSION};
	struct buffer reply = {};
	struct alive a;

	GIVEN_DELETED(fixture, 5000);
	kv_set_user(fixture->kv, &user);
	core_cluster.used = UINT64_MAX;
	usage_scan_run(fixture->kv);
	fakenode_sleep(fixture->node, 100);
	h.received = last_alive(fixture).part;
	h.received.position = 4096;
	heard_encode(&h, &reply);

	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));

	a = last_alive(fixture);
	assert_int_equal(a.part.position, 4096);
	assert_int_equal(a.held.size, 8 * 904);
	buffer_deinit(&reply);
}
