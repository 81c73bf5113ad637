/* SPDX-License-Identifier: Apache-2.0 */
/* kernel.h - skip by name what needs a newer Linux than the running one.
 *
 * tests/lib/sh/cluster.sh has the same functions for scripts. */
#ifndef TESTS_LIB_KERNEL_H
#define TESTS_LIB_KERNEL_H

#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>

static inline bool kernel_is_at_least(long major, long minor)
{
	struct utsname system;
	char *dot;
	long running;

	if (uname(&system) != 0) {
		abort();
	}
	running = strtol(system.release, &dot, 10);
	return running > major ||
	       (running == major && strtol(dot + 1, nullptr, 10) >= minor);
}

/* If the kernel is older, prints that the promise is skipped and returns
 * false. */
static inline bool kernel_allows(long major, long minor, const char *promise)
{
	if (kernel_is_at_least(major, minor)) {
		return true;
	}
	printf("skipped: %s: needs Linux %ld.%ld\n", promise, major, minor);
	return false;
}

#endif
