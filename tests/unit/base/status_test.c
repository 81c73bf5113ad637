/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every status has a text, and every errno maps to a status. */
#include <errno.h>
#include <stddef.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/status.h"
#include "tests/lib/unit.h"

TEST(every_status_has_a_text)
{
	for (int s = 0; s >= STATUS_SESSION_ENDED; s--) {
		assert_non_null(status_text(s));
		assert_string_not_equal(status_text(s), "no such status");
	}
	assert_string_equal(status_text(1), "no such status");
	assert_string_equal(status_text(-1000), "no such status");
}

TEST(each_errno_has_its_status)
{
	const struct {
		int error;
		int status;
	} rows[] = {
		{ENOENT, STATUS_NOT_FOUND},
		{ENOSPC, STATUS_NO_SPACE},
		{EDQUOT, STATUS_NO_SPACE},
		{EADDRNOTAVAIL, STATUS_INVALID},
		{EEXIST, STATUS_EXISTS},
		{ENOTEMPTY, STATUS_EXISTS},
		{EADDRINUSE, STATUS_BUSY},
		{EWOULDBLOCK, STATUS_BUSY},
		{EACCES, STATUS_DENIED},
		{EPERM, STATUS_DENIED},
		{EROFS, STATUS_DENIED},
		{EIO, STATUS_IO},
		{ENOTDIR, STATUS_IO},
		{0, STATUS_IO}, /* a failure even if errno is 0 */
	};

	for (size_t i = 0; i < COUNT_OF(rows); i++) {
		assert_int_equal(status_of_errno(rows[i].error),
				 rows[i].status);
	}
}

TEST(a_failure_message_names_what_failed)
{
	struct buffer problem = {};

	errno = ENOSPC;
	assert_int_equal(status_failed(&problem, "write", "/data/state"),
			 STATUS_NO_SPACE);

	assert_int_equal(errno, ENOSPC);
	assert_string_equal(buffer_text(&problem),
			    "cannot write /data/state: No space left on "
			    "device");
	buffer_deinit(&problem);
}
