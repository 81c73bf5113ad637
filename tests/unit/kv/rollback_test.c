/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node that has gone back in time with its memory gives no call the result of a
 * forgotten one, and repeats none (kv/rollback.h). */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "kv/apply/command.h"
#include "raft/transport/wire.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/other_node_fixture.h"

enum { FIRST = KV_FIXTURE_FIRST_SESSION, LOST_INDEX = 9 };

static struct kv_resume_point resume_point;
static struct kv_saved_result saved[2];
static struct waiter a, b;

/* "a" is handed over as number 1, as on a hard mount, and its message is lost. */
static void GIVEN_A_IN_FLIGHT(struct kv_fixture *fixture)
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
	/* The openings begin far above any log index, as those of a daemon do. */
	fixture->log.process_nonce = 1ULL << 62;
	GIVEN_FOLLOWER(fixture);
	wire_encode_config(&payload, &config);
	fakenode_commit_entry(fixture->node,
			      entry_new(ENTRY_MEMBERS, payload.data,
					payload.size));
	buffer_deinit(&payload);
	kv_keep_sessions(fixture->kv, FIRST);
	kv_fixture_propose_in(fixture, &a, "a", FIRST, &saved[0]);
	assert_int_equal(fakenode_take(fixture->node), 1);
	fakenode_lose(fixture->node);
}

static struct entry *forgotten(uint64_t number, uint64_t low)
{
	struct entry *e = command_operation(bytes_of_text("x"));

	command_stamp(e, FIRST, number, low);
	return e;
}

static void load_snapshot_with(struct kv_fixture *fixture, struct entry *e)
{
	struct other o;

	GIVEN_OTHER(&o, fixture);
	other_apply(&o, e);
	other_load(&o);
	other_deinit(&o);
}

/* Only "x" has landed, and nothing is left from which a lock could come back. */
static void assert_fresh_start(struct kv_fixture *fixture)
{
	kv_fixture_done(fixture, "new", "new=ok:x;new; ");
	assert_int_not_equal(kv_session(fixture->kv), FIRST);
	assert_int_equal(kv_session_find_kept(kv_newest(fixture->kv), FIRST, 0),
			 STATUS_NOT_FOUND);
}

KV_FIXTURE_TEST(all_proposals_fail_and_none_is_repeated)
{
	struct kv_fixture *fixture = *state;

	GIVEN_A_IN_FLIGHT(fixture);
	kv_fixture_propose_in(fixture, &b, "b", FIRST, &saved[1]);
	fakenode_went_back(fixture->node, LOST_INDEX);

	assert_told(fixture, "a=outcome unknown b=outcome unknown ");
	assert_int_equal(saved[1].outcome, KV_UNKNOWN);
	assert_int_equal(kv_rollback_count(fixture->kv), 1);
	fakenode_commit_entry(fixture->node, forgotten(1, 1));
	assert_fresh_start(fixture);
}

KV_FIXTURE_TEST(a_forgotten_opening_is_not_taken_for_the_next)
{
	struct kv_fixture *fixture = *state;
	struct session first;

	GIVEN_A_IN_FLIGHT(fixture);
	assert_int_equal(session_load(kv_newest(fixture->kv), FIRST, &first),
			 0);
	fakenode_went_back(fixture->node, LOST_INDEX);
	assert_told(fixture, "a=outcome unknown ");
	fakenode_commit_entry(fixture->node, forgotten(1, 1));
	first.owner.opening++;
	fakenode_commit_entry(fixture->node, command_open(&first.owner, FIRST));

	assert_int_equal(kv_session(fixture->kv), 0);
	assert_fresh_start(fixture);
}

/* The forgotten opening may have a higher number than the present one, or a lower one. */
KV_FIXTURE_TEST(the_same_loss_leads_to_another_session_each_time)
{
	struct kv_fixture *fixture = *state;
	uint64_t in_image, last = FIRST;

	GIVEN_FOLLOWER(fixture);
	in_image = fixture->kv->session.opening;
	for (int i = 0; i < 8; i++) {
		pthread_mutex_lock(&fixture->kv->lock);
		fixture->kv->session.opening = in_image;
		pthread_mutex_unlock(&fixture->kv->lock);
		fakenode_clock(clock_ms() + 1);
		fakenode_went_back(fixture->node, LOST_INDEX);
		fakenode_settle(fixture->node);
		assert_true(kv_session(fixture->kv) > last);
		last = kv_session(fixture->kv);
	}
}

KV_FIXTURE_TEST(later_sessions_are_kept_again)
{
	struct kv_fixture *fixture = *state;
	uint64_t second;

	GIVEN_A_IN_FLIGHT(fixture);
	fakenode_went_back(fixture->node, LOST_INDEX);
	fakenode_settle(fixture->node);
	second = kv_session(fixture->kv);
	kv_give_up_session(fixture->kv);
	fakenode_settle(fixture->node);

	assert_told(fixture, "a=outcome unknown ");
	assert_int_equal(
		kv_session_find_kept(kv_newest(fixture->kv), second, 0), 0);
}

KV_FIXTURE_TEST(a_start_on_an_old_disk_fails_no_call)
{
	struct kv_fixture *fixture = *state;

	GIVEN_OPEN(fixture);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_went_back(fixture->node, LOST_INDEX);

	assert_told(fixture, "");
}

/* saved[1] belongs to a change that had not reached kv. */
KV_FIXTURE_TEST(the_next_daemon_knows_of_the_rollback)
{
	static struct kv_saved_result *const results[] = {&saved[0], &saved[1]};
	struct kv_fixture *fixture = *state;

	GIVEN_A_IN_FLIGHT(fixture);
	fakenode_went_back(fixture->node, LOST_INDEX);
	assert_told(fixture, "a=outcome unknown ");
	kv_fixture_close(fixture);
	fixture->session_resume = (struct kv_session_resume){
		&resume_point,	       results,		  COUNT_OF(results),
		bytes_of_text("skip"), clock_ms() + 1000, FIRST};
	GIVEN_OPEN(fixture);
	fakenode_commit_entry(fixture->node, forgotten(1, 1));
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);

	assert_fresh_start(fixture);
	for (size_t i = 0; i < COUNT_OF(saved); i++) {
		assert_true(kv_settle(fixture->kv, &saved[i]));
		assert_int_equal(saved[i].outcome, KV_UNKNOWN);
	}
}

/* --- No peer knows of the loss (RB2) -------------------------------------- */

KV_FIXTURE_TEST(another_operation_under_the_same_number_shows_it)
{
	struct kv_fixture *fixture = *state;

	GIVEN_A_IN_FLIGHT(fixture);
	fakenode_commit_entry(fixture->node, forgotten(1, 1));

	assert_told(fixture, "a=outcome unknown ");
	assert_fresh_start(fixture);
}

KV_FIXTURE_TEST(a_number_that_was_never_used_shows_it)
{
	struct kv_fixture *fixture = *state;

	GIVEN_A_IN_FLIGHT(fixture);
	fakenode_commit_entry(fixture->node, forgotten(2, 1));

	assert_told(fixture, "a=outcome unknown ");
	assert_fresh_start(fixture);
}

KV_FIXTURE_TEST(a_snapshot_that_is_ahead_of_the_session_shows_it)
{
	struct kv_fixture *fixture = *state;

	GIVEN_A_IN_FLIGHT(fixture);
	load_snapshot_with(fixture, forgotten(2, 2));

	assert_told(fixture, "a=outcome unknown ");
	assert_fresh_start(fixture);
}

KV_FIXTURE_TEST(a_result_that_is_older_than_its_proposal_shows_it)
{
	struct kv_fixture *fixture = *state;

	GIVEN_A_IN_FLIGHT(fixture);
	load_snapshot_with(fixture, forgotten(2, 1));
	kv_fixture_propose(fixture, &b, "b");
	fakenode_settle(fixture->node);

	assert_told(fixture, "a=outcome unknown b=outcome unknown ");
	assert_fresh_start(fixture);
}
