/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a leader creates the initial state once, and ends only sessions that
 * are silent. It collects garbage only after it has heard from all sessions. */
#include <stdio.h>

#include "kv/apply/command.h"
#include "tests/lib/fakes/test_machine.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

static void GIVEN_PEER_SESSION(struct kv_fixture *fixture)
{
	struct session_owner peer = {FAKENODE_OTHER, 1, 1};

	fakenode_commit_entry(fixture->node, command_open(&peer, 0));
}

static void hear_peer(struct kv_fixture *fixture, uint64_t session,
		      uint64_t held)
{
	uint8_t id[8] = {};
	struct alive a = {.session = session,
			  .applied = 1,
			  .held = bytes_of(id, sizeof id)};
	struct buffer message = {};

	put_be64(id, held);
	alive_encode(&a, &message);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&message));
	buffer_deinit(&message);
}

KV_FIXTURE_TEST(the_first_leader_proposes_the_initial_state_once)
{
	struct kv_fixture *fixture = *state;

	fixture->machine = test_machine_new(nullptr);
	GIVEN_LEADER(fixture);
	fakenode_sleep(fixture->node, 100);
	fakenode_await_wake(fixture->node);
	fakenode_settle(fixture->node);
	assert_log(fixture, "root;");

	kv_fixture_close(fixture);
	GIVEN_LEADER(fixture);
	fakenode_sleep(fixture->node, 100);
	fakenode_sleep(fixture->node, 10000);
	fakenode_settle(fixture->node);
	assert_log(fixture, "root;");
}

static void GIVEN_INITIAL_STATE(struct kv_fixture *fixture)
{
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("root")));
}

KV_FIXTURE_TEST(a_leader_ends_a_session_it_does_not_hear)
{
	struct kv_fixture *fixture = *state;
	uint64_t peer;
	struct session s;
	int rc;

	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	GIVEN_PEER_SESSION(fixture);
	peer = fixture->log.commit;
	fakenode_settle(fixture->node);
	hear_peer(fixture, peer, 5);
	fakenode_sleep(fixture->node, 8499);
	fakenode_settle(fixture->node);
	assert_int_equal(session_load(kv_newest(fixture->kv), peer, &s), 0);

	(void)fakenode_take(fixture->node);
	fakenode_sleep(fixture->node, 101); /* a tick after 85 % of its time */
	do { /* another task of an earlier tick may come before it */
		fakenode_await_wake(fixture->node);
		fakenode_settle(fixture->node);
		rc = session_load(kv_newest(fixture->kv), peer, &s);
	} while (rc == 0);

	assert_int_equal(rc, STATUS_NOT_FOUND);
	assert_true(kv_fixture_session_usable(fixture));
}

/* expire_sessions() uses a time that was read before a keep-alive arrived. */
KV_FIXTURE_TEST(a_keep_alive_during_the_session_scan_counts)
{
	struct kv_fixture *fixture = *state;
	struct session s;
	uint64_t peer;
	uint64_t now;

	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	GIVEN_PEER_SESSION(fixture);
	peer = fixture->log.commit;
	fakenode_settle(fixture->node);
	now = clock_ms();
	fakenode_clock(now + 1);
	hear_peer(fixture, peer, 5);
	fakenode_clock(now);

	leader_tasks_run(fixture->kv);
	fakenode_settle(fixture->node);

	assert_int_equal(session_load(kv_newest(fixture->kv), peer, &s), 0);
}

/* The session must not expire at once because this node has led for longer than
 * the session timeout. */
KV_FIXTURE_TEST(a_new_session_is_given_its_time_by_an_old_leader)
{
	struct kv_fixture *fixture = *state;
	struct session s;
	uint64_t peer;

	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	fakenode_settle(fixture->node);
	fakenode_sleep(fixture->node, (uint64_t)2 * KV_FIXTURE_SESSION);
	fakenode_settle(fixture->node);

	GIVEN_PEER_SESSION(fixture);
	peer = fixture->log.commit;
	leader_tasks_run(fixture->kv);
	fakenode_settle(fixture->node);

	assert_int_equal(session_load(kv_newest(fixture->kv), peer, &s), 0);
}

KV_FIXTURE_TEST(a_leader_answers_keep_alives_while_it_has_a_quorum)
{
	struct kv_fixture *fixture = *state;
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	GIVEN_LEADER(fixture);
	GIVEN_PEER_SESSION(fixture);
	hear_peer(fixture, fixture->log.commit, 5);
	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	assert_int_equal(to, FAKENODE_OTHER);
	assert_int_equal(kind, PEER_HEARD);
	assert_int_equal(heard.session, fixture->log.commit);
	assert_int_equal(heard.session_ms, KV_FIXTURE_SESSION);

	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_lease(fixture->node, false);
	hear_peer(fixture, fixture->log.commit, 5);

	assert_int_equal(fakenode_sent(fixture->node, &to).size, 0);
}

KV_FIXTURE_TEST(gc_waits_until_every_session_was_heard)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	GIVEN_PEER_SESSION(fixture);
	leader_tasks_run(fixture->kv);
	assert_int_equal(atomic_load(&fixture->gc_calls), 0);

	hear_peer(fixture, fixture->log.commit, 5);
	usage_scan_run(fixture->kv);
	leader_tasks_run(fixture->kv);
	fakenode_settle(fixture->node);

	assert_int_equal(atomic_load(&fixture->gc_calls), 1);
	assert_log(fixture, "root;gc1held;");
}

static void hear_alive(struct kv_fixture *fixture, struct alive a)
{
	struct buffer message = {};

	a.session = 3;
	alive_encode(&a, &message);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&message));
	buffer_deinit(&message);
}

static char told[32];
static bool is_overtaken; /* an older report arrives during gc() */
static struct kv_fixture *gc_fixture;

static void ask_about_5(void *, const struct kv_gc *t)
{
	if (is_overtaken) {
		hear_alive(gc_fixture, (struct alive){.applied = 2});
	}
	snprintf(told, sizeof told, "%s at %u", t->held(t, 5) ? "held" : "free",
		 (unsigned)t->applied_everywhere);
}

static const char *gc(struct kv_fixture *fixture)
{
	gc_fixture = fixture;
	told[0] = '\0';
	leader_tasks_run(fixture->kv);
	is_overtaken = false;
	return told;
}

/* The peer has the session 3, which is also the last index. */
static void GIVEN_TWO_SESSIONS(struct kv_fixture *fixture)
{
	fixture->machine.gc = ask_about_5;
	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	GIVEN_PEER_SESSION(fixture);
}

KV_FIXTURE_TEST(the_leaders_own_usage_scan_counts_as_a_report)
{
	struct kv_fixture *fixture = *state;

	GIVEN_TWO_SESSIONS(fixture);
	hear_alive(fixture, (struct alive){.applied = 3});
	assert_string_equal(gc(fixture), "held at 0");
	usage_scan_run(fixture->kv);
	assert_string_equal(gc(fixture), "free at 3");
	kv_ref(fixture->kv, 5);
	assert_string_equal(gc(fixture), "held at 3");
}

KV_FIXTURE_TEST(only_a_complete_report_counts)
{
	struct kv_fixture *fixture = *state;
	struct alive a = {.applied = 2,
			  .newest = 3,
			  .many = true,
			  .held = bytes_of("\0\0\0\0\0\0\0\6", 8),
			  .part = {.digest = 1, .count = 2}};

	GIVEN_TWO_SESSIONS(fixture);
	usage_scan_run(fixture->kv);
	hear_alive(fixture, a);
	assert_string_equal(gc(fixture), "held at 0");
	a.part.position = 1;
	hear_alive(fixture, a);
	assert_string_equal(gc(fixture), "free at 2");
}

KV_FIXTURE_TEST(a_report_that_arrives_late_frees_nothing)
{
	struct kv_fixture *fixture = *state;

	GIVEN_TWO_SESSIONS(fixture);
	usage_scan_run(fixture->kv);
	hear_alive(fixture, (struct alive){.applied = 3});
	is_overtaken = true;
	assert_string_equal(gc(fixture), "held at 3");
}

KV_FIXTURE_TEST(without_a_majority_a_leader_has_no_tasks)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	fakenode_lease(fixture->node, false);
	fakenode_heard(fixture->node, 1);

	leader_tasks_run(fixture->kv);

	assert_int_equal(atomic_load(&fixture->gc_calls), 0);
}

/* A failed leadership transfer ends the leader lease for the rest of the
 * term. */
KV_FIXTURE_TEST(without_a_lease_the_tasks_go_on)
{
	struct kv_fixture *fixture = *state;

	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_SELF);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);

	leader_tasks_run(fixture->kv);
	fakenode_settle(fixture->node);

	assert_log(fixture, "root;");
}

static atomic_uint_fast64_t timer_index;
static atomic_bool has_timer_passed;

static void timers(void *, struct kv_timers *t)
{
	if (timer_index != 0 && t->has_passed(t, timer_index, 3000)) {
		has_timer_passed = true;
	}
}

/* The peer is never heard, so gc() does not run. */
KV_FIXTURE_TEST(a_timer_counts_from_before_the_election)
{
	struct kv_fixture *fixture = *state;

	fixture->machine.timers = timers;
	GIVEN_FOLLOWER(fixture);
	fakenode_sleep(fixture->node, 1000);
	GIVEN_PEER_SESSION(fixture);
	fakenode_settle(fixture->node);
	timer_index = fixture->log.commit;
	fakenode_sleep(fixture->node, 100);
	fakenode_sleep(fixture->node, 2000);
	fakenode_role(fixture->node, FAKENODE_SELF);
	fakenode_lease(fixture->node, true);
	fakenode_sleep(fixture->node, 999);
	leader_tasks_run(fixture->kv);
	assert_false(has_timer_passed);
	fakenode_sleep(fixture->node, 1);
	leader_tasks_run(fixture->kv);
	assert_true(has_timer_passed);
	assert_int_equal(fixture->gc_calls, 0);
}

/* Let 20 s pass with keep-alives that name no session. Return whether this one is left. */
static bool outlasts_waiting(struct kv_fixture *fixture, uint64_t session,
			     uint64_t applied)
{
	struct buffer message = {};
	struct session s;

	alive_encode(&(struct alive){.newest = applied}, &message);
	for (int i = 0; i < 20; i++) {
		fakenode_clock(clock_ms() + 1000);
		fakenode_message(fixture->node, FAKENODE_OTHER,
				 buffer_bytes(&message));
		leader_tasks_run(fixture->kv);
		fakenode_settle(fixture->node);
	}
	buffer_deinit(&message);
	return session_load(kv_newest(fixture->kv), session, &s) == 0;
}

KV_FIXTURE_TEST(a_session_lives_while_its_node_awaits_the_opening)
{
	struct kv_fixture *fixture = *state;
	uint64_t peer;

	GIVEN_LEADER(fixture);
	GIVEN_INITIAL_STATE(fixture);
	GIVEN_PEER_SESSION(fixture);
	peer = fixture->log.commit;

	assert_true(outlasts_waiting(fixture, peer, peer - 1));
	assert_true(atomic_load(&fixture->gc_calls) > 0);
	assert_false(outlasts_waiting(fixture, peer, peer));
}
