/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/usage_report.h"

#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/text/escape.h"
#include "fs/status/health/tree_report.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/quota.h"

enum { NAMED_MAX = 5, PATH_BYTES_MAX = 200, SURVEYED_MAX = 16384 };

/* The limited directory that has most. */
struct largest {
	uint64_t dir;
	uint64_t used;
};

struct survey {
	struct kv_reader *r;
	struct largest bytes, inodes;
	bool wants_largest;
	size_t count;
	size_t full_count;
	struct buffer note;
};

bool usage_report_path(struct kv_reader *r, uint64_t ino, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	bool is_found = fs_display_path(r, ino, &path) == 0;
	size_t cut =
		path.size > PATH_BYTES_MAX ? path.size - PATH_BYTES_MAX : 0;

	buffer_printf(out, "%s", cut > 0 ? "..." : "");
	for (size_t i = cut; i < path.size; i++) {
		if (path.data[i] == ';' || path.data[i] == '|') {
			buffer_printf(out, "\\%03o", path.data[i]);
		} else {
			escape_append(out, bytes_of(path.data + i, 1),
				      ESCAPE_NON_ASCII);
		}
	}
	return is_found;
}

static void add_full(struct survey *s, uint64_t dir, uint64_t used,
		     uint64_t max, const char *unit)
{
	CLEANUP(buffer_deinit) struct buffer path = {};

	if (max == 0 || !tree_report_is_full(used, max)) {
		return;
	}
	if (s->full_count >= NAMED_MAX) {
		s->full_count++;
	} else if (usage_report_path(s->r, dir, &path)) {
		s->full_count++;
		buffer_printf(&s->note,
			      "%s %s uses %" PRIu64 " of %" PRIu64 " %s",
			      s->note.size == 0 ? "the directory" : ",",
			      buffer_text(&path), used, max, unit);
	}
}

static void consider(struct kv_reader *r, struct largest *l, uint64_t dir,
		     uint64_t used)
{
	CLEANUP(buffer_deinit) struct buffer path = {};

	if (used > l->used && fs_display_path(r, dir, &path) == 0) {
		*l = (struct largest){dir, used};
	}
}

static bool on_quota(void *context, const struct fs_quota *q)
{
	struct survey *s = context;

	if (s->wants_largest) {
		consider(s->r, &s->bytes, q->top, q->used.bytes);
		consider(s->r, &s->inodes, q->top, q->used.inodes);
	}
	add_full(s, q->top, q->used.bytes, q->max.bytes, "bytes");
	add_full(s, q->top, q->used.inodes, q->max.inodes, "inodes");
	return ++s->count < SURVEYED_MAX;
}

static void note_full(struct survey *s, struct health *h)
{
	if (s->full_count > NAMED_MAX) {
		buffer_printf(&s->note,
			      ", and %zu more limits are nearly reached",
			      s->full_count - NAMED_MAX);
	}
	if (s->full_count > 0) {
		health_note(h, "directory", "%s", buffer_text(&s->note));
	}
}

/* A directory is named only if it has a notable part of the tree. */
static void name_top(struct kv_reader *r, const struct fs_resource *owner,
		     bool is_complete, struct largest l, uint64_t used,
		     char **what)
{
	CLEANUP(buffer_deinit) struct buffer text = {}, path = {};

	buffer_printf(&text, "%s", *what);
	if (owner->top_used > 0) {
		buffer_printf(&text, "; ");
		tree_report_print_user(owner->top_uid, &text);
		buffer_printf(&text, " owns %s%" PRIu64,
			      is_complete ? "most: " : "at least ",
			      owner->top_used);
	}
	if (l.used > used / 10 && usage_report_path(r, l.dir, &path)) {
		buffer_printf(&text, "; the directory %s has %" PRIu64,
			      buffer_text(&path), l.used);
	}
	mem_free(*what);
	*what = mem_strdup(buffer_text(&text));
}

/* Find the text of the problem that the tree is full of "bytes" or of "inodes". nullptr:
 * there is none. */
static char **find_use(struct health *h, const char *unit)
{
	for (struct health_problem *p = h->problems; p < h->problems + h->count;
	     p++) {
		if (p->unit != nullptr && strcmp(p->unit, unit) == 0) {
			return &p->what;
		}
	}
	return nullptr;
}

void usage_report_health(struct kv_reader *r, struct fs_census *census,
			 struct health *h)
{
	char **bytes = find_use(h, "bytes");
	char **inodes = find_use(h, "inodes");
	struct survey s = {
		.r = r, .wants_largest = bytes != nullptr || inodes != nullptr};
	struct fs_usage tree = {};

	if (fs_quota_each(r, on_quota, &s) == 0) {
		note_full(&s, h);
	}
	if (!s.wants_largest || fs_usage(r, &tree) != 0 ||
	    fs_census_step(census, r, FS_CENSUS_STEP_UNITS) != 0) {
		fs_census_reset(census);
	}
	if (bytes != nullptr) {
		name_top(r, &census->bytes, census->is_complete, s.bytes,
			 tree.bytes_used, bytes);
	}
	if (inodes != nullptr) {
		name_top(r, &census->inodes, census->is_complete, s.inodes,
			 tree.inodes_used, inodes);
	}
	buffer_deinit(&s.note);
}
