/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the truncation of an open(O_TRUNC) happens once, wherever the daemon
 * is killed. The test is kv, and counts the truncations that are sent alone. */
#include <linux/fuse.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/status.h"
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

enum { INO = 7, ID = 20, OTHER_ID = 22, OPENER = 100 };

/* Each test has two daemons. One that has crashed is never freed. */
static struct mount daemons[40];
static struct mount *m = daemons;
static struct request request;
static size_t proposed_before; /* by earlier daemons */

static void start(struct takeover_state *takeover_state)
{
	CHECK(takeover_state != NULL && m + 1 < daemons + COUNT_OF(daemons));
	m++;
	m->config.takeover_state = takeover_state;
	m->common.config = &m->config;
	handles_init(&m->handles, NULL, takeover_state);
	kernel_inodes_init(&m->inodes, true);
}

static void restore(void)
{
	start(takeover_state_open(
		dup(takeover_state_fd(m->config.takeover_state))));
	proposed_before = proposed_count;
	handles_restore(&m->handles, &m->inodes);
}

static void WHEN_TAKEN_OVER(void)
{
	restore();
	truncate_order_resume(m);
}

static void THEN_TRUNCATIONS_FOLLOW(size_t count)
{
	truncate_order_expire(m, UINT64_MAX);
	assert_int_equal(proposed_count - proposed_before, count);
}

static void open_truncating(uint64_t id)
{
	struct handle *handle = handle_new(&m->handles, INO, false, OPENER);

	handle_publish(&m->handles, handle, id, DATABASE_SQLITE_JOURNAL, 0);
	handle->deferred.seen = (struct seen_content){SEEN_VERSION, SEEN_SIZE};
	truncate_order_open(m, handles_get(&m->handles, id));
}

static int set_up(void **state)
{
	(void)state;
	start(takeover_state_create());
	open_truncating(ID);
	return 0;
}

static struct request *arrive(uint32_t opcode, uint64_t unique)
{
	struct fuse_in_header header = {.opcode = opcode, .unique = unique};

	request = (struct request){
		.mount = m,
		.handle = handles_get(&m->handles, ID),
		.pending = pending_begin(m->config.takeover_state,
					 bytes_of(&header, sizeof header))};
	return &request;
}

/* An empty result is a success. */
static void write_until(enum kv_outcome outcome)
{
	truncate_order_enter(arrive(FUSE_WRITE, 30), TRUNCATE_ORDER_WRITE,
			     on_passed);
	pending_new_saved_result(&request.pending, 0)->outcome = outcome;
}

static void a_deferred_truncation_goes_on_waiting_for_its_write(void **state)
{
	(void)state;
	WHEN_TAKEN_OVER();
	write_until(KV_APPLIED);
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_int_equal(kernel_inodes_kind(&m->inodes, INO),
			 DATABASE_SQLITE_JOURNAL);
}

static void an_applied_write_has_done_all_truncations(void **state)
{
	(void)state;
	open_truncating(OTHER_ID);
	write_until(KV_APPLIED);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_int_equal(handles_get(&m->handles, ID)->trunc.state, TRUNC_NONE);
	assert_int_equal(handles_get(&m->handles, OTHER_ID)->trunc.state,
			 TRUNC_NONE);
}

static void a_write_that_was_not_applied_leaves_them_owed(void **state)
{
	(void)state;
	open_truncating(OTHER_ID);
	write_until(KV_NOT_APPLIED);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(2);
}

static void a_write_with_an_unknown_outcome_is_not_erased(void **state)
{
	(void)state;
	write_until(KV_UNKNOWN);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
}

static void the_lost_truncation_of_a_closed_file_is_sent_again(void **state)
{
	(void)state;
	truncate_order_close(m, handles_get(&m->handles, ID));
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
	assert_null(handles_get(&m->handles, ID));
}

static void an_applied_truncation_is_not_sent_again(void **state)
{
	(void)state;
	truncate_order_close(m, handles_get(&m->handles, ID));
	proposed[proposed_count - 1].saved_result->outcome = KV_APPLIED;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_null(handles_find(&m->handles, INO));
}

static void an_unanswered_open_leaves_no_handle(void **state)
{
	(void)state;
	(void)arrive(FUSE_CREATE, ID);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_null(handles_find(&m->handles, INO));
}

static void an_unanswered_setattr_is_recognised_again(void **state)
{
	(void)state;
	arrive(FUSE_SETATTR, 30)->pending.record->opens = ID;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_true(handles_is_opening(&m->handles, INO, OPENER));
}

static void a_replayed_flush_counts_once(void **state)
{
	(void)state;
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 30)));
	WHEN_TAKEN_OVER();
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 30)));
	assert_true(truncate_order_count_flush(arrive(FUSE_FLUSH, 32)));
}

static void the_next_daemon_knows_what_the_open_saw(void **state)
{
	(void)state;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
	assert_int_equal(proposed[proposed_count - 1].op.version, SEEN_VERSION);
	assert_int_equal(proposed[proposed_count - 1].op.size, SEEN_SIZE);
}

static void a_truncation_with_an_unknown_outcome_is_sent_again(void **state)
{
	(void)state;
	truncate_order_close(m, handles_get(&m->handles, ID));
	proposed[proposed_count - 1].saved_result->outcome = KV_UNKNOWN;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
}

static void a_write_that_the_holder_failed_leaves_the_content(void **state)
{
	(void)state;
	restore();
	handles_refuse_write(&m->handles, ID, 3);
	WHEN_TAKEN_OVER();
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 30)));
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 32)));
	assert_true(handles_get(&m->handles, ID)->refused.awaits_undo);
	THEN_TRUNCATIONS_FOLLOW(0);
}

static void a_daemon_that_has_left_sends_no_truncation(void **state)
{
	(void)state;
	proposed_before = proposed_count;
	takeover_state_freeze(m->config.takeover_state);
	THEN_TRUNCATIONS_FOLLOW(0);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
}

static void THEN_THE_FLAGS_ARE(struct handle *handle, uint8_t expected)
{
	enum { FLAGS_POS = 45 };
	const uint8_t *record;
	uint32_t slot = 0;

	handle_save(&m->handles, handle);
	record = takeover_state_next(m->config.takeover_state,
				     TAKEOVER_STATE_HANDLES, &slot);
	assert_int_equal(record[FLAGS_POS], expected);
}

/* Daemons and holders of other releases read them. */
static void the_stored_flags_keep_their_bits(void **state)
{
	struct handle *handle = handles_get(&m->handles, ID);

	(void)state;
	THEN_THE_FLAGS_ARE(handle, 0x14); /* has written, cannot map */
	handle->may_map = true;
	THEN_THE_FLAGS_ARE(handle, 0x10);
	handle_make_fence_source(&m->handles, handle);
	THEN_THE_FLAGS_ARE(handle, 0x18);
	handle->is_for_exec = true;
	THEN_THE_FLAGS_ARE(handle, 0x38);
	handle->is_writable = true;
	handle->trunc.flushes = 5;
	THEN_THE_FLAGS_ARE(handle, 0x7a);
	WHEN_TAKEN_OVER();
	THEN_THE_FLAGS_ARE(handles_get(&m->handles, ID), 0x7a);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_deferred_truncation_goes_on_waiting_for_its_write),
		TEST(an_applied_write_has_done_all_truncations),
		TEST(a_write_that_was_not_applied_leaves_them_owed),
		TEST(a_write_with_an_unknown_outcome_is_not_erased),
		TEST(the_lost_truncation_of_a_closed_file_is_sent_again),
		TEST(an_applied_truncation_is_not_sent_again),
		TEST(an_unanswered_open_leaves_no_handle),
		TEST(an_unanswered_setattr_is_recognised_again),
		TEST(a_replayed_flush_counts_once),
		TEST(the_next_daemon_knows_what_the_open_saw),
		TEST(a_truncation_with_an_unknown_outcome_is_sent_again),
		TEST(a_write_that_the_holder_failed_leaves_the_content),
		TEST(a_daemon_that_has_left_sends_no_truncation),
		TEST(the_stored_flags_keep_their_bits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
