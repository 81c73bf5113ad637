/* SPDX-License-Identifier: Apache-2.0 */
/*
 * counters.c - keeps gcov's counters in a file that all processes of a program map.
 *
 * gcov writes its counters at exit. But the tests kill most daemons, replace them by exec, or
 * run them as users who cannot write to the build directory. A shared map survives all that.
 * The file is named after the build ID, so copies of a program share it. A process that cannot
 * open the file is not counted.
 *
 * With COVERAGE_DUMP in its environment, a program only adds its counters to gcov's files.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef COVERAGE_DIRECTORY
#define COVERAGE_DIRECTORY "build-coverage/counters"
#endif

extern char coverage_start[], coverage_end[],
	coverage_build_id[]; /* from counters.ld */
void __gcov_dump(void);
void __wrap___gcov_exit(void);

/* Otherwise each process would add the counts of all processes. */
void __wrap___gcov_exit(void)
{
}

/* This file uses syscall(), because the simulator and some tests replace libc's wrappers. */
static void map_counters(void)
{
	size_t size = (uintptr_t)coverage_end - (uintptr_t)coverage_start;
	char path[PATH_MAX];
	uint64_t id;
	int fd;

	memcpy(&id, coverage_build_id, sizeof(id));
	snprintf(path, sizeof(path), "%s/%016" PRIx64, COVERAGE_DIRECTORY, id);
	fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDWR | O_CREAT, 0666);
	if (fd < 0) {
		return;
	}
	syscall(SYS_fchmod, fd, 0666);
	if (syscall(SYS_ftruncate, fd, size) == 0) {
		syscall(SYS_mmap, coverage_start, size, PROT_READ | PROT_WRITE,
			MAP_SHARED | MAP_FIXED, fd, 0L);
	}
	syscall(SYS_close, fd);
}

/* It runs after gcov's constructors, which have a priority. */
[[gnu::constructor]]
static void start_counting(void)
{
	map_counters();
	if (getenv("COVERAGE_DUMP")) {
		__gcov_dump();
		syscall(SYS_exit_group, 0);
	}
}
