/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a read waits until all acknowledged changes are applied here, or
 * reports that it fell back. A state that does not match the log is refused
 * with a line that says what is wrong and where. */
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kv/apply/command.h"
#include "kv/backup/backup.h"
#include "kv/status/status.h"
#include "kv/verify/verify.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/apply/apply_fixture.h"
#include "tests/unit/kv/kv_fixture.h"

/* --- Reading -------------------------------------------------------------- */

KV_FIXTURE_TEST(a_lease_answers_a_fresh_read_at_once)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_LEADER(fixture);

	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);

	assert_int_equal(a.id, 0);
	assert_told(fixture, "a=fresh ");
}

KV_FIXTURE_TEST(a_local_read_asks_nobody)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	bool lease;

	GIVEN_FOLLOWER(fixture);

	kv_fixture_barrier(fixture, &a, "a", KV_READS_LOCAL);

	assert_told(fixture, "a=fresh ");
	assert_int_equal(fakenode_ticket(fixture->node, &lease), 0);
}

KV_FIXTURE_TEST(a_follower_waits_until_the_read_index_is_applied)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	bool lease;
	uint64_t ticket;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	ticket = fakenode_ticket(fixture->node, &lease);
	assert_int_not_equal(ticket, 0);

	fakenode_answer(fixture->node, ticket, fixture->log.commit + 1, 0);
	assert_told(fixture, "");
	fakenode_commit_entry(fixture->node, entry_new(ENTRY_NOOP, "", 0));

	assert_told(fixture, "a=fresh ");
}

KV_FIXTURE_TEST(a_strict_read_does_not_take_the_lease)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	bool lease;
	uint64_t ticket;

	GIVEN_LEADER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_STRICT);
	assert_told(fixture, "");
	ticket = fakenode_ticket(fixture->node, &lease);
	assert_false(lease);

	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);

	assert_told(fixture, "a=fresh ");
}

KV_FIXTURE_TEST(a_new_leader_is_asked_at_once)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	bool lease;
	uint64_t ticket;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, 0, STATUS_NO_QUORUM);
	assert_int_equal(fakenode_ticket(fixture->node, &lease), 0);

	fakenode_role(fixture->node, 0);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);

	assert_told(fixture, "a=fresh ");
}

KV_FIXTURE_TEST(cut_off_reads_fall_back_until_a_leader_answers)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;
	struct waiter c;
	struct waiter s;
	bool lease;
	uint64_t ticket;

	GIVEN_FOLLOWER(fixture);
	fakenode_role(fixture->node, 0);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			0, STATUS_NOT_LEADER);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "a=fell back ");
	kv_fixture_barrier(fixture, &b, "b", KV_READS_FRESH);
	assert_told(fixture, "b=fell back ");
	kv_fixture_barrier(fixture, &s, "s", KV_READS_STRICT);
	assert_told(fixture, "s=no quorum ");

	ticket = fakenode_ticket(fixture->node, &lease);
	assert_int_not_equal(ticket, 0);
	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);
	kv_fixture_barrier(fixture, &c, "c", KV_READS_FRESH);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);

	assert_told(fixture, "c=fresh ");
}

/* barrier.h, B4: the node's state may be older than data that it has served. */
KV_FIXTURE_TEST(a_repaired_node_does_not_fall_back_to_local_reads)
{
	struct kv_fixture *fixture = *state;
	struct waiter w[5];
	bool lease;
	uint64_t ticket;

	fixture->log.repairs = true;
	GIVEN_FOLLOWER(fixture);
	fakenode_role(fixture->node, 0);
	kv_fixture_barrier(fixture, &w[0], "a", KV_READS_FRESH);
	kv_fixture_barrier(fixture, &w[1], "l", KV_READS_LOCAL);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			0, STATUS_NOT_LEADER);
	assert_told(fixture, "");
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "a=no quorum l=no quorum ");
	kv_fixture_barrier(fixture, &w[2], "b", KV_READS_FRESH);
	assert_told(fixture, "b=no quorum ");

	fakenode_role(fixture->node, FAKENODE_OTHER);
	ticket =
		fakenode_ticket(fixture->node, &lease); /* an earlier request */
	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);
	kv_fixture_barrier(fixture, &w[3], "c", KV_READS_LOCAL);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);
	assert_told(fixture, "c=fresh ");
	fakenode_role(fixture->node, 0);
	kv_fixture_barrier(fixture, &w[4], "d", KV_READS_LOCAL);
	assert_told(fixture, "d=fresh ");
}

static void answer_all_tickets(struct kv_fixture *fixture)
{
	bool lease;
	uint64_t ticket;

	while ((ticket = fakenode_ticket(fixture->node, &lease)) != 0) {
		fakenode_answer(fixture->node, ticket, fixture->log.commit, 0);
	}
}

/* Once the status shows a leader, no read may return older data. */
KV_FIXTURE_TEST(reads_wait_again_once_a_leader_is_heard)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	fakenode_role(fixture->node, 0);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			0, STATUS_NOT_LEADER);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "a=fell back ");

	fakenode_role(fixture->node, FAKENODE_OTHER);
	kv_fixture_barrier(fixture, &b, "b", KV_READS_FRESH);
	assert_told(fixture, "");
	answer_all_tickets(fixture);

	assert_told(fixture, "b=fresh ");
}

/* Its role does not change, and no tick comes before the read. */
KV_FIXTURE_TEST(reads_wait_again_once_the_same_leader_is_heard)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "a=fell back ");
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			0, STATUS_NOT_LEADER);

	fakenode_led(fixture->node);
	kv_fixture_barrier(fixture, &b, "b", KV_READS_FRESH);
	assert_told(fixture, "");
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS / 2);
	answer_all_tickets(fixture);

	assert_told(fixture, "b=fresh ");
}

/* Reads must not return long replaced data while the status shows a quorum. */
KV_FIXTURE_TEST(a_node_that_catches_up_serves_no_stale_read)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;
	bool lease;
	uint64_t ticket;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, fixture->log.commit + 1, 0);
	for (int i = 0; i < KV_FIXTURE_TIMEOUT / 500; i++) {
		assert_told(fixture, "");
		fakenode_sleep(fixture->node, 500);
		fakenode_led(fixture->node);
	}
	assert_told(fixture, "a=no quorum ");

	kv_fixture_barrier(fixture, &b, "b", KV_READS_FRESH);
	ticket = fakenode_ticket(fixture->node, &lease);
	fakenode_answer(fixture->node, ticket, fixture->log.commit + 1, 0);
	assert_told(fixture, "");
	fakenode_commit_entry(fixture->node, entry_new(ENTRY_NOOP, "", 0));

	assert_told(fixture, "b=fresh ");
}

/* There is one read more than are allowed to wait. */
KV_FIXTURE_TEST(too_many_reads_are_refused_and_show_nothing_old)
{
	struct kv_fixture *fixture = *state;
	struct waiter *many = calloc(LIMIT_PROPOSALS, sizeof *many);
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	for (size_t i = 0; i < LIMIT_PROPOSALS; i++) {
		kv_fixture_barrier(fixture, &many[i], "", KV_READS_FRESH);
	}
	assert_told(fixture, "");
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);

	assert_told(fixture, "a=too much in flight ");
	kv_fixture_close(fixture);
	free(many);
}

/* After SIGSTOP or a suspend, the node first reads what waits in its
 * sockets. */
KV_FIXTURE_TEST(a_process_pause_does_not_cut_the_node_off)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter s;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	kv_fixture_barrier(fixture, &s, "s", KV_READS_STRICT);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS / 2);
	fakenode_stop_for(fixture->node, (uint64_t)3600 * 1000);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS - 1);
	assert_told(fixture, "");

	answer_all_tickets(fixture);

	assert_told(fixture, "a=fresh s=fresh ");
}

/* With --timeout 1, 0.5 or 0.3, reads must not return old content after these
 * pauses. One of them is the longest delay that does not count as a pause. */
KV_FIXTURE_TEST(a_short_timeout_makes_no_pause_a_lost_leader)
{
	static const struct {
		uint32_t timeout_ms;
		uint64_t pause_ms;
	} cases[] = {{1000, 550}, {500, 260}, {300, 160}};
	struct kv_fixture *fixture = *state;
	struct waiter a;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		barriers_init(&fixture->kv->barriers, cases[i].timeout_ms);
		fakenode_led(fixture->node);
		fakenode_tick(fixture->node);
		kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
		fakenode_stop_for(fixture->node, cases[i].pause_ms);
		assert_told(fixture, "");
		fakenode_answer(fixture->node,
				fakenode_ticket(fixture->node, &lease),
				fixture->log.commit, 0);
		assert_told(fixture, "a=fresh ");
	}
}

/* The leader was already late before the pause. */
KV_FIXTURE_TEST(with_a_short_timeout_a_short_pause_counts_as_one)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	barriers_init(&fixture->kv->barriers, 1000);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	fakenode_sleep(fixture->node, LIMIT_ELECTION_MS / 3);
	fakenode_stop_for(fixture->node, LIMIT_ELECTION_MS * 3 / 4);
	assert_told(fixture, "");

	fakenode_sleep(fixture->node, LIMIT_ELECTION_MS);
	assert_told(fixture, "a=fell back ");
}

/* open(2) is a look-up, which waits for a barrier, and then a proposal. */
KV_FIXTURE_TEST(a_barrier_and_a_proposal_share_one_timeout)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;
	struct waiter b;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	(void)fakenode_ticket(fixture->node, &lease);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS / 2);
	fakenode_route(fixture->node, false); /* only now the loss is noticed */
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS / 2);
	assert_told(fixture, "a=fell back ");

	kv_fixture_propose(fixture, &b, "b");
	fakenode_sleep(fixture->node,
		       KV_FIXTURE_TIMEOUT - LIMIT_BARRIER_MS - 1);
	assert_told(fixture, "");
	fakenode_sleep(fixture->node, 1);

	assert_told(fixture, "b=timed out before it was proposed ");
}

KV_FIXTURE_TEST(the_status_names_the_lack_of_a_quorum)
{
	struct kv_fixture *fixture = *state;
	struct kv_status *status = malloc(sizeof *status);

	GIVEN_FOLLOWER(fixture);
	kv_status(fixture->kv, status);
	assert_true(status->quorum);
	assert_string_equal(kv_status_role_text(status), "follower");
	assert_int_equal(status->applied, 2);

	fakenode_role(fixture->node, 0);
	kv_status(fixture->kv, status);

	assert_false(status->quorum);
	assert_non_null(strstr(status->why, "quorum"));
	free(status);
}

/* Its leader was heard a moment ago, but not since a read began to wait. */
KV_FIXTURE_TEST(a_cut_off_node_reports_no_quorum)
{
	struct kv_fixture *fixture = *state;
	struct kv_status *status = malloc(sizeof *status);
	struct waiter a;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_STRICT);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "a=no quorum ");

	kv_status(fixture->kv, status);
	assert_true(status->cut_off);
	assert_false(status->quorum);
	assert_string_equal(status->why,
			    "no quorum: no leader with a majority answers");

	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			fixture->log.commit, 0);
	kv_status(fixture->kv, status);
	assert_true(status->quorum);
	free(status);
}

KV_FIXTURE_TEST(while_founding_nobody_leads)
{
	struct kv_fixture *fixture = *state;
	struct kv_status *status = malloc(sizeof *status);

	GIVEN_FOLLOWER(fixture);
	fakenode_founding(fixture->node);

	kv_status(fixture->kv, status);

	assert_string_equal(status->leader, "");
	assert_false(kv_status_is_leader(status, &status->node.members[0]) ||
		     kv_status_is_leader(status, &status->node.members[1]));
	assert_true(kv_status_is_self(status, &status->node.members[0]));
	assert_false(kv_status_is_self(status, &status->node.members[1]));
	free(status);
}

/* --- Recovery ------------------------------------------------------------- */

static void GIVEN_HISTORY(struct kv_fixture *fixture)
{
	struct waiter a;
	struct waiter b;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_propose(fixture, &b, "b");
	fakenode_settle(fixture->node);
	assert_told(fixture, "a=ok:a; b=ok:a;b; ");
}

/* Another node may have started at the same path meanwhile. */
KV_FIXTURE_TEST(a_new_directory_at_the_same_path_is_left_alone)
{
	struct kv_fixture *fixture = *state;
	char moved[sizeof fixture->directory + 8];
	char command[sizeof moved * 3];

	GIVEN_HISTORY(fixture);
	snprintf(moved, sizeof moved, "%s.moved", fixture->directory);
	assert_int_equal(rename(fixture->directory, moved), 0);
	assert_int_equal(mkdir(fixture->directory, 0700), 0);

	kv_fixture_close(fixture);

	assert_int_equal(rmdir(fixture->directory), 0); /* still empty */
	snprintf(command, sizeof command, "mv '%s' '%s'", moved,
		 fixture->directory);
	assert_int_equal(system(command), 0);
	GIVEN_OPEN(fixture);
	assert_log(fixture, "a;b;");
}

static void mark_the_end(void *context)
{
	struct kv_fixture *fixture = context;

	pthread_mutex_lock(&fixture->lock);
	buffer_printf(&fixture->told, "| ");
	pthread_mutex_unlock(&fixture->lock);
}

/* A stopping node finishes its saves, which can take long on a slow disk. */
KV_FIXTURE_TEST(callers_are_answered_before_the_node_has_stopped)
{
	struct kv_fixture *fixture = *state;
	struct waiter a, b;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	kv_fixture_barrier(fixture, &b, "b", KV_READS_STRICT);
	fakenode_on_stop(fixture->node, mark_the_end, fixture);

	kv_fixture_close(fixture);

	assert_told(fixture, "a=outcome unknown b=session ended | ");
}

KV_FIXTURE_TEST(a_restart_keeps_everything)
{
	struct kv_fixture *fixture = *state;
	struct waiter c;

	GIVEN_HISTORY(fixture);
	kv_fixture_close(fixture);

	GIVEN_FOLLOWER(fixture);
	assert_log(fixture, "a;b;");
	kv_fixture_propose(fixture, &c, "c");
	fakenode_settle(fixture->node);

	assert_told(fixture, "c=ok:a;b;c; ");
}

KV_FIXTURE_TEST(what_was_not_flushed_comes_back_from_the_log)
{
	struct kv_fixture *fixture = *state;
	struct memdisk *forgetful = memdisk_new();

	GIVEN_OPEN(fixture);
	kv_fixture_close(fixture);
	for (int i = 0; i < 3000; i++) {
		struct entry *e = command_init_root(bytes_of_text("root"));

		fakelog_append(&fixture->log, e);
	}

	GIVEN_OPEN(fixture);

	assert_log(fixture, "root;");
	assert_int_equal(fixture->kv->applied, 3000);
	memdisk_free(forgetful);
}

static void assert_refused(struct kv_fixture *fixture, const char *word)
{
	struct buffer problem = {};

	assert_int_equal(kv_fixture_open(fixture, &problem), STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), word));
	assert_non_null(strstr(buffer_text(&problem), fixture->directory));
	fixture->kv = nullptr;
	buffer_deinit(&problem);
}

KV_FIXTURE_TEST(a_database_that_lost_its_tail_is_refused)
{
	struct kv_fixture *fixture = *state;

	GIVEN_HISTORY(fixture);
	kv_fixture_close(fixture);
	memdisk_free(fixture->disk);
	fixture->disk = memdisk_new();

	assert_refused(fixture, "lost its tail");
}

KV_FIXTURE_TEST(a_database_ahead_of_the_log_is_refused)
{
	struct kv_fixture *fixture = *state;

	GIVEN_HISTORY(fixture);
	kv_fixture_close(fixture);
	fakelog_deinit(&fixture->log);

	assert_refused(fixture, "the log lost its tail");
}

KV_FIXTURE_TEST(a_log_that_begins_too_late_is_refused)
{
	struct kv_fixture *fixture = *state;

	GIVEN_HISTORY(fixture);
	kv_fixture_close(fixture);
	fixture->log.base += 100;
	fixture->log.commit += 100;

	assert_refused(fixture, "begins after");
}

KV_FIXTURE_TEST(a_missing_or_damaged_marker_is_refused)
{
	struct kv_fixture *fixture = *state;
	char path[96];

	GIVEN_HISTORY(fixture);
	kv_fixture_close(fixture);
	snprintf(path, sizeof path, "%s/state", fixture->directory);
	assert_int_equal(truncate(path, 10), 0);
	assert_refused(fixture, "damaged");
	assert_int_equal(unlink(path), 0);

	assert_refused(fixture, "missing");
}

static void on_refused(void *context, int status, const char *)
{
	*(int *)context = status;
}

static void request_while_closing(void *context)
{
	struct kv_fixture *fixture = context;
	struct waiter a, b;
	int status = 0;

	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_barrier(fixture, &b, "b", KV_READS_STRICT);
	kv_backup_stream(fixture->kv, nullptr, on_refused, &status);
	assert_int_equal(status, STATUS_ENDED);
}

KV_FIXTURE_TEST(a_node_that_closes_refuses_requests_at_once)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	fakenode_on_stop(fixture->node, request_while_closing, fixture);
	kv_fixture_close(fixture);

	assert_told(fixture, "a=session ended b=session ended ");
}

static sem_t check_has_begun, check_may_end;

static int check_slowly(struct kv_reader *, struct buffer *)
{
	sem_post(&check_has_begun);
	sem_wait(&check_may_end);
	return 0;
}

KV_FIXTURE_TEST(a_canceled_verification_has_a_result_at_once)
{
	struct kv_fixture *fixture = *state;
	enum scan_outcome outcome;

	sem_init(&check_has_begun, 0, 0);
	sem_init(&check_may_end, 0, 0);
	fixture->machine.check = check_slowly;
	GIVEN_FOLLOWER(fixture);
	fakenode_commit_entry(fixture->node, members_at(LEVEL_NEWEST));
	fakenode_commit_entry(fixture->node, command_verify(true));
	sem_wait(&check_has_begun);

	kv_verify_cancel(fixture->kv);

	pthread_mutex_lock(&fixture->kv->lock);
	outcome = fixture->kv->verifier.round.members[0].result.outcome;
	pthread_mutex_unlock(&fixture->kv->lock);
	sem_post(&check_may_end);
	assert_int_equal(outcome, SCAN_CANCELED);
}

static void count_wake(void *count)
{
	++*(int *)count;
}

KV_FIXTURE_TEST(those_who_wait_for_a_verification_are_woken_once)
{
	struct kv_fixture *fixture = *state;
	int count = 0;
	struct kv_verify_waiter a = {.wake = count_wake, .context = &count};
	struct kv_verify_waiter b = a;

	GIVEN_FOLLOWER(fixture);
	kv_verify_wait(fixture->kv, &a);
	kv_verify_wait(fixture->kv, &b);
	kv_verify_wake_all(fixture->kv);
	assert_int_equal(count, 2);
	kv_verify_wake_all(fixture->kv);
	assert_int_equal(count, 2);
}

/* Such a read shows that the state has all that the node may have served before. */
KV_FIXTURE_TEST(a_repaired_node_reads_locally_after_a_leased_read)
{
	struct kv_fixture *fixture = *state;
	static struct waiter a, b;

	fixture->log.repairs = true;
	GIVEN_LEADER(fixture);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	assert_told(fixture, "a=fresh ");

	fakenode_lease(fixture->node, false);
	fakenode_role(fixture->node, 0);
	kv_fixture_barrier(fixture, &b, "b", KV_READS_LOCAL);

	assert_told(fixture, "b=fresh ");
}

/* --- Levels --------------------------------------------------------------- */

KV_FIXTURE_TEST(a_proposal_waits_until_the_level_is_served)
{
	struct kv_fixture *fixture = *state;
	struct waiter a;

	fixture->level = LEVEL_SERVED - 1;
	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_settle(fixture->node);
	assert_true(kv_fixture_session_usable(fixture));
	assert_told(fixture, "");

	fakenode_commit_entry(fixture->node, members_at(LEVEL_SERVED));
	fakenode_settle(fixture->node);

	assert_told(fixture, "a=ok:a; ");
}
