/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/undo/old_rights.h"

#include <string.h>
#include <sys/stat.h>

#include "fs/tree/history/history_record.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/record.h"
#include "fs/tree/tags/tag.h"

typedef int (*inode_test)(const struct fs_old_rights *o, struct kv_reader *r,
			  const struct fs_attr *attr);

static int require_owner(const struct fs_old_rights *o, struct kv_reader *,
			 const struct fs_attr *attr)
{
	return o->acts_as_owner(o->user, attr) ? 0 : -EACCES;
}

static int require_search(const struct fs_old_rights *o, struct kv_reader *r,
			  const struct fs_attr *dir)
{
	struct acl_rights rights = {dir->mode, dir->uid, dir->gid,
				    .permissions = S_IXOTH};
	CLEANUP(buffer_deinit) struct buffer acl = {};
	int rc = fs_getxattr(r, dir->ino, bytes_of_text(FS_ACL_ACCESS), &acl);

	rights.acl = buffer_bytes(&acl);
	if (rc == -ENODATA && (dir->mode & 0111) == 0111) {
		rc = 0;
	} else if (rc == 0 || rc == -ENODATA) {
		rc = o->is_admitted(o->user, &rights)
			     ? 0
			     : require_owner(o, r, dir);
	}
	return rc;
}

/* --- The present tree ----------------------------------------------------- */

static bool is_top(const struct fs_old_rights *o, uint64_t ino)
{
	return ino == (o->top != 0 ? o->top : FS_ROOT);
}

/* Replace the number of an old inode by the one that it has or had in the tree. */
static int find_source(const struct fs_old_rights *o, uint64_t *ino)
{
	struct fs_tag_origin origin = {.source = *ino};
	int rc = o->is_tag ? fs_tag_origin(o->present, *ino, &origin) : 0;

	*ino = origin.source;
	return rc == -ENOENT ? -ESTALE : rc;
}

/* The present state of an inode or, if it has been purged, its last version. */
struct last_state {
	struct fs_revision_reader old;
	struct kv_reader *r;
	struct fs_attr attr;
};

static int get_old(const struct fs_old_rights *o, uint64_t ino,
		   uint64_t revision, struct last_state *last)
{
	int rc = fs_revision_reader_init(&last->old, o->present, revision);

	last->r = &last->old.reader;
	return rc != 0 ? rc : fs_getattr(last->r, ino, &last->attr);
}

/* -ESTALE: the history has no version with the last rights of the inode. */
static int get_last_state(const struct fs_old_rights *o, uint64_t ino,
			  struct last_state *last)
{
	struct version minor = {};
	struct chain chain;
	struct key key;
	int rc = fs_getattr(o->present, ino, &last->attr);

	last->r = o->present;
	if (rc != -ESTALE) {
		return rc;
	}
	rc = history_chain_get(o->present, key_number(&key, KEY_INODE, ino),
			       &chain);
	for (uint64_t from = chain.newest; rc == 0; from = minor.revision + 1) {
		rc = history_version_get(o->present, HISTORY_MINOR_VERSION,
					 key_number(&key, KEY_INODE, ino), from,
					 &minor, nullptr);
	}
	if (rc == -ENOENT) {
		rc = get_old(o, ino, minor.revision, last);
	}
	if (rc != 0 && !record_failed(rc)) {
		rc = get_old(o, ino, chain.newest, last);
	}
	if (rc == 0 && last->old.floor > chain.rights_changed) {
		return 0;
	}
	return record_failed(rc) ? rc : -ESTALE;
}

static int test_last_state(const struct fs_old_rights *o, uint64_t ino,
			   inode_test test)
{
	struct last_state last;
	int rc = get_last_state(o, ino, &last);

	return rc == 0	       ? test(o, last.r, &last.attr)
	       : rc == -ESTALE ? -EACCES
			       : rc;
}

/* May the user search this present directory, and all above it? -ENOENT: it is not in the
 * tree. */
static int reach_directory(const struct fs_old_rights *o, uint64_t ino)
{
	int verdict = 0;

	for (unsigned i = 0; i <= STAGING_DEPTH_MAX; i++) {
		struct fs_attr dir;
		int rc = fs_getattr(o->present, ino, &dir);

		if (rc != 0 || dir.nlink == 0) {
			return rc == 0 || rc == -ESTALE ? -ENOENT : rc;
		}
		if (verdict == 0) {
			verdict = require_search(o, o->present, &dir);
		}
		if (is_top(o, ino) || ino == FS_ROOT) {
			return is_top(o, ino) ? verdict : -EACCES;
		}
		rc = fs_parent(o->present, ino, &ino);
		if (rc != 0) {
			return rc;
		}
	}
	return -EACCES;
}

struct way {
	const struct fs_old_rights *o;
	int rc;
};

static bool on_name(void *context, uint64_t dir, struct bytes)
{
	struct way *w = context;
	int rc = reach_directory(w->o, dir);

	w->rc = rc == -ENOENT ? w->rc : rc;
	return rc == -ENOENT || rc == -EACCES;
}

/* The same for the directory of any present name of an old file. */
static int reach_file(const struct fs_old_rights *o, uint64_t ino)
{
	struct way w = {o, -ENOENT};
	int rc = find_source(o, &ino);

	if (rc == 0 && is_top(o, ino)) {
		return 0;
	}
	if (rc == 0) {
		rc = fs_names(o->present, ino, on_name, &w);
	}
	return rc == -EAGAIN ? -EACCES : rc != 0 ? rc : w.rc;
}

/* A directory that is gone may have been moved before that. Test the directories in which it
 * was last, as far as they are known. A staging directory hides nothing. */
static int test_last_place(const struct fs_old_rights *o, uint64_t ino)
{
	int verdict = 0;

	for (unsigned i = 0; i <= STAGING_DEPTH_MAX; i++) {
		struct last_state last;
		int rc = get_last_state(o, ino, &last);

		if (rc == 0 && verdict == 0) {
			verdict = require_search(o, last.r, &last.attr);
		}
		if (rc == 0 && (is_top(o, ino) || ino == FS_ROOT)) {
			return is_top(o, ino) ? verdict : -EACCES;
		}
		rc = rc != 0 ? rc : fs_parent(last.r, ino, &ino);
		if (rc != 0) {
			return record_failed(rc) ? rc : 0;
		}
	}
	return -EACCES;
}

/* --- Successors ----------------------------------------------------------- */

/* Replace *at, a present inode, by what has this name in it. Number 0 stands for nothing. */
static int descend(const struct fs_old_rights *o, struct bytes name,
		   struct fs_attr *at)
{
	int rc = at->ino != 0 ? fs_lookup(o->present, at->ino, name, at)
			      : -ENOENT;

	if (rc == -ENOENT || rc == -ENOTDIR) {
		*at = (struct fs_attr){};
		return 0;
	}
	return rc;
}

static int enter(const struct fs_old_rights *o, struct bytes name,
		 struct fs_attr *at)
{
	int rc = descend(o, name, at);

	return rc == 0 && S_ISDIR(at->mode) ? require_search(o, o->present, at)
					    : rc;
}

struct name_search {
	uint64_t ino;
	struct fs_name name;
};

static bool on_entry(void *context, const struct fs_dirent *entry)
{
	struct name_search *s = context;

	return entry->ino != s->ino || fs_name_take(&s->name, 0, entry->name);
}

/* *at stands for the old parent of dir. Replace it by the successor of dir. */
static int enter_successor(const struct fs_old_rights *o, uint64_t dir,
			   struct fs_attr *at)
{
	struct name_search s = {.ino = dir};
	uint64_t parent;
	int rc = fs_parent(o->old, dir, &parent);

	if (rc == 0 && at->ino != 0) {
		rc = fs_readdir(o->old, parent, 0, UINT64_MAX, on_entry, &s);
	}
	return rc != 0 ? rc : enter(o, fs_name_text(&s.name), at);
}

/* The source of a tag is gone. Put its successor into *at. */
static int enter_tagged_path(const struct fs_old_rights *o, uint64_t top,
			     struct fs_attr *at)
{
	struct fs_tag tag;
	char *rest;
	bool is_inside = is_top(o, FS_ROOT);
	int rc = fs_tag_of_top(o->present, top, &tag);

	if (rc == 0) {
		rc = fs_getattr(o->present, FS_ROOT, at);
	}
	for (const char *name = strtok_r(tag.path, "/", &rest);
	     rc == 0 && name != nullptr; name = strtok_r(nullptr, "/", &rest)) {
		rc = (is_inside ? enter : descend)(o, bytes_of_text(name), at);
		is_inside |= is_top(o, at->ino);
	}
	return rc == 0 && !is_inside ? -EACCES : rc;
}

/* Go up from an old directory to the first one that is still in the tree, or to the top of
 * its tag, and put what stands for that into *at. Append those below it to `gone`. */
static int ascend(const struct fs_old_rights *o, uint64_t dir,
		  struct buffer *gone, struct fs_attr *at)
{
	while (gone->size < STAGING_DEPTH_MAX * sizeof dir) {
		uint64_t source = dir, parent = 0;
		int rc = find_source(o, &source);

		rc = rc != 0 ? rc : reach_directory(o, source);
		if (rc != -ENOENT) {
			return rc != 0 ? rc
				       : fs_getattr(o->present, source, at);
		}
		rc = test_last_state(o, source, require_search);
		if (rc == 0 && gone->size == 0) {
			rc = test_last_place(o, source);
		}
		if (rc == 0) {
			rc = fs_parent(o->old, dir, &parent);
		}
		if (rc != 0 || parent == 0) {
			return rc != 0 ? rc : enter_tagged_path(o, dir, at);
		}
		buffer_append(gone, &dir, sizeof dir);
		dir = parent;
	}
	return -EACCES;
}

/* Check OR3 for an old directory. *now becomes its present inode, or else its successor. */
static int follow(const struct fs_old_rights *o, uint64_t dir,
		  struct fs_attr *now)
{
	CLEANUP(buffer_deinit) struct buffer gone = {};
	int rc = ascend(o, dir, &gone, now);
	const uint64_t *dirs = (const void *)gone.data;

	for (size_t i = gone.size / sizeof dir; rc == 0 && i > 0; i--) {
		rc = enter_successor(o, dirs[i - 1], now);
	}
	return rc;
}

/* --- The rules ------------------------------------------------------------ */

/* OR1 and OR2. The number of the successor is 0 if there is none. */
static int require_ownership(const struct fs_old_rights *o,
			     const struct fs_attr *attr,
			     const struct fs_attr *successor)
{
	uint64_t source = attr->ino;
	int rc = find_source(o, &source);

	if (!o->acts_as_owner(o->user, attr) ||
	    (successor->ino != 0 && !o->acts_as_owner(o->user, successor))) {
		return -EACCES;
	}
	return rc != 0 ? rc : test_last_state(o, source, require_owner);
}

int fs_old_rights_open(const struct fs_old_rights *o,
		       const struct fs_attr *attr)
{
	struct fs_attr now = {};
	int rc = S_ISDIR(attr->mode) ? follow(o, attr->ino, &now)
				     : reach_file(o, attr->ino);

	return rc == 0 || rc == -ENOENT ? require_ownership(o, attr, &now) : rc;
}

int fs_old_rights_search(const struct fs_old_rights *o, uint64_t dir)
{
	return follow(o, dir, &(struct fs_attr){});
}

int fs_old_rights_look_up(const struct fs_old_rights *o, uint64_t dir,
			  struct bytes name, const struct fs_attr *attr)
{
	struct fs_attr now = {};
	int rc = reach_file(o, attr->ino);

	if (rc != -ENOENT) {
		return rc;
	}
	rc = follow(o, dir, &now);
	if (rc == 0) {
		rc = descend(o, name, &now);
	}
	return rc != 0 ? rc : require_ownership(o, attr, &now);
}
