/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: whatever becomes of a proposal, the locks in the state end up as the
 * callers were told (fs/mount/lock/locker.h).
 *
 * The test is the kv below the locker, and decides the fate of each
 * proposal. */
#include <errno.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "fs/mount/lock/locker.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { INO = 7, TIMEOUT_MS = 5000, UNANSWERED = -1, OTHER_SESSION = 1 };

static struct {
	struct tree_fixture fixture;
	struct locker *locker;
	struct takeover_state *takeover_state;
	uint64_t closed; /* a handle */
	uint64_t now_ms;
	uint64_t session;
	bool is_tick_due;
	bool holds_back;
	bool is_unconfirmed;
	bool is_cut_off;     /* it has no session in use */
	uint64_t first_kept; /* kv_keep_sessions() */
	bool is_no_database; /* the calls lack fences_process */
	uint32_t lock_flags; /* of the calls */
	kv_notified on_notification;
	/* The proposal in progress. */
	struct buffer operation;
	kv_done done;
	void *context;
} node;

static struct call {
	struct locker_call call;
	int answer;
} a, b;

/* --- The kv --------------------------------------------------------------- */

uint64_t clock_ms(void)
{
	return node.now_ms;
}

uint64_t clock_wall_ns(void)
{
	return node.now_ms * 1000000;
}

uint64_t kv_propose(struct kv *kv, struct bytes operation, uint64_t deadline_ms,
		    kv_done done, void *context)
{
	(void)kv;
	(void)deadline_ms;
	assert_true(node.done == NULL); /* locker.h, LC1 */
	buffer_reset(&node.operation);
	buffer_append_bytes(&node.operation, operation);
	node.done = done;
	node.context = context;
	return 1;
}

uint64_t kv_enqueue_in(struct kv *kv, uint64_t session, struct bytes operation,
		       uint64_t deadline_ms, kv_done done, void *context,
		       struct kv_saved_result *saved_result)
{
	(void)saved_result;
	assert_int_equal(session, node.session);
	assert_true(deadline_ms == KV_NO_DEADLINE);
	return kv_propose(kv, operation, deadline_ms, done, context);
}

static void answer_proposal(int status)
{
	kv_done done = node.done;

	CHECK(done != NULL);
	node.done = NULL;
	done(node.context, status, buffer_bytes(&node.fixture.encoded_result));
}

void kv_interrupt(struct kv *kv, uint64_t number)
{
	(void)kv;
	(void)number;
	answer_proposal(STATUS_INTERRUPTED);
}

void kv_expire(struct kv *kv, uint64_t number)
{
	(void)kv;
	(void)number;
	answer_proposal(STATUS_UNKNOWN);
}

void kv_wake(struct kv *kv)
{
	(void)kv;
}

uint64_t kv_deadline(struct kv *kv, uint64_t deadline_ms)
{
	(void)kv;
	return deadline_ms;
}

uint64_t kv_session_in_use(struct kv *kv)
{
	return node.is_cut_off ? 0 : kv_session(kv);
}

void kv_keep_sessions(struct kv *kv, uint64_t first)
{
	(void)kv;
	node.first_kept = first;
}

/* The test has put the outcome to be found into `number`. */
bool kv_settle(struct kv *kv, struct kv_saved_result *saved_result)
{
	(void)kv;
	saved_result->outcome = (uint32_t)saved_result->number;
	return true;
}

struct kv_reader *kv_newest(struct kv *kv)
{
	(void)kv;
	return fixture_reader(&node.fixture);
}

uint64_t kv_session(struct kv *kv)
{
	(void)kv;
	return node.session;
}

bool kv_session_has_ended(struct kv *kv, uint64_t session)
{
	return session == 0 || session != kv_session_in_use(kv);
}

bool kv_session_is_confirmed(struct kv *kv, uint64_t session)
{
	return session == kv_session(kv) && !node.is_unconfirmed;
}

void kv_watch(struct kv *kv, kv_notified on_notification, void *context)
{
	(void)kv;
	(void)context;
	node.on_notification = on_notification;
}

void kv_unwatch(struct kv *kv, kv_notified on_notification, void *context)
{
	(void)on_notification;
	kv_watch(kv, NULL, context);
}

static void on_wake(void *context)
{
	(void)context;
	assert_false(node.is_tick_due);
	node.is_tick_due = true;
}

static bool on_holds_back(void *context, uint64_t since_ms)
{
	(void)context;
	(void)since_ms;
	return node.holds_back;
}

/* --- Steps ---------------------------------------------------------------- */

static void tell_watcher(void)
{
	node.on_notification(node.locker, 0,
			     bytes_of("", 0)); /* as after a snapshot */
}

static void apply_proposal(void)
{
	assert_true(node.done != NULL);
	node.fixture.session = node.session;
	(void)fixture_apply_bytes(&node.fixture, buffer_bytes(&node.operation));
	tell_watcher();
}

static void commit(void)
{
	apply_proposal();
	answer_proposal(0);
}

static void pass(uint64_t ms)
{
	node.now_ms += ms;
	if (node.is_tick_due) {
		node.is_tick_due = false;
		locker_tick(node.locker);
	}
}

static void lose_session(void)
{
	fixture_end_session(&node.fixture, node.session++);
	tell_watcher();
}

static int other_node(enum fs_lock_type type)
{
	struct fs_lock lock = {.type = type, .ticket = node.fixture.index};
	struct fs_op op = {.kind = FS_OP_LOCK, .ino = INO};
	struct buffer data = {0};
	int error;

	fs_lock_encode(&lock, &data);
	op.data = buffer_bytes(&data);
	node.fixture.session = OTHER_SESSION;
	error = fixture_apply(&node.fixture, &op);
	buffer_deinit(&data);
	tell_watcher();
	return error;
}

static void on_answer(struct locker_call *call)
{
	struct call *c = CONTAINER_OF(call, struct call, call);

	assert_int_equal(c->answer, UNANSWERED);
	c->answer = call->error;
}

/* a has owner and handle 1, b has 2. */
static void set(struct call *c, enum fs_lock_type type, bool may_wait)
{
	uint64_t id = c == &a ? 1 : 2;

	c->answer = UNANSWERED;
	c->call = (struct locker_call){
		.ino = INO,
		.lock = {.type = type, .owner = id, .handle = id, .pid = 1},
		.fences_process = !node.is_no_database,
		.may_wait = may_wait,
		.done = on_answer};
	c->call.lock.flags = node.lock_flags;
	c->call.lock.last = node.lock_flags != 0 ? FS_LOCK_END : 0;
	locker_set(node.locker, &c->call);
}

static void GIVEN_A_HOLDS(void)
{
	set(&a, FS_EXCLUSIVE, false);
	commit();
	assert_int_equal(a.answer, 0);
}

static void GIVEN_A_WAITS(void)
{
	assert_int_equal(other_node(FS_EXCLUSIVE), 0);
	set(&a, FS_EXCLUSIVE, true);
	commit();
	assert_int_equal(a.answer, UNANSWERED);
}

static void THEN_NO_LOCK_IS_LEFT(void)
{
	assert_true(node.done == NULL);
	assert_int_equal(fixture_keys(&node.fixture, 'l'), 0);
	assert_int_equal(locker_fence(node.locker, INO, 1), 0);
}

static void start_locker(void)
{
	struct locker_config config = {.timeout_ms = TIMEOUT_MS,
				       .wake = on_wake,
				       .holds_back = on_holds_back,
				       .takeover_state = node.takeover_state};

	node.is_tick_due = false;
	node.locker = locker_new(&config);
}

static int set_up(void **state)
{
	(void)state;
	fixture_open(&node.fixture);
	node.fixture.level = FS_LEVEL_POSIX;
	node.now_ms = 1;
	node.session = 10;
	node.closed = 0;
	node.holds_back = false;
	node.is_cut_off = false;
	node.lock_flags = 0;
	node.is_no_database = false;
	node.takeover_state = takeover_state_create();
	start_locker();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	locker_stop(node.locker);
	locker_free(node.locker);
	if (node.done != NULL) {
		answer_proposal(STATUS_ENDED);
	}
	buffer_deinit(&node.operation);
	takeover_state_close(node.takeover_state);
	fixture_close(&node.fixture);
	return 0;
}

/* --- Tests ---------------------------------------------------------------- */

static void a_lock_and_its_unlock_cost_one_proposal_each(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	set(&a, FS_UNLOCKED, false);
	commit();
	assert_false(locker_closing(node.locker, INO, 1, 1));
	locker_release(node.locker, INO, 1);
	THEN_NO_LOCK_IS_LEFT();
}

static void
an_unlock_is_repeated_and_later_calls_keep_their_deadline(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	set(&a, FS_UNLOCKED, false);
	answer_proposal(STATUS_TIMED_OUT);
	assert_int_equal(a.answer, 0);
	set(&b, FS_EXCLUSIVE, true);
	pass(TIMEOUT_MS);
	assert_int_equal(b.answer, EROFS);
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void a_lock_with_an_unknown_outcome_is_withdrawn(void **state)
{
	(void)state;
	set(&a, FS_EXCLUSIVE, false);
	apply_proposal();
	answer_proposal(STATUS_UNKNOWN);
	assert_int_equal(a.answer, ETIMEDOUT);
	pass(20);
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void a_grant_that_races_a_signal_is_given_back(void **state)
{
	(void)state;
	GIVEN_A_WAITS();
	locker_interrupt(node.locker, &a.call);
	pass(20);
	assert_int_equal(other_node(FS_UNLOCKED), 0);
	commit();
	assert_int_equal(a.answer, EINTR);
	THEN_NO_LOCK_IS_LEFT();
}

static void a_signal_ends_a_wait_without_a_quorum(void **state)
{
	(void)state;
	GIVEN_A_WAITS();
	locker_interrupt(node.locker, &a.call);
	pass(1000);
	assert_int_equal(a.answer, EINTR);
}

static void a_wait_outlives_its_session_and_a_lost_quorum(void **state)
{
	(void)state;
	GIVEN_A_WAITS();
	lose_session();
	answer_proposal(STATUS_TIMED_OUT);
	pass(60000);
	commit();
	assert_int_equal(a.answer, UNANSWERED);
	assert_int_equal(other_node(FS_UNLOCKED), 0);
	assert_int_equal(a.answer, 0);
	assert_int_equal(locker_fence(node.locker, INO, 1), 11);
}

static void a_lost_lock_fences_its_handle_until_the_release(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	lose_session();
	set(&a, FS_EXCLUSIVE, false);
	commit();
	assert_int_equal(a.answer, EIO);
	assert_int_equal(locker_fence(node.locker, INO, 1), 10);
	assert_int_equal(locker_fence_of_process(node.locker, 1, 0), 10);
	assert_int_equal(locker_fence(node.locker, INO, 2), 0);
	locker_release(node.locker, INO, 1);
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void a_request_that_overtakes_a_release_is_granted(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	assert_false(locker_closing(node.locker, INO, 1, 99));
	set(&b, FS_EXCLUSIVE, false);
	commit();
	locker_release(node.locker, INO, 1);
	commit();
	commit();
	assert_int_equal(b.answer, 0);
}

static void a_request_is_refused_if_no_release_follows_the_close(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	assert_false(locker_closing(node.locker, INO, 1, 99));
	set(&b, FS_EXCLUSIVE, false);
	commit();
	pass(100);
	assert_int_equal(b.answer, EAGAIN);
}

static void an_unlock_waits_for_a_change_that_is_held_back(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	node.holds_back = true;
	set(&a, FS_UNLOCKED, false);
	assert_true(node.done == NULL);
	node.holds_back = false;
	pass(20);
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void a_grant_that_is_learnt_too_late_is_not_reported(void **state)
{
	(void)state;
	GIVEN_A_WAITS();
	node.is_unconfirmed = true;
	assert_int_equal(other_node(FS_UNLOCKED), 0);
	assert_int_equal(a.answer, UNANSWERED);
	lose_session();
	commit();
	assert_int_equal(a.answer, UNANSWERED);
	node.is_unconfirmed = false;
	pass(20);
	assert_int_equal(a.answer, 0);
	assert_int_equal(locker_fence(node.locker, INO, 1), 11);
}

static void without_a_quorum_calls_fail_soon_and_do_not_pile_up(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	for (int i = 0; i < 3; i++) {
		set(&a, FS_UNLOCKED, false);
		set(&b, FS_EXCLUSIVE, false);
		answer_proposal(STATUS_TIMED_OUT);
		assert_int_equal(a.answer, 0);
		assert_int_equal(b.answer, EROFS);
		pass(20);
	}
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

/* --- Takeovers ------------------------------------------------------------ */

static bool is_open(void *context, uint64_t handle)
{
	(void)context;
	return handle != node.closed;
}

/* The proposal in progress is lost. The old locker is never freed. */
static void take_over(void)
{
	static void *volatile crashed[32];
	static size_t count;

	CHECK(count + 2 <= COUNT_OF(crashed));
	crashed[count++] = node.locker;
	crashed[count++] = node.context;
	node.done = NULL;
	start_locker();
	locker_set_hard(node.locker,
			node.fixture.level >= FS_LEVEL_HARD_MOUNTS);
	locker_resume(node.locker, is_open);
}

static void the_next_daemon_keeps_a_lock_and_its_fence(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	take_over();
	assert_int_equal(locker_fence_of_process(node.locker, 1, 0), 10);
	assert_int_equal(other_node(FS_EXCLUSIVE), EAGAIN);
	set(&a, FS_UNLOCKED, false);
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void the_next_daemon_repeats_an_answered_unlock(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	set(&a, FS_UNLOCKED, false);
	answer_proposal(STATUS_TIMED_OUT);
	take_over();
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void the_next_daemon_withdraws_a_failed_request(void **state)
{
	(void)state;
	set(&a, FS_EXCLUSIVE, false);
	apply_proposal();
	answer_proposal(STATUS_UNKNOWN);
	take_over();
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void the_next_daemon_frees_the_locks_of_a_closed_file(void **state)
{
	(void)state;
	GIVEN_A_HOLDS();
	locker_release(node.locker, INO, 1);
	node.closed = 1;
	take_over();
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void GIVEN_A_RUNS(void)
{
	struct fs_op op = {.kind = FS_OP_RUN_BEGIN, .ino = INO, .handle = 1};

	node.fixture.level = FS_LEVEL_CONDITIONS;
	for (char name[] = "a";
	     GIVEN_FILE(&node.fixture, FS_ROOT, name) < INO;) {
		name[0]++;
	}
	node.lock_flags = FS_LOCK_FLOCK;
	GIVEN_A_HOLDS();
	assert_int_equal(fixture_apply(&node.fixture, &op), 0);
}

static void end_run(void)
{
	b = a;
	b.answer = UNANSWERED;
	b.call.lock.type = FS_UNLOCKED;
	b.call.lock.flags |= FS_LOCK_RUN;
	locker_set(node.locker, &b.call);
}

static void the_end_of_a_run_frees_what_an_unlock_has_left(void **state)
{
	(void)state;
	GIVEN_A_RUNS();
	set(&a, FS_UNLOCKED, false);
	end_run();
	answer_proposal(STATUS_TIMED_OUT);
	pass(20);
	commit();
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void the_next_daemon_ends_a_run_of_a_lost_session(void **state)
{
	(void)state;
	GIVEN_A_RUNS();
	end_run();
	answer_proposal(STATUS_TIMED_OUT);
	assert_int_equal(b.answer, 0);
	locker_release(node.locker, INO, 1);
	lose_session();
	node.closed = 1;
	take_over();
	commit();
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

/* The process of a locks or unlocks a range as SQLite does. A close names no
 * handle. */
static void set_range(enum fs_lock_type type, uint64_t handle, uint64_t last)
{
	a.answer = UNANSWERED;
	a.call = (struct locker_call){.ino = INO,
				      .lock = {.type = type,
					       .owner = 1,
					       .handle = handle,
					       .pid = 1,
					       .last = last},
				      .fences_process = type != FS_UNLOCKED,
				      .done = on_answer};
	locker_set(node.locker, &a.call);
}

static void GIVEN_A_HAS_LOST_A_DATABASE_LOCK(void)
{
	set_range(FS_EXCLUSIVE, 1, 9);
	commit();
	lose_session();
}

static void a_lost_database_lock_ends_with_an_unlock_of_all(void **state)
{
	(void)state;
	GIVEN_A_HAS_LOST_A_DATABASE_LOCK();
	set_range(FS_UNLOCKED, 1, 1);
	commit();
	assert_int_equal(a.answer, 0);
	assert_int_equal(locker_fence_of_process(node.locker, 1, 0), 10);
	set_range(FS_SHARED, 1, 9);
	commit();
	assert_int_equal(a.answer, EIO);

	set_range(FS_UNLOCKED, 2, FS_LOCK_END); /* another connection */
	commit();
	assert_int_equal(a.answer, 0);
	assert_int_equal(locker_fence_of_process(node.locker, 1, 0), 0);
	THEN_NO_LOCK_IS_LEFT();
}

static void an_unlock_in_an_outage_ends_the_loss_afterwards(void **state)
{
	(void)state;
	GIVEN_A_HAS_LOST_A_DATABASE_LOCK();
	set_range(FS_UNLOCKED, 1, FS_LOCK_END);
	answer_proposal(STATUS_TIMED_OUT);
	assert_int_equal(a.answer, 0);
	pass(20);
	commit();
	THEN_NO_LOCK_IS_LEFT();
}

static void a_close_of_another_descriptor_ends_no_loss(void **state)
{
	(void)state;
	GIVEN_A_HAS_LOST_A_DATABASE_LOCK();
	assert_true(locker_closing(node.locker, INO, 2, 1));
	set_range(FS_UNLOCKED, 0, FS_LOCK_END);
	commit();
	assert_int_equal(locker_fence(node.locker, INO, 1), 10);
}

static void a_second_connection_gets_no_lock_after_a_loss(void **state)
{
	(void)state;
	GIVEN_A_HAS_LOST_A_DATABASE_LOCK();
	set_range(FS_EXCLUSIVE, 2, 9);
	commit();
	assert_int_equal(a.answer, EIO);
	set(&b, FS_EXCLUSIVE, false); /* another process */
	commit();
	assert_int_equal(b.answer, 0);
}

static void an_unlock_ends_no_loss_of_other_programs(void **state)
{
	(void)state;
	node.is_no_database = true;
	GIVEN_A_HOLDS();
	lose_session();
	set_range(FS_UNLOCKED, 1, FS_LOCK_END);
	commit();
	assert_int_equal(a.answer, EIO);
	assert_int_equal(locker_fence(node.locker, INO, 1), 10);
}

/* --- Hard mounts ---------------------------------------------------------- */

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
	node.holds_back = true; /* the fake takes one proposal at a time */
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_grant_that_is_learnt_too_late_is_not_reported),
		TEST(without_a_quorum_calls_fail_soon_and_do_not_pile_up),
		TEST(a_lock_and_its_unlock_cost_one_proposal_each),
		TEST(an_unlock_is_repeated_and_later_calls_keep_their_deadline),
		TEST(a_lock_with_an_unknown_outcome_is_withdrawn),
		TEST(a_grant_that_races_a_signal_is_given_back),
		TEST(a_signal_ends_a_wait_without_a_quorum),
		TEST(a_wait_outlives_its_session_and_a_lost_quorum),
		TEST(a_lost_lock_fences_its_handle_until_the_release),
		TEST(a_lost_database_lock_ends_with_an_unlock_of_all),
		TEST(an_unlock_in_an_outage_ends_the_loss_afterwards),
		TEST(a_close_of_another_descriptor_ends_no_loss),
		TEST(a_second_connection_gets_no_lock_after_a_loss),
		TEST(an_unlock_ends_no_loss_of_other_programs),
		TEST(a_request_that_overtakes_a_release_is_granted),
		TEST(a_request_is_refused_if_no_release_follows_the_close),
		TEST(an_unlock_waits_for_a_change_that_is_held_back),
		TEST(the_end_of_a_run_frees_what_an_unlock_has_left),
		TEST(the_next_daemon_ends_a_run_of_a_lost_session),
		TEST(the_next_daemon_keeps_a_lock_and_its_fence),
		TEST(the_next_daemon_repeats_an_answered_unlock),
		TEST(the_next_daemon_withdraws_a_failed_request),
		TEST(the_next_daemon_frees_the_locks_of_a_closed_file),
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
