/* SPDX-License-Identifier: Apache-2.0 */
/* revision_time.c - the record of a major revision, little-endian:
 *
 *    0  8  version
 *    8  8  since_s
 *   16  1  from level 5 on, a mark (former_name.h, FN4)
 *   17 32  the minute that it ends, if that began at level 8 or later
 *    -  4  clock_s, once the cluster clock runs or if the minute is stored
 *    -  4  with it, the distance to its stretch
 *
 * The record of a minor revision has only since_s. The clock runs evenly within a minute,
 * so the rest follows from the revision that ends the minute. */
#include "fs/tree/history/revision_time.h"

#include <sys/param.h>

#include "fs/tree/records/record.h"

enum { MARK_BYTES = 1, MINUTE_BYTES = 32, CLOCK_BYTES = 8 };

/* Get the first major revision from *revision on, which may be the present. */
static int find_major(struct kv_reader *r, const struct history_summary *s,
		      uint64_t *revision, struct history_time *time,
		      struct history_minute *ended)
{
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct history_key key;
	int rc;

	*time = (struct history_time){};
	history_key_number(&key, HISTORY_REVISION, *revision);
	rc = *revision > s->minute.first
		     ? -ENOENT
		     : history_record_seek(r, &key, HISTORY_TABLE_BYTES,
					   &time->since_s, sizeof time->since_s,
					   &body);
	*revision = rc == 0 ? get_be64(key.data + HISTORY_TABLE_BYTES)
			    : s->newest + 1;
	*ended = rc == 0 ? (struct history_minute){.first = *revision - 1}
			 : s->minute;
	if (rc == -ENOENT) {
		*time = (struct history_time){s->since_s, s->clock_s,
					      s->stretch};
		rc = 0;
	}
	if (body.size >= CLOCK_BYTES) {
		const uint8_t *clock = body.data + body.size - CLOCK_BYTES;

		time->clock_s = get_le32(clock);
		time->stretch = *revision - MIN(get_le32(clock + 4), *revision);
	}
	if (body.size >= MARK_BYTES + MINUTE_BYTES + CLOCK_BYTES) {
		const uint8_t *at = body.data + MARK_BYTES;

		*ended = (struct history_minute){get_le64(at),
						 (int64_t)get_le64(at + 8),
						 get_le64(at + 16),
						 get_le64(at + 24)};
	}
	return rc;
}

int history_minute_get(struct kv_reader *r, const struct history_summary *s,
		       uint64_t revision, struct history_minute *minute,
		       uint64_t *end)
{
	struct history_time time;
	int rc;

	*end = revision + 1;
	rc = find_major(r, s, end, &time, minute);
	return rc == 0 && (minute->first > revision || *end <= revision)
		       ? -EUCLEAN
		       : rc;
}

int history_time_get(struct kv_reader *r, const struct history_summary *s,
		     uint64_t revision, struct history_time *time)
{
	struct history_minute minute;
	struct history_key key;
	uint64_t major = revision;
	int64_t since_s;
	int rc;

	if (revision < s->oldest || revision > s->newest + 1) {
		return -ERANGE;
	}
	rc = find_major(r, s, &major, time, &minute);
	if (rc != 0 || major == revision) {
		return rc == 0 && time->since_s == HISTORY_UNKNOWN_S ? -ERANGE
								     : rc;
	}
	if (minute.first >= revision) {
		return -EUCLEAN;
	}
	since_s = minute.first_s;
	if (revision >= s->minor_first) {
		rc = history_record_get(
			r,
			history_key_number(&key, HISTORY_MINOR_QUEUE, revision),
			&since_s, sizeof since_s);
	}
	time->clock_s -=
		MIN(time->clock_s, (uint64_t)(time->since_s - since_s));
	time->since_s = since_s;
	return rc == -ENOENT ? -EUCLEAN : rc;
}

/* A stretch that begins further back than a revision can be read may be cut short. */
void history_time_put(struct kv_batch *b, uint64_t revision,
		      const struct history_time *time, struct bytes mark,
		      const struct history_minute *ended)
{
	uint8_t minute[MINUTE_BYTES], clock[CLOCK_BYTES];
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct history_key key;

	buffer_append_bytes(&body, mark);
	if (ended->first_s != 0) {
		put_le64(minute, ended->first);
		put_le64(minute + 8, (uint64_t)ended->first_s);
		put_le64(minute + 16, ended->hour_first);
		put_le64(minute + 24, ended->day_first);
		buffer_append(&body, minute, sizeof minute);
	}
	if (time->clock_s != 0 || ended->first_s != 0) {
		put_le32(clock, (uint32_t)MIN(time->clock_s, UINT32_MAX));
		put_le32(clock + 4, (uint32_t)MIN(revision - time->stretch,
						  LIMIT_HISTORY_REVISIONS));
		buffer_append(&body, clock, sizeof clock);
	}
	history_record_put(b,
			   history_key_number(&key, HISTORY_REVISION, revision),
			   &time->since_s, sizeof time->since_s,
			   buffer_bytes(&body));
}
