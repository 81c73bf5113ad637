/* SPDX-License-Identifier: Apache-2.0 */
/* staging_keep.c - a claim, little-endian:
 *
 *    0  8  inode of the copy
 *    8  8  version of the content of the file
 *   16  8  XXH3 of the record of its extended attributes */
#include "fs/tree/ops/staging_keep.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "fs/tree/change.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/xattr.h"

static_assert(FS_CLAIMS_MAX * FS_CLAIM_BYTES <= LIMIT_WRITE_BYTES,
	      "the claims fit in an operation");

/* --- Claims --------------------------------------------------------------- */

struct bytes fs_keep_name(char memory[FS_KEEP_NAME_BYTES], uint64_t copy)
{
	snprintf(memory, FS_KEEP_NAME_BYTES, "%" PRIu64, copy);
	return bytes_of_text(memory);
}

static int make_claim(struct kv_reader *r, uint64_t file, uint64_t copy,
		      uint8_t claim[FS_CLAIM_BYTES])
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get_file(r, file, &inode);

	if (rc == 0) {
		rc = xattr_load(r, &inode);
	}
	put_le64(claim, copy);
	put_le64(claim + 8, inode.attr.version);
	put_le64(claim + 16, XXH3_64bits(inode.xattrs.data, inode.xattrs.size));
	return rc;
}

int fs_keep_claim(struct kv_reader *r, uint64_t file, uint64_t copy,
		  struct buffer *claims)
{
	uint8_t claim[FS_CLAIM_BYTES];
	int rc = make_claim(r, file, copy, claim);

	if (rc == 0) {
		buffer_append(claims, claim, sizeof claim);
	}
	return rc;
}

/* --- Twins ---------------------------------------------------------------- */

/* Append the name and those of the directories above it, up to top. */
static int climb(struct kv_reader *r, uint64_t top, struct fs_name name,
		 struct buffer *names)
{
	int rc = staging_require_below(r, top, name.dir);

	while (rc == 0) {
		buffer_append(names, &name, sizeof name);
		if (name.dir == top) {
			break;
		}
		rc = fs_names(r, name.dir, fs_name_take, &name);
	}
	return rc;
}

int fs_find_twin(struct kv_reader *r, struct fs_dir_pair pair, uint64_t dir,
		 struct bytes name, struct buffer *path, uint64_t *twin)
{
	struct dentry entry = {.ino = pair.to};
	CLEANUP(buffer_deinit) struct buffer names = {};
	struct fs_name last;
	int rc;

	fs_name_take(&last, dir, name);
	rc = climb(r, pair.from, last, &names);
	for (size_t i = names.size / sizeof last; rc == 0 && i > 0; i--) {
		const struct fs_name *all = (const void *)names.data;

		buffer_append_bytes(path, fs_name_text(&all[i - 1]));
		buffer_append(path, "/", i > 1 ? 1 : 0);
		if (entry.ino != 0) { /* a file simply has no entries */
			rc = dentry_get(r, entry.ino, fs_name_text(&all[i - 1]),
					&entry);
		}
		if (rc == -ENOENT) {
			entry.ino = 0;
			rc = 0;
		}
	}
	*twin = rc == 0 ? entry.ino : 0;
	return rc;
}

/* --- The exchange --------------------------------------------------------- */

int staging_keep_check(struct change *c)
{
	const struct fs_op *op = c->op;
	struct staging links_dir;
	int rc;

	if (op->claims.size % FS_CLAIM_BYTES != 0 ||
	    op->claims.size / FS_CLAIM_BYTES > FS_CLAIMS_MAX ||
	    op->links_dir == op->staging_dir) {
		return -EINVAL;
	}
	rc = staging_get(c->r, op->links_dir, &links_dir);
	return rc == 0 && links_dir.state != STAGING_FILLING ? -ECANCELED : rc;
}

/* One of the two names that exchange their inodes. */
struct place {
	struct fs_name name;
	struct dentry entry;
	struct fs_attr attr;
};

static int load_place(struct kv_reader *r, struct place *p)
{
	int rc = dentry_get(r, p->name.dir, fs_name_text(&p->name), &p->entry);

	return rc != 0 ? rc : fs_getattr(r, p->entry.ino, &p->attr);
}

static int find_places(struct change *c, uint64_t ino, struct place *link,
		       struct place *copy)
{
	char memory[FS_KEEP_NAME_BYTES];
	int rc = fs_names(c->r, ino, fs_name_take, &copy->name);

	fs_name_take(&link->name, c->op->links_dir, fs_keep_name(memory, ino));
	if (rc == 0) {
		rc = load_place(c->r, copy);
	}
	return rc != 0 ? rc : load_place(c->r, link);
}

/* Check SK1. Any error other than a failure of the store means that the claim
 * does not hold. */
static int verify(struct change *c, const uint8_t *claim,
		  const struct place *link, const struct place *copy)
{
	const struct fs_dir_pair pair = {c->op->staging_dir, c->op->dir};
	const struct fs_attr *a = &link->attr, *b = &copy->attr;
	uint8_t now[FS_CLAIM_BYTES];
	CLEANUP(buffer_deinit) struct buffer path = {};
	uint64_t twin = 0;
	int rc = make_claim(c->r, a->ino, b->ino, now);

	if (rc == 0) {
		rc = fs_find_twin(c->r, pair, copy->name.dir,
				  fs_name_text(&copy->name), &path, &twin);
	}
	if (rc == 0 &&
	    (twin != a->ino || a->mode != b->mode || a->uid != b->uid ||
	     a->gid != b->gid || a->quota != b->quota ||
	     memcmp(claim, now, sizeof now) != 0)) {
		return -ESTALE;
	}
	return rc;
}

/* Nobody can reach either name yet, so no watcher is told. The new name becomes
 * the primary one. Only LIMIT_JOURNAL_NAMES names of a file get events, and
 * otherwise these could all be names in old content. */
static void point_to(struct change *c, const struct place *p, uint64_t ino)
{
	struct dentry entry = {
		.ino = ino, .type = p->entry.type, .cookie = p->entry.cookie};

	dentry_put(c->b, p->name.dir, fs_name_text(&p->name), &entry);
	backlink_remove(c, p->entry.ino, p->name.dir, fs_name_text(&p->name));
	backlink_add_primary(c, ino, p->name.dir, fs_name_text(&p->name));
}

int staging_keep_apply(struct change *c)
{
	struct bytes claims = c->op->claims;

	for (size_t pos = 0; pos < claims.size; pos += FS_CLAIM_BYTES) {
		const uint8_t *claim = claims.data + pos;
		struct place link = {}, copy = {};
		int rc = find_places(c, get_le64(claim), &link, &copy);

		if (rc == 0) {
			rc = verify(c, claim, &link, &copy);
		}
		if (record_failed(rc)) {
			return rc;
		}
		if (rc == 0) {
			point_to(c, &link, copy.entry.ino);
			point_to(c, &copy, link.entry.ino);
		}
	}
	return 0;
}
