/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the truncation of a caller outside the daemon's PID namespace goes
 * with the first write of its user, whichever handle it was given to. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

/* Two hidden callers of one user have opened the file. The truncation of the
 * writer was given to the other handle. */
static struct handle *GIVEN_MISTAKEN(struct mount *m, struct handle **other)
{
	struct handle *writer = handle_new(&m->handles, 7, false, -1);

	truncate_order_expect(m, writer);
	*other = handle_new(&m->handles, 7, false, -1);
	truncate_order_expect(m, *other);
	assert_ptr_equal(handles_opening(&m->handles, 7, -1), *other);
	(*other)->deferred.seen =
		(struct seen_content){SEEN_VERSION, SEEN_SIZE};
	assert_true(truncate_order_open_late(m, *other));
	return writer;
}

TEST(a_hidden_writer_adopts_the_truncation_of_its_user)
{
	struct mount m;
	struct request r;
	struct handle *other;

	GIVEN_MOUNT(&m);
	enter(&r, &m, GIVEN_MISTAKEN(&m, &other), 7, TRUNCATE_ORDER_WRITE);

	assert_true(r.order.carries);
	truncate_order_leave(&r, true);
	assert_int_equal(proposed_count, 0);
	assert_int_equal(other->trunc.state, TRUNC_NONE);
	assert_true(handles_is_opening(&m.handles, 7, -1));
	handles_deinit(&m.handles);
}

TEST(an_adopted_truncation_outlives_a_refused_write)
{
	struct mount m;
	struct request r;
	struct handle *other;

	GIVEN_MOUNT(&m);
	enter(&r, &m, GIVEN_MISTAKEN(&m, &other), 7, TRUNCATE_ORDER_WRITE);
	truncate_order_leave(&r, false);

	assert_int_equal(proposed_count, 1);
	assert_int_equal(proposed[0].op.kind, FS_OP_EMPTY);
	answer(0, 0);
	handles_deinit(&m.handles);
}

TEST(a_hidden_open_expects_its_truncation_only_briefly)
{
	struct mount m;

	GIVEN_MOUNT(&m);
	truncate_order_expect(&m, handle_new(&m.handles, 7, false, -1));
	truncate_order_expire(&m, 1099);
	assert_true(handles_is_opening(&m.handles, 7, -1));

	truncate_order_expire(&m, 1100);
	assert_null(handles_opening(&m.handles, 7, -1));
	assert_int_equal(proposed_count, 0);
	handles_deinit(&m.handles);
}

TEST(an_open_that_fails_does_not_lose_the_truncation_of_another)
{
	struct mount m;
	struct handle *other;

	GIVEN_MOUNT(&m);
	(void)GIVEN_MISTAKEN(&m, &other);
	truncate_order_abandon(&m, other);

	assert_int_equal(proposed_count, 1);
	assert_int_equal(proposed[0].op.kind, FS_OP_EMPTY);
	answer(0, 0);
	handles_deinit(&m.handles);
}
