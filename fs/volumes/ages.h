/* SPDX-License-Identifier: Apache-2.0 */
/* ages.h - counts how long this machine has seen each removed volume.
 *
 * A time of day would let one wrong clock delete a volume early. So each plugin counts
 * the steps of its own running time, as the size of a file on the local disk. A restart,
 * a lost file or a full disk can only make a volume stay longer. One thread. */
#ifndef FS_VOLUMES_AGES_H
#define FS_VOLUMES_AGES_H

#include <stdint.h>

#include "fs/volumes/listing.h"

enum { AGES_STEP_MS = 10 * 60 * 1000, AGES_DAY_MS = 24 * 3600 * 1000 };

struct ages {
	int directory;
	uint64_t counted_ms; /* the time of the last step, or of the start */
};

/* If a step has passed, count it for these names and forget all others. */
void ages_count(struct ages *a, const struct listing *names, uint64_t now_ms);
bool ages_is_a_day_old(const struct ages *a, const char *name);

#endif
