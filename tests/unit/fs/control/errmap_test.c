/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each failure gives the errno that the table in the manual lists. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "fs/control/errmap.h"
#include "tests/lib/unit.h"

TEST(certainly_not_done_is_a_read_only_filesystem)
{
	assert_int_equal(errmap_status(STATUS_TIMED_OUT), EROFS);
	assert_int_equal(errmap_status(STATUS_ENDED), EROFS);
}

TEST(an_unknown_outcome_is_a_timeout)
{
	assert_int_equal(errmap_status(STATUS_UNKNOWN), ETIMEDOUT);
	assert_int_equal(errmap_status(STATUS_NO_QUORUM), ETIMEDOUT);
}

TEST(bounds_have_their_own_errnos)
{
	assert_int_equal(errmap_status(STATUS_TOO_BIG), EFBIG);
	assert_int_equal(errmap_status(STATUS_NO_SPACE), ENOSPC);
	assert_int_equal(errmap_status(STATUS_FULL), EAGAIN);
	assert_int_equal(errmap_status(STATUS_INTERRUPTED), EINTR);
}

TEST(done_is_0_and_damage_an_io_error)
{
	assert_int_equal(errmap_status(STATUS_OK), 0);
	assert_int_equal(errmap_status(STATUS_CORRUPT), EIO);
	assert_int_equal(errmap_status(STATUS_IO), EIO);
}

TEST(a_change_of_members_has_three_errnos_of_its_own)
{
	assert_int_equal(errmap_admin_status(STATUS_TIMED_OUT), ETIMEDOUT);
	assert_int_equal(errmap_admin_status(STATUS_FULL), ENOSPC);
	assert_int_equal(errmap_admin_status(STATUS_PENDING), EBUSY);
	assert_int_equal(errmap_admin_status(STATUS_EXISTS), EEXIST);
}
