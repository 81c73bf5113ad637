/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the next daemon continues the session, and learns whether each
 * proposal of the last one took effect. None does so later. */
#include <stddef.h>
#include <stdint.h>

#include "kv/apply/command.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

static struct kv_resume_point resume_point;
static struct kv_saved_result saved_result;

static void ignore(void *, int, struct bytes)
{
}

/* Return the entry of the proposal "a", which is on its way to the leader. */
static struct entry *GIVEN_IN_FLIGHT(struct kv_fixture *fixture)
{
	resume_point = (struct kv_resume_point){};
	saved_result = (struct kv_saved_result){};
	fixture->session_resume.resume_point = &resume_point;
	GIVEN_FOLLOWER(fixture);
	(void)kv_enqueue(fixture->kv, bytes_of_text("a"),
			 clock_ms() + KV_FIXTURE_TIMEOUT, ignore, nullptr,
			 &saved_result);
	assert_int_equal(saved_result.outcome, KV_NOT_APPLIED);
	assert_int_equal(fakenode_take(fixture->node), 1);
	return fakenode_in_flight(fixture->node, 0);
}

static void crash(struct kv_fixture *fixture)
{
	struct kv_resume_point left = resume_point;

	kv_fixture_close(fixture);
	resume_point = left;
}

static void succeed(struct kv_fixture *fixture)
{
	static struct kv_saved_result *const saved_results[] = {&saved_result};

	fixture->session_resume = (struct kv_session_resume){
		&resume_point,	       saved_results,	  1,
		bytes_of_text("skip"), clock_ms() + 1000, 0};
	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
}

static void THEN_THE_RESULT_IS(struct kv_fixture *fixture, const char *expected)
{
	fakenode_settle(fixture->node);
	kv_await_saved_results(fixture->kv);
	assert_int_equal(kv_session(fixture->kv), KV_FIXTURE_FIRST_SESSION);
	assert_int_equal(saved_result.outcome, KV_APPLIED);
	assert_true(bytes_equal(bytes_of(saved_result.result,
					 saved_result.result_size),
				bytes_of_text(expected)));
}

KV_FIXTURE_TEST(a_proposal_that_was_committed_unseen_has_its_result)
{
	struct kv_fixture *fixture = *state;
	struct entry *a = GIVEN_IN_FLIGHT(fixture);

	crash(fixture);
	fakelog_append(&fixture->log, a);
	succeed(fixture);

	THEN_THE_RESULT_IS(fixture, "a;");
	kv_fixture_done(fixture, "b", "b=ok:a;b; ");
}

KV_FIXTURE_TEST(a_proposal_that_comes_after_the_void_one_does_nothing)
{
	struct kv_fixture *fixture = *state;
	struct entry *a = GIVEN_IN_FLIGHT(fixture);

	crash(fixture);
	succeed(fixture);
	crash(fixture);
	succeed(fixture);

	THEN_THE_RESULT_IS(fixture, "skipped");
	fakenode_commit_entry(fixture->node, a);
	kv_fixture_done(fixture, "b", "b=ok:b; ");
}

KV_FIXTURE_TEST(a_result_that_the_state_has_forgotten_is_kept)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	fakenode_commit(fixture->node, 0);
	fakenode_lose(fixture->node);
	kv_fixture_done(fixture, "b", "b=ok:a;b; ");
	crash(fixture);
	succeed(fixture);

	THEN_THE_RESULT_IS(fixture, "a;");
	kv_fixture_done(fixture, "c", "c=ok:a;b;c; ");
}

KV_FIXTURE_TEST(the_outcome_is_unknown_if_the_session_ends_first)
{
	struct kv_fixture *fixture = *state;
	struct entry *a = GIVEN_IN_FLIGHT(fixture);

	crash(fixture);
	fakelog_append(&fixture->log, a);
	succeed(fixture);
	fakenode_commit_entry(fixture->node,
			      command_end(KV_FIXTURE_FIRST_SESSION));
	fakenode_settle(fixture->node);

	kv_await_saved_results(fixture->kv);
	assert_int_equal(saved_result.outcome, KV_UNKNOWN);
	assert_log(fixture, "a;");
}

KV_FIXTURE_TEST(the_outcome_is_unknown_at_the_deadline)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	crash(fixture);
	succeed(fixture);
	fakenode_clock(clock_ms() + 1000);

	kv_await_saved_results(fixture->kv);
	assert_int_equal(saved_result.outcome, KV_UNKNOWN);
}

/* Calls would fail meanwhile, and a failed close costs the session its locks. */
KV_FIXTURE_TEST(progress_does_not_postpone_the_takeover)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	crash(fixture);
	succeed(fixture);
	pthread_mutex_lock(&fixture->kv->lock);
	proposals_postpone(&fixture->kv->proposals, clock_ms() + 5000);
	pthread_mutex_unlock(&fixture->kv->lock);
	fakenode_sleep(fixture->node, 1100);
	assert_int_equal(fixture->kv->session.void_count, 0);
}

KV_FIXTURE_TEST(a_late_void_proposal_does_not_cost_the_next_session)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	crash(fixture);
	succeed(fixture);
	kv_keep_sessions(fixture->kv, KV_FIXTURE_FIRST_SESSION);
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_lose(fixture->node);
	fakenode_commit_entry(fixture->node,
			      command_end(KV_FIXTURE_FIRST_SESSION));
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_commit(fixture->node, 0); /* the opening */
	assert_true(kv_session_in_use(fixture->kv) > KV_FIXTURE_FIRST_SESSION);

	fakenode_clock(clock_ms() + 1000);
	kv_await_saved_results(fixture->kv);

	assert_true(kv_session_in_use(fixture->kv) > KV_FIXTURE_FIRST_SESSION);
}

KV_FIXTURE_TEST(a_session_that_may_have_expired_is_not_continued)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	crash(fixture);
	fakenode_clock(clock_ms() + 8000);
	succeed(fixture);

	assert_true(
		kv_session_has_ended(fixture->kv, KV_FIXTURE_FIRST_SESSION));
	fakenode_settle(fixture->node);
	kv_fixture_done(fixture, "b", "b=ok:b; ");
}

KV_FIXTURE_TEST(only_the_continued_session_is_given_up)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	crash(fixture);
	succeed(fixture);
	THEN_THE_RESULT_IS(fixture, "skipped");

	kv_give_up_continued_session(fixture->kv);
	assert_true(
		kv_session_has_ended(fixture->kv, KV_FIXTURE_FIRST_SESSION));
	fakenode_settle(fixture->node);
	kv_give_up_continued_session(fixture->kv);
	assert_true(kv_fixture_session_usable(fixture));
}

KV_FIXTURE_TEST(a_new_session_shows_whether_entries_are_lost)
{
	struct kv_fixture *fixture = *state;
	bool has_gone_back = false;
	uint64_t had;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	had = kv_applied(fixture->kv);
	crash(fixture);
	succeed(fixture);
	assert_true(kv_has_regained(fixture->kv, had, &has_gone_back));

	assert_false(kv_has_regained(fixture->kv, had + 1, &has_gone_back));
	assert_false(has_gone_back);
	fakenode_commit_entry(fixture->node, command_end(77));
	fakenode_settle(fixture->node);
	assert_true(kv_has_regained(fixture->kv, had + 1, &has_gone_back));

	assert_false(kv_has_regained(fixture->kv, had + 99, &has_gone_back));
	assert_true(has_gone_back);
}

static bool reports_that_it_holds_all(struct kv_fixture *fixture)
{
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	usage_scan_run(fixture->kv);
	fakenode_sleep(fixture->node, 2100);
	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	return alive.many;
}

KV_FIXTURE_TEST(everything_is_held_until_the_holds_are_repeated)
{
	struct kv_fixture *fixture = *state;

	entry_unref(GIVEN_IN_FLIGHT(fixture));
	crash(fixture);
	succeed(fixture);

	assert_true(reports_that_it_holds_all(fixture));
	kv_resume(fixture->kv);
	assert_false(reports_that_it_holds_all(fixture));
}
