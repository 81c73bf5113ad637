/* SPDX-License-Identifier: Apache-2.0 */
/* tag_search.c - finds the copy of a path in a tag, and the tags that hold a file (tag.h). */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/key.h"
#include "fs/tree/tags/tag_record.h"

static struct bytes next_name(const char **path)
{
	struct bytes name;

	*path += strspn(*path, "/");
	name = bytes_of(*path, strcspn(*path, "/"));
	*path += name.size;
	return name;
}

/* Is *path at or below top? Then it is left with the names that follow. */
static bool strip(const char *top, const char **path)
{
	for (struct bytes name; (name = next_name(&top)).size > 0;) {
		if (!bytes_equal(name, next_name(path))) {
			return false;
		}
	}
	return true;
}

/* Resolve path as if the inode `top` were at top_path. */
static int resolve_below(struct kv_reader *r, uint64_t top,
			 const char *top_path, const char *path,
			 struct fs_attr *attr)
{
	int rc = strip(top_path, &path) ? fs_getattr(r, top, attr) : -EXDEV;

	for (struct bytes name;
	     rc == 0 && (name = next_name(&path)).size > 0;) {
		if (name_is_dots(name) || S_ISLNK(attr->mode)) {
			return name_is_dots(name) ? -EINVAL : -ELOOP;
		}
		rc = fs_lookup(r, attr->ino, name, attr);
	}
	return rc;
}

int fs_tag_resolve(struct kv_reader *r, const struct fs_tag *tag,
		   const char *path, struct fs_attr *attr)
{
	return resolve_below(r, tag->top, tag->path, path, attr);
}

/* --- Holders -------------------------------------------------------------- */

struct search {
	struct kv_reader *r;
	const char *path;
	struct bytes inos; /* sorted */
	struct buffer text;
	uint64_t top; /* of the tag that was found, or 0 */
	int rc;
};

static bool goes_on(struct search *s, int rc)
{
	s->rc = record_failed(rc) ? rc : s->rc;
	return s->rc == 0 && s->top == 0;
}

static bool on_staging(void *context, const struct staging *record)
{
	struct search *s = context;

	s->rc = record->is_tag && record->state != STAGING_TAGGED ? -EBUSY : 0;
	return s->rc == 0;
}

/* Does the copy `top` have a part of the path, if its source is at source_path? */
static bool try_place(struct search *s, uint64_t top, const char *source_path)
{
	struct fs_attr attr;
	const char *rest = source_path;
	int rc = strip(s->path, &rest) ? 0
				       : resolve_below(s->r, top, source_path,
						       s->path, &attr);

	s->top = rc == 0 ? top : 0;
	return goes_on(s, rc);
}

static bool on_tag(void *context, const struct fs_tag *tag)
{
	return try_place(context, tag->top, tag->path);
}

static int by_number(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

struct copy {
	struct search *s;
	uint64_t ino;
	struct fs_tag_origin origin;
};

/* The source has this name now. It may have been renamed since it was copied. */
static bool on_source_name(void *context, uint64_t dir, struct bytes name)
{
	const struct copy *copy = context;
	struct search *s = copy->s;
	int rc;

	buffer_reset(&s->text);
	rc = fs_path(s->r, dir, name, &s->text);
	if (rc != 0) {
		return goes_on(s, rc);
	}
	if (!try_place(s, copy->ino, buffer_text(&s->text)) && s->rc == 0) {
		s->top = copy->origin.top;
	}
	return goes_on(s, 0);
}

static bool on_origin(void *context, struct bytes key, struct bytes value)
{
	struct copy copy = {.s = context, .ino = key_first(key)};
	struct search *s = context;
	int rc = tag_record_decode_origin(key, value, &copy.origin);

	if (rc == 0 && s->inos.size > 0 &&
	    bsearch(&copy.origin.source, s->inos.data,
		    s->inos.size / sizeof(uint64_t), sizeof(uint64_t),
		    by_number) != nullptr) {
		s->top = copy.origin.top;
	} else if (rc == 0) {
		rc = fs_names(s->r, copy.origin.source, on_source_name, &copy);
	}
	return goes_on(s, rc);
}

int fs_tag_find_holder(struct kv_reader *r, const char *path,
		       struct buffer *inos, struct fs_tag *tag)
{
	struct search s = {.r = r, .path = path, .inos = buffer_bytes(inos)};
	struct key key;
	struct bytes origins = key_all(&key, KEY_ORIGIN);

	if (inos->size > 0) {
		qsort(inos->data, inos->size / sizeof(uint64_t),
		      sizeof(uint64_t), by_number);
	}
	if (goes_on(&s, staging_each(r, on_staging, &s)) &&
	    goes_on(&s, fs_tag_each(r, on_tag, &s))) {
		(void)goes_on(&s, record_error(kv_scan(r, origins, origins,
						       on_origin, &s)));
	}
	buffer_deinit(&s.text);
	if (s.rc != 0 || s.top == 0) {
		return s.rc != 0 ? s.rc : -ENOENT;
	}
	return fs_tag_of_top(r, s.top, tag);
}
