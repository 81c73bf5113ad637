/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: whatever a reader can see of a random operation is covered by the
 * cache keys of that operation. */
#include <stddef.h>
#include <stdint.h>

#include <sys/stat.h>
#include <xxhash.h>

#include "fs/tree/read_keys.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/acl_bytes.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { OPERATIONS = 250, INODES = OPERATIONS + 2, FILE_BYTES = 6000 };

struct name {
	uint64_t cache_key, ino;
};

/* All that can be read of the tree. A digest of 0: the inode does not exist. */
struct picture {
	uint64_t digest[INODES];
	uint64_t rights[INODES]; /* a digest of the owner, mode and ACLs */
	uint32_t nlink[INODES];
	struct kv_cache_keys read_keys[INODES];
	struct name names[OPERATIONS];
	size_t name_count;
};

struct reading {
	struct picture *picture;
	uint64_t ino;
	struct buffer seen;
};

static struct tree_fixture k;
static unsigned changes[FS_OP_EMPTY + 1]; /* by the kind of operation */

/* --- Reading the tree ----------------------------------------------------- */

static bool see_name(void *context, const struct fs_dirent *entry)
{
	struct reading *r = context;
	struct name name = {fs_cache_key_of_name(r->ino, entry->name),
			    entry->ino};

	assert_in_range(entry->ino, FS_ROOT, INODES - 1);
	r->picture->names[r->picture->name_count++] = name;
	buffer_append(&r->seen, &name, sizeof name);
	return true;
}

static void see_xattr(struct reading *r, const char *name)
{
	struct buffer value = {};

	if (fs_getxattr(fixture_reader(&k), r->ino, bytes_of_text(name),
			&value) == 0) {
		buffer_append_bytes(&r->seen, buffer_bytes(&value));
	}
	buffer_deinit(&value);
}

static void see_content(struct reading *r, uint32_t mode)
{
	struct kv_reader *reader = fixture_reader(&k);
	uint64_t end, parent;

	if (S_ISREG(mode)) {
		assert_int_equal(fs_read(reader, r->ino, 0, FILE_BYTES,
					 &r->seen, nullptr),
				 0);
	} else if (S_ISDIR(mode) && fs_parent(reader, r->ino, &parent) == 0) {
		buffer_append(&r->seen, &parent, sizeof parent);
		assert_int_equal(fs_dir_end(reader, r->ino, &end), 0);
		assert_int_equal(
			fs_readdir(reader, r->ino, 0, end, see_name, r), 0);
	}
}

static void see_inode(struct picture *p, const struct fs_attr *a)
{
	const uint32_t rights[] = {a->mode & 01777, a->uid, a->gid};
	const uint64_t numbers[] = {a->mode, a->nlink, a->size, a->blocks,
				    a->version};
	const int64_t times[] = {a->atime_ns, a->mtime_ns, a->ctime_ns};
	struct reading r = {.picture = p, .ino = a->ino};

	buffer_append(&r.seen, rights, sizeof rights);
	see_xattr(&r, FS_ACL_ACCESS);
	see_xattr(&r, FS_ACL_DEFAULT);
	p->rights[a->ino] = XXH3_64bits(r.seen.data, r.seen.size);
	buffer_append(&r.seen, numbers, sizeof numbers);
	buffer_append(&r.seen, times, sizeof times);
	see_xattr(&r, "user.a");
	see_content(&r, a->mode);
	p->digest[a->ino] = XXH3_64bits(r.seen.data, r.seen.size);
	p->nlink[a->ino] = a->nlink;
	assert_true(fs_read_keys(fixture_reader(&k), a->ino, bytes_of("", 0),
				 &p->read_keys[a->ino]));
	buffer_deinit(&r.seen);
}

static void take_picture(struct picture *p)
{
	struct fs_attr attr;

	*p = (struct picture){};
	for (uint64_t ino = FS_ROOT; ino < INODES; ino++) {
		if (fs_getattr(fixture_reader(&k), ino, &attr) == 0) {
			see_inode(p, &attr);
		}
	}
}

/* --- Judging -------------------------------------------------------------- */

static bool has(const struct fs_op *op, uint64_t cache_key)
{
	struct kv_cache_keys cache_keys = fs_cache_keys_of_op(op);

	for (size_t i = 0; i < cache_keys.count; i++) {
		if (cache_keys.at[i] == cache_key) {
			return true;
		}
	}
	return false;
}

static void require(bool is_covered, const struct fs_op *op, const char *what)
{
	if (!is_covered) {
		fail_msg("kind %d, flags %u: no cache key covers %s", op->kind,
			 op->flags, what);
	}
	changes[op->kind]++;
}

/* Check the names that a has and b lacks. */
static void check_names(const struct fs_op *op, const struct picture *a,
			const struct picture *b)
{
	for (size_t i = 0; i < a->name_count; i++) {
		bool is_kept = false;

		for (size_t j = 0; j < b->name_count && !is_kept; j++) {
			is_kept = a->names[i].cache_key ==
					  b->names[j].cache_key &&
				  a->names[i].ino == b->names[j].ino;
		}
		if (!is_kept) {
			require(has(op, a->names[i].cache_key), op, "a name");
		}
	}
}

static bool has_name_of(const struct fs_op *op, const struct picture *p,
			uint64_t ino)
{
	for (size_t i = 0; i < p->name_count; i++) {
		if (p->names[i].ino == ino && has(op, p->names[i].cache_key)) {
			return has(op, FS_CACHE_KEY_ANY_NAMED);
		}
	}
	return false;
}

static bool has_any(const struct fs_op *op, const struct kv_cache_keys *keys)
{
	for (size_t i = 0; i < keys->count; i++) {
		if (has(op, keys->at[i])) {
			return true;
		}
	}
	return false;
}

static void check_inode(const struct fs_op *op, const struct picture *before,
			const struct picture *after, uint64_t ino)
{
	if (before->digest[ino] == 0 ||
	    before->digest[ino] == after->digest[ino] ||
	    (op->kind == FS_OP_PURGE && before->nlink[ino] == 0)) {
		return;
	}
	require(has(op, ino) || has_name_of(op, before, ino), op, "an inode");
	require(has_any(op, &before->read_keys[ino]), op, "a lagging read");
	if (after->digest[ino] != 0 &&
	    before->rights[ino] != after->rights[ino]) {
		require(has(op, fs_cache_key_of_rights(ino)), op, "rights");
	}
}

/* --- Operations ----------------------------------------------------------- */

/* The generator knows neither ranges nor extended attributes. */
static struct fs_op next_op(struct treegen *g)
{
	static const uint8_t acl[] = ACL_WITH_NOBODY(6, 4, 4, 4, 0);
	static const char *const xattrs[] = {"user.a", FS_ACL_ACCESS,
					     FS_ACL_DEFAULT};
	struct fs_op op = treegen_next(g);

	if (treegen_random(g, 3) != 0) {
		return op;
	}
	op = (struct fs_op){.ino = op.ino};
	op.kind = (enum fs_op_kind)(FS_OP_ALLOCATE + treegen_random(g, 6));
	if (op.kind >= FS_OP_SETXATTR) {
		op.name = bytes_of_text(xattrs[treegen_random(g, 3)]);
		op.data = bytes_of(acl,
				   op.kind == FS_OP_SETXATTR ? sizeof acl : 0);
	} else {
		op.offset = treegen_random(g, FILE_BYTES);
		op.size = 1 + treegen_random(g, FILE_BYTES);
		op.source = op.kind == FS_OP_COPY ? treegen_next(g).ino : 0;
	}
	return op;
}

static void run(uint64_t seed)
{
	struct picture before, after;
	struct treegen g;

	fixture_open(&k);
	k.level = seed <= 60 ? FS_LEVEL_POSIX : FS_LEVEL_EMPTYING;
	treegen_init(&g, seed, FILE_BYTES);
	g.has_empties = k.level >= FS_LEVEL_EMPTYING;
	take_picture(&before);
	for (int i = 0; i < OPERATIONS; i++) {
		struct fs_op op = next_op(&g);

		if (fixture_apply(&k, &op) == 0) {
			take_picture(&after);
			check_names(&op, &before, &after);
			check_names(&op, &after, &before);
			for (uint64_t ino = FS_ROOT; ino < INODES; ino++) {
				check_inode(&op, &before, &after, ino);
			}
			before = after;
		}
		treegen_learn(&g, &op, &k.result);
	}
	treegen_deinit(&g);
	fixture_close(&k);
}

TEST(cache_keys_cover_every_change)
{
	for (uint64_t seed = 1; seed <= 70; seed++) {
		run(seed);
	}
	for (int kind = FS_OP_CREATE; kind <= FS_OP_REMOVEXATTR; kind++) {
		bool is_visible = kind < FS_OP_PURGE || kind > FS_OP_GRANT;

		assert_int_equal(changes[kind] > 0, is_visible);
	}
	assert_true(changes[FS_OP_EMPTY] > 0);
}

TEST(a_write_has_only_the_key_of_its_file)
{
	struct fs_op op = {.kind = FS_OP_WRITE, .ino = 7};

	assert_int_equal(fs_cache_keys_of_op(&op).count, 1);
}

/* Otherwise a node that lags could defer a truncation, which a write-back then defeats. */
TEST(an_open_does_not_miss_a_turn)
{
	struct fs_op op = {.kind = FS_OP_ASK_TURN, .ino = 7};

	assert_true(has(&op, 7));
}

TEST(a_link_counts_as_a_change_of_rights)
{
	struct fs_op op = {.kind = FS_OP_LINK,
			   .dir = FS_ROOT,
			   .name = bytes_of_text("f"),
			   .ino = 7};

	assert_true(has(&op, fs_cache_key_of_rights(7)));
}

TEST(only_a_key_of_rights_gives_an_inode)
{
	assert_int_equal(fs_inode_of_rights(fs_cache_key_of_rights(7)), 7);
	for (uint64_t ino = 1; ino < 20; ino++) {
		uint64_t name = fs_cache_key_of_name(ino, bytes_of_text("f"));

		assert_int_equal(fs_inode_of_rights(ino), 0);
		assert_int_equal(fs_inode_of_rights(name), 0);
	}
}

/* The kernel may cache the attributes of only one of the names that share a
 * key. */
TEST(short_names_in_nearby_directories_have_their_own_keys)
{
	enum { DIRECTORIES = 32, NAMES = 10, COUNT = DIRECTORIES * NAMES };
	uint64_t keys[COUNT];

	for (size_t i = 0; i < COUNT; i++) {
		char name[] = {'v', '1', (char)('0' + i % NAMES), '\0'};

		keys[i] = fs_cache_key_of_name(FS_ROOT + i / NAMES,
					       bytes_of_text(name));
		for (size_t j = 0; j < i; j++) {
			assert_int_not_equal(keys[i], keys[j]);
		}
	}
}
