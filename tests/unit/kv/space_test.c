/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a full disk neither stops the node nor loses data. Applying and
 * flushing are retried until there is free space. Meanwhile operations that add
 * data are refused, and those that free space work. A leader with a full disk
 * transfers its leadership to a voter with free space. */
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kv/apply/command.h"
#include "kv/space.h"
#include "kv/status/status.h"
#include "tests/lib/fakes/test_machine.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/other_node_fixture.h"

/* Entry 1 opens this node's session and entry 2 creates the root. These
 * follow. */
enum { OTHER_SESSION = 3, THIRD_SESSION = 4, FOURTH_SESSION = 5 };

/* --- Refusing ------------------------------------------------------------- */

static void WHEN_LEADER_SAYS(struct kv_fixture *fixture, struct heard heard)
{
	struct buffer reply = {};

	heard.session = KV_FIXTURE_FIRST_SESSION;
	fakenode_sleep(fixture->node,
		       KV_FIXTURE_SESSION / 5); /* it asks again */
	heard.sent_ms = clock_ms();
	heard_encode(&heard, &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));
	buffer_deinit(&reply);
}

static void WHEN_LEADER_SAYS_FULL(struct kv_fixture *fixture, bool full)
{
	WHEN_LEADER_SAYS(fixture, (struct heard){.full = full});
}

KV_FIXTURE_TEST(growth_is_refused_while_the_leader_reports_full)
{
	struct kv_fixture *fixture = *state;
	struct waiter a, b, c;
	struct kv_status *status = calloc(1, sizeof *status);

	GIVEN_FOLLOWER(fixture);
	WHEN_LEADER_SAYS_FULL(fixture, true);
	kv_fixture_propose(fixture, &a, "a");
	assert_told(fixture, "a=no space left on the data disk ");
	kv_status(fixture->kv, status);
	assert_true(status->full);
	assert_false(status->disk_low);
	kv_fixture_propose(fixture, &b, "free");
	fakenode_settle(fixture->node);
	assert_told(fixture, "free=ok:free; ");

	WHEN_LEADER_SAYS_FULL(fixture, false);
	kv_fixture_propose(fixture, &c, "c");
	fakenode_settle(fixture->node);
	assert_told(fixture, "c=ok:free;c; ");
	free(status);
}

KV_FIXTURE_TEST(a_follower_tells_at_once_that_its_disk_is_low)
{
	struct kv_fixture *fixture = *state;
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	GIVEN_FOLLOWER(fixture);
	fakenode_sleep(fixture->node, 100);
	(void)fakenode_sent(fixture->node, &to);
	fakenode_low(fixture->node, true);
	fakenode_sleep(fixture->node, 100);

	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	assert_int_equal(kind, PEER_ALIVE);
	assert_true(alive.low);
}

static bool refuses(struct kv_fixture *fixture, const char *operation)
{
	uint64_t paced_bytes;

	return kv_space_refuses(fixture->kv, bytes_of_text(operation),
				&paced_bytes);
}

/* Scripts wait for the status before they write again. */
KV_FIXTURE_TEST(the_status_shows_free_space_only_when_writes_work)
{
	struct kv_fixture *fixture = *state;
	struct kv_status *status = calloc(1, sizeof *status);

	GIVEN_FOLLOWER(fixture);
	fakenode_low(fixture->node, true);
	fakenode_sleep(fixture->node, 100);
	fakenode_low(fixture->node, false);
	kv_status(fixture->kv, status);
	assert_true(refuses(fixture, "a"));
	assert_true(status->disk_low);

	fakenode_sleep(fixture->node, 100);
	kv_status(fixture->kv, status);
	assert_false(refuses(fixture, "a"));
	assert_false(status->disk_low);
	free(status);
}

/* An older leader never reports a margin. */
KV_FIXTURE_TEST(overwrites_go_on_while_the_leader_reports_a_margin)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	WHEN_LEADER_SAYS(fixture,
			 (struct heard){.full = true, .has_margin = true});
	assert_true(refuses(fixture, "a"));
	assert_false(refuses(fixture, "overwrite"));

	WHEN_LEADER_SAYS_FULL(fixture, true);
	assert_true(refuses(fixture, "overwrite"));
}

KV_FIXTURE_TEST(overwrites_go_on_until_the_own_margin_is_gone)
{
	struct kv_fixture *fixture = *state;
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	GIVEN_FOLLOWER(fixture);
	fakenode_low(fixture->node, true);
	for (int has_margin = 1; has_margin >= 0; has_margin--) {
		(void)fakenode_sent(fixture->node, &to);
		fakenode_margin(fixture->node, has_margin);
		fakenode_sleep(fixture->node, 100);

		assert_true(refuses(fixture, "a"));
		assert_int_equal(refuses(fixture, "overwrite"), !has_margin);
		assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to),
					     &kind, &alive, &heard),
				 0);
		assert_int_equal(alive.has_margin, has_margin);
	}
}

static void count_answer(void *context, int status, struct bytes)
{
	atomic_uint *counts = context;

	counts[status == 0 ? 0 : status == STATUS_NO_SPACE ? 1 : 2]++;
}

/* Each costs a block, so the credit of a tick is enough for 50. */
KV_FIXTURE_TEST(a_burst_of_overwrites_is_paced_and_ends_with_the_margin)
{
	struct kv_fixture *fixture = *state;
	atomic_uint counts[3] = {}; /* applied, refused, others */

	GIVEN_FOLLOWER(fixture);
	fakenode_low(fixture->node, true);
	fakenode_margin(fixture->node, true);
	fakenode_sleep(fixture->node, 100);
	for (int i = 0; i < 300; i++) {
		(void)kv_propose(fixture->kv, bytes_of_text("over"),
				 clock_ms() + 5000, count_answer, counts);
	}
	fakenode_settle(fixture->node);
	assert_int_equal(counts[0], 50);
	fakenode_sleep(fixture->node, 100);
	fakenode_settle(fixture->node);
	assert_int_equal(counts[0], 100);

	fakenode_margin(fixture->node, false);
	fakenode_sleep(fixture->node, 100);
	fakenode_settle(fixture->node);
	assert_int_equal(counts[0], 100);
	assert_int_equal(counts[1], 200);
}

static uint64_t GIVEN_SESSION(struct kv_fixture *fixture, raft_id id,
			      uint64_t boot)
{
	struct session_owner owner = {id, boot, 1};

	fakenode_commit_entry(fixture->node, command_open(&owner, 0));
	return fixture->log.commit;
}

/* This node leads three voters. Each of the other two has a session. */
static void GIVEN_LEADER_OF_THREE(struct kv_fixture *fixture)
{
	fixture->machine = test_machine_new(nullptr);
	GIVEN_LEADER(fixture);
	fakenode_voters(fixture->node, 3);
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("free")));
	assert_int_equal(GIVEN_SESSION(fixture, FAKENODE_OTHER, 1),
			 OTHER_SESSION);
	assert_int_equal(GIVEN_SESSION(fixture, FAKENODE_THIRD, 1),
			 THIRD_SESSION);
}

static void WHEN_VOTER_SENDS(struct kv_fixture *fixture, struct alive a)
{
	raft_id id = a.session == THIRD_SESSION	   ? FAKENODE_THIRD
		     : a.session == FOURTH_SESSION ? FAKENODE_FOURTH
						   : FAKENODE_OTHER;
	struct buffer message = {};

	a.sent_ms = clock_ms();
	alive_encode(&a, &message);
	fakenode_message(fixture->node, id, buffer_bytes(&message));
	buffer_deinit(&message);
}

static void WHEN_VOTER_SAYS(struct kv_fixture *fixture, uint64_t session,
			    uint64_t applied, bool low)
{
	WHEN_VOTER_SENDS(fixture, (struct alive){.session = session,
						 .applied = applied,
						 .low = low});
}

/* The margin that one voter has reported may be gone once it has caught up. */
KV_FIXTURE_TEST(overwrites_need_a_margin_on_every_voter)
{
	struct kv_fixture *fixture = *state;
	struct alive other = {
		.session = OTHER_SESSION, .low = true, .has_margin = true};
	struct alive third = {
		.session = THIRD_SESSION, .low = true, .has_margin = true};
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	GIVEN_LEADER_OF_THREE(fixture);
	WHEN_VOTER_SENDS(fixture, other);
	WHEN_VOTER_SENDS(fixture, third);
	assert_true(refuses(fixture, "a"));
	assert_false(refuses(fixture, "overwrite"));
	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	assert_true(heard.full && heard.has_margin);

	third.has_margin = false;
	WHEN_VOTER_SENDS(fixture, third);
	assert_true(refuses(fixture, "overwrite"));
}

KV_FIXTURE_TEST(a_margin_comes_back_while_a_voter_is_away)
{
	struct kv_fixture *fixture = *state;
	struct alive other = {.session = OTHER_SESSION, .low = true};

	GIVEN_LEADER_OF_THREE(fixture);
	fakenode_low(fixture->node, true);
	fakenode_margin(fixture->node, true);
	WHEN_VOTER_SENDS(fixture, other);
	fakenode_sleep(fixture->node, 100);
	assert_true(refuses(fixture, "overwrite"));

	other.has_margin = true;
	WHEN_VOTER_SENDS(fixture, other);
	fakenode_sleep(fixture->node, 100);
	assert_true(refuses(fixture, "a"));
	assert_false(refuses(fixture, "overwrite"));
}

static bool is_full(struct kv_fixture *fixture)
{
	struct kv_status *status = calloc(1, sizeof *status);
	bool full;

	kv_status(fixture->kv, status);
	full = status->full;
	free(status);
	return full;
}

KV_FIXTURE_TEST(a_new_leader_of_a_full_cluster_waits_for_reports)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	WHEN_LEADER_SAYS_FULL(fixture, true);
	fakenode_role(fixture->node, FAKENODE_SELF);
	fakenode_sleep(fixture->node, 100);
	assert_true(is_full(fixture));

	/* The third voter is away, so each write needs the one that is full. */
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 4, true);
	fakenode_sleep(fixture->node, 1500);
	assert_true(is_full(fixture));

	WHEN_VOTER_SAYS(fixture, THIRD_SESSION, 4, false);
	assert_false(is_full(fixture));
}

KV_FIXTURE_TEST(a_leader_low_on_space_hands_over_to_a_voter_with_space)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_LEADER_OF_THREE(fixture);
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, false);
	WHEN_VOTER_SAYS(fixture, THIRD_SESSION, 9, false);
	fakenode_sleep(fixture->node, 100);
	assert_int_equal(fakenode_handed_over(fixture->node), 0);

	fakenode_low(fixture->node, true);
	fakenode_sleep(fixture->node, 100);
	assert_int_equal(fakenode_handed_over(fixture->node), FAKENODE_THIRD);
	assert_false(is_full(fixture));
	fakenode_role(fixture->node, FAKENODE_THIRD);
	fakenode_sleep(fixture->node, 2000);

	assert_int_equal(fakenode_handed_over(fixture->node), 0);
	assert_false(is_full(fixture));
	kv_fixture_propose(fixture, &a, "a"); /* a local proposal */
	assert_told(fixture, "a=no space left on the data disk ");
}

/* The leader retries the transfer at intervals. After some time it refuses to
 * add data to its disk. */
KV_FIXTURE_TEST(growth_is_refused_if_no_voter_takes_over_in_time)
{
	struct kv_fixture *fixture = *state;
	unsigned tries = 0;

	GIVEN_LEADER_OF_THREE(fixture);
	fakenode_low(fixture->node, true);
	for (unsigned ms = 0; ms < 4900; ms += 100) {
		WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, false);
		fakenode_sleep(fixture->node, 100);
		tries += fakenode_handed_over(fixture->node) != 0;
		assert_false(is_full(fixture));
	}
	assert_in_range(tries, 4, 5);

	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, false);
	fakenode_sleep(fixture->node, 200);
	assert_true(is_full(fixture));
	fakenode_low(fixture->node, false);
	fakenode_sleep(fixture->node, 100);
	assert_false(is_full(fixture));
}

/* Members may have been added since the election. If the leader used the old
 * count, one full disk would stop all writes. */
KV_FIXTURE_TEST(the_current_voters_decide_whether_the_cluster_is_full)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture);
	fakenode_voters(fixture->node, 5);
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, true);
	WHEN_VOTER_SAYS(fixture, THIRD_SESSION, 7, true);
	assert_false(is_full(fixture));

	fakenode_voters(fixture->node, 3);
	fakenode_sleep(fixture->node, 100);
	assert_true(is_full(fixture));

	fakenode_voters(fixture->node, 1);
	fakenode_sleep(fixture->node, 100);
	assert_false(is_full(fixture));
	fakenode_voters(fixture->node, 2);
	fakenode_sleep(fixture->node, 100);
	assert_true(is_full(fixture));
}

/* Each half of {self, other, third} and {self, other, fourth} has a majority
 * with free space. */
KV_FIXTURE_TEST(while_a_voter_is_replaced_each_half_counts)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture);
	assert_int_equal(GIVEN_SESSION(fixture, FAKENODE_FOURTH, 1),
			 FOURTH_SESSION);
	fakenode_voters(fixture->node, 4);
	fakenode_stands(fixture->node, FAKENODE_THIRD, WIRE_OUTGOING);
	fakenode_stands(fixture->node, FAKENODE_FOURTH, WIRE_INCOMING);
	WHEN_VOTER_SAYS(fixture, THIRD_SESSION, 7, true);
	WHEN_VOTER_SAYS(fixture, FOURTH_SESSION, 7, true);
	assert_false(is_full(fixture));

	WHEN_VOTER_SAYS(fixture, FOURTH_SESSION, 7, false);
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, true);
	assert_true(is_full(fixture));
}

/* Otherwise the nodes would pass the leadership around for ever. */
KV_FIXTURE_TEST(leadership_stays_if_no_voter_has_space)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture);
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, true);
	WHEN_VOTER_SAYS(fixture, THIRD_SESSION, 7, false);
	fakenode_low(fixture->node, true);
	fakenode_sleep(fixture->node, 100);
	assert_true(is_full(fixture)); /* one with free space is no majority */
	WHEN_VOTER_SAYS(fixture, THIRD_SESSION, 7, true);
	fakenode_sleep(fixture->node, 2000);

	assert_int_equal(fakenode_handed_over(fixture->node), 0);
	assert_true(is_full(fixture));
}

/* A silent voter cannot take over, whatever it reported last. */
KV_FIXTURE_TEST(a_leader_does_not_hand_over_to_a_silent_voter)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture);
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, false);
	fakenode_sleep(fixture->node, KV_FIXTURE_SESSION - 1000);
	fakenode_low(fixture->node, true);
	fakenode_sleep(fixture->node, 100);

	assert_int_equal(fakenode_handed_over(fixture->node), 0);
}

/* The session of the node's previous run has not ended yet. */
KV_FIXTURE_TEST(a_node_that_was_restarted_counts_once)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture);
	WHEN_VOTER_SAYS(fixture, OTHER_SESSION, 7, true);
	WHEN_VOTER_SAYS(fixture, GIVEN_SESSION(fixture, FAKENODE_OTHER, 2), 7,
			true);
	fakenode_sleep(fixture->node, 100);

	assert_false(is_full(fixture));
}

KV_FIXTURE_TEST(a_leader_low_on_space_refuses_growth)
{
	struct kv_fixture *fixture = *state;
	struct waiter a, b;

	fixture->machine = test_machine_new(nullptr);
	GIVEN_LEADER(fixture);
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("free")));
	fakenode_low(fixture->node, true);
	fakenode_sleep(fixture->node,
		       1100); /* it has heard of nobody with free space */
	kv_fixture_propose(fixture, &a, "a");
	assert_told(fixture, "a=no space left on the data disk ");

	fakenode_low(fixture->node, false);
	fakenode_sleep(fixture->node, 100);
	kv_fixture_propose(fixture, &b, "b");
	fakenode_settle(fixture->node);
	assert_told(fixture, "b=ok:free;b; ");
}

/* --- Waiting for free space ----------------------------------------------- */

KV_FIXTURE_TEST(a_batch_without_space_is_applied_once_there_is)
{
	struct kv_fixture *fixture = *state;
	struct waiter a, b;

	GIVEN_FOLLOWER(fixture);
	kv_watch(fixture->kv, kv_fixture_notified, fixture);
	memstore_fill(fixture->newest, 2);
	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_propose(fixture, &b, "b");
	fakenode_settle(fixture->node);

	assert_told(fixture, "(a) a=ok:a; (b) b=ok:a;b; ");
	assert_log(fixture, "a;b;");
}

KV_FIXTURE_TEST(what_fits_into_memory_is_applied_without_any_space)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	fakenode_low(fixture->node, true);
	fakenode_out_of_space(fixture->node, true);
	kv_fixture_propose(fixture, &a, "free");
	fakenode_settle(fixture->node);

	assert_told(fixture, "free=ok:free; ");
}

/* Later writes of other nodes are committed, but not applied here. */
KV_FIXTURE_TEST(a_read_that_waits_for_space_fails_and_shows_nothing_old)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct kv_status *status = calloc(1, sizeof *status);
	uint64_t ticket;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	memstore_fill(fixture->newest, UINT_MAX);
	fakenode_low(fixture->node, true);
	fakenode_commit_soon(fixture->node, entry_new(ENTRY_NOOP, "", 0));
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);
	for (int i = 1; i < KV_FIXTURE_TIMEOUT / 500; i++) {
		fakenode_sleep(fixture->node, 500);
		fakenode_led(fixture->node);
	}
	assert_told(fixture, "");
	fakenode_sleep(fixture->node, 500);

	assert_told(fixture, "a=no space left on the data disk ");
	kv_status(fixture->kv, status);
	assert_false(status->cut_off);
	assert_true(status->quorum);
	free(status);
}

/* Wait until the apply thread has taken entries from its queue. */
static void await_applying(struct kv *kv)
{
	for (bool has_taken = false; !has_taken; sched_yield()) {
		pthread_mutex_lock(&kv->lock);
		has_taken = kv->apply_thread.has_applier;
		pthread_mutex_unlock(&kv->lock);
	}
}

/* The snapshot covers the waiting entries and later ones. */
KV_FIXTURE_TEST(a_snapshot_takes_the_place_of_what_waits_for_space)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	memstore_fill(fixture->newest, UINT_MAX);
	fakenode_commit_soon(fixture->node,
			     fakenode_in_flight(fixture->node, 0));
	fakenode_commit_soon(fixture->node, entry_new(ENTRY_NOOP, "", 0));
	await_applying(fixture->kv);
	GIVEN_OTHER(&o, fixture);
	other_operation(&o, "x");
	other_load(&o);

	assert_told(fixture, "a=ok:a; ");
	assert_log(fixture, "a;x;");
	other_deinit(&o);
}

/* The disk is full, and the log has entries that the durable state lacks. */
static void GIVEN_STARTED_ON_A_FULL_DISK(struct kv_fixture *fixture)
{
	GIVEN_FOLLOWER(fixture);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	kv_fixture_close(fixture);
	fakelog_append(&fixture->log, entry_new(ENTRY_NOOP, "", 0));
	fixture->filled = UINT_MAX;
	GIVEN_OPEN(fixture);
	fixture->filled = 0;
}

/* The node must not need an operator to free space first. */
KV_FIXTURE_TEST(a_node_starts_on_a_full_disk)
{
	struct kv_fixture *fixture = *state;
	raft_index applied;
	struct waiter b;

	GIVEN_STARTED_ON_A_FULL_DISK(fixture);
	applied = atomic_load(&fixture->kv->applied);
	assert_int_equal(applied, fixture->log.commit - 1);

	memstore_fill(fixture->newest, 1);
	fakenode_deliver(fixture->node);
	assert_int_equal(atomic_load(&fixture->kv->applied), applied + 1);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);
	kv_fixture_propose(fixture, &b, "b");
	fakenode_settle(fixture->node);
	assert_told(fixture, "b=ok:a;b; ");
}

/* The node served newer data before it stopped, and reads must not go back. */
KV_FIXTURE_TEST(nothing_older_is_read_until_the_rest_is_applied)
{
	struct kv_fixture *fixture = *state;
	struct waiter w[2];

	GIVEN_STARTED_ON_A_FULL_DISK(fixture);
	kv_fixture_barrier(fixture, &w[0], "fresh", KV_READS_FRESH);
	kv_fixture_barrier(fixture, &w[1], "local", KV_READS_LOCAL);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "fresh=no quorum local=no quorum ");

	memstore_fill(fixture->newest, 0);
	fakenode_deliver(fixture->node);
	kv_fixture_barrier(fixture, &w[0], "fresh", KV_READS_FRESH);
	kv_fixture_barrier(fixture, &w[1], "local", KV_READS_LOCAL);
	assert_told(fixture, "fresh=fell back local=fresh ");
}

/* Close the node and capture stderr meanwhile. */
static void close_and_hear(struct kv_fixture *fixture, char *said, size_t size)
{
	int before = dup(STDERR_FILENO);
	int ends[2];
	ssize_t count;

	assert_int_equal(pipe(ends), 0);
	assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
	kv_fixture_close(fixture);
	assert_int_equal(dup2(before, STDERR_FILENO), STDERR_FILENO);
	close(before);
	close(ends[1]);
	count = read(ends[0], said, size - 1);
	close(ends[0]);
	said[count > 0 ? count : 0] = 0;
}

/* The log has what the state on the disk lacks. */
KV_FIXTURE_TEST(a_clean_end_on_a_full_disk_is_no_error)
{
	struct kv_fixture *fixture = *state;
	char said[1024];

	GIVEN_FOLLOWER(fixture);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	memstore_fill(fixture->newest, UINT_MAX);
	close_and_hear(fixture, said, sizeof said);
	assert_non_null(strstr(said, " warn "));
	assert_non_null(strstr(said, "cannot be made durable: no space"));
	assert_null(strstr(said, " error "));

	GIVEN_OPEN(fixture);
	assert_log(fixture, "a;");
}
