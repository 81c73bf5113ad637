/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the leader's answers keep a follower's session alive, and the
 * follower reports how its clock and its timeout differ from the leader's. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kv/apply/command.h"
#include "kv/status/status.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

/* One answer of the leader carries both its wall clock and its applied
 * index. */
KV_FIXTURE_TEST(a_follower_tells_how_far_its_clock_is_from_the_leaders)
{
	const uint64_t hour_ms = 3600000;
	struct kv_fixture *fixture = *state;
	enum peer_kind kind;
	struct alive alive;
	struct heard heard = {.session = KV_FIXTURE_FIRST_SESSION,
			      .applied = 99};
	struct buffer reply = {};
	struct kv_status *status = malloc(sizeof *status);
	raft_id to;

	GIVEN_FOLLOWER(fixture);
	heard.sent_ms = clock_ms();
	heard.wall_ms = clock_wall_ns() / 1000000 + hour_ms;
	heard_encode(&heard, &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));
	/* The report is sent before the next regular one is due. */
	fakenode_sleep(fixture->node, 100);

	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	assert_int_equal(kind, PEER_ALIVE);
	assert_true(alive.compared);
	assert_true(alive.ahead_ms == -(int64_t)hour_ms);
	fakenode_sleep(fixture->node, 900);
	kv_status(fixture->kv, status);
	assert_int_equal(status->behind_ms, 1000);
	free(status);
	buffer_deinit(&reply);
}

KV_FIXTURE_TEST(a_reply_from_the_leader_keeps_a_session_alive)
{
	struct kv_fixture *fixture = *state;
	struct heard heard = {.session = KV_FIXTURE_FIRST_SESSION};
	struct buffer reply = {};

	GIVEN_FOLLOWER(fixture);
	fakenode_sleep(fixture->node, 4000);
	heard.sent_ms = clock_ms();
	heard_encode(&heard, &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));

	fakenode_sleep(fixture->node, 7900);
	assert_true(kv_fixture_session_usable(fixture));
	fakenode_sleep(fixture->node, 100);
	assert_false(kv_fixture_session_usable(fixture));
	buffer_deinit(&reply);
}

/* Let time pass. If the leader is reachable, it answers each new keep-alive. */
static void pass(struct kv_fixture *fixture, uint64_t ms, bool is_reachable)
{
	for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += KV_TICK_MS) {
		struct heard heard = {.session = KV_FIXTURE_FIRST_SESSION};
		struct buffer reply = {};

		fakenode_sleep(fixture->node, KV_TICK_MS);
		heard.sent_ms = fixture->kv->session.alive_ms;
		if (is_reachable && heard.sent_ms == clock_ms()) {
			heard_encode(&heard, &reply);
			fakenode_message(fixture->node, FAKENODE_OTHER,
					 buffer_bytes(&reply));
		}
		buffer_deinit(&reply);
		assert_true(kv_fixture_session_usable(fixture));
	}
}

/* After a partition, the nodes need up to 1.8 s more to connect again. */
KV_FIXTURE_TEST(a_session_survives_an_outage_of_half_its_time)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	for (uint64_t phase_ms = 0; phase_ms < 4000; phase_ms += KV_TICK_MS) {
		pass(fixture, KV_FIXTURE_SESSION / 2 + phase_ms, true);
		pass(fixture, KV_FIXTURE_SESSION / 2 + 1800, false);
	}
}

/* Deliver an answer of the leader, and capture stderr meanwhile. */
static void hear_leader(struct kv_fixture *fixture, uint32_t session_ms,
			char said[512])
{
	struct heard heard = {.session = KV_FIXTURE_FIRST_SESSION,
			      .session_ms = session_ms};
	struct buffer reply = {};
	int was = dup(STDERR_FILENO);
	int fds[2];
	ssize_t got;

	assert_int_equal(pipe(fds), 0);
	assert_int_equal(dup2(fds[1], STDERR_FILENO), STDERR_FILENO);
	heard_encode(&heard, &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));
	assert_int_equal(dup2(was, STDERR_FILENO), STDERR_FILENO);
	close(was);
	close(fds[1]);
	got = read(fds[0], said, 511);
	assert_true(got >= 0);
	said[got] = '\0';
	close(fds[0]);
	buffer_deinit(&reply);
}

KV_FIXTURE_TEST(a_differing_session_timeout_is_logged_once)
{
	struct kv_fixture *fixture = *state;
	char said[512];

	GIVEN_FOLLOWER(fixture);
	hear_leader(fixture, KV_FIXTURE_SESSION, said);
	assert_string_equal(said, "");
	hear_leader(fixture, 0, said); /* this leader names no timeout */
	assert_string_equal(said, "");
	hear_leader(fixture, 2500, said);
	assert_non_null(strstr(said, " warn "));
	assert_non_null(strstr(
		said, "--session-timeout differs from the leader's, but should "
		      "be the same on every node: seconds=10 leader=2.5\n"));
	hear_leader(fixture, 0, said);
	hear_leader(fixture, 2500, said);
	assert_string_equal(said, "");
	hear_leader(fixture, KV_FIXTURE_SESSION, said); /* another leader */
	assert_string_equal(said, "");
	hear_leader(fixture, 2500, said);
	assert_non_null(strstr(said, "leader=2.5"));
}

/* The data directory was put back from a copy, so its count of starts is too low. */
KV_FIXTURE_TEST(a_session_of_a_later_start_is_replaced)
{
	struct session_owner later = {FAKENODE_SELF, .boot = 50, .opening = 1};
	struct kv_fixture *fixture = *state;
	struct session old;

	fakelog_append(&fixture->log, command_open(&later, 0));
	GIVEN_FOLLOWER(fixture);

	kv_fixture_done(fixture, "a", "a=ok:a; ");
	assert_int_equal(session_load(kv_newest(fixture->kv), 1, &old),
			 STATUS_NOT_FOUND);
}

/* The other replicas have applied a, so it must not be proposed again. */
KV_FIXTURE_TEST(a_session_that_the_state_has_lost_has_unknown_outcomes)
{
	struct record_key key = record_session(KV_FIXTURE_FIRST_SESSION);
	struct kv_fixture *fixture = *state;
	struct kv_batch *b;
	struct store *s;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	s = fixture->kv->store;
	b = s->ops->begin(s, nullptr, nullptr);
	kv_remove(b, record_bytes(&key));
	assert_int_equal(s->ops->commit(s, b), 0);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_settle(fixture->node);
	assert_told(fixture, "");

	pthread_mutex_lock(&fixture->kv->lock);
	client_session_give_up(fixture->kv);
	pthread_mutex_unlock(&fixture->kv->lock);
	fakenode_settle(fixture->node);

	assert_told(fixture, "a=outcome unknown ");
	kv_fixture_done(fixture, "b", "b=ok:b; ");
}

/* After its disk and its clock have gone back, a node counts the same start again. */
KV_FIXTURE_TEST(the_session_of_a_forgotten_start_is_not_taken_over)
{
	struct kv_fixture *fixture = *state;
	struct entry *forgotten;

	fixture->log.process_nonce = 1000;
	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 1);
	forgotten = fakenode_in_flight(fixture->node, 0);
	kv_fixture_close(fixture);
	fixture->log.boot--;
	fixture->log.process_nonce = 2000;
	GIVEN_OPEN(fixture);

	fakenode_commit_entry(fixture->node, forgotten);

	assert_int_equal(kv_session(fixture->kv), 0);
}
