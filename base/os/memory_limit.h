/* SPDX-License-Identifier: Apache-2.0 */
/* memory_limit.h - how much memory this process may use. */
#ifndef BASE_OS_MEMORY_LIMIT_H
#define BASE_OS_MEMORY_LIMIT_H

#include <stdint.h>

/* Return the memory of the machine, or the lowest limit of this process's
 * cgroup and its visible ancestors if that is less. Both versions of cgroups
 * count. */
uint64_t memory_limit_bytes(void);
/* The same for this text of /proc/PID/cgroup, with the cgroups mounted at `root`. */
uint64_t memory_limit_of_groups(const char *groups, const char *root);

#endif
