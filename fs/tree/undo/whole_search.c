/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/undo/whole_search.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

enum {
	STEP_NAMES = 256,
	/* Each move costs a walk. Busy files keep the same revisions, so a few do. */
	MOVES_MAX = 16,
	/* But they lack different seconds, so later moves go to full minutes. */
	FINE_MOVES_MAX = 2,
};

/* An open directory. */
struct level {
	uint64_t dir;
	uint64_t cookie; /* of the last name that was visited */
	size_t place_size;
};

void fs_whole_search_begin(struct fs_whole_search *s,
			   const struct fs_revision_reader *first,
			   enum fs_search_direction direction, uint64_t bound)
{
	s->old_tree = *first;
	s->direction = direction;
	s->bound = bound;
	s->move_count = 0;
	buffer_reset(&s->stack);
}

void fs_whole_search_deinit(struct fs_whole_search *s)
{
	buffer_deinit(&s->lost);
	buffer_deinit(&s->stack);
	buffer_deinit(&s->place);
}

/* --- One revision --------------------------------------------------------- */

/* Compare two paths, either of which may have spare slashes. */
static bool is_same_path(const char *a, const char *b)
{
	for (;;) {
		size_t size;

		a += strspn(a, "/");
		b += strspn(b, "/");
		size = strcspn(a, "/");
		if (size != strcspn(b, "/") || memcmp(a, b, size) != 0 ||
		    size == 0) {
			return *a == '\0' && *b == '\0';
		}
		a += size;
		b += size;
	}
}

static bool is_excepted(struct fs_whole_search *s)
{
	const char *paths = (const char *)s->excepted.data;

	for (size_t pos = 0; pos < s->excepted.size;
	     pos += strlen(paths + pos) + 1) {
		if (is_same_path(paths + pos, buffer_text(&s->place))) {
			return true;
		}
	}
	return false;
}

static struct level *deepest(const struct fs_whole_search *s)
{
	return (struct level *)(void *)(s->stack.data + s->stack.size) - 1;
}

/* Open the directory at s->place. -ENODATA: it has unknown names. */
static int enter(struct fs_whole_search *s, uint64_t dir)
{
	struct level level = {.dir = dir, .place_size = s->place.size};
	bool has_unknown;
	int rc = fs_revision_has_unknown_names(&s->old_tree, dir, &has_unknown);

	buffer_append(&s->stack, &level, sizeof level);
	return rc == 0 && has_unknown ? -ENODATA : rc;
}

/* One visit of the deepest directory. */
struct visit {
	struct fs_whole_search *s;
	unsigned *budget;
	uint64_t below; /* the directory to enter next */
	bool is_lost;
};

/* False: the name is excepted. */
static bool go_to(struct fs_whole_search *s, struct bytes name)
{
	s->place.size = deepest(s)->place_size;
	buffer_printf(&s->place, "/%.*s", (int)name.size,
		      (const char *)name.data);
	return !is_excepted(s);
}

static bool on_kept(void *context, const struct fs_dirent *entry)
{
	struct visit *v = context;

	deepest(v->s)->cookie = entry->cookie;
	if (S_ISDIR(entry->type) && go_to(v->s, entry->name)) {
		v->below = entry->ino;
	}
	return --*v->budget > 0 && v->below == 0;
}

static bool on_lost(void *context, const struct fs_dirent *entry)
{
	struct visit *v = context;

	v->is_lost = go_to(v->s, entry->name);
	return !v->is_lost;
}

static int begin_walk(struct fs_whole_search *s)
{
	int rc = fs_version_in(&s->old_tree, s->path, &s->top);

	buffer_reset(&s->place);
	buffer_printf(&s->place, "%s", s->path);
	while (s->place.size > 0 && s->place.data[s->place.size - 1] == '/') {
		s->place.size--;
	}
	if (rc != 0 || s->top.state != FS_VERSION_KEPT) {
		return rc != 0				 ? rc
		       : s->top.state == FS_VERSION_LOST ? -ENODATA
							 : -ENOENT;
	}
	return S_ISDIR(s->top.attr.mode) ? enter(s, s->top.attr.ino) : 0;
}

/* -ENODATA: s->place is lost. */
static int walk(struct fs_whole_search *s)
{
	unsigned budget = STEP_NAMES;
	int rc = s->stack.size == 0 ? begin_walk(s) : 0;

	while (rc == 0 && s->stack.size > 0 && budget > 0) {
		struct visit v = {.s = s, .budget = &budget};

		rc = fs_revision_readdir(&s->old_tree, deepest(s)->dir,
					 deepest(s)->cookie, on_kept, on_lost,
					 &v);
		if (rc != 0 || v.is_lost) {
			return rc != 0 ? rc : -ENODATA;
		}
		if (v.below != 0) {
			rc = enter(s, v.below);
		} else if (budget > 0) {
			s->stack.size -= sizeof(struct level);
		}
	}
	return rc == 0 && s->stack.size > 0 ? -EAGAIN : rc;
}

/* --- Moving --------------------------------------------------------------- */

/* Is s->place lost in this revision? That holds at least up to *until. */
static int probe(struct fs_whole_search *s, uint64_t revision, bool *is_lost,
		 uint64_t *until)
{
	struct fs_revision_reader t;
	struct fs_version v = {};
	int rc = fs_revision_reader_init(&t, s->old_tree.present, revision);

	if (rc == 0) {
		rc = fs_version_in(&t, buffer_text(&s->place), &v);
	}
	*is_lost = v.state == FS_VERSION_LOST;
	if (rc == 0 && S_ISDIR(v.attr.mode)) {
		rc = fs_revision_has_unknown_names(&t, v.attr.ino, is_lost);
	}
	*until = MIN(v.until, t.until);
	return rc;
}

/* Find the first or the last revision from `first` to `last` in which s->place is not lost.
 * *found is 0 if there is none. */
static int scan(struct fs_whole_search *s, uint64_t first, uint64_t last,
		bool wants_last, uint64_t *found)
{
	uint64_t until = 0;
	bool is_lost = true;
	int rc = 0;

	*found = 0;
	for (uint64_t n = first;
	     rc == 0 && n <= last && (wants_last || is_lost); n = until + 1) {
		rc = probe(s, n, &is_lost, &until);
		*found = is_lost ? *found : wants_last ? MIN(until, last) : n;
	}
	return rc;
}

/* The history can only be read forward, so try ever longer ranges. */
static int scan_back(struct fs_whole_search *s, uint64_t *found)
{
	uint64_t end = s->old_tree.revision;
	int rc = 0;

	*found = 0;
	for (uint64_t count = 1; rc == 0 && *found == 0 && end > s->bound;
	     count *= 2) {
		uint64_t first = end - MIN(count, end - s->bound);

		rc = scan(s, first, end - 1, true, found);
		end = first;
	}
	return rc;
}

/* Replace the revision by the major one before or after it, if that is within the bound. */
static int coarsen(struct fs_whole_search *s)
{
	struct fs_revision_reader *t = &s->old_tree;
	bool goes_back = s->direction == FS_SEARCH_BACK;
	uint64_t major = t->major;
	int rc = goes_back ? 0
			   : fs_revision_next_major(t->present, t->revision,
						    &major);

	return rc == 0 && (goes_back ? major >= s->bound : major <= s->bound)
		       ? fs_revision_reader_init(t, t->present, major)
		       : rc;
}

static int move(struct fs_whole_search *s)
{
	struct fs_revision_reader *t = &s->old_tree;
	uint64_t next = t->revision + !t->is_early;
	bool goes_back = s->direction == FS_SEARCH_BACK;
	uint64_t found = 0;
	int rc = 0;

	buffer_reset(&s->stack);
	if (++s->move_count <= MOVES_MAX) {
		rc = goes_back ? scan_back(s, &found)
			       : scan(s, next, s->bound, false, &found);
	}
	if (rc != 0 || found == 0) {
		return rc != 0 ? rc : -ENODATA;
	}
	rc = fs_revision_reader_init(t, t->present, found);
	if (rc == 0 && t->major < found &&
	    (t->floor < found || s->move_count > FINE_MOVES_MAX)) {
		rc = coarsen(s);
	}
	return rc != 0 ? rc : -EAGAIN;
}

int fs_whole_search_step(struct fs_whole_search *s)
{
	int rc = walk(s);

	if (rc != -ENODATA) {
		return rc == -ENOENT && s->move_count > 0 ? -ENODATA : rc;
	}
	if (s->lost.size == 0) {
		buffer_printf(&s->lost, "%s",
			      s->place.size > 0 ? buffer_text(&s->place) : "/");
	}
	return move(s);
}

/* --- Labels --------------------------------------------------------------- */

int fs_version_label(const struct fs_revision_reader *old_tree,
		     const char *path, uint64_t *number, int64_t *time_s)
{
	struct kv_reader *r = old_tree->present;
	struct fs_revisions revisions = {};
	uint64_t first = old_tree->floor;
	struct fs_version v;
	int rc = fs_version_at(r, path, first, &v);

	*number = first;
	if (rc == 0 && !S_ISDIR(v.attr.mode)) {
		*number = v.until;
		rc = fs_revisions(r, &revisions);
		for (uint64_t low = revisions.oldest; rc == 0 && low < first;) {
			uint64_t middle = low + (first - low) / 2;
			struct fs_version earlier;

			rc = fs_version_at(r, path, middle, &earlier);
			if (earlier.until >= first &&
			    earlier.state == v.state) {
				first = middle;
			} else {
				low = middle + 1;
			}
		}
	}
	rc = rc != 0 ? rc : fs_revision_time(r, first, time_s);
	if (rc ==
	    -ERANGE) { /* the history is off, so the present has no time */
		*time_s = v.attr.ctime_ns / 1000000000;
		return 0;
	}
	return rc;
}
