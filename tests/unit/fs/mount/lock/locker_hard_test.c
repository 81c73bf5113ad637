/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: on a hard mount, a lock comes back after an outage before any change of
 * its process takes effect, or else that change is refused (fs/mount/lock/locker.h,
 * LC8 to LC10). */
#include <errno.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/fs/mount/lock/locker_fixture.h"

static struct {
	uint64_t began_ms;
	int patience;
	int answer;
	struct kv_saved_result saved_result;
} change;

static bool change_has_lost(void *context)
{
	(void)context;
	return locker_process_has_lost(node.locker, 1, change.began_ms);
}

static int change_patience(void *context, bool is_proposed)
{
	(void)context;
	(void)is_proposed;
	return change.patience;
}

static void change_done(void *context, int status, struct bytes result)
{
	(void)context;
	(void)result;
	assert_int_equal(change.answer, INT_MAX);
	change.answer = status;
}

/* The process of a and b makes a directory. */
static void propose_change(bool is_inherited)
{
	struct fs_op op = {.kind = FS_OP_MKDIR,
			   .dir = FS_ROOT,
			   .name = bytes_of_text("made")};
	struct locker_change c = {.saved_result = &change.saved_result,
				  .is_inherited = is_inherited,
				  .has_lost = change_has_lost,
				  .patience = change_patience,
				  .done = change_done};

	change.began_ms = node.now_ms;
	change.patience = 0;
	change.answer = INT_MAX;
	fs_op_encode(&op, &c.operation);
	locker_propose(node.locker, &c);
}

static enum fs_op_kind proposed_kind(void)
{
	struct fs_op op;

	assert_true(node.done != NULL);
	assert_int_equal(fs_op_decode(buffer_bytes(&node.operation), &op), 0);
	return op.kind;
}

/* A lock comes back only on a file that has a name. */
static void GIVEN_A_HOLDS_ON_A_HARD_MOUNT(void)
{
	node.fixture.level = FS_LEVEL_HARD_MOUNTS;
	for (char name[] = "a"; node.fixture.result.attr.ino != INO;
	     name[0]++) {
		assert_true(name[0] < 'z');
		assert_int_equal(
			fixture_create(&node.fixture, FS_ROOT, name, 0), 0);
	}
	fixture_open_session(&node.fixture, node.session, 2);
	locker_set_hard(node.locker, true);
	GIVEN_A_HOLDS();
}

static void begin_outage(void)
{
	node.is_cut_off = true;
	lose_session();
	if (node.done != NULL) {
		answer_proposal(STATUS_SESSION_ENDED);
	}
	pass(60000);
}

static void end_outage(void)
{
	fixture_open_session(&node.fixture, node.session, 2);
	node.is_cut_off = false;
	pass(20);
}

static void commit_reclaim(void)
{
	assert_int_equal(proposed_kind(), FS_OP_RECLAIM);
	commit();
	pass(20);
}

/* The process `pid` has that number as its owner and its handle, too. The flags are
 * those that the mount gives to a lock on SQLite's NAME-shm. */
static void set_bytes(struct call *c, uint32_t pid, enum fs_lock_type type,
		      uint64_t first, uint64_t last)
{
	c->answer = UNANSWERED;
	c->call = (struct locker_call){.ino = INO,
				       .lock = {.type = type,
						.first = first,
						.last = last,
						.owner = pid,
						.handle = pid,
						.pid = pid},
				       .done = on_answer};
	if (first == FS_LOCK_NODE_BYTE) {
		c->call.lock.flags = FS_LOCK_ONE_NODE;
	} else if (first < FS_LOCK_NODE_BYTE && last >= FS_LOCK_LOCAL_FIRST) {
		c->call.lock.flags = FS_LOCK_LOCAL_RANGE;
	}
	locker_set(node.locker, &c->call);
}

static void GIVEN_NODE_LOCK(uint32_t pid)
{
	set_bytes(&a, pid, FS_SHARED, FS_LOCK_NODE_BYTE, FS_LOCK_NODE_BYTE);
	commit();
	assert_int_equal(a.answer, 0);
}

static void a_dormant_local_lock_is_not_granted_again(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	GIVEN_NODE_LOCK(1);
	GIVEN_NODE_LOCK(2);
	set_bytes(&b, 2, FS_EXCLUSIVE, 120, 120);
	assert_true(b.call.is_local);
	begin_outage();
	set_bytes(&a, 1, FS_EXCLUSIVE, 120, 120);
	end_outage();
	commit_reclaim(); /* of process 1 */
	assert_int_equal(a.answer, UNANSWERED);
	commit_reclaim();
	assert_int_equal(a.answer, EAGAIN);
}

static void a_lock_comes_back_before_the_change_that_waits(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	propose_change(false);
	begin_outage();
	end_outage();
	assert_int_equal(node.first_kept, 10);
	commit_reclaim();
	assert_int_equal(locker_fence(node.locker, INO, 1), 11);
	assert_int_equal(node.first_kept, 11);
	assert_int_equal(proposed_kind(), FS_OP_MKDIR);
	commit();
	assert_int_equal(change.answer, 0);
	assert_int_equal(other_node(FS_EXCLUSIVE), EAGAIN);
}

static void a_reclaim_is_repeated_after_another_outage(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	begin_outage();
	end_outage();
	begin_outage();
	end_outage();
	commit_reclaim();
	assert_int_equal(locker_fence(node.locker, INO, 1), 12);
	assert_int_equal(other_node(FS_EXCLUSIVE), EAGAIN);
}

static void closing_a_lost_lock_frees_only_later_changes(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	propose_change(false);
	begin_outage();
	assert_int_equal(other_node(FS_EXCLUSIVE), 0);
	locker_release(node.locker, INO, 1);
	end_outage();
	commit_reclaim();
	assert_int_equal(change.answer, STATUS_IO);
	assert_int_equal(proposed_kind(), FS_OP_RELEASE);
	assert_false(locker_process_has_lost(node.locker, 1, node.now_ms));
	commit();
	assert_false(locker_has_losses(node.locker));
}

static void
a_change_that_overtakes_the_release_of_a_lost_lock_lands(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	begin_outage();
	assert_int_equal(other_node(FS_EXCLUSIVE), 0);
	end_outage();
	commit_reclaim();
	(void)locker_closing(node.locker, INO, 1, 1);
	pass(1);
	propose_change(false);
	pass(1);
	locker_release(node.locker, INO, 1);
	pass(20);
	assert_int_equal(proposed_kind(), FS_OP_MKDIR);
}

static void a_daemon_that_has_left_reclaims_nothing(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	begin_outage();
	takeover_state_freeze(node.takeover_state);
	end_outage();
	assert_true(node.done == NULL);
}

static void a_daemon_that_has_left_unlocks_nothing(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	takeover_state_freeze(node.takeover_state);
	set(&a, FS_UNLOCKED, false);
	assert_true(node.done == NULL);
}

static void an_unlock_in_an_outage_follows_the_reclaim(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	set(&a, FS_UNLOCKED, false);
	begin_outage();
	assert_int_equal(a.answer, 0);
	end_outage();
	commit_reclaim();
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void a_lock_that_was_soft_for_a_moment_stays_lost(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	begin_outage();
	locker_set_hard(node.locker, false);
	assert_int_equal(node.first_kept, 0);
	locker_set_hard(node.locker, true);
	end_outage();
	assert_true(node.done == NULL);
	assert_true(locker_has_lost(node.locker, INO, 1));
}

static void a_lock_that_is_given_up_is_freed_and_stays_lost(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	locker_lose(node.locker, INO);
	commit();
	assert_int_equal(other_node(FS_EXCLUSIVE), 0);
	propose_change(false);
	assert_int_equal(change.answer, STATUS_IO);
}

static void a_change_fails_when_its_patience_ends(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	propose_change(false);
	change.patience = STATUS_TIMED_OUT;
	pass(20);
	assert_int_equal(change.answer, STATUS_UNKNOWN);
	begin_outage();
	propose_change(false);
	pass(60000);
	assert_int_equal(change.answer, INT_MAX);
	change.patience = STATUS_INTERRUPTED;
	pass(20);
	assert_int_equal(change.answer, STATUS_INTERRUPTED);
}

static void the_next_daemon_reclaims_a_dormant_lock(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	begin_outage();
	take_over();
	end_outage();
	commit_reclaim();
	assert_int_equal(locker_fence(node.locker, INO, 1), 11);
}

/* A second reclaim from the first session would find nothing, and succeed. */
static void a_crash_during_a_reclaim_loses_the_lock(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	begin_outage();
	end_outage();
	apply_proposal();
	take_over();
	assert_true(locker_has_lost(node.locker, INO, 1));
	commit();
	assert_int_equal(other_node(FS_EXCLUSIVE), 0);
}

static void
an_inherited_change_is_repeated_only_if_it_had_no_effect(void **state)
{
	(void)state;
	GIVEN_A_HOLDS_ON_A_HARD_MOUNT();
	change.saved_result.number = KV_APPLIED;
	propose_change(true);
	assert_int_equal(change.answer, 0);
	change.saved_result.number = KV_UNKNOWN;
	propose_change(true);
	assert_int_equal(change.answer, STATUS_UNKNOWN);
	assert_true(node.done == NULL);
	change.saved_result.number = KV_NOT_APPLIED;
	propose_change(true);
	commit();
	assert_int_equal(change.answer, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_dormant_local_lock_is_not_granted_again),
		TEST(a_lock_comes_back_before_the_change_that_waits),
		TEST(a_reclaim_is_repeated_after_another_outage),
		TEST(closing_a_lost_lock_frees_only_later_changes),
		TEST(a_change_that_overtakes_the_release_of_a_lost_lock_lands),
		TEST(a_daemon_that_has_left_reclaims_nothing),
		TEST(a_daemon_that_has_left_unlocks_nothing),
		TEST(an_unlock_in_an_outage_follows_the_reclaim),
		TEST(a_lock_that_was_soft_for_a_moment_stays_lost),
		TEST(a_lock_that_is_given_up_is_freed_and_stays_lost),
		TEST(a_change_fails_when_its_patience_ends),
		TEST(the_next_daemon_reclaims_a_dormant_lock),
		TEST(a_crash_during_a_reclaim_loses_the_lock),
		TEST(an_inherited_change_is_repeated_only_if_it_had_no_effect),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
