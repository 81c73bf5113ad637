/* SPDX-License-Identifier: Apache-2.0 */
/* Threads can be started while another thread executes the next program. */
#include <stddef.h>
#include <stdint.h>

#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/thread.h"
#include "fs/daemon/guard/reexec.h"
#include "tests/lib/unit.h"

enum { THREADS = 1000 };

static atomic_bool is_done;

/* The kernel refuses an empty file only after it has begun the execution. */
static void *execute_an_empty_file(void *context)
{
	int fd = memfd_create("empty", MFD_CLOEXEC);
	char path[32];
	char *argv[] = {path, nullptr};
	const struct reexec r = {.argv = argv,
				 .program = path,
				 .directory = path,
				 .guard = -1,
				 .config = -1};

	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	while (!is_done) {
		(void)reexec_exec(&r);
	}
	close(fd);
	return context;
}

static void *do_nothing(void *context)
{
	return context;
}

TEST(threads_start_during_an_execution)
{
	pthread_t executor, thread;
	int error = 0;

	if (unshare(CLONE_FS) != 0) {
		skip(); /* a container's seccomp filter forbids it */
	}
	thread_start(&executor, nullptr, execute_an_empty_file, nullptr);
	for (int i = 0; i < THREADS && error == 0; i++) {
		error = thread_try_start(&thread, nullptr, do_nothing, nullptr);
		if (error == 0) {
			pthread_join(thread, nullptr);
		}
	}
	is_done = true;
	pthread_join(executor, nullptr);
	assert_int_equal(error, 0);
}
