/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a change that this node makes after an open(O_TRUNC) takes effect
 * after the truncation. If no truncation is pending, no change waits. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/mem.h"
#include "base/status.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

TEST(without_o_trunc_everything_passes)
{
	struct mount m;
	struct request r;
	struct handle *handle;

	GIVEN_MOUNT(&m);
	handle = handle_new(&m.handles, 7, false, 1);

	enter(&r, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(r.error, 0);
	assert_false(r.order.carries);
	enter(&r, &m, nullptr, 7, TRUNCATE_ORDER_CHANGE);
	assert_int_equal(r.error, 0);
	enter(&r, &m, nullptr, 99, TRUNCATE_ORDER_CHANGE);
	assert_int_equal(r.error, 0);
	assert_int_equal(proposed_count, 0);
	handles_deinit(&m.handles);
}

TEST(the_first_write_passes_with_the_truncation)
{
	struct mount m;
	struct request r;
	struct handle *handle;

	GIVEN_MOUNT(&m);
	handle = GIVEN_TRUNCATING(&m, 7);

	enter(&r, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(r.error, 0);
	assert_true(r.order.carries);
	truncate_order_leave(&r, true);

	enter(&r, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(r.error, 0);
	assert_false(r.order.carries);
	assert_int_equal(proposed_count, 0);
	handles_deinit(&m.handles);
}

TEST(a_second_write_waits_for_the_first_and_keeps_its_data)
{
	struct mount m;
	struct request first;
	struct request second = {};
	struct handle *handle;
	char data[] = "second";

	GIVEN_MOUNT(&m);
	handle = GIVEN_TRUNCATING(&m, 7);
	enter(&first, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	second.mount = &m;
	second.handle = handle;
	second.ino = 7;
	second.error = NOT_PASSED;
	second.op.data = bytes_of(data, 6);

	stages_resume(&second,
		      truncate_order_enter(&second, TRUNCATE_ORDER_WRITE));
	assert_int_equal(second.error, NOT_PASSED);
	memset(data, '-', 6);
	truncate_order_leave(&first, true);

	assert_int_equal(second.error, 0);
	assert_false(second.order.carries);
	assert_memory_equal(second.op.data.data, "second", 6);
	buffer_deinit(&second.text);
	handles_deinit(&m.handles);
}

/* exec 3>f; echo x >>f: x must not be cut off by the descriptor's O_TRUNC. */
TEST(a_change_through_another_handle_comes_after_it)
{
	struct mount m;
	struct request r;
	struct handle *other;

	GIVEN_MOUNT(&m);
	(void)GIVEN_TRUNCATING(&m, 7);
	other = handle_new(&m.handles, 7, false, 1);

	enter(&r, &m, other, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(r.error, NOT_PASSED);
	assert_int_equal(proposed_count, 1);
	assert_int_equal(proposed[0].op.kind, FS_OP_EMPTY);
	assert_int_equal(proposed[0].op.version, SEEN_VERSION);
	assert_int_equal(proposed[0].op.size, SEEN_SIZE);
	assert_int_equal(proposed[0].op.ino, 7);
	answer(0, 0);

	assert_int_equal(r.error, 0);
	assert_false(r.order.carries);
	assert_int_equal(outstanding, 0);
	handles_deinit(&m.handles);
}

TEST(a_refused_truncation_of_another_handle_is_not_its_error)
{
	struct mount m;
	struct request r;

	GIVEN_MOUNT(&m);
	(void)GIVEN_TRUNCATING(&m, 7);

	enter(&r, &m, nullptr, 7, TRUNCATE_ORDER_CHANGE);
	refuse(0, ECANCELED);

	assert_int_equal(r.error, 0);
	handles_deinit(&m.handles);
}

TEST(a_sync_sends_it_and_has_its_error)
{
	struct mount m;
	struct request r;
	struct handle *handle;

	GIVEN_MOUNT(&m);
	handle = GIVEN_TRUNCATING(&m, 7);

	enter(&r, &m, handle, 7, TRUNCATE_ORDER_SYNC);
	assert_int_equal(r.error, NOT_PASSED);
	answer(0, STATUS_UNKNOWN);
	assert_int_equal(r.error, ETIMEDOUT);

	enter(&r, &m, handle, 7, TRUNCATE_ORDER_SYNC);
	WHEN_REPEATED();
	answer(1, 0);
	assert_int_equal(r.error, 0);
	handles_deinit(&m.handles);
}

TEST(a_sync_waits_although_a_rollback_has_marked_it)
{
	struct pending_record record = {.saved_result.outcome = KV_UNKNOWN};
	struct mount m;
	struct request r = {
		.mount = &m, .pending.record = &record, .error = NOT_PASSED};

	GIVEN_MOUNT(&m);
	r.handle = GIVEN_TRUNCATING(&m, 7);

	stages_resume(&r, truncate_order_enter(&r, TRUNCATE_ORDER_SYNC));
	assert_int_equal(r.error, NOT_PASSED);
	answer(0, 0);
	assert_int_equal(r.error, 0);
	handles_deinit(&m.handles);
}

TEST(a_sync_does_not_wait_for_another_handle)
{
	struct mount m;
	struct request r;
	struct handle *other;

	GIVEN_MOUNT(&m);
	(void)GIVEN_TRUNCATING(&m, 7);
	other = handle_new(&m.handles, 7, false, 1);

	enter(&r, &m, other, 7, TRUNCATE_ORDER_SYNC);

	assert_int_equal(r.error, 0);
	assert_int_equal(proposed_count, 0);
	handles_deinit(&m.handles);
}

TEST(a_close_sends_what_is_owed_and_keeps_the_inode_till_then)
{
	struct mount m;

	GIVEN_MOUNT(&m);
	truncate_order_close(&m, GIVEN_TRUNCATING(&m, 7));
	assert_int_equal(proposed_count, 1);
	assert_non_null(handles_find(&m.handles, 7));

	answer(0, 0);

	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

TEST(a_close_after_a_refused_write_leaves_the_old_content)
{
	struct mount m;
	struct request r;
	struct handle *handle;

	GIVEN_MOUNT(&m);
	handle = GIVEN_TRUNCATING(&m, 7);
	enter(&r, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	truncate_order_leave(&r, false);

	truncate_order_close(&m, handle);

	assert_int_equal(proposed_count, 0);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

TEST(a_refused_truncation_does_not_undo_an_allocation)
{
	struct mount m;
	struct request r;
	struct handle *handle;

	GIVEN_MOUNT(&m);
	handle = GIVEN_TRUNCATING(&m, 7);
	enter(&r, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	truncate_order_leave(&r, false);

	r.op.kind = FS_OP_ALLOCATE;
	stages_resume(&r, truncate_order_enter(&r, TRUNCATE_ORDER_CHANGE));
	assert_int_equal(proposed_count, 1);
	answer(0, 0);

	enter(&r, &m, handle, 7, TRUNCATE_ORDER_WRITE);
	assert_false(r.order.carries);
	handles_deinit(&m.handles);
}

/* Two `echo v > f` run concurrently. Each replaces the whole content. */
TEST(a_write_with_a_truncation_serves_the_other_handles)
{
	struct handle *first, *second;
	struct request r, later;
	struct mount m;

	GIVEN_MOUNT(&m);
	first = GIVEN_TRUNCATING(&m, 7);
	second = GIVEN_TRUNCATING(&m, 7);

	enter(&r, &m, first, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(r.error, 0);
	assert_true(r.order.carries);
	enter(&later, &m, second, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(later.error, NOT_PASSED);
	truncate_order_leave(&r, true);

	assert_int_equal(later.error, 0);
	assert_true(later.order.carries);
	truncate_order_leave(&later, true);
	assert_int_equal(proposed_count, 0);
	truncate_order_close(&m, first);
	truncate_order_close(&m, second);
	assert_int_equal(proposed_count, 0);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

/* `exec 3> f; echo v > f; exec 3>&-` leaves v. */
TEST(a_served_handle_does_not_empty_the_file_at_its_close)
{
	struct handle *held, *writer;
	struct request r;
	struct mount m;

	GIVEN_MOUNT(&m);
	held = GIVEN_TRUNCATING(&m, 7);
	writer = GIVEN_TRUNCATING(&m, 7);
	enter(&r, &m, writer, 7, TRUNCATE_ORDER_WRITE);
	truncate_order_close(&m, held); /* while the write is in progress */
	truncate_order_leave(&r, true);

	truncate_order_close(&m, writer);

	assert_int_equal(proposed_count, 0);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

TEST(a_truncation_is_repeated_until_it_is_decided)
{
	static const int statuses[] = {STATUS_UNKNOWN, STATUS_TIMED_OUT,
				       STATUS_ENDED, STATUS_FULL};
	struct mount m;

	GIVEN_MOUNT(&m);
	truncate_order_close(&m, GIVEN_TRUNCATING(&m, 7));

	for (size_t i = 0; i < COUNT_OF(statuses); i++) {
		answer(i, statuses[i]);
		assert_true(truncate_order_holds_back(&m, 0));
		WHEN_REPEATED();
		assert_int_equal(proposed[i + 1].op.version, SEEN_VERSION);
	}
	answer(COUNT_OF(statuses), 0);

	assert_int_equal(loss_count, 0);
	assert_int_equal(outstanding, 0);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

static void THEN_A_TRUNCATION_IS_LOST(struct mount *m, int status, int error)
{
	struct request r;

	enter(&r, m, GIVEN_TRUNCATING(m, 7), 7, TRUNCATE_ORDER_SYNC);
	answer(0, status);

	assert_int_equal(r.error, error);
	assert_int_equal(loss_count, 1);
	assert_int_equal(outstanding, 0);
	handles_deinit(&m->handles);
}

TEST(a_truncation_that_cannot_be_repeated_is_reported)
{
	struct mount m;

	GIVEN_MOUNT(&m);
	THEN_A_TRUNCATION_IS_LOST(&m, STATUS_IO, EIO); /* a lost lock */

	GIVEN_MOUNT(&m);
	m.hard.is_on = true;
	m.common.stopping = true;
	truncate_order_close(&m, GIVEN_TRUNCATING(&m, 7));
	answer(0, STATUS_TIMED_OUT);
	assert_int_equal(loss_count, 1);
	assert_int_equal(outstanding, 0);
	handles_deinit(&m.handles);
}

TEST(no_change_overtakes_a_truncation_that_is_repeated)
{
	struct request r;
	struct mount m;

	GIVEN_MOUNT(&m);
	(void)GIVEN_TRUNCATING(&m, 7);

	enter(&r, &m, nullptr, 7, TRUNCATE_ORDER_CHANGE);
	answer(0, STATUS_UNKNOWN);
	assert_int_equal(r.error, EROFS);

	enter(&r, &m, nullptr, 7, TRUNCATE_ORDER_CHANGE);
	WHEN_REPEATED();
	assert_int_equal(r.error, NOT_PASSED);
	answer(1, 0);
	assert_int_equal(r.error, 0);
	handles_deinit(&m.handles);
}

TEST(a_refused_truncation_is_reported_and_not_sent_again)
{
	struct handle *failed;
	struct request r;
	struct mount m;

	GIVEN_MOUNT(&m);
	failed = GIVEN_TRUNCATING(&m, 7);
	truncate_order_expire(&m, UINT64_MAX);
	refuse(0, ECANCELED);
	enter(&r, &m, nullptr, 7, TRUNCATE_ORDER_CHANGE);
	assert_int_equal(r.error, 0);

	enter(&r, &m, failed, 7, TRUNCATE_ORDER_SYNC);
	truncate_order_close(&m, failed);

	assert_int_equal(r.error, EIO);
	assert_int_equal(loss_count, 1);
	assert_int_equal(proposed_count, 1);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

TEST(a_refused_truncation_is_lost_unless_the_file_is_empty)
{
	struct mount m;

	GIVEN_MOUNT(&m);
	truncate_order_close(&m, GIVEN_TRUNCATING(&m, 7));
	truncate_order_close(&m, GIVEN_TRUNCATING(&m, 8));

	refuse(0, ECANCELED);
	assert_int_equal(loss_count, 1);
	file_size = 0; /* somebody else has emptied it */
	refuse(1, ECANCELED);
	assert_int_equal(loss_count, 1);
	handles_deinit(&m.handles);
}

/* `exec 3>f; echo v >f; echo x >>f; echo y >&3` keeps x. */
TEST(a_served_truncation_is_not_repeated_over_an_append)
{
	struct handle *served, *writer, *appender;
	struct request r;
	struct mount m;

	GIVEN_MOUNT(&m);
	served = GIVEN_TRUNCATING(&m, 7);
	writer = GIVEN_TRUNCATING(&m, 7);
	appender = handle_new(&m.handles, 7, false, 2);
	enter(&r, &m, writer, 7, TRUNCATE_ORDER_WRITE);
	truncate_order_leave(&r, true);
	enter(&r, &m, appender, 7, TRUNCATE_ORDER_WRITE);
	assert_int_equal(r.error, 0);
	truncate_order_leave(&r, true);

	enter(&r, &m, served, 7, TRUNCATE_ORDER_WRITE);

	assert_int_equal(r.error, 0);
	assert_false(r.order.carries);
	truncate_order_close(&m, served);
	truncate_order_close(&m, writer);
	truncate_order_close(&m, appender);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

/* The SETATTR of another thread was attributed to an open whose handle has been
 * closed since. */
TEST(an_open_that_was_closed_meanwhile_defers_nothing)
{
	struct handle *handle;
	struct mount m;

	GIVEN_MOUNT(&m);
	handle = handle_new(&m.handles, 7, false, 5);
	assert_ptr_equal(handles_opening(&m.handles, 7, 5), handle);
	truncate_order_close(&m, handle);

	assert_false(truncate_order_open_late(&m, handle));

	assert_null(handles_find(&m.handles, 7));
	assert_int_equal(proposed_count, 0);
	handles_deinit(&m.handles);
}

TEST(what_a_refused_write_served_is_sent_alone)
{
	struct handle *closed, *writer;
	struct request r;
	struct mount m;

	GIVEN_MOUNT(&m);
	closed = GIVEN_TRUNCATING(&m, 7);
	writer = GIVEN_TRUNCATING(&m, 7);
	enter(&r, &m, writer, 7, TRUNCATE_ORDER_WRITE);
	truncate_order_close(&m, closed);
	truncate_order_leave(&r, false);

	assert_int_equal(proposed_count, 1);
	assert_int_equal(proposed[0].op.kind, FS_OP_EMPTY);
	answer(0, 0);
	truncate_order_close(&m, writer);
	assert_int_equal(proposed_count, 1);
	assert_int_equal(outstanding, 0);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}

TEST(the_end_of_the_mount_sends_everything)
{
	struct mount m;

	GIVEN_MOUNT(&m);
	(void)GIVEN_TRUNCATING(&m, 7);
	(void)GIVEN_TRUNCATING(&m, 8);

	truncate_order_expire(&m, UINT64_MAX);

	assert_int_equal(proposed_count, 2);
	answer(1, 0);
	answer(0, 0);
	assert_int_equal(outstanding, 0);
	handles_deinit(&m.handles);
}

TEST(an_abandoned_open_sends_nothing)
{
	struct mount m;

	GIVEN_MOUNT(&m);
	truncate_order_abandon(&m, GIVEN_TRUNCATING(&m, 7));

	truncate_order_expire(&m, UINT64_MAX);

	assert_int_equal(proposed_count, 0);
	assert_null(handles_find(&m.handles, 7));
	handles_deinit(&m.handles);
}
