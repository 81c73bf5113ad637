/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a proposal that is bound to a session is applied in it or never, and can
 * wait without a deadline. If the session is kept, its node learns each outcome,
 * also from a snapshot or in the next daemon (kv/propose.h, P3a and P5). */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "kv/apply/command.h"
#include "raft/transport/wire.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/other_node_fixture.h"

enum { FIRST = KV_FIXTURE_FIRST_SESSION, HOUR_MS = 3600 * 1000 };

static struct kv_resume_point resume_point;
static struct kv_saved_result saved[3];
static struct waiter a, b, c;

static void GIVEN_MEMBER(struct kv_fixture *fixture)
{
	struct wire_config config = {
		.cluster = {1},
		.level = LEVEL_NEWEST,
		.count = 1,
		.members = {{.name = "n1", .id = FAKENODE_SELF}},
	};
	struct buffer payload = {};

	resume_point = (struct kv_resume_point){};
	memset(saved, 0, sizeof saved);
	fixture->session_resume.resume_point = &resume_point;
	GIVEN_FOLLOWER(fixture);
	wire_encode_config(&payload, &config);
	fakenode_commit_entry(fixture->node,
			      entry_new(ENTRY_MEMBERS, payload.data,
					payload.size));
	buffer_deinit(&payload);
}

/* "a" and "b" are handed over, and "c" is not. */
static void GIVEN_THREE(struct kv_fixture *fixture)
{
	GIVEN_MEMBER(fixture);
	kv_fixture_propose_in(fixture, &a, "a", FIRST, &saved[0]);
	kv_fixture_propose_in(fixture, &b, "b", FIRST, &saved[1]);
	assert_int_equal(fakenode_take(fixture->node), 2);
	kv_fixture_propose_in(fixture, &c, "c", FIRST, &saved[2]);
}

static void reconnect(struct kv_fixture *fixture)
{
	fakenode_lose(fixture->node);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);
}

/* --- The session ---------------------------------------------------------- */

KV_FIXTURE_TEST(only_the_session_in_use_takes_proposals)
{
	struct kv_fixture *fixture = *state;

	GIVEN_OPEN(fixture);
	kv_fixture_propose_in(fixture, &a, "a", 0, nullptr);
	reconnect(fixture);
	assert_int_equal(kv_session_in_use(fixture->kv), 0); /* no root */
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("skip")));
	assert_int_equal(kv_session_in_use(fixture->kv), FIRST);
	kv_fixture_propose_in(fixture, &b, "b", FIRST + 1, nullptr);
	assert_told(fixture,
		    "a=its session has ended b=its session has ended ");

	fakenode_sleep(fixture->node, KV_FIXTURE_SESSION); /* it is given up */
	assert_int_equal(kv_session_in_use(fixture->kv), 0);
	kv_fixture_propose_in(fixture, &c, "c", FIRST, nullptr);
	assert_told(fixture, "c=its session has ended ");
}

KV_FIXTURE_TEST(the_end_of_the_session_answers_what_is_bound_to_it)
{
	struct kv_fixture *fixture = *state;
	struct waiter unbound;

	GIVEN_THREE(fixture);
	kv_fixture_propose(fixture, &unbound, "u");
	fakenode_commit_entry(fixture->node, command_end(FIRST));
	assert_told(fixture, "a=its session has ended b=its session has ended "
			     "c=its session has ended ");
	assert_int_equal(saved[0].outcome, KV_NOT_APPLIED);

	fakenode_settle(fixture->node);
	assert_told(fixture, "u=ok:u; ");
}

/* --- Deadlines ------------------------------------------------------------ */

KV_FIXTURE_TEST(without_a_deadline_a_proposal_outlasts_the_leader)
{
	struct kv_fixture *fixture = *state;
	uint64_t lost_ms;

	GIVEN_MEMBER(fixture);
	lost_ms = clock_ms();
	assert_int_equal(kv_deadline(fixture->kv, lost_ms + HOUR_MS),
			 lost_ms + HOUR_MS);
	kv_fixture_propose_in(fixture, &a, "a", FIRST, nullptr);
	fakenode_route(fixture->node, false);
	fakenode_sleep(fixture->node, KV_FIXTURE_TIMEOUT + 1000);
	assert_int_equal(kv_deadline(fixture->kv, KV_NO_DEADLINE),
			 lost_ms + KV_FIXTURE_TIMEOUT);
	kv_fixture_propose_in(fixture, &b, "b", FIRST, nullptr);
	fakenode_sleep(fixture->node, 1000);
	assert_told(fixture, "");

	reconnect(fixture);
	assert_told(fixture, "a=ok:a; b=ok:a;b; ");
}

KV_FIXTURE_TEST(a_session_that_is_given_up_may_still_apply_them)
{
	struct kv_fixture *fixture = *state;

	GIVEN_THREE(fixture);
	fakenode_route(fixture->node, false);
	fakenode_sleep(fixture->node, HOUR_MS);
	assert_told(fixture, "");

	fakenode_commit(fixture->node, 0);
	reconnect(fixture);
	assert_told(fixture,
		    "a=ok:a; b=its session has ended c=its session has ended ");
	assert_log(fixture, "a;");
}

KV_FIXTURE_TEST(a_proposal_can_be_made_to_expire)
{
	struct kv_fixture *fixture = *state;

	GIVEN_THREE(fixture);
	kv_expire(fixture->kv, a.id);
	kv_expire(fixture->kv, c.id);
	kv_expire(fixture->kv, c.id);
	assert_told(fixture,
		    "a=outcome unknown c=timed out before it was proposed ");

	reconnect(fixture);
	assert_told(fixture, "b=ok:b; ");
}

KV_FIXTURE_TEST(a_signal_ends_the_wait)
{
	struct kv_fixture *fixture = *state;

	GIVEN_THREE(fixture);
	kv_interrupt(fixture->kv, a.id);
	kv_interrupt(fixture->kv, c.id);
	assert_told(fixture, "c=interrupted ");
	fakenode_sleep(fixture->node, 1000);
	assert_told(fixture, "a=outcome unknown ");

	reconnect(fixture);
	assert_told(fixture, "b=ok:b; ");
}

KV_FIXTURE_TEST(a_divergence_ends_the_wait)
{
	struct kv_fixture *fixture = *state;

	GIVEN_THREE(fixture);
	fakenode_diverge(fixture->node);
	fakenode_tick(fixture->node);

	assert_told(fixture, "a=outcome unknown b=outcome unknown "
			     "c=timed out before it was proposed ");
}

/* --- Snapshots ------------------------------------------------------------ */

/* In the snapshot, "a" is applied and the session has ended. */
static void load_snapshot(struct kv_fixture *fixture)
{
	struct other o;

	GIVEN_OTHER(&o, fixture);
	other_apply(&o, fakenode_in_flight(fixture->node, 0));
	other_apply(&o, command_end(FIRST));
	other_load(&o);
	other_deinit(&o);
}

KV_FIXTURE_TEST(a_snapshot_that_keeps_the_session_has_each_outcome)
{
	struct kv_fixture *fixture = *state;
	struct waiter unbound;

	GIVEN_THREE(fixture);
	kv_fixture_propose(fixture, &unbound, "u");
	assert_int_equal(fakenode_take(fixture->node), 4);
	load_snapshot(fixture);
	reconnect(fixture);

	assert_told(fixture, "a=ok:a; b=its session has ended "
			     "c=its session has ended u=ok:a;u; ");
	assert_int_equal(saved[0].outcome, KV_APPLIED);
	assert_int_equal(saved[1].outcome, KV_NOT_APPLIED);
}

KV_FIXTURE_TEST(a_snapshot_without_the_session_leaves_outcomes_unknown)
{
	struct kv_fixture *fixture = *state;
	struct other o;

	GIVEN_THREE(fixture);
	GIVEN_OTHER(&o, fixture);
	other_apply(&o, fakenode_in_flight(fixture->node, 0));
	other_forget_session(&o, FIRST);
	other_load(&o);
	other_deinit(&o);

	assert_told(fixture, "a=outcome unknown b=outcome unknown "
			     "c=its session has ended ");
	assert_int_equal(saved[1].outcome, KV_UNKNOWN);
}

/* --- The next daemon ------------------------------------------------------ */

/* "a" is committed unseen, and "b" is lost. The new daemon finds no leader
 * before its deadline. */
static void GIVEN_SUCCESSOR(struct kv_fixture *fixture, uint64_t kept_session)
{
	static struct kv_saved_result *const results[] = {&saved[0], &saved[1]};
	struct kv_resume_point left;
	struct entry *first;

	GIVEN_THREE(fixture);
	first = fakenode_in_flight(fixture->node, 0);
	left = resume_point;
	kv_fixture_close(fixture);
	resume_point = left;
	fixture->session_resume = (struct kv_session_resume){
		&resume_point,	       results,		  COUNT_OF(results),
		bytes_of_text("skip"), clock_ms() + 1000, kept_session};
	GIVEN_OPEN(fixture);
	fakenode_sleep(fixture->node, 1000 + KV_TICK_MS);

	/* A session that will be kept is given up at once. Otherwise the next proposal,
	 * of this daemon or a later one, would make it forget the results. */
	assert_int_equal(kv_session_in_use(fixture->kv),
			 kept_session != 0 ? 0 : FIRST);
	assert_int_equal(resume_point.session, kv_session_in_use(fixture->kv));
	kv_await_saved_results(fixture->kv);
	fakenode_commit_entry(fixture->node, first);
	assert_int_equal(saved[0].outcome, KV_UNKNOWN);
	assert_false(kv_settle(fixture->kv, &saved[0]));
	assert_int_equal(kv_session_in_use(fixture->kv), 0);
	assert_false(kv_settle(fixture->kv, &saved[0]));
	reconnect(fixture);
}

KV_FIXTURE_TEST(the_next_daemon_finds_outcomes_in_the_kept_session)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SUCCESSOR(fixture, FIRST);

	assert_true(kv_settle(fixture->kv, &saved[0]));
	assert_true(kv_settle(fixture->kv, &saved[1]));
	assert_int_equal(saved[0].outcome, KV_APPLIED);
	assert_int_equal(saved[0].result_size, 2);
	assert_memory_equal(saved[0].result, "a;", 2);
	assert_int_equal(saved[1].outcome, KV_NOT_APPLIED);
}

KV_FIXTURE_TEST(outcomes_in_a_forgotten_session_stay_unknown)
{
	struct kv_fixture *fixture = *state;

	GIVEN_SUCCESSOR(fixture, 0);

	assert_true(kv_settle(fixture->kv, &saved[0]));
	assert_int_equal(saved[0].outcome, KV_UNKNOWN);
}

KV_FIXTURE_TEST(a_result_below_low_stays_unknown)
{
	struct kv_fixture *fixture = *state;

	GIVEN_MEMBER(fixture);
	kv_keep_sessions(fixture->kv, FIRST);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	kv_fixture_done(fixture, "b", "b=ok:a;b; ");
	fakenode_commit_entry(fixture->node, command_end(FIRST));
	fakenode_settle(fixture->node);

	for (uint64_t i = 0; i < 2; i++) {
		saved[i].outcome = KV_UNKNOWN;
		saved[i].session = FIRST;
		saved[i].number = i + 1;
		assert_true(kv_settle(fixture->kv, &saved[i]));
	}
	assert_int_equal(saved[0].outcome, KV_UNKNOWN);
	assert_int_equal(saved[1].outcome, KV_APPLIED);
}
