/* SPDX-License-Identifier: Apache-2.0 */
/* reloads.c - the records:
 *
 *   R name \0 node              R
 *    0  1  version               0  1  version
 *    1  1  phase                 1  8  the last question
 *    2  2  status
 *    4  4  uid
 *    8 32  time, asked, index and answered
 *   40  -  path */
#include "fs/tree/journal/reloads.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/change.h"
#include "fs/tree/records/key.h"

enum { REPORT_BYTES = 40, QUESTION_BYTES = 9 };

static_assert(2 + LIMIT_RELOAD_NAME_BYTES + LIMIT_NODE_NAME_BYTES <=
	      KEY_BYTES_MAX);

/* --- Records -------------------------------------------------------------- */

static struct bytes key_of(struct key *key, const char *name, const char *node)
{
	size_t name_size = strlen(name) + 1, node_size = strlen(node);

	key->data[0] = KEY_RELOAD;
	memcpy(key->data + 1, name, name_size);
	memcpy(key->data + 1 + name_size, node, node_size + 1);
	return bytes_of(key->data, 1 + name_size + node_size);
}

/* False: the text is empty, too long, or has a NUL. */
static bool take_text(struct bytes text, char *to, size_t capacity)
{
	if (text.size == 0 || text.size >= capacity ||
	    memchr(text.data, '\0', text.size) != nullptr) {
		return false;
	}
	memcpy(to, text.data, text.size);
	to[text.size] = '\0';
	return true;
}

static bool take_names(struct bytes name, struct bytes node,
		       struct fs_reload *report)
{
	return take_text(name, report->name, sizeof report->name) &&
	       take_text(node, report->node, sizeof report->node);
}

static bool take_value(struct bytes value, struct fs_reload *report)
{
	const uint8_t *v = value.data;

	if (record_check(value, REPORT_BYTES) != 0 || v[1] > FS_RELOAD_DONE) {
		return false;
	}
	report->phase = v[1];
	report->status = get_le16(v + 2);
	report->uid = get_le32(v + 4);
	report->time_ns = get_le64(v + 8);
	report->asked = get_le64(v + 16);
	report->index = get_le64(v + 24);
	report->answered = get_le64(v + 32);
	return take_text(bytes_of(v + REPORT_BYTES, value.size - REPORT_BYTES),
			 report->path, sizeof report->path);
}

static int decode(struct bytes key, struct bytes value,
		  struct fs_reload *report)
{
	size_t size = strnlen((const char *)key.data, key.size);

	return size < key.size &&
			       take_names(bytes_of(key.data + 1, size - 1),
					  bytes_of(key.data + size + 1,
						   key.size - size - 1),
					  report) &&
			       take_value(value, report)
		       ? 0
		       : -EUCLEAN;
}

void fs_reload_encode(const struct fs_reload *report, struct buffer *out)
{
	uint8_t v[REPORT_BYTES] = {RECORD_VERSION, report->phase};

	put_le16(v + 2, report->status);
	put_le32(v + 4, report->uid);
	put_le64(v + 8, report->time_ns);
	put_le64(v + 16, report->asked);
	put_le64(v + 24, report->index);
	put_le64(v + 32, report->answered);
	buffer_append(out, v, sizeof v);
	buffer_append_bytes(out, bytes_of_text(report->path));
}

static void put(struct kv_batch *b, const struct fs_reload *report)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;

	fs_reload_encode(report, &value);
	kv_put(b, key_of(&key, report->name, report->node),
	       buffer_bytes(&value));
}

/* --- Reading -------------------------------------------------------------- */

int fs_reload_get(struct kv_reader *r, const char *name, const char *node,
		  struct fs_reload *report)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key = key_of(&memory, name, node);
	int rc = record_get(r, key, REPORT_BYTES, &value, -ENOENT);

	return rc != 0 ? rc : decode(key, buffer_bytes(&value), report);
}

struct scan {
	void (*visit)(void *context, const struct fs_reload *report);
	void *context;
	int rc;
};

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct scan *scan = context;
	struct fs_reload report;

	if (key.size > 1 && (scan->rc = decode(key, value, &report)) == 0) {
		scan->visit(scan->context, &report);
	}
	return scan->rc == 0;
}

int fs_reload_each(struct kv_reader *r, const char *name,
		   void (*visit)(void *context, const struct fs_reload *report),
		   void *context)
{
	struct scan scan = {visit, context, 0};
	struct key key;
	struct bytes prefix = name[0] != '\0' ? key_of(&key, name, "")
					      : key_all(&key, KEY_RELOAD);
	int rc = kv_scan(r, prefix, prefix, on_record, &scan);

	return rc != 0 ? record_error(rc) : scan.rc;
}

struct blocker_search {
	const struct fs_reload *own;
	bool has_failed, is_found;
	struct fs_reload *blocker;
};

static void match_blocker(void *context, const struct fs_reload *other)
{
	struct blocker_search *s = context;

	if (strcmp(other->node, s->own->node) != 0 &&
	    other->uid == s->own->uid &&
	    (other->phase == FS_RELOAD_RUNNING ||
	     (other->status != 0 && !s->has_failed))) {
		*s->blocker = *other;
		s->is_found = true;
	}
}

int fs_reload_blocker(struct kv_reader *r, const struct fs_reload *report,
		      struct fs_reload *blocker)
{
	int rc = fs_reload_get(r, report->name, report->node, blocker);
	struct blocker_search s = {.own = report,
				   .has_failed =
					   rc == 0 && blocker->status != 0,
				   .blocker = blocker};

	if (!record_failed(rc)) {
		rc = fs_reload_each(r, report->name, match_blocker, &s);
	}
	return rc == 0 && !s.is_found ? -ENOENT : rc;
}

int fs_reload_last_question(struct kv_reader *r, uint64_t *number)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_RELOAD), QUESTION_BYTES,
			    &value, -ENOENT);

	*number = rc == 0 ? get_le64(value.data + 1) : 0;
	return rc == -ENOENT ? 0 : rc;
}

static void count_report(void *count, const struct fs_reload *)
{
	++*(size_t *)count;
}

int reloads_check(struct kv_reader *r, struct buffer *)
{
	int rc = fs_reload_last_question(r, &(uint64_t){});

	return rc != 0 ? rc : fs_reload_each(r, "", count_report, &(size_t){});
}

/* --- The operation -------------------------------------------------------- */

/* Get the report that `new` replaces, or an empty one if there is room for that. */
static int get_old(struct change *c, const struct fs_reload *new,
		   struct fs_reload *old)
{
	size_t count = 0;
	int rc = fs_reload_get(c->r, new->name, new->node, old);

	if (rc != -ENOENT) {
		return rc;
	}
	*old = (struct fs_reload){};
	rc = fs_reload_each(c->r, "", count_report, &count);
	return rc == 0 && count >= LIMIT_RELOADS ? -ENOSPC : rc;
}

static int require_turn(struct change *c, const struct fs_reload *report)
{
	int rc = fs_reload_blocker(c->r, report, &(struct fs_reload){});

	return rc == 0 ? -EBUSY : rc == -ENOENT ? 0 : rc;
}

static int store(struct change *c, struct fs_reload *new)
{
	struct fs_reload old;
	int rc = take_value(c->op->data, new) ? get_old(c, new, &old) : -EINVAL;

	if (rc == 0 && (c->op->flags & FS_EXCL) != 0) {
		rc = require_turn(c, new);
	}
	if (rc != 0) {
		return rc;
	}
	if (new->phase != FS_RELOAD_DONE) {
		bool is_interrupted = old.phase == FS_RELOAD_RUNNING &&
				      new->phase == FS_RELOAD_STARTED;

		new->status =
			is_interrupted ? FS_RELOAD_INTERRUPTED : old.status;
		new->index = old.index;
		new->answered = old.answered;
	}
	new->asked = old.asked;
	new->answered = MIN(new->answered, new->asked);
	new->time_ns = old.time_ns != 0 && new->phase == old.phase &&
				       new->index == old.index &&
				       new->status == old.status
			       ? old.time_ns
			       : c->at->time_ns;
	put(c->b, new);
	return 0;
}

static void collect(void *all, const struct fs_reload *report)
{
	buffer_append(all, report, sizeof *report);
}

static int ask(struct change *c, const char *name)
{
	CLEANUP(buffer_deinit) struct buffer all = {};
	uint8_t value[QUESTION_BYTES] = {RECORD_VERSION};
	struct key key;
	uint64_t number;
	int rc = fs_reload_last_question(c->r, &number);

	if (rc == 0) {
		rc = fs_reload_each(c->r, name, collect, &all);
	}
	if (rc != 0) {
		return rc;
	}
	c->result->offset = ++number;
	put_le64(value + 1, number);
	kv_put(c->b, key_all(&key, KEY_RELOAD), bytes_of(value, sizeof value));
	for (size_t i = 0; i < all.size / sizeof(struct fs_reload); i++) {
		struct fs_reload *report =
			(struct fs_reload *)(void *)all.data + i;

		report->asked = number;
		put(c->b, report);
	}
	notification_add_reload(c);
	return 0;
}

static int forget(struct change *c, const struct fs_reload *report)
{
	struct key key;
	int rc = fs_reload_get(c->r, report->name, report->node,
			       &(struct fs_reload){});

	if (rc == 0) {
		kv_remove(c->b, key_of(&key, report->name, report->node));
	}
	return rc;
}

int op_reload(struct change *c)
{
	struct fs_reload named = {};

	if (!take_names(c->op->name, c->op->new_name, &named)) {
		return -EINVAL;
	}
	switch (c->op->mode) {
	case FS_RELOAD_REPORT:
		return store(c, &named);
	case FS_RELOAD_ASK:
		return ask(c, named.name);
	case FS_RELOAD_FORGET:
		return forget(c, &named);
	default:
		return -EINVAL;
	}
}
