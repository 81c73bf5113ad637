/* SPDX-License-Identifier: Apache-2.0 */
/* disk_priority.h - lets background writes pause for an urgent write that is late.
 *
 * One sync passes through the disk's queue about five times, and a save that begins a
 * segment of the log has three syncs. On a slow disk that takes seconds if others keep
 * refilling the queue. ioprio_set(2) would help only with some I/O schedulers, and not
 * in the device's own queue. On a fast disk no write is late, so nothing pauses.
 *
 * Any thread. Of urgent writes that overlap, some get no priority. */
#ifndef BASE_OS_DISK_PRIORITY_H
#define BASE_OS_DISK_PRIORITY_H

#include <stdint.h>

/* Call these around an urgent write, including its syncs. */
void disk_priority_begin(void);
void disk_priority_end(void);

/* Should background writes pause? The time of an urgent write counts from the first
 * such question. They do not wait for one that has stalled. */
bool disk_priority_is_claimed(uint64_t now_ms);
/* Block while they should. */
void disk_priority_yield(void);

#endif
