/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a file opened with O_TRUNC is truncated once, either with the first
 * write or separately. If that write is refused, the file is not truncated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fs/mount/handle/truncate_state.h"

static struct truncation GIVEN_OPENED(void) {
	struct truncation t = {};

	truncate_state_open(&t);
	return t;
}

static void
only_the_first_write_carries_it(void **)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_carry(&t));
	assert_true(truncate_state_is_busy(&t));
	truncate_state_settle(&t, true);

	assert_false(truncate_state_carry(&t));
	assert_int_equal(t.state, TRUNC_NONE);
}

static void the_handle_sees_an_empty_file_until_then(void **)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_is_undecided(&t));
	truncate_state_send(&t);
	assert_true(truncate_state_is_undecided(&t));
	truncate_state_settle(&t, true);

	assert_false(truncate_state_is_undecided(&t));
}

/* bash: OPEN, FLUSH, WRITE, FLUSH, RELEASE (and no WRITE for `: > f`). */
static void the_second_flush_waits_and_the_first_does_not(void **)
{
	struct truncation t = GIVEN_OPENED();

	assert_false(truncate_state_flush(&t));
	assert_true(truncate_state_flush(&t));
}

static void a_flush_after_the_write_has_nothing_to_wait_for(void **)
{
	struct truncation t = GIVEN_OPENED();

	assert_false(truncate_state_flush(&t));
	assert_true(truncate_state_carry(&t));
	truncate_state_settle(&t, true);

	assert_false(truncate_state_flush(&t));
}

/* `echo v > f` without a quorum: the old content stays. */
static void a_refused_write_is_not_followed_by_an_empty_file(void **)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_carry(&t));
	truncate_state_settle(&t, false);

	assert_false(truncate_state_flush(&t));
	assert_false(truncate_state_flush(&t));
	assert_false(truncate_state_is_undecided(&t));
}

static void a_write_after_a_refused_one_carries_it_again(void **)
{
	struct truncation t = GIVEN_OPENED();

	assert_true(truncate_state_carry(&t));
	truncate_state_settle(&t, false);

	assert_true(truncate_state_carry(&t));
}

static void sent_alone_and_refused_it_is_only_reported(void **)
{
	struct truncation t = GIVEN_OPENED();

	truncate_state_send(&t);
	truncate_state_settle(&t, false);

	assert_false(truncate_state_is_undecided(&t));
	assert_true(truncate_state_flush(&t));
}

static void an_abandoned_open_owes_nothing(void **)
{
	struct truncation t = GIVEN_OPENED();

	truncate_state_abandon(&t);

	assert_false(truncate_state_is_undecided(&t));
	assert_false(truncate_state_carry(&t));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_first_write_carries_it),
		cmocka_unit_test(the_handle_sees_an_empty_file_until_then),
		cmocka_unit_test(the_second_flush_waits_and_the_first_does_not),
		cmocka_unit_test(
			a_flush_after_the_write_has_nothing_to_wait_for),
		cmocka_unit_test(
			a_refused_write_is_not_followed_by_an_empty_file),
		cmocka_unit_test(a_write_after_a_refused_one_carries_it_again),
		cmocka_unit_test(sent_alone_and_refused_it_is_only_reported),
		cmocka_unit_test(an_abandoned_open_owes_nothing),
	};

	return cmocka_run_group_tests_name("fs/mount/handle/truncate_state",
					   tests, nullptr, nullptr);
}
