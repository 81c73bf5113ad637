/* SPDX-License-Identifier: Apache-2.0 */
/* revision_search.c - finds the revision of a date (revision_reader.h). */
#include <errno.h>
#include <sys/param.h>

#include "fs/tree/history/revision_reader.h"
#include "fs/tree/history/revision_time.h"
#include "fs/tree/journal/journal.h"

int fs_revisions(struct kv_reader *r, struct fs_revisions *revisions)
{
	struct history_summary s;
	int rc = history_summary_get(r, &s);

	*revisions = (struct fs_revisions){s.oldest, s.newest + 1};
	return rc;
}

int fs_revision_time(struct kv_reader *r, uint64_t revision, int64_t *time_s)
{
	struct history_summary s;
	struct history_time time;
	int rc = history_summary_get(r, &s);

	rc = rc != 0 ? rc : history_time_get(r, &s, revision, &time);
	if (rc == 0) {
		*time_s = time.since_s;
	}
	return rc;
}

struct date_search {
	struct kv_reader *r;
	struct history_summary summary;
	int64_t time_s;
	int rc; /* the first failure */
};

static struct history_time time_of(struct date_search *d, uint64_t revision)
{
	struct history_time time = {};

	if (d->rc == 0) {
		d->rc = history_time_get(d->r, &d->summary, revision, &time);
	}
	return time;
}

/* Return the first revision of a stretch that is dated after the time, or `end`. The last
 * one is tried first, because dates from before the cluster clock may fall. */
static uint64_t find_later(struct date_search *d, uint64_t first, uint64_t end)
{
	for (uint64_t n = end - 1; first < end; n = first + (end - first) / 2) {
		if (time_of(d, n).since_s <= d->time_s) {
			first = n + 1;
		} else {
			end = n;
		}
	}
	return first;
}

/* The cluster clock is never fast. So if it has counted more time between two revisions
 * than their dates show, the older one was dated by a clock that was ahead. */
static bool is_dated_ahead(struct history_time older, struct history_time newer)
{
	return older.since_s + (int64_t)(newer.clock_s - older.clock_s) >
	       newer.since_s + LIMIT_STAMP_SKEW_MS / 1000;
}

/* The stretches are considered from the newest on. An older one wins if its date is nearer
 * and can be right, because then the newer one began under a clock that was behind. */
static void consider(struct date_search *d, uint64_t revision,
		     struct fs_dated_revision *found)
{
	struct history_time time = time_of(d, revision);

	if (found->revision == 0) {
		found->revision = revision;
	} else if (time.since_s > time_of(d, found->revision).since_s) {
		found->is_in_doubt = true;
		if (!is_dated_ahead(time, time_of(d, d->summary.newest + 1))) {
			found->revision = revision;
		}
	}
}

/* Lower span->next to the first event of time_s or later. */
static int cut_span(struct kv_reader *r, int64_t time_s,
		    struct fs_journal_span *span)
{
	uint64_t low = span->first;
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event e = {};
	int rc = 0;

	while (rc == 0 && low < span->next) {
		uint64_t middle = low + (span->next - low) / 2;

		rc = fs_journal_get(r, middle, &memory, &e);
		if ((int64_t)(e.time_ns / 1000000000) < time_s) {
			low = middle + 1;
		} else {
			span->next = middle;
		}
	}
	return rc;
}

/* Below FS_LEVEL_UNDO an interval lasts up to a minute, and only its last change has a
 * date. Tell whether it may have begun before the time. One that a cut has begun may
 * share its first second with the previous one, so the journal cannot tell. */
static bool has_begun(struct date_search *d, uint64_t revision)
{
	int64_t since_s = time_of(d, revision).since_s;
	int64_t last_s = time_of(d, revision + 1).since_s - 1;
	int64_t start_s = last_s - last_s % (int64_t)d->summary.interval_s;
	struct fs_journal_span before = {}, since;

	d->rc = d->rc != 0 ? d->rc : fs_journal_span(d->r, &before);
	since = before;
	d->rc = d->rc != 0 ? d->rc : cut_span(d->r, d->time_s, &before);
	d->rc = d->rc != 0 ? d->rc : cut_span(d->r, since_s, &since);
	if (since_s > start_s ||
	    (since.next == since.first && since.first > 0)) {
		return d->time_s > start_s;
	}
	return before.next > since.next;
}

static void check_exactness(struct date_search *d,
			    struct fs_dated_revision *found)
{
	struct history_minute minute;
	uint64_t end;

	if (d->rc == 0 && found->revision != 0 &&
	    found->revision <= d->summary.newest) {
		d->rc = history_minute_get(d->r, &d->summary, found->revision,
					   &minute, &end);
		found->is_overtaken = d->rc == 0 && minute.first_s == 0 &&
				      has_begun(d, found->revision);
	}
}

/* The result is also in doubt if the first revision of a stretch that seems too new is
 * dated after something newer. */
int fs_revision_at(struct kv_reader *r, int64_t time_s, int64_t now_s,
		   struct fs_dated_revision *found)
{
	struct date_search d = {.r = r, .time_s = time_s};
	int64_t newer_s = now_s + LIMIT_STAMP_SKEW_MS / 1000 + 1;
	uint64_t end;

	d.rc = history_summary_get(r, &d.summary);
	end = d.summary.newest + 2;
	*found = (struct fs_dated_revision){};
	if (time_s >= now_s && time_of(&d, end - 1).since_s > newer_s) {
		found->revision = end - 1; /* no change since a step back */
	}
	while (d.rc == 0 && end > d.summary.oldest) {
		uint64_t stretch = time_of(&d, end - 1).stretch;
		uint64_t first = MIN(MAX(stretch, d.summary.oldest), end - 1);
		uint64_t later = find_later(&d, first, end);
		int64_t first_s = time_of(&d, first).since_s;

		if (later > first) {
			consider(&d, later - 1, found);
		}
		if (later < end && time_of(&d, later).since_s > newer_s) {
			found->is_in_doubt = true;
		}
		newer_s = MIN(newer_s, first_s);
		end = first;
	}
	check_exactness(&d, found);
	return d.rc == 0 && found->revision == 0 ? -ERANGE : d.rc;
}

int fs_revision_next_major(struct kv_reader *r, uint64_t revision,
			   uint64_t *next)
{
	struct history_minute minute;
	struct history_summary s;
	int rc = history_summary_get(r, &s);

	*next = revision + 1;
	return rc != 0 || revision > s.newest
		       ? rc
		       : history_minute_get(r, &s, revision, &minute, next);
}

int fs_revision_round(struct kv_reader *r, uint64_t earliest,
		      uint64_t *revision)
{
	struct history_minute m;
	struct history_summary s;
	uint64_t round = *revision;
	uint64_t end;
	int rc = history_summary_get(r, &s);

	if (rc != 0 || round > s.newest) {
		return rc;
	}
	rc = history_minute_get(r, &s, round, &m, &end);
	if (rc == 0 && (round <= s.thinned[HISTORY_SECONDS] ||
			round <= s.thinned[HISTORY_MINUTES])) {
		round = m.first;
	}
	if (rc == 0 && round <= s.thinned[HISTORY_MINUTES] &&
	    m.hour_first >= earliest) {
		round = m.hour_first;
	}
	if (rc == 0 && round <= s.thinned[HISTORY_HOURS] &&
	    m.day_first >= earliest) {
		round = m.day_first;
	}
	*revision = round >= earliest ? round : *revision;
	return rc;
}
