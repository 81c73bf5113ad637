/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: what is parsed from /proc agrees with the system calls, whatever a program calls
 * itself. A process that cannot be examined shows nothing. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os/proc.h"
#include "tests/lib/unit.h"

TEST(the_name_of_a_program_fakes_no_field)
{
	struct proc_stat stat;

	assert_int_equal(prctl(PR_SET_NAME, "\nPPid:7) Z 7 7"), 0);

	assert_int_equal(proc_status_head(PROC_SELF).parent, getppid());
	assert_true(proc_stat(PROC_SELF, &stat));
	assert_string_equal(stat.name, "\nPPid:7) Z 7 7");
	assert_int_equal(stat.state, 'R');
	assert_int_equal(stat.parent, getppid());
	assert_int_equal(stat.session, getsid(0));
}

TEST(the_status_shows_a_blocked_signal)
{
	struct proc_status status;
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	assert_int_equal(sigprocmask(SIG_BLOCK, &set, nullptr), 0);
	assert_int_equal(kill(getpid(), SIGHUP), 0);

	status = proc_status(getpid());
	assert_int_equal(sigwaitinfo(&set, nullptr), SIGHUP);
	assert_int_equal(status.process, getpid());
	assert_int_equal(status.uid, getuid());
	assert_true(status.has_memory && status.code_kib > 0);
	assert_int_equal(status.signals_pending, 1);
	assert_int_equal(status.signals_diverted & 1, 1);
}

TEST(a_list_has_each_descriptor_once)
{
	int fd = open("/dev/null", O_WRONLY | O_APPEND);
	struct proc_descriptor d = {};
	struct proc_list fds;
	int count = 0;

	CHECK(fd >= 0);
	assert_int_equal(dup2(fd, 0), 0);
	assert_true(proc_list_open(&fds, PROC_SELF, "fdinfo"));
	while (proc_list_next(&fds)) {
		if (fds.number == 0) {
			count++;
			assert_true(proc_descriptor(&fds, &d));
		}
	}
	assert_int_equal(count, 1);
	assert_int_equal(d.flags, fcntl(0, F_GETFL));
	assert_null(fds.directory);
	close(fd);
}

TEST(a_caller_of_another_namespace_is_hidden_and_not_gone)
{
	char text[16] = "old";
	struct proc_list list;

	assert_false(proc_read(0, "comm", text, sizeof text));
	assert_int_equal(errno, EPERM);
	assert_string_equal(text, "");
	assert_int_equal(proc_status(-1).state, '\0');
	assert_false(proc_list_open(&list, -INT32_MAX, "fd"));
	assert_false(proc_list_next(&list));

	assert_false(proc_read(INT32_MAX, "comm", text, sizeof text));
	assert_int_equal(errno, ENOENT);
}
