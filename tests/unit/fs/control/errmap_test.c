/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each failure gives the errno that the table in the manual lists. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/status.h"
#include "fs/control/errmap.h"

static void certainly_not_done_is_a_read_only_filesystem(void **)
{
	assert_int_equal(errmap_status(STATUS_TIMED_OUT), EROFS);
	assert_int_equal(errmap_status(STATUS_ENDED), EROFS);
}

static void an_unknown_outcome_is_a_timeout(void **)
{
	assert_int_equal(errmap_status(STATUS_UNKNOWN), ETIMEDOUT);
	assert_int_equal(errmap_status(STATUS_NO_QUORUM), ETIMEDOUT);
}

static void bounds_have_their_own_errnos(void **)
{
	assert_int_equal(errmap_status(STATUS_TOO_BIG), EFBIG);
	assert_int_equal(errmap_status(STATUS_NO_SPACE), ENOSPC);
	assert_int_equal(errmap_status(STATUS_FULL), EAGAIN);
	assert_int_equal(errmap_status(STATUS_INTERRUPTED), EINTR);
}

static void done_is_0_and_damage_an_io_error(void **)
{
	assert_int_equal(errmap_status(STATUS_OK), 0);
	assert_int_equal(errmap_status(STATUS_CORRUPT), EIO);
	assert_int_equal(errmap_status(STATUS_IO), EIO);
}

static void a_change_of_members_has_three_errnos_of_its_own(void **)
{
	assert_int_equal(errmap_admin_status(STATUS_TIMED_OUT), ETIMEDOUT);
	assert_int_equal(errmap_admin_status(STATUS_FULL), ENOSPC);
	assert_int_equal(errmap_admin_status(STATUS_PENDING), EBUSY);
	assert_int_equal(errmap_admin_status(STATUS_EXISTS), EEXIST);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(certainly_not_done_is_a_read_only_filesystem),
		cmocka_unit_test(an_unknown_outcome_is_a_timeout),
		cmocka_unit_test(bounds_have_their_own_errnos),
		cmocka_unit_test(done_is_0_and_damage_an_io_error),
		cmocka_unit_test(
			a_change_of_members_has_three_errnos_of_its_own),
	};

	return cmocka_run_group_tests_name("fs/control/errmap", tests, nullptr,
					   nullptr);
}
