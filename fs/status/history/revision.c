/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/history/revision.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/text/format.h"

/* Get the first revision that the tree had at that time or later. */
static int find_earliest(struct kv_reader *r, int64_t time_s, int64_t now_s,
			 uint64_t *earliest)
{
	struct fs_dated_revision found;
	struct fs_revisions revisions;
	int rc = fs_revision_at(r, time_s, now_s, &found);

	*earliest = found.revision + found.is_overtaken;
	if (rc == -ERANGE) {
		rc = fs_revisions(r, &revisions);
		*earliest = revisions.oldest;
	}
	return rc;
}

/* A time in the future is refused, because it is usually in the wrong time
 * zone. A few seconds are allowed, because the leader's clock stamps the
 * changes. *found is not set for a version. */
static int open_text(struct kv_reader *r, const char *text,
		     struct revision_range *range,
		     struct fs_dated_revision *found)
{
	int64_t now_s = time(nullptr);
	struct revision_date date;
	int rc;

	if (revision_is_version(text)) {
		range->earliest = strtoull(text, nullptr, 10);
		return fs_revision_reader_init(&range->reader, r,
					       range->earliest);
	}
	if (!revision_parse_time(text, now_s, &date)) {
		return -EINVAL;
	}
	if (date.time_s > now_s + LIMIT_STAMP_SKEW_MS / 1000) {
		return -ERANGE;
	}
	rc = fs_revision_at(r, date.time_s, now_s, found);
	if (rc != 0) {
		return rc;
	}
	range->earliest = found->revision + found->is_overtaken;
	rc = found->is_overtaken
		     ? fs_revision_reader_init_early(&range->reader, r,
						     range->earliest)
		     : fs_revision_reader_init(&range->reader, r,
					       range->earliest);
	if (rc == 0 && date.unit_s > 1 && !found->is_in_doubt) {
		rc = find_earliest(r, date.time_s - date.unit_s + 1, now_s,
				   &range->earliest);
		range->earliest = MIN(range->earliest, range->reader.revision);
	}
	return rc;
}

int revision_open(struct kv_reader *r, const char *text,
		  struct fs_revision_reader *reader)
{
	struct revision_range range = {};
	int rc = open_text(r, text, &range, &(struct fs_dated_revision){});
	uint64_t round = range.reader.floor;

	*reader = range.reader;
	if (rc != 0 || range.earliest == reader->revision ||
	    round < range.earliest) {
		return rc;
	}
	rc = fs_revision_round(r, range.earliest, &round);
	return rc != 0 ? rc : fs_revision_reader_init(reader, r, round);
}

static void explain_range(struct kv_reader *r, struct buffer *problem)
{
	char since[FORMAT_TIME_BYTES];
	struct fs_revisions revisions;
	int64_t since_s;

	if (fs_revisions(r, &revisions) != 0 ||
	    fs_revision_time(r, revisions.oldest, &since_s) != 0) {
		buffer_printf(problem, "the history is empty or turned off; "
				       "see raftfsctl limits");
		return;
	}
	format_time(since, since_s);
	buffer_printf(problem,
		      "the history reaches from %s (version %" PRIu64
		      ") to now (version %" PRIu64 ")",
		      since, revisions.oldest, revisions.present);
}

int revision_open_path(struct kv_reader *r, char *path,
		       struct revision_range *range, struct buffer *problem)
{
	char *at = strrchr(path, '@');
	struct fs_dated_revision found = {};
	int rc = at != nullptr ? open_text(r, at + 1, range, &found) : -EINVAL;

	if (rc == 0) {
		*at = '\0';
		if (found.is_in_doubt) {
			buffer_printf(
				problem,
				"a leader's clock has been set back, so the "
				"tree may have differed from version %" PRIu64
				" at that time",
				found.revision);
		}
	} else if (rc == -ERANGE) {
		explain_range(r, problem);
	} else if (rc == -EINVAL) {
		buffer_printf(problem, REVISION_EXPECTED);
	}
	return rc;
}
