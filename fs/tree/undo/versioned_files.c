/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/undo/versioned_files.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/history/former_name.h"
#include "fs/tree/history/history_minor.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/orphan.h"
#include "fs/tree/undo/inode_set.h"

enum {
	ORPHANS_MAX = 1024
}; /* that are examined to spare a part of the journal */

/* Is the path of an event at top or below it? top may have spare slashes. */
static bool is_within(struct bytes path, const char *top)
{
	size_t pos = 0;

	for (top += strspn(top, "/"); *top != '\0'; top += strspn(top, "/")) {
		size_t size = strcspn(top, "/");

		if (size >= path.size - pos || path.data[pos] != '/' ||
		    memcmp(path.data + pos + 1, top, size) != 0) {
			return false;
		}
		pos += 1 + size;
		top += size;
	}
	return path.size > 0 && (pos == path.size || path.data[pos] == '/');
}

/* How far back the journal is needed: to the entry `index`, and then for one more
 * interval. */
struct reach {
	struct kv_reader *r;
	uint64_t index;
	uint64_t interval_ns; /* 0: the history is off */
	unsigned orphan_count;
	int rc;
};

/* A deleted file without a version was made in the interval in which it was removed.
 * Only the journal knows its names. */
static bool on_orphan(void *context, uint64_t ino, uint64_t index)
{
	struct reach *reach = context;
	struct fs_attr attr = {.mode = S_IFDIR};
	struct chain chain;
	struct key key;

	if (++reach->orphan_count > ORPHANS_MAX || reach->interval_ns == 0) {
		reach->index = 0;
		return false;
	}
	reach->rc = history_chain_get(reach->r,
				      key_number(&key, KEY_INODE, ino), &chain);
	if (reach->rc == 0 && chain.count == 0) {
		reach->rc = fs_getattr(reach->r, ino, &attr);
	}
	if (reach->rc == 0 && !S_ISDIR(attr.mode)) {
		reach->index = MIN(reach->index, index);
	}
	return reach->rc == 0;
}

/* Without former names, a file that had the path only within one interval has it in
 * no revision, but may have versions under an earlier name. So the whole journal
 * is needed then. */
static int find_reach(struct kv_reader *r, struct reach *reach)
{
	struct history_summary s;
	bool is_complete;
	int rc = former_name_is_complete(r, &is_complete);

	*reach = (struct reach){.r = r};
	if (rc != 0 || !is_complete) {
		return rc;
	}
	rc = history_summary_get(r, &s);
	if (rc != 0) {
		return rc;
	}
	reach->index = UINT64_MAX;
	reach->interval_ns =
		history_summary_is_on(&s) ? s.interval_s * 1000000000 : 0;
	return orphan_each(r, on_orphan, reach) ? reach->rc : -EIO;
}

/* Read the journal backward as far as is needed, and beyond that until the path is
 * known to have named something. */
static void add_from_journal(struct kv_reader *r, const char *path,
			     bool reads_all, struct inode_set *f)
{
	uint64_t earliest_ns = UINT64_MAX;
	struct fs_journal_span span = {};
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct reach reach = {};
	struct fs_event e;

	f->rc = reads_all ? 0 : find_reach(r, &reach);
	f->rc = f->rc != 0 ? f->rc : fs_journal_span(r, &span);
	for (uint64_t n = span.next; f->rc == 0 && n > span.first; n--) {
		f->rc = fs_journal_get(r, n - 1, &memory, &e);
		if (f->rc == 0 && e.index >= reach.index) {
			earliest_ns =
				e.time_ns - MIN(e.time_ns, reach.interval_ns);
		}
		if (f->rc != 0 || (!reads_all && f->entries.size > 0 &&
				   e.time_ns < earliest_ns)) {
			break;
		}
		if (!S_ISDIR(e.type) &&
		    (is_within(e.path, path) || is_within(e.old_path, path))) {
			inode_set_add(f, &(struct dentry){.ino = e.ino,
							  .type = e.type});
		}
	}
}

/* Find all that an absolute path has named, and all below that. -ENOENT in f->rc: nothing. */
static void find_named(struct kv_reader *r, const char *path, bool reads_all,
		       struct inode_set *f)
{
	struct dentry entry;

	inode_set_resolve(r, path, f);
	if (f->rc == 0 || f->rc == -ENOENT) {
		add_from_journal(r, path, reads_all, f);
	}
	if (f->rc == 0 && f->entries.size == 0) {
		f->rc = -ENOENT;
	}
	for (size_t i = 0; inode_set_get(f, i, &entry); i++) {
		if (S_ISDIR(entry.type)) {
			inode_set_add_children(r, entry.ino, f);
		}
	}
}

int fs_named_files(struct kv_reader *r, const char *path, struct buffer *inos)
{
	struct inode_set f = {};
	struct dentry entry;

	find_named(r, path, true, &f);
	for (size_t i = 0; inode_set_get(&f, i, &entry); i++) {
		if (!S_ISDIR(entry.type)) {
			buffer_append(inos, &entry.ino, sizeof entry.ino);
		}
	}
	inode_set_deinit(&f);
	return f.rc;
}

struct search {
	struct kv_reader *r;
	bool is_staged;
	int rc;
};

static bool on_staging(void *context, const struct staging *record)
{
	struct search *s = context;

	s->is_staged = record->target != 0;
	return !s->is_staged;
}

/* A name that is too deep to tell may be in any old content. */
static bool on_link(void *context, uint64_t dir, struct bytes)
{
	struct search *s = context;
	uint64_t top = FS_ROOT;

	s->rc = staging_find_top(s->r, dir, &top);
	s->is_staged = s->rc == 0 && top != FS_ROOT;
	if (s->rc == -ELOOP) {
		s->rc = staging_each(s->r, on_staging, s);
	}
	return s->is_staged;
}

static int add_file(struct kv_reader *r, uint64_t ino, struct buffer *inos,
		    bool *has_retired)
{
	struct search s = {.r = r};
	struct fs_attr attr = {};
	struct chain chain;
	struct key key;
	int rc = fs_names(r, ino, on_link, &s);

	if (record_failed(rc) || record_failed(s.rc)) {
		return rc != 0 ? rc : s.rc;
	}
	*has_retired = *has_retired || s.is_staged;
	rc = history_chain_get(r, key_number(&key, KEY_INODE, ino), &chain);
	if (rc == 0 && chain.count == 0) {
		rc = history_minor_find(r, ino, 0);
	}
	if (rc == -ENOENT) {
		rc = fs_getattr(r, ino, &attr);
	}
	if (rc == 0 && attr.nlink == 0) {
		buffer_append(inos, &ino, sizeof ino);
	}
	return rc == -ESTALE ? 0 : rc;
}

int fs_versioned_files(struct kv_reader *r, const char *path,
		       struct buffer *inos, bool *has_retired)
{
	struct inode_set f = {};
	struct dentry entry;

	*has_retired = false;
	find_named(r, path, false, &f);
	for (size_t i = 0; inode_set_get(&f, i, &entry); i++) {
		if (!S_ISDIR(entry.type)) {
			f.rc = add_file(r, entry.ino, inos, has_retired);
		}
	}
	inode_set_deinit(&f);
	return f.rc;
}

static bool on_inode(void *context, struct bytes key, struct bytes value)
{
	struct bytes object = bytes_of(key.data + HISTORY_TABLE_BYTES,
				       key.size - HISTORY_TABLE_BYTES);
	struct inode_set *f = context;
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct inode old = {};
	struct version version;

	f->rc = history_record_decode(value, &version, sizeof version, &body);
	if (f->rc == 0 && body.size > 0) {
		f->rc = inode_of_head(buffer_bytes(&body), &old);
		if (f->rc == 0 && !inode_is_dir(&old)) {
			inode_set_add(
				f, &(struct dentry){.ino = key_first(object)});
		}
	}
	return f->rc == 0;
}

static int find_pathless(struct kv_reader *r, struct buffer *inos)
{
	static const uint8_t prefixes[][3] = {
		{KEY_HISTORY, HISTORY_VERSION, KEY_INODE},
		{KEY_HISTORY, HISTORY_MINOR_VERSION, KEY_INODE},
	};
	struct dentry entry = {.ino = FS_ROOT, .type = S_IFDIR};
	struct inode_set f = {};
	size_t i;
	int rc = 0;

	inode_set_add(&f, &entry);
	for (i = 0; inode_set_get(&f, i, &entry); i++) {
		if (S_ISDIR(entry.type)) {
			inode_set_add_children(r, entry.ino, &f);
		}
	}
	for (size_t j = 0; j < COUNT_OF(prefixes) && rc == 0 && f.rc == 0;
	     j++) {
		struct bytes versions =
			bytes_of(prefixes[j], sizeof prefixes[j]);

		rc = kv_scan(r, versions, versions, on_inode, &f);
	}
	for (; inode_set_get(&f, i, &entry); i++) {
		buffer_append(inos, &entry.ino, sizeof entry.ino);
	}
	inode_set_deinit(&f);
	return rc != 0 ? record_error(rc) : f.rc;
}

int fs_pathless_versioned_files(struct kv_reader *r, struct buffer *inos)
{
	bool is_complete;
	int rc = former_name_is_complete(r, &is_complete);

	return rc != 0 || is_complete ? rc : find_pathless(r, inos);
}

static bool on_unused_staging(void *context, const struct staging *record)
{
	bool *has = context;

	*has = record->target == 0 && !record->is_tag;
	return !*has;
}

int fs_has_staged_copies(struct kv_reader *r, bool *has)
{
	*has = false;
	return staging_each(r, on_unused_staging, has);
}
