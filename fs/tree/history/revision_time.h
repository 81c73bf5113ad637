/* SPDX-License-Identifier: Apache-2.0 */
/* revision_time.h - the records that tell when each revision was the present.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_HISTORY_REVISION_TIME_H
#define FS_TREE_HISTORY_REVISION_TIME_H

#include "fs/tree/history/history_record.h"

/* -ERANGE: the revision has expired or is yet to come. A minor revision whose record was
 * evicted gets the time of the first minor one of its minute. */
[[nodiscard]] int history_time_get(struct kv_reader *r,
				   const struct history_summary *s,
				   uint64_t revision,
				   struct history_time *time);
/* Get the minute that an old revision is in, and the major revision that ends it. That may
 * be the present. */
[[nodiscard]] int history_minute_get(struct kv_reader *r,
				     const struct history_summary *s,
				     uint64_t revision,
				     struct history_minute *minute,
				     uint64_t *end);
/* Stage a major revision, which ends that minute. */
void history_time_put(struct kv_batch *b, uint64_t revision,
		      const struct history_time *time, struct bytes mark,
		      const struct history_minute *ended);

#endif
