/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/history/revision_gap.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/text/format.h"
#include "fs/status/history/event_text.h"
#include "fs/status/history/revision.h"

struct gap {
	struct kv_reader *r;
	uint64_t revision;
	int64_t since_s;      /* the time of the revision */
	struct buffer path;   /* without redundant slashes */
	struct buffer memory; /* of event */
	struct fs_event event;
	enum { GAP_EMPTY, GAP_CHANGED, GAP_UNKNOWN } finding;
};

static int64_t second_of(const struct fs_event *e)
{
	return (int64_t)(e->time_ns / 1000000000);
}

static void set_path(struct gap *g, const char *path)
{
	for (path += strspn(path, "/"); *path != '\0';
	     path += strspn(path, "/")) {
		size_t size = strcspn(path, "/");

		buffer_printf(&g->path, "/%.*s", (int)size, path);
		path += size;
	}
}

/* Lower span->next to the first event of time_s or later. */
static int cut_span(struct gap *g, int64_t time_s, struct fs_journal_span *span)
{
	uint64_t low = span->first;
	int rc = 0;

	while (rc == 0 && low < span->next) {
		uint64_t middle = low + (span->next - low) / 2;

		rc = fs_journal_get(g->r, middle, &g->memory, &g->event);
		if (second_of(&g->event) < time_s) {
			low = middle + 1;
		} else {
			span->next = middle;
		}
	}
	return rc;
}

/* A lost file has no ctime, and counts as new enough. */
static bool is_as_new_as_event(const struct gap *g, const char *path)
{
	struct fs_version v;

	return fs_version_at(g->r, path, g->revision, &v) != 0 ||
	       v.state == FS_VERSION_LOST ||
	       (v.state == FS_VERSION_KEPT &&
		(uint64_t)v.attr.ctime_ns >= g->event.time_ns);
}

/* Does the revision contain g->event? `raftfsctl apply` begins an interval in
 * the middle of a second, so the last second of a revision can have events on
 * both sides. Each event sets the ctime of its file or of a directory above,
 * which tells them apart. */
static bool has_event(const struct gap *g)
{
	struct bytes name = g->event.path;
	char *path;
	bool has;

	if (second_of(&g->event) >= g->since_s || name.size == 0) {
		return second_of(&g->event) < g->since_s;
	}
	path = mem_printf("%.*s", (int)name.size, (const char *)name.data);
	has = is_as_new_as_event(g, path);
	while (!has && strchr(path, '/') != nullptr) {
		*strrchr(path, '/') = '\0';
		has = is_as_new_as_event(g, path);
	}
	mem_free(path);
	return has;
}

/* Without the journal, the history only knows whether a single file has changed
 * anywhere in the interval. */
static int check_without_journal(struct gap *g)
{
	struct fs_version v;
	int rc = fs_version_at(g->r, buffer_text(&g->path), g->revision, &v);

	if (rc == 0 && (S_ISDIR(v.attr.mode) || v.until == g->revision)) {
		g->finding = GAP_UNKNOWN;
	}
	return rc;
}

/* Look for the last change before time_s. This reads the events of one interval. */
static int search(struct gap *g, int64_t time_s)
{
	struct fs_journal_span span;
	int rc = fs_journal_span(g->r, &span);

	if (rc == 0) {
		rc = cut_span(g, time_s, &span);
	}
	while (rc == 0 && span.next > span.first) {
		rc = fs_journal_get(g->r, --span.next, &g->memory, &g->event);
		if (rc != 0 || second_of(&g->event) < g->since_s - 1) {
			return rc;
		}
		if (event_text_concerns(&g->event, buffer_text(&g->path))) {
			g->finding = has_event(g) ? GAP_EMPTY : GAP_CHANGED;
			return 0;
		}
	}
	return rc == 0 && span.first > 0 && time_s > g->since_s
		       ? check_without_journal(g)
		       : rc;
}

static void print(const struct gap *g, struct buffer *out)
{
	char text[FORMAT_TIME_BYTES];

	format_time(text, g->since_s);
	buffer_printf(out,
		      "the last version before that time is %" PRIu64 " of %s",
		      g->revision, text);
	if (g->finding == GAP_CHANGED) {
		buffer_printf(out, ", which lacks a change made at %s",
			      format_time_ns(text, g->event.time_ns));
	} else {
		buffer_printf(out, ", which may lack changes made in between");
	}
}

int revision_gap_describe(const struct fs_revision_reader *reader,
			  const char *path, int64_t time_s, struct buffer *out)
{
	struct gap g = {.r = reader->present, .revision = reader->revision};
	struct fs_revisions revisions;
	int rc = fs_revisions(g.r, &revisions);

	if (rc != 0 || g.revision == revisions.present) {
		return rc;
	}
	set_path(&g, path);
	rc = fs_revision_time(g.r, g.revision, &g.since_s);
	if (rc == 0) {
		rc = search(&g, time_s);
	}
	if (rc == 0 && g.finding != GAP_EMPTY) {
		print(&g, out);
	}
	buffer_deinit(&g.path);
	buffer_deinit(&g.memory);
	return rc;
}
