/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/ops/condition.h"

#include <sys/param.h>
#include <xxhash.h>

#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"

enum { HASH_BITS = 13, VERSION_BITS = 53 };

/* --- The version ---------------------------------------------------------- */

static uint64_t version_of(const struct inode *file)
{
	uint8_t ctime[8];
	uint64_t hash;
	uint64_t version;

	put_le64(ctime, (uint64_t)file->attr.ctime_ns);
	hash = XXH3_64bits_withSeed(ctime, sizeof ctime, file->attr.ino);
	version = file->change_index << HASH_BITS | hash >> (64 - HASH_BITS);
	return MAX(version % (1ULL << VERSION_BITS), 1);
}

int fs_file_version(struct kv_reader *r, uint64_t ino, uint64_t *version)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc = inode_get_file(r, ino, &file);

	if (rc == 0) {
		*version = version_of(&file);
	} else if (rc == -EINVAL && inode_is_link(&file)) {
		rc = -ELOOP;
	}
	return rc;
}

static int require_version(struct change *c, uint64_t ino)
{
	uint64_t version = 0;
	int rc = fs_file_version(c->r, ino, &version);

	return rc == 0 && version != c->op->if_version ? -ECANCELED : rc;
}

/* --- CO3 ------------------------------------------------------------------ */

/* -ENOENT: dir is removed or retired. One that is too deep to tell passes. */
static int require_in_tree(struct kv_reader *r, uint64_t dir)
{
	uint64_t top = 0;
	int rc = staging_find_top(r, dir, &top);

	if (rc == -ELOOP) {
		return 0;
	}
	return rc == 0 && top != FS_ROOT ? -ENOENT : rc;
}

struct name_search {
	struct kv_reader *r;
	unsigned count;
	int rc;
};

/* The work is bounded: a file with more names than are examined passes. */
static bool on_name(void *context, uint64_t dir, struct bytes)
{
	struct name_search *s = context;

	s->rc = s->count++ < LIMIT_JOURNAL_NAMES ? require_in_tree(s->r, dir)
						 : 0;
	return s->rc == -ENOENT;
}

int condition_require_name(struct kv_reader *r, uint64_t ino)
{
	struct name_search search = {.r = r};
	bool knows_all_names = false;
	struct fs_attr attr;
	int rc = fs_getattr(r, ino, &attr);

	if (rc != 0 || attr.nlink == 0) {
		return rc != 0 ? rc : -ENOENT;
	}
	rc = backlink_is_complete(r, &knows_all_names);
	if (rc == 0 && knows_all_names) {
		rc = fs_names(r, ino, on_name, &search);
	}
	return rc != 0 ? rc : search.rc;
}

/* --- Conditions ----------------------------------------------------------- */

static int cancel_if_missing(int rc)
{
	return rc == -ENOENT || rc == -ESTALE ? -ECANCELED : rc;
}

static int check_absent(struct change *c)
{
	const struct fs_op *op = c->op;
	struct dentry entry;
	int rc = require_in_tree(c->r, op->dir);

	if (rc != 0 || name_is_dots(op->name)) {
		return rc != 0 ? rc : -EEXIST;
	}
	rc = dentry_get(c->r, op->dir, op->name, &entry);
	if (rc == -ENOENT) {
		return 0;
	}
	return rc == 0 ? -EEXIST : rc;
}

static int check_named_version(struct change *c)
{
	const struct fs_op *op = c->op;
	struct dentry entry;
	int rc = name_is_dots(op->name) ? -EISDIR
					: require_in_tree(c->r, op->dir);

	if (rc == 0) {
		rc = dentry_get(c->r, op->dir, op->name, &entry);
	}
	if (rc == 0) {
		rc = require_version(c, entry.ino);
	}
	return cancel_if_missing(rc);
}

int condition_check_name(struct change *c)
{
	int rc = c->op->flags & FS_IF_VERSION ? check_named_version(c) : 0;

	return rc == 0 && (c->op->flags & FS_EXCL) ? check_absent(c) : rc;
}

int condition_check_inode(struct change *c)
{
	int rc;

	if (!(c->op->flags & FS_IF_VERSION)) {
		return 0;
	}
	rc = require_version(c, c->op->ino);
	if (rc == 0) {
		rc = condition_require_name(c->r, c->op->ino);
	}
	return cancel_if_missing(rc);
}
