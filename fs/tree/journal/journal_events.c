/* SPDX-License-Identifier: Apache-2.0 */
/* journal_events.c - decides which events an operation causes, and finds their
 * paths. */
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"

static const struct bytes no_name = {};

struct names {
	size_t count;
	struct name {
		uint64_t dir;
		size_t size;
		uint8_t data[LIMIT_NAME_BYTES];
	} at[LIMIT_JOURNAL_NAMES];
};

/* If rc says that a backlink is missing, run one step of the backfill and
 * return true. One step covers a small tree, so its paths are known from the
 * first change on. */
static bool backfills(struct change *c, int rc)
{
	if (rc != -EAGAIN || c->has_backfilled) {
		return false;
	}
	c->has_backfilled = true;
	change_keep_failure(c, backlink_backfill(c));
	return true;
}

/* False: there is certainly no path (JO3). */
static bool find_path(struct change *c, uint64_t dir, struct bytes name,
		      struct buffer *path)
{
	int rc = fs_shallow_path(c->r, dir, name, c->path_depth_max, path);

	if (backfills(c, rc)) {
		rc = fs_shallow_path(c->r, dir, name, c->path_depth_max, path);
	}
	change_keep_failure(c, rc);
	return rc != -ENOENT;
}

void journal_event(struct change *c, struct fs_event event, struct bytes name,
		   struct bytes old_name)
{
	CLEANUP(buffer_deinit) struct buffer path = {}, old_path = {};
	bool has_path;

	if (c->at->level < FS_LEVEL_HISTORY) {
		return;
	}
	has_path = find_path(c, name.size > 0 ? event.dir : event.ino, name,
			     &path);
	if (event.old_dir != 0) {
		has_path |= find_path(c, event.old_dir, old_name, &old_path);
	}
	event.path = buffer_bytes(&path);
	event.old_path = buffer_bytes(&old_path);
	if (has_path) {
		change_keep_failure(c, journal_append(c, KEY_JOURNAL, &event));
	}
}

static bool collect(void *context, uint64_t dir, struct bytes text)
{
	struct names *names = context;
	struct name *name = &names->at[names->count++];

	name->dir = dir;
	name->size = text.size;
	memcpy(name->data, text.data, text.size);
	return names->count < COUNT_OF(names->at);
}

static void journal_inode(struct change *c, struct fs_event event)
{
	struct names names;
	int rc;

	names.count = 0;
	rc = fs_names(c->r, event.ino, collect, &names);
	if (backfills(c, rc)) {
		rc = fs_names(c->r, event.ino, collect, &names);
	}
	change_keep_failure(c, rc);
	if (names.count == 0) { /* the root, for example */
		journal_event(c, event, no_name, no_name);
	}
	for (size_t i = 0; i < names.count; i++) {
		const struct name *name = &names.at[i];

		event.dir = name->dir;
		journal_event(c, event, bytes_of(name->data, name->size),
			      no_name);
	}
}

void journal_name(struct change *c, enum fs_event_kind kind, uint64_t dir,
		  struct bytes name, uint64_t ino, uint32_t type)
{
	struct fs_event event = {.kind = kind, .ino = ino, .type = type};

	if (name.size > 0) {
		event.dir = dir;
		journal_event(c, event, name, no_name);
	} else if (c->at->level >= FS_LEVEL_HISTORY) {
		journal_inode(c, event);
	}
}

void journal_close(struct change *c, uint64_t ino)
{
	struct fs_event event = {
		.kind = FS_EVENT_WRITE, .type = S_IFREG, .ino = ino};
	struct names names;

	names.count = 0;
	change_keep_failure(c, fs_names(c->r, ino, collect, &names));
	for (size_t i = 0; i < names.count; i++) {
		event.dir = names.at[i].dir;
		event.path = bytes_of(names.at[i].data, names.at[i].size);
		change_keep_failure(c, journal_append(c, KEY_CLOSES, &event));
	}
}

/* Return the kind of the event, or 0 if there is none. */
static enum fs_event_kind kind_of(const struct change *c,
				  enum fs_event_kind usual)
{
	if (!c->has_changed) {
		return 0;
	}
	if (c->result->created) {
		return FS_EVENT_CREATE;
	}
	return c->op->kind == FS_OP_SETATTR && (c->op->valid & FS_SET_SIZE)
		       ? FS_EVENT_WRITE
		       : usual;
}

void journal_operation(struct change *c, enum fs_event_kind usual)
{
	const struct fs_attr *attr = &c->result->attr;
	enum fs_event_kind kind = kind_of(c, usual);
	uint32_t type = attr->mode & S_IFMT;

	if (kind == FS_EVENT_CREATE || kind == FS_EVENT_DELETE) {
		journal_name(c, kind, c->op->dir, c->op->name, attr->ino, type);
	} else if (kind != 0 && attr->nlink > 0) {
		journal_name(c, kind, 0, no_name, attr->ino, type);
	}
}

static bool match_staging(void *context, const struct staging *record)
{
	struct staging *wanted = context;

	if (record->index == wanted->index &&
	    record->target == wanted->target) {
		wanted->ino = record->ino;
	}
	return wanted->ino == 0;
}

int fs_journal_old_content(struct kv_reader *r, const struct fs_event *event,
			   uint64_t *dir)
{
	struct staging wanted = {.index = event->index, .target = event->ino};
	int rc = staging_each(r, match_staging, &wanted);

	*dir = wanted.ino;
	return rc;
}
