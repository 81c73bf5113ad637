/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/history/revision.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/text/format.h"
#include "fs/status/history/revision_gap.h"

/* A time in the future is refused, because it is usually in the wrong time
 * zone. A few seconds are allowed, because the leader's clock stamps the
 * changes. *time_s and *found are not set for a version. */
static int open_text(struct kv_reader *r, const char *text,
		     struct fs_revision_reader *reader, int64_t *time_s,
		     struct fs_dated_revision *found)
{
	int64_t now_s = time(nullptr);
	int rc;

	if (revision_is_version(text)) {
		return fs_revision_reader_init(reader, r,
					       strtoull(text, nullptr, 10));
	}
	if (!revision_parse_time(text, now_s, time_s)) {
		return -EINVAL;
	}
	if (*time_s > now_s + LIMIT_STAMP_SKEW_MS / 1000) {
		return -ERANGE;
	}
	rc = fs_revision_at(r, *time_s, now_s, found);
	return rc != 0 ? rc
		       : fs_revision_reader_init(reader, r, found->revision);
}

int revision_open(struct kv_reader *r, const char *text,
		  struct fs_revision_reader *reader)
{
	struct fs_dated_revision found;
	int64_t time_s;

	return open_text(r, text, reader, &time_s, &found);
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
		       struct fs_revision_reader *reader,
		       struct buffer *problem)
{
	char *at = strrchr(path, '@');
	int64_t time_s = INT64_MIN;
	struct fs_dated_revision found = {};
	int rc = at != nullptr ? open_text(r, at + 1, reader, &time_s, &found)
			       : -EINVAL;

	if (rc == 0) {
		*at = '\0';
		if (found.is_in_doubt) {
			buffer_printf(
				problem,
				"a leader's clock has been set back, so the "
				"tree may have differed from version %" PRIu64
				" at that time",
				found.revision);
		} else if (time_s != INT64_MIN) {
			rc = revision_gap_describe(reader, path, time_s,
						   problem);
		}
	} else if (rc == -ERANGE) {
		explain_range(r, problem);
	} else if (rc == -EINVAL) {
		buffer_printf(problem, REVISION_EXPECTED);
	}
	return rc;
}
