/* SPDX-License-Identifier: Apache-2.0 */
/* subject_name.c - finds the texts of subjects (subject.h).
 *
 * The record that is wrong may be the very one that leads to the path, and
 * below FS_LEVEL_HISTORY there are no backlinks. So each step has a second way:
 *
 *   chunk --> inode   the inodes and their chunks, then the old versions
 *   inode --> name    a backlink that its entry confirms, then a scan of all
 *                     entries, then any backlink, then the old names
 *   name  --> path    for each directory its backlink, then a scan of its
 *                     parent
 *
 * One scan serves all subjects, and none is made unless a subject needs it. */
#include <inttypes.h>
#include <string.h>

#include "fs/tree/content/chunk.h"
#include "fs/tree/fsck/subject.h"
#include "fs/tree/fsck/subject_number.h"
#include "fs/tree/fsck/tracked_reader.h"
#include "fs/tree/history/history_record.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/dentry.h"
#include "fs/tree/tags/tag.h"

enum {
	NUMBER_KEY_BYTES = 9,
	REVISION_BYTES = 9, /* at the end of the key of a version */
	/* So many names of one inode are followed, in search of one that leads
	 * to the root. */
	ATTEMPTS_MAX = 16,
};

struct target {
	struct kv_reader *r;
	enum subject_kind kind; /* a chunk becomes its owner, once found */
	uint64_t number;
	unsigned attempts;
	bool is_deleted;    /* the path is an old one */
	struct buffer path; /* empty: not found yet */
};

struct search {
	struct tracked_reader tracked;
	struct target targets[FS_SUBJECTS_MAX];
	size_t count;
	struct buffer body; /* of a version */
};

/* --- From a name to its path ---------------------------------------------- */

/* The name of the directory ino. */
struct step {
	uint64_t ino;
	struct fs_name name; /* its size is 0: not found yet */
};

/* Decode the key and the record of an entry. */
static bool is_entry(struct bytes key, struct bytes value, uint64_t *ino,
		     struct bytes *name)
{
	struct dentry entry;

	if (key.size <= NUMBER_KEY_BYTES || key.size > KEY_BYTES_MAX ||
	    dentry_of_name(value, &entry) != 0) {
		return false;
	}
	*ino = entry.ino;
	*name = bytes_of(key.data + NUMBER_KEY_BYTES,
			 key.size - NUMBER_KEY_BYTES);
	return true;
}

static bool on_sibling(void *context, struct bytes key, struct bytes value)
{
	struct step *step = context;
	struct bytes name;
	uint64_t ino;

	return !is_entry(key, value, &ino, &name) || ino != step->ino ||
	       fs_name_take(&step->name, key_first(key), name);
}

static bool step_up(struct kv_reader *r, uint64_t dir, struct step *step)
{
	uint64_t parent;
	struct key key;

	*step = (struct step){.ino = dir};
	if (fs_names(r, dir, fs_name_take, &step->name) != 0 &&
	    fs_parent(r, dir, &parent) == 0) {
		struct bytes all = key_number(&key, KEY_ENTRY, parent);

		(void)!kv_scan(r, all, all, on_sibling, step);
	}
	return step->name.size > 0;
}

/* If dir is the top of a tag, append the path that it has in a mount. */
static bool append_tag(struct kv_reader *r, uint64_t dir, struct buffer *out)
{
	struct fs_tag tag;

	if (staging_get(r, dir, &(struct staging){}) != 0 ||
	    fs_tag_of_top(r, dir, &tag) != 0) {
		return false;
	}
	buffer_printf(out, "/.raftfs/tags/%s", tag.name);
	return true;
}

/* Append the path of name in dir, unless it leads neither to the root nor to a tag. If it
 * is too long, "..." replaces its first names. A cycle is found by Brent's method,
 * so that no directory is scanned more than a few times. */
static void append_path(struct kv_reader *r, uint64_t dir, struct bytes name,
			struct buffer *out)
{
	char path[LIMIT_PATH_BYTES - 1]; /* filled from its end */
	size_t pos = sizeof path;
	uint64_t marked = 0;
	struct step step;

	for (unsigned depth = 1; name.size < pos; depth++) {
		pos -= name.size;
		memcpy(path + pos, name.data, name.size);
		path[--pos] = '/';
		if (dir == FS_ROOT || append_tag(r, dir, out)) {
			buffer_append(out, path + pos, sizeof path - pos);
			return;
		}
		if (dir == marked || !step_up(r, dir, &step)) {
			return;
		}
		marked = (depth & (depth - 1)) == 0 ? dir : marked;
		dir = step.name.dir;
		name = fs_name_text(&step.name);
	}
	buffer_printf(out, "...");
	buffer_append(out, path + pos, sizeof path - pos);
}

/* --- From an inode to a name ---------------------------------------------- */

static bool needs_path(const struct target *t)
{
	return t->kind >= SUBJECT_INODE && t->kind <= SUBJECT_OLD_NAMES &&
	       t->kind != SUBJECT_CHUNK && t->path.size == 0 &&
	       t->attempts < ATTEMPTS_MAX;
}

static bool try_name(void *context, uint64_t dir, struct bytes name)
{
	struct target *t = context;

	t->attempts++;
	append_path(t->r, dir, name, &t->path);
	return needs_path(t);
}

static bool try_confirmed_name(void *context, uint64_t dir, struct bytes name)
{
	struct target *t = context;
	struct dentry entry;

	return dentry_get(t->r, dir, name, &entry) != 0 ||
	       entry.ino != t->number || try_name(t, dir, name);
}

static void try_backlinks(struct search *s, fs_name_visit visit)
{
	for (struct target *t = s->targets; t < s->targets + s->count; t++) {
		if (needs_path(t) && t->number == FS_ROOT) {
			buffer_printf(&t->path, "/");
		} else if (needs_path(t)) {
			(void)!fs_names(t->r, t->number, visit, t);
		}
	}
}

static bool any(const struct search *s, bool (*needs)(const struct target *t))
{
	for (size_t i = 0; i < s->count; i++) {
		if (needs(&s->targets[i])) {
			return true;
		}
	}
	return false;
}

static bool try_entry(struct search *s, struct bytes key, struct bytes value,
		      bool is_old)
{
	struct bytes name;
	uint64_t ino;

	if (!is_entry(key, value, &ino, &name)) {
		return true;
	}
	for (struct target *t = s->targets; t < s->targets + s->count; t++) {
		if (t->number == ino && needs_path(t)) {
			t->is_deleted = is_old;
			try_name(t, key_first(key), name);
		}
	}
	return any(s, needs_path);
}

static bool on_entry(void *context, struct bytes key, struct bytes value)
{
	return try_entry(context, key, value, false);
}

/* Give the key and the record that the object of a version had. */
static bool is_version(struct search *s, struct bytes *key, struct bytes *value)
{
	enum { AROUND_BYTES = HISTORY_TABLE_BYTES + REVISION_BYTES };
	struct version version;

	if (key->size < AROUND_BYTES + NUMBER_KEY_BYTES ||
	    history_record_decode(*value, &version, sizeof version, &s->body) !=
		    0) {
		return false;
	}
	*key = bytes_of(key->data + HISTORY_TABLE_BYTES,
			key->size - AROUND_BYTES);
	*value = buffer_bytes(&s->body);
	return true;
}

static bool on_old_entry(void *context, struct bytes key, struct bytes value)
{
	return !is_version(context, &key, &value) ||
	       try_entry(context, key, value, true);
}

/* --- From a chunk to its inode -------------------------------------------- */

static bool needs_owner(const struct target *t)
{
	return t->kind == SUBJECT_CHUNK;
}

/* key is that of an inode or of one of its chunks. */
static bool try_owner(struct search *s, struct bytes key, struct bytes value,
		      enum subject_kind kind)
{
	struct inode inode = {};
	struct chunk chunk = {};

	if (key.data[0] == KEY_INODE && inode_of_head(value, &inode) == 0) {
		chunk.id = inode.chunk;
	} else if (key.data[0] == KEY_CHUNK) {
		(void)!chunk_of_record(value, &chunk);
	}
	if (key.size < NUMBER_KEY_BYTES || chunk.id == 0) {
		return true;
	}
	for (struct target *t = s->targets; t < s->targets + s->count; t++) {
		if (t->number == chunk.id && needs_owner(t)) {
			t->kind = kind;
			t->number = key_first(key);
		}
	}
	return any(s, needs_owner);
}

static bool on_owner(void *context, struct bytes key, struct bytes value)
{
	return try_owner(context, key, value, SUBJECT_INODE);
}

static bool on_old_owner(void *context, struct bytes key, struct bytes value)
{
	return !is_version(context, &key, &value) ||
	       try_owner(context, key, value, SUBJECT_OLD_INODE);
}

/* --- The texts ------------------------------------------------------------ */

static void scan(struct search *s, bool (*needs)(const struct target *t),
		 enum key_prefix prefix, bool is_old, kv_visit visit)
{
	const uint8_t old[] = {KEY_HISTORY, HISTORY_VERSION, (uint8_t)prefix};
	struct key key;
	struct bytes all =
		is_old ? bytes_of(old, sizeof old) : key_all(&key, prefix);

	if (any(s, needs)) {
		(void)!kv_scan(&s->tracked.reader, all, all, visit, s);
	}
}

static void find_paths(struct search *s)
{
	scan(s, needs_owner, KEY_INODE, false, on_owner);
	scan(s, needs_owner, KEY_CHUNK, false, on_owner);
	scan(s, needs_owner, KEY_INODE, true, on_old_owner);
	try_backlinks(s, try_confirmed_name);
	scan(s, needs_path, KEY_ENTRY, false, on_entry);
	try_backlinks(s, try_name);
	scan(s, needs_path, KEY_ENTRY, true, on_old_entry);
}

static const char *table_text(uint64_t first_byte)
{
	switch (first_byte) {
	case KEY_COUNTERS:
		return "the counters of the tree";
	case KEY_LEDGER:
		return "the accounts of the users";
	case KEY_LOCK_SUMMARY:
		return "the summary of the locks";
	case KEY_LAST_RUN:
		return "the fence of the last run";
	case KEY_HISTORY:
		return "the index of the history";
	case KEY_BACKLINK:
		return "the progress of the backfill";
	case KEY_JOURNAL:
		return "the journal";
	case KEY_CLOSES:
		return "the journal of closes";
	case KEY_UNCLOSED:
		return "the list of files that are not closed yet";
	case KEY_REGISTRATION:
		return "the list of registered files";
	case KEY_ERASURE:
		return "the record of what is forgotten";
	case KEY_TAG:
		return "the list of tags";
	case KEY_RELOAD:
		return "the reports of named watches";
	case KEY_OWNERS:
		return "the names of the owners";
	case 'm':
		return "the applied index or the configuration";
	case 's':
		return "the sessions";
	default:
		return "a key that belongs to nothing";
	}
}

static void append_inode(const struct search *s, const struct target *t,
			 struct buffer *out)
{
	if (t->path.size > 0) {
		buffer_append_bytes(out, buffer_bytes(&t->path));
		buffer_printf(out, "%s", t->is_deleted ? " (deleted)" : "");
	} else if (s->tracked.failure != 0) {
		buffer_printf(out, "inode %" PRIu64, t->number);
	} else {
		buffer_printf(out, "inode %" PRIu64 ", which has no %s",
			      t->number, t->attempts > 0 ? "path" : "name");
	}
}

static void append_text(const struct search *s, const struct target *t,
			struct buffer *out)
{
	switch (t->kind) {
	case SUBJECT_INODE:
		append_inode(s, t, out);
		break;
	case SUBJECT_OLD_INODE:
		buffer_printf(out, "an old version of ");
		append_inode(s, t, out);
		break;
	case SUBJECT_OLD_NAMES:
		buffer_printf(out, "an old name in ");
		append_inode(s, t, out);
		break;
	case SUBJECT_CHUNK:
		buffer_printf(out, "chunk %" PRIu64 "%s", t->number,
			      s->tracked.failure == 0
				      ? ", which belongs to no file"
				      : "");
		break;
	default:
		buffer_printf(out, "%s",
			      table_text(t->kind == SUBJECT_TABLE ? t->number
								  : 0));
	}
}

void fs_name_subjects(struct kv_reader *r, const uint64_t *subjects,
		      size_t count, struct buffer *names)
{
	struct search s = {.count = count};

	CHECK(count <= FS_SUBJECTS_MAX);
	tracked_reader_init(&s.tracked, r);
	for (size_t i = 0; i < count; i++) {
		s.targets[i] = (struct target){
			.r = &s.tracked.reader,
			.kind = subject_kind(subjects[i]),
			.number = subject_number(subjects[i]),
		};
	}
	find_paths(&s);
	for (size_t i = 0; i < count; i++) {
		append_text(&s, &s.targets[i], &names[i]);
		buffer_deinit(&s.targets[i].path);
	}
	buffer_deinit(&s.body);
}
