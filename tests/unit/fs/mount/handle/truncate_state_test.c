/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a file opened with O_TRUNC is truncated once, either with the first
 * write or separately. If that write is refused, the file is not truncated. */
#include <stddef.h>
#include <stdint.h>

#include "fs/mount/handle/truncate_state.h"
#include "tests/lib/unit.h"

static struct truncation GIVEN_OPENED(void) {
	struct truncation t = {};

	truncate_state_open(&t);
	return t;
}

TEST(only_the_first_write_carries_it)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_carry(&t));
	assert_true(truncate_state_is_busy(&t));
	truncate_state_settle(&t, true);

	assert_false(truncate_state_carry(&t));
	assert_int_equal(t.state, TRUNC_NONE);
}

TEST(the_handle_sees_an_empty_file_until_then)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_is_undecided(&t));
	truncate_state_send(&t);
	assert_true(truncate_state_is_undecided(&t));
	truncate_state_settle(&t, true);

	assert_false(truncate_state_is_undecided(&t));
}

/* bash: OPEN, FLUSH, WRITE, FLUSH, RELEASE (and no WRITE for `: > f`). */
TEST(the_second_flush_waits_and_the_first_does_not)
{
	struct truncation t = GIVEN_OPENED();

	assert_false(truncate_state_flush(&t));
	assert_true(truncate_state_flush(&t));
}

TEST(a_flush_after_the_write_has_nothing_to_wait_for)
{
	struct truncation t = GIVEN_OPENED();

	assert_false(truncate_state_flush(&t));
	assert_true(truncate_state_carry(&t));
	truncate_state_settle(&t, true);

	assert_false(truncate_state_flush(&t));
}

/* `echo v > f` without a quorum: the old content stays. */
TEST(a_refused_write_is_not_followed_by_an_empty_file)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_carry(&t));
	truncate_state_settle(&t, false);

	assert_false(truncate_state_flush(&t));
	assert_false(truncate_state_flush(&t));
	assert_false(truncate_state_is_undecided(&t));
}

TEST(a_write_after_a_refused_one_carries_it_again)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_carry(&t));
	truncate_state_settle(&t, false);

	assert_true(truncate_state_carry(&t));
}

TEST(sent_alone_and_refused_it_is_only_reported)
{
	struct truncation t = GIVEN_OPENED();

	truncate_state_send(&t);
	truncate_state_settle(&t, false);

	assert_false(truncate_state_is_undecided(&t));
	assert_true(truncate_state_flush(&t));
}

TEST(an_abandoned_open_owes_nothing)
{
	struct truncation t = GIVEN_OPENED();

	truncate_state_abandon(&t);

	assert_false(truncate_state_is_undecided(&t));
	assert_false(truncate_state_carry(&t));
}
