/* SPDX-License-Identifier: Apache-2.0 */
/* backlink.c - the records of backlinks:
 *
 *   n ino            the primary name: version (1 byte), number of other
 *                    names (4), directory (8), name
 *   n ino dir name   another name: version
 *   n                the backfill: version, key of the next entry. Without
 *                    that key it is complete; without the record, not begun. */
#include "fs/tree/records/backlink.h"

#include <string.h>

#include "fs/tree/change.h"
#include "fs/tree/records/key.h"

enum {
	HEAD_BYTES = 13,
	NUMBER_KEY_BYTES = 9,
	PAIR_KEY_BYTES = 17,
	BACKFILL_ENTRIES = 1024, /* in one operation */
	BACKFILLS_PER_GC = 16,
};

static const uint8_t version = RECORD_VERSION;

struct backlink {
	uint64_t ino;
	uint64_t dir;
	uint32_t other_count; /* only for the primary name */
	size_t name_size;
	uint8_t name[LIMIT_NAME_BYTES];
};

/* --- Records -------------------------------------------------------------- */

static struct bytes name_of(const struct backlink *link)
{
	return bytes_of(link->name, link->name_size);
}

/* The name is the rest of `from`, beginning at pos. */
static int set_name(struct backlink *link, struct bytes from, size_t pos)
{
	if (from.size <= pos || from.size - pos > LIMIT_NAME_BYTES) {
		return -EUCLEAN;
	}
	link->name_size = from.size - pos;
	memcpy(link->name, from.data + pos, link->name_size);
	return 0;
}

static bool is_at(const struct backlink *link, uint64_t dir, struct bytes name)
{
	return link->dir == dir && bytes_equal(name_of(link), name);
}

static int decode_primary(uint64_t ino, struct bytes value,
			  struct backlink *link)
{
	link->ino = ino;
	if (record_check(value, HEAD_BYTES) != 0) {
		return -EUCLEAN;
	}
	link->other_count = get_le32(value.data + 1);
	link->dir = get_le64(value.data + 5);
	return set_name(link, value, HEAD_BYTES);
}

static int get_primary(struct kv_reader *r, uint64_t ino, struct backlink *link)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_BACKLINK, ino), HEAD_BYTES,
			    &value, -ENOENT);

	return rc != 0 ? rc : decode_primary(ino, buffer_bytes(&value), link);
}

static void put_primary(struct kv_batch *b, const struct backlink *link)
{
	uint8_t value[HEAD_BYTES + LIMIT_NAME_BYTES] = {RECORD_VERSION};
	struct key key;

	put_le32(value + 1, link->other_count);
	put_le64(value + 5, link->dir);
	memcpy(value + HEAD_BYTES, link->name, link->name_size);
	kv_put(b, key_number(&key, KEY_BACKLINK, link->ino),
	       bytes_of(value, HEAD_BYTES + link->name_size));
}

/* Make or remove the record of another name, and count that in primary. */
static int set_other(struct change *c, struct backlink *primary, uint64_t dir,
		     struct bytes name, bool exists)
{
	CLEANUP(buffer_deinit) struct buffer key = {}, value = {};
	struct key pair;
	int rc;

	buffer_append_bytes(&key,
			    key_pair(&pair, KEY_BACKLINK, primary->ino, dir));
	buffer_append_bytes(&key, name);
	rc = record_get(c->r, buffer_bytes(&key), 1, &value, -ENOENT);
	if (rc == -ENOENT && exists) {
		kv_put(c->b, buffer_bytes(&key), bytes_of(&version, 1));
		primary->other_count++;
	} else if (rc == 0 && !exists) {
		kv_remove(c->b, buffer_bytes(&key));
		primary->other_count--;
	}
	put_primary(c->b, primary);
	return rc == -ENOENT ? 0 : rc;
}

/* Append the key at which the backfill continues, unless it is complete. */
static int get_cursor(struct kv_reader *r, struct buffer *cursor)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_BACKLINK), 1, &value, -ENOENT);

	if (rc == 0) {
		buffer_append(cursor, value.data + 1, value.size - 1);
	} else if (rc == -ENOENT) {
		buffer_append_bytes(cursor, key_all(&key, KEY_ENTRY));
		rc = 0;
	}
	return rc;
}

/* Return what a missing backlink means: -ENOENT or -EAGAIN. */
static int absence(struct kv_reader *r)
{
	CLEANUP(buffer_deinit) struct buffer cursor = {};
	int rc = get_cursor(r, &cursor);

	return rc != 0 ? rc : cursor.size == 0 ? -ENOENT : -EAGAIN;
}

/* --- Reading -------------------------------------------------------------- */

struct visitor {
	fs_name_visit visit;
	void *context;
	int error;
};

static bool on_other(void *context, struct bytes key, struct bytes)
{
	struct visitor *v = context;
	struct backlink link;

	v->error = set_name(&link, key, PAIR_KEY_BYTES);
	return v->error == 0 &&
	       v->visit(v->context, key_second(key), name_of(&link));
}

static int visit_others(struct kv_reader *r, uint64_t ino, fs_name_visit visit,
			void *context)
{
	struct visitor v = {visit, context, 0};
	struct key from, prefix;
	int rc = kv_scan(r, key_pair(&from, KEY_BACKLINK, ino, 0),
			 key_number(&prefix, KEY_BACKLINK, ino), on_other, &v);

	return rc != 0 ? record_error(rc) : v.error;
}

bool fs_name_take(void *context, uint64_t dir, struct bytes name)
{
	struct fs_name *taken = context;

	taken->dir = dir;
	taken->size = name.size;
	memcpy(taken->data, name.data, name.size);
	return false;
}

struct bytes fs_name_text(const struct fs_name *name)
{
	return bytes_of(name->data, name->size);
}

int fs_names(struct kv_reader *r, uint64_t ino, fs_name_visit visit,
	     void *context)
{
	struct backlink link;
	int rc = get_primary(r, ino, &link);

	if (rc == 0 && visit(context, link.dir, name_of(&link)) &&
	    link.other_count > 0) {
		return visit_others(r, ino, visit, context);
	}
	return rc == -ENOENT ? absence(r) : rc;
}

/* Append the path as fs_shallow_path() does. If it is too long and `shortens` is
 * set, "..." replaces its first names. */
static int append_path(struct kv_reader *r, uint64_t dir, struct bytes name,
		       unsigned depth_max, bool shortens, struct buffer *out)
{
	char path[LIMIT_PATH_BYTES - 1]; /* filled from its end */
	size_t pos = sizeof path;
	unsigned depth = 0;
	struct backlink link;

	while (name.size < pos && (depth_max == 0 || depth < depth_max)) {
		int rc;

		if (name.size > 0) {
			depth++;
			pos -= name.size;
			memcpy(path + pos, name.data, name.size);
		}
		if (name.size > 0 || dir == FS_ROOT) {
			path[--pos] = '/';
		}
		if (dir == FS_ROOT) {
			buffer_append(out, path + pos, sizeof path - pos);
			return 0;
		}
		rc = get_primary(r, dir, &link);
		if (rc != 0) {
			return rc == -ENOENT ? absence(r) : rc;
		}
		dir = link.dir;
		name = name_of(&link);
	}
	if (!shortens) {
		return -ENAMETOOLONG;
	}
	buffer_printf(out, "...");
	buffer_append(out, path + pos, sizeof path - pos);
	return 0;
}

int fs_path(struct kv_reader *r, uint64_t dir, struct bytes name,
	    struct buffer *out)
{
	return append_path(r, dir, name, 0, false, out);
}

int fs_shallow_path(struct kv_reader *r, uint64_t dir, struct bytes name,
		    unsigned depth_max, struct buffer *out)
{
	return append_path(r, dir, name, depth_max, false, out);
}

struct path_search {
	struct kv_reader *r;
	struct buffer *out;
	int rc; /* of the last name that was tried */
};

static bool try_name(void *context, uint64_t dir, struct bytes name)
{
	struct path_search *s = context;

	s->rc = append_path(s->r, dir, name, 0, true, s->out);
	return s->rc == -ENOENT || s->rc == -EAGAIN;
}

int fs_display_path(struct kv_reader *r, uint64_t ino, struct buffer *out)
{
	struct path_search s = {.r = r, .out = out};
	int rc = ino == FS_ROOT ? fs_path(r, ino, bytes_of("", 0), out)
				: fs_names(r, ino, try_name, &s);

	return rc != 0 ? rc : s.rc;
}

/* --- Changing ------------------------------------------------------------- */

static bool take_name(void *context, uint64_t dir, struct bytes name)
{
	struct backlink *link = context;

	link->dir = dir;
	CHECK(set_name(link, name, 0) == 0);
	return false;
}

void backlink_add(struct change *c, uint64_t ino, uint64_t dir,
		  struct bytes name)
{
	struct backlink primary = {.ino = ino};
	int rc;

	if (c->at->level < FS_LEVEL_HISTORY) {
		return;
	}
	rc = get_primary(c->r, ino, &primary);
	if (rc == -ENOENT) {
		take_name(&primary, dir, name);
		put_primary(c->b, &primary);
	} else if (rc == 0 && !is_at(&primary, dir, name)) {
		rc = set_other(c, &primary, dir, name, true);
	}
	change_keep_failure(c, rc);
}

void backlink_add_primary(struct change *c, uint64_t ino, uint64_t dir,
			  struct bytes name)
{
	struct backlink old, primary = {.ino = ino};
	int rc = get_primary(c->r, ino, &old);

	if (rc == -ENOENT) {
		backlink_add(c, ino, dir, name);
	} else if (rc == 0) {
		take_name(&primary, dir, name);
		primary.other_count = old.other_count;
		rc = set_other(c, &primary, old.dir, name_of(&old), true);
	}
	change_keep_failure(c, rc);
}

static int remove_primary(struct change *c, struct backlink *link)
{
	struct key key;
	int rc;

	if (link->other_count == 0) {
		kv_remove(c->b, key_number(&key, KEY_BACKLINK, link->ino));
		return 0;
	}
	rc = visit_others(c->r, link->ino, take_name, link);
	return rc != 0 ? rc
		       : set_other(c, link, link->dir, name_of(link), false);
}

void backlink_remove(struct change *c, uint64_t ino, uint64_t dir,
		     struct bytes name)
{
	struct backlink primary;
	int rc;

	if (c->at->level < FS_LEVEL_HISTORY) {
		return;
	}
	rc = get_primary(c->r, ino, &primary);
	if (rc == 0) {
		rc = is_at(&primary, dir, name)
			     ? remove_primary(c, &primary)
			     : set_other(c, &primary, dir, name, false);
	}
	change_keep_failure(c, rc);
}

/* --- The backfill --------------------------------------------------------- */

struct backfill {
	struct buffer links;  /* an array of struct backlink */
	struct buffer record; /* the next record of the backfill */
	int error;
};

static bool collect(void *context, struct bytes key, struct bytes value)
{
	struct backfill *f = context;
	struct backlink link = {};
	struct dentry entry;

	if (f->links.size == BACKFILL_ENTRIES * sizeof link) {
		buffer_append_bytes(&f->record, key);
		return false;
	}
	if (set_name(&link, key, NUMBER_KEY_BYTES) != 0 ||
	    dentry_of_name(value, &entry) != 0) {
		f->error = -EUCLEAN;
		return false;
	}
	link.ino = entry.ino;
	link.dir = key_first(key);
	buffer_append(&f->links, &link, sizeof link);
	return true;
}

static int backfill_from(struct change *c, struct bytes cursor)
{
	struct backfill f = {};
	const struct backlink *links;
	struct key key;
	int rc;

	buffer_append(&f.record, &version, 1);
	rc = kv_scan(c->r, cursor, key_all(&key, KEY_ENTRY), collect, &f);
	links = (const void *)f.links.data;
	for (size_t i = 0; i < f.links.size / sizeof *links; i++) {
		backlink_add(c, links[i].ino, links[i].dir, name_of(&links[i]));
	}
	kv_put(c->b, key_all(&key, KEY_BACKLINK), buffer_bytes(&f.record));
	buffer_deinit(&f.links);
	buffer_deinit(&f.record);
	return rc != 0 ? record_error(rc) : f.error;
}

int backlink_backfill(struct change *c)
{
	CLEANUP(buffer_deinit) struct buffer cursor = {};
	int rc = get_cursor(c->r, &cursor);

	if (rc == 0 && cursor.size > 0) {
		rc = backfill_from(c, buffer_bytes(&cursor));
	}
	return rc;
}

void backlink_gc(const struct kv_gc *t)
{
	CLEANUP(buffer_deinit) struct buffer operation = {};
	struct fs_usage usage;

	if (absence(t->reader) != -EAGAIN || fs_usage(t->reader, &usage) != 0) {
		return;
	}
	fs_op_encode(&(struct fs_op){.kind = FS_OP_BACKFILL}, &operation);
	for (uint64_t i = 0;
	     i < BACKFILLS_PER_GC && i * BACKFILL_ENTRIES < usage.inodes_used;
	     i++) {
		t->propose(t, buffer_bytes(&operation));
	}
}

int backlink_is_complete(struct kv_reader *r, bool *is_complete)
{
	int rc = absence(r);

	*is_complete = rc == -ENOENT;
	return record_failed(rc) ? rc : 0;
}

/* --- Checking ------------------------------------------------------------- */

struct walk {
	backlink_visit visit;
	void *context;
	struct backlink primary; /* other_count: those not yet seen */
	uint64_t ino;		 /* of the last record that was examined */
	bool is_wrong;
	bool is_stopped;
};

static bool decode_next(struct walk *w, struct bytes key, struct bytes value,
			struct backlink *link)
{
	if (w->primary.other_count != 0 && key_first(key) != w->primary.ino) {
		return false;
	}
	w->ino = key_first(key);
	if (key.size == NUMBER_KEY_BYTES) {
		if (decode_primary(w->ino, value, link) != 0) {
			return false;
		}
		w->primary = *link;
		return true;
	}
	link->dir = key_second(key);
	return w->primary.other_count-- > 0 &&
	       set_name(link, key, PAIR_KEY_BYTES) == 0 &&
	       !is_at(&w->primary, link->dir, name_of(link));
}

static bool on_backlink(void *context, struct bytes key, struct bytes value)
{
	struct walk *w = context;
	struct backlink link;

	if (key.size == 1) {
		return true;
	}
	w->is_wrong = !decode_next(w, key, value, &link);
	w->is_stopped = w->is_wrong ||
			!w->visit(w->context, w->ino, link.dir, name_of(&link));
	return !w->is_stopped;
}

int backlink_each(struct kv_reader *r, backlink_visit visit, void *context,
		  uint64_t *ino)
{
	struct walk w = {.visit = visit, .context = context};
	struct key key;
	struct bytes all = key_all(&key, KEY_BACKLINK);
	int rc = record_error(kv_scan(r, all, all, on_backlink, &w));
	bool lacks_others = !w.is_stopped && w.primary.other_count != 0;

	*ino = w.ino;
	return rc == 0 && (w.is_wrong || lacks_others) ? -EUCLEAN : rc;
}
