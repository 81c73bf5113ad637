/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/cache_key.h"

#include <xxhash.h>

#include "fs/tree/op_table.h"
#include "fs/tree/records/xattr.h"

constexpr uint64_t NAME_BIT = 1ULL << 63;
constexpr uint64_t RIGHTS_BIT = 1ULL << 62;

/* XXH3 combines its seed with a short name before it mixes them. With the plain
 * number as the seed, "v10" in one directory would often have the key of "v11"
 * in another. */
uint64_t fs_cache_key_of_name(uint64_t dir, struct bytes name)
{
	uint64_t seed = XXH3_64bits(&dir, sizeof dir);

	return XXH3_64bits_withSeed(name.data, name.size, seed) | NAME_BIT;
}

uint64_t fs_cache_key_of_names(uint64_t dir)
{
	return fs_cache_key_of_name(dir, bytes_of("", 0));
}

uint64_t fs_cache_key_of_rights(uint64_t ino)
{
	return ino | RIGHTS_BIT;
}

uint64_t fs_inode_of_rights(uint64_t cache_key)
{
	return (cache_key & (NAME_BIT | RIGHTS_BIT)) == RIGHTS_BIT
		       ? cache_key & ~RIGHTS_BIT
		       : 0;
}

struct kv_cache_keys fs_cache_keys_of_inode(uint64_t ino)
{
	return (struct kv_cache_keys){2, {ino, FS_CACHE_KEY_ANY_NAMED}};
}

static void add(struct kv_cache_keys *keys, uint64_t cache_key)
{
	CHECK(keys->count < KV_CACHE_KEYS_MAX);
	keys->at[keys->count++] = cache_key;
}

static void add_names(struct kv_cache_keys *keys, const struct fs_op *op,
		      unsigned changes)
{
	if (changes & OP_CHANGES_NAME) {
		add(keys, op->dir);
		add(keys, fs_cache_key_of_name(op->dir, op->name));
	}
	if (changes & OP_CHANGES_NEW_NAME) {
		add(keys, op->new_dir);
		add(keys, fs_cache_key_of_name(op->new_dir, op->new_name));
	}
	if (changes & OP_CHANGES_ALL_NAMES) {
		add(keys, op->dir);
		add(keys, fs_cache_key_of_names(op->dir));
	}
	if ((changes & OP_CHANGES_NAMED) ||
	    ((changes & OP_CHANGES_TRUNCATED) && (op->flags & FS_TRUNCATE))) {
		add(keys, FS_CACHE_KEY_ANY_NAMED);
	}
}

static bool changes_rights_of_ino(const struct fs_op *op, unsigned changes)
{
	return (changes & OP_CHANGES_LINKS) ||
	       ((changes & OP_CHANGES_XATTR) && xattr_is_acl(op->name)) ||
	       ((changes & OP_CHANGES_ATTR) &&
		(op->valid & (FS_SET_MODE | FS_SET_UID | FS_SET_GID)));
}

/* An open for writing must find a running program (ops/program_marks.h), and a node that has the
 * pages of a map (ops/op_empty.h). */
static bool concerns_writers(const struct fs_op *op)
{
	return op->kind == FS_OP_ASK_TURN ||
	       (op->kind == FS_OP_EXECUTE && (op->flags & FS_UNUSED) == 0);
}

struct kv_cache_keys fs_cache_keys_of_op(const struct fs_op *op)
{
	unsigned changes = op_table_row(op)->changes;
	struct kv_cache_keys keys = {};

	/* A list of owners by itself changes who may read what (records/owners.h). */
	if ((changes & OP_CHANGES_ANYTHING) ||
	    (op->kind == FS_OP_CLOSE && op->owners.size > 0)) {
		return (struct kv_cache_keys){1, {KV_CACHE_KEY_ANYTHING}};
	}
	add_names(&keys, op, changes);
	if (changes & OP_CHANGES_ROOT) {
		add(&keys, FS_ROOT);
	}
	if (changes & (OP_CHANGES_CONTENT | OP_CHANGES_ATTR | OP_CHANGES_XATTR |
		       OP_CHANGES_LINKS)) {
		add(&keys, op->ino);
	}
	if (concerns_writers(op)) {
		add(&keys, op->ino);
	}
	if (changes_rights_of_ino(op, changes)) {
		add(&keys, fs_cache_key_of_rights(op->ino));
	}
	if (op->flags & FS_RIGHTS) {
		add(&keys, fs_cache_key_of_rights(op->dir));
	}
	return keys;
}
