/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the registrations of closed handles end, whatever becomes of the
 * proposals and of the daemon, and no others do. A wait ends when its file has
 * lost its path. The test is the kv below the registrar. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "fs/mount/registrar/registrar.h"
#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { SESSION = 40, HANDLES = 200, IN_FLIGHT_MAX = 64, UNANSWERED = -1 };

static struct {
	struct tree_fixture tree;
	struct failing_batch reads; /* of the registrar */
	struct registrar *registrar;
	uint64_t dir;
	bool is_closed[HANDLES];
	bool is_tick_due;
	kv_notified on_notification;
	struct proposal {
		struct buffer operation;
		kv_done done;
		void *context;
	} proposals[IN_FLIGHT_MAX];
	size_t proposal_count;
	struct registrar_wait wait;
	int answer;
} node;

static struct tree_fixture *const k = &node.tree;

/* --- The kv --------------------------------------------------------------- */

uint64_t kv_propose(struct kv *, struct bytes operation, uint64_t, kv_done done,
		    void *context)
{
	struct proposal p = {.done = done, .context = context};

	CHECK(node.proposal_count < IN_FLIGHT_MAX);
	buffer_append_bytes(&p.operation, operation);
	node.proposals[node.proposal_count++] = p;
	return 1;
}

struct kv_reader *kv_newest(struct kv *)
{
	return &node.reads.batch.reader;
}

uint64_t kv_session(struct kv *)
{
	return SESSION;
}

void kv_watch(struct kv *, kv_notified on_notification, void *)
{
	node.on_notification = on_notification;
}

void kv_unwatch(struct kv *kv, kv_notified, void *context)
{
	kv_watch(kv, nullptr, context);
}

/* --- Steps ---------------------------------------------------------------- */

static void on_wake(void *)
{
	assert_false(node.is_tick_due);
	node.is_tick_due = true;
}

static bool is_open(void *, uint64_t handle)
{
	return !node.is_closed[handle];
}

static void start_registrar(void)
{
	node.registrar = registrar_new(&(struct registrar_config){
		.node = "n1", .wake = on_wake, .is_open = is_open});
	registrar_start(node.registrar);
}

static void tick(void)
{
	if (node.is_tick_due) {
		node.is_tick_due = false;
		registrar_tick(node.registrar);
	}
}

static void stop_registrar(void)
{
	registrar_stop(node.registrar);
	tick();
	registrar_free(node.registrar);
}

/* Deliver the last notification of the last operation. */
static void notify(void)
{
	node.on_notification(node.registrar, k->index,
			     buffer_bytes(&k->last_notification));
}

static void load_snapshot(void)
{
	node.on_notification(node.registrar, k->index, bytes_of("", 0));
	tick();
}

/* Answer the latest proposal. It is applied if the status is 0. */
static void answer(int status)
{
	struct proposal p;

	CHECK(node.proposal_count > 0);
	p = node.proposals[--node.proposal_count];
	if (status == 0) {
		(void)fixture_apply_bytes(k, buffer_bytes(&p.operation));
	}
	buffer_deinit(&p.operation);
	p.done(p.context, status, buffer_bytes(&k->encoded_result));
}

static void answer_all(int status)
{
	while (node.proposal_count > 0) {
		answer(status);
	}
}

/* The name of the file is the number of its handle. */
static uint64_t apply_registration(uint64_t handle)
{
	char name[24];
	struct fs_op op = {
		.kind = FS_OP_REGISTER, .holder = handle, .dir = node.dir};

	snprintf(name, sizeof name, "%u", (unsigned)handle);
	op.name = bytes_of_text(name);
	assert_int_equal(fixture_apply(k, &op), 0);
	return k->result.attr.ino;
}

static uint64_t GIVEN_REGISTERED(uint64_t handle)
{
	uint64_t ino = apply_registration(handle);

	notify();
	return ino;
}

static void release(uint64_t handle)
{
	node.is_closed[handle] = true;
	registrar_release(node.registrar, handle);
}

static void on_waited(struct registrar_wait *wait)
{
	assert_int_equal(node.answer, UNANSWERED);
	node.answer = wait->error;
}

static int wait_for(uint64_t handle)
{
	node.wait =
		(struct registrar_wait){.handle = handle, .done = on_waited};
	node.answer = UNANSWERED;
	registrar_wait(node.registrar, &node.wait);
	return node.answer;
}

static uint64_t file_count(void)
{
	return fixture_attr(k, node.dir).size;
}

static void assert_idle(void)
{
	assert_int_equal(node.proposal_count, 0);
	assert_false(node.is_tick_due);
}

static int set_up(void **)
{
	memset(&node, 0, sizeof node);
	fixture_open(k);
	failing_batch_init_reader(&node.reads, &k->store->reader);
	k->level = FS_LEVEL_CONDITIONS;
	k->session = SESSION;
	node.dir = GIVEN_DIR(k, GIVEN_DIR(k, FS_ROOT, "services"), "web");
	start_registrar();
	return 0;
}

static int tear_down(void **)
{
	stop_registrar();
	answer_all(STATUS_ENDED);
	fixture_close(k);
	return 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

/* --- Removals ------------------------------------------------------------- */

FIXTURE_TEST(a_removal_is_repeated_until_it_is_committed)
{
	uint64_t file = GIVEN_REGISTERED(1);

	GIVEN_REGISTERED(2);
	release(3);
	assert_idle();
	assert_false(registrar_is_removing(node.registrar, file));

	release(1);
	answer(STATUS_TIMED_OUT);
	assert_int_equal(node.proposal_count, 0);
	tick();
	answer(STATUS_UNKNOWN);
	tick();
	assert_true(registrar_is_removing(node.registrar, file));
	assert_int_equal(fixture_rename(k, node.dir, "1", node.dir, "x", 0), 0);
	answer(0); /* with the old name */
	tick();
	answer(0);

	assert_int_equal(fixture_attr(k, file).nlink, 0);
	assert_int_equal(file_count(), 1);
	assert_idle();
}

FIXTURE_TEST(a_registration_after_the_close_is_ended)
{
	release(1);
	release(2);

	GIVEN_REGISTERED(1);
	answer(0);
	apply_registration(2);
	load_snapshot();
	answer(0);

	assert_int_equal(file_count(), 0);
	assert_idle();
}

FIXTURE_TEST(handles_of_other_nodes_are_left_alone)
{
	k->session = SESSION + 1;

	GIVEN_REGISTERED(1);
	release(1);
	load_snapshot();

	assert_idle();
}

FIXTURE_TEST(the_next_daemon_ends_what_the_last_has_left)
{
	for (uint64_t handle = 1; handle < HANDLES; handle++) {
		GIVEN_REGISTERED(handle);
	}
	for (uint64_t handle = 2; handle < HANDLES; handle++) {
		release(handle);
	}
	stop_registrar();
	answer_all(STATUS_ENDED);

	start_registrar();
	answer_all(0);

	assert_int_equal(file_count(), 1);
	release(1);
	answer(0);
	assert_int_equal(file_count(), 0);
}

FIXTURE_TEST(the_end_of_the_session_ends_the_attempts)
{
	GIVEN_REGISTERED(1);
	release(1);
	answer(STATUS_TIMED_OUT);

	fixture_end_session(k, SESSION);
	tick();

	assert_idle();
}

/* --- Waits ---------------------------------------------------------------- */

FIXTURE_TEST(other_changes_cost_a_wait_nothing)
{
	uint64_t file = GIVEN_REGISTERED(1);

	assert_int_equal(wait_for(1), UNANSWERED);
	GIVEN_DIR(k, node.dir, "other");
	notify();
	assert_int_equal(fixture_write(k, file, 0, "new", 0), 0);
	notify();
	assert_idle();
	load_snapshot();
	assert_int_equal(node.answer, UNANSWERED);
}

FIXTURE_TEST(a_wait_ends_when_the_file_loses_its_path)
{
	assert_int_equal(wait_for(1), 0);
	for (uint64_t handle = 1; handle <= 3; handle++) {
		GIVEN_REGISTERED(handle);
	}

	assert_int_equal(wait_for(1), UNANSWERED);
	assert_int_equal(fixture_rename(k, node.dir, "1", node.dir, "x", 0), 0);
	notify();
	assert_int_equal(node.answer, 0);

	assert_int_equal(wait_for(2), UNANSWERED);
	assert_int_equal(fixture_unlink(k, node.dir, "2"), 0);
	load_snapshot();
	assert_int_equal(node.answer, 0);

	assert_int_equal(wait_for(3), UNANSWERED);
	assert_int_equal(
		fixture_rename(k, FS_ROOT, "services", FS_ROOT, "x", 0), 0);
	notify();
	tick();
	assert_int_equal(node.answer, 0);
	assert_idle();
}

FIXTURE_TEST(a_signal_or_a_stop_ends_a_wait)
{
	GIVEN_REGISTERED(1);

	assert_int_equal(wait_for(1), UNANSWERED);
	registrar_interrupt(node.registrar, &node.wait);
	assert_int_equal(node.answer, UNANSWERED);
	tick();
	assert_int_equal(node.answer, EINTR);

	node.answer = UNANSWERED;
	registrar_wait(node.registrar, &node.wait); /* after its signal */
	assert_int_equal(node.answer, EINTR);

	assert_int_equal(wait_for(1), UNANSWERED);
	stop_registrar();
	assert_int_equal(node.answer, ENOTCONN);
	start_registrar();
}

/* --- Failed reads --------------------------------------------------------- */

static void fail_each_read_of(void (*story)(void))
{
	unsigned nth = 0;

	do {
		(void)tear_down(nullptr);
		(void)set_up(nullptr);
		node.reads.nth = node.reads.calls + ++nth;
		story();
	} while (node.reads.calls >= node.reads.nth);
	assert_true(nth > 3);
}

static void close_two_registrants(void)
{
	apply_registration(1);
	load_snapshot();
	GIVEN_REGISTERED(2);
	release(1);
	release(2);
	while (node.is_tick_due || node.proposal_count > 0) {
		tick();
		answer_all(0);
	}
	assert_int_equal(file_count(), 0);
}

FIXTURE_TEST(a_failed_read_leaves_no_file_behind)
{
	fail_each_read_of(close_two_registrants);
}

static void move_an_ancestor_during_a_wait(void)
{
	GIVEN_REGISTERED(1);
	(void)wait_for(1);
	tick();
	assert_int_not_equal(node.answer, 0);
	assert_int_equal(
		fixture_rename(k, FS_ROOT, "services", FS_ROOT, "x", 0), 0);
	notify();
	tick();
	assert_true(node.answer == 0 || node.answer == EIO);
}

FIXTURE_TEST(a_failed_read_hides_no_move_from_a_wait)
{
	fail_each_read_of(move_an_ancestor_during_a_wait);
}
