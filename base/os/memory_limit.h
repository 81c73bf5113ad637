/* SPDX-License-Identifier: Apache-2.0 */
/* memory_limit.h - how much memory this process may use. */
#ifndef BASE_OS_MEMORY_LIMIT_H
#define BASE_OS_MEMORY_LIMIT_H

#include <stdint.h>

/* Return the memory of the machine, or the lowest limit of this process's
 * cgroup and its visible ancestors if that is less. Both versions of cgroups
 * count. `root` is put before /proc and /sys; it is "" except in tests. */
uint64_t memory_limit_bytes(const char *root);

#endif
