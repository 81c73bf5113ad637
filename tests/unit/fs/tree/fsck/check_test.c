/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: fs_check() reports every kind of inconsistency. The tests plant each
 * kind in a consistent tree. */
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/content/chunk.h"
#include "fs/tree/lock/lock_record.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/counters.h"
#include "fs/tree/records/dentry.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/orphan.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* /d (a directory), /d/f (in blocks), /g (inline), an orphan. */
struct planted {
	struct tree_fixture k;
	uint64_t dir;
	uint64_t file;
	uint64_t small;
	uint64_t orphan;
	struct kv_batch *b;
	struct inode inode;
};

static void ignore(void *, struct bytes)
{
}

static void GIVEN_TREE(struct planted *p)
{
	*p = (struct planted){};
	fixture_open(&p->k);
	p->dir = GIVEN_DIR(&p->k, FS_ROOT, "d");
	p->file = GIVEN_FILE(&p->k, p->dir, "f");
	assert_int_equal(fixture_fill(&p->k, p->file, 0, 100000, 'a', 0), 0);
	p->small = GIVEN_TEXT(&p->k, FS_ROOT, "g", "text");
	p->orphan = GIVEN_FILE(&p->k, FS_ROOT, "o");
	assert_int_equal(fixture_unlink(&p->k, FS_ROOT, "o"), 0);
	assert_sound(&p->k);
	p->b = p->k.store->ops->begin(p->k.store, ignore, nullptr);
}

static struct inode *GIVEN_INODE(struct planted *p, uint64_t ino)
{
	assert_int_equal(inode_get(&p->b->reader, ino, &p->inode), 0);
	return &p->inode;
}

/* Assert that the report of fs_check() begins with `violation`. */
static void assert_breach(struct planted *p, const char *violation)
{
	struct buffer problem = {};

	assert_int_equal(fs_check(&p->b->reader, &problem), -EUCLEAN);
	if (strncmp(buffer_text(&problem), violation, strlen(violation)) != 0) {
		fail_msg("wanted \"%s\", got \"%s\"", violation,
			 buffer_text(&problem));
	}
	buffer_deinit(&problem);
	inode_deinit(&p->inode);
	p->k.store->ops->abort(p->k.store, p->b);
	fixture_close(&p->k);
}

TEST(wrong_link_counts_are_found)
{
	struct planted p;

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.file)->attr.nlink = 2;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T1: the link count or the type is not that of the "
			  "entries: /d/f");

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, FS_ROOT)->attr.nlink = 2;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T1: ");
}

TEST(wrong_sums_are_found)
{
	struct counters counters;
	struct planted p;

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.small)->stored = 3;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T2: ");

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.small)->charged = 3;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T3: ");

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.file)->chunk_stored = 99999;
	p.inode.stored = p.inode.charged = 99999;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T6: ");

	GIVEN_TREE(&p);
	assert_int_equal(counters_get(&p.b->reader, &counters), 0);
	counters.usage.bytes_used++;
	counters_put(p.b, &counters);
	assert_breach(&p, "T12: ");
}

TEST(blocks_out_of_place_are_found)
{
	struct planted p;
	struct key key;

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.file);
	kv_put(p.b, key_pair(&key, KEY_BLOCK, p.inode.chunk, 4),
	       bytes_of_text("behind the end"));
	assert_breach(
		&p,
		"T6: the size of a chunk is not the sum of its blocks: /d/f");

	/* The last block moves beyond the end, of a full file and of one that
	 * ends with a hole. */
	for (uint64_t hole = 0; hole <= 10; hole += 10) {
		static const char last[100000 % LIMIT_BLOCK_BYTES];

		GIVEN_TREE(&p);
		GIVEN_INODE(&p, p.file)->attr.size += hole;
		inode_put(p.b, &p.inode);
		kv_remove(p.b, key_pair(&key, KEY_BLOCK, p.inode.chunk, 3));
		kv_put(p.b, key_pair(&key, KEY_BLOCK, p.inode.chunk, 4),
		       bytes_of(last, sizeof last));
		assert_breach(&p, "T5: bytes lie beyond the end: /d/f");
	}

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.file)->attr.size--;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T5: bytes lie beyond the end: /d/f");

	GIVEN_TREE(&p);
	kv_put(p.b, key_pair(&key, KEY_BLOCK, 999, 0), bytes_of_text("lost"));
	assert_breach(&p, "T11: ");

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.file);
	kv_put(p.b, key_number(&key, KEY_DETACHED, p.inode.chunk),
	       bytes_of("\1", 1));
	assert_breach(&p, "T11: ");
}

/* Make ino a file of /d/f's size whose chunk 0 is this one. */
static void GIVEN_CHUNK(struct planted *p, uint64_t ino, struct chunk chunk)
{
	struct inode *inode = GIVEN_INODE(p, ino);

	inode_content_resize(inode, 0);
	inode->in_blocks = true;
	inode->attr.size = 100000;
	inode->stored = inode->charged = chunk.stored;
	inode->chunk = chunk.id;
	inode->chunk_stored = chunk.stored;
	inode_put(p->b, inode);
}

TEST(chunks_with_two_owners_are_found)
{
	struct counters counters;
	struct planted p;
	uint64_t id;

	GIVEN_TREE(&p);
	id = GIVEN_INODE(&p, p.file)->chunk;
	GIVEN_CHUNK(&p, p.small, (struct chunk){.id = id, .stored = 100000});
	assert_breach(&p, "T11: ");

	GIVEN_TREE(&p);
	GIVEN_CHUNK(&p, p.small, (struct chunk){.id = id, .stored = 0});
	assert_breach(&p, "T6, T11: ");

	GIVEN_TREE(&p);
	assert_int_equal(counters_get(&p.b->reader, &counters), 0);
	id = counters.next++;
	counters_put(p.b, &counters);
	GIVEN_CHUNK(&p, p.small, (struct chunk){.id = id, .stored = 0});
	GIVEN_CHUNK(&p, p.orphan, (struct chunk){.id = id, .stored = 0});
	assert_breach(&p, "T11: a chunk has two owners: /g");

	GIVEN_TREE(&p);
	GIVEN_CHUNK(&p, p.small, (struct chunk){.id = p.dir, .stored = 0});
	assert_breach(&p, "T10: a bad id of a chunk: /g");
}

TEST(names_of_nothing_are_found)
{
	struct dentry entry = {.ino = 999, .type = S_IFREG, .cookie = 3};
	struct planted p;
	struct key key;

	GIVEN_TREE(&p);
	dentry_put(p.b, p.dir, bytes_of_text("f"), &entry);
	assert_breach(&p, "T7: ");

	GIVEN_TREE(&p);
	kv_remove(p.b, key_pair(&key, KEY_COOKIE, p.dir, 3));
	assert_breach(&p, "T7: ");

	GIVEN_TREE(&p);
	kv_remove(p.b, key_entry(&key, p.dir, bytes_of_text("f")));
	assert_breach(&p, "T7: ");

	GIVEN_TREE(&p);
	kv_remove(p.b, key_number(&key, KEY_INODE, p.small));
	assert_breach(&p, "T7: ");
}

TEST(a_cycle_is_found)
{
	struct planted p;
	struct dentry entry;
	GIVEN_TREE(&p);

	/* Move /d into itself, and adjust the counts to match. */
	assert_int_equal(dentry_get(&p.b->reader, FS_ROOT, bytes_of_text("d"),
				    &entry),
			 0);
	dentry_remove(p.b, FS_ROOT, bytes_of_text("d"), &entry);
	entry.cookie = 4;
	dentry_put(p.b, p.dir, bytes_of_text("d"), &entry);
	GIVEN_INODE(&p, p.dir)->parent = p.dir;
	p.inode.attr.nlink = 3;
	p.inode.attr.size = 2;
	p.inode.cookie = 4;
	inode_put(p.b, &p.inode);
	GIVEN_INODE(&p, FS_ROOT)->attr.nlink = 2;
	p.inode.attr.size = 1;
	inode_put(p.b, &p.inode);

	assert_breach(&p, "T8: no way");
}

TEST(a_wrong_parent_is_found)
{
	struct planted p;
	GIVEN_TREE(&p);

	GIVEN_INODE(&p, p.dir)->parent = p.dir;
	inode_put(p.b, &p.inode);

	assert_breach(&p, "T8: ");
}

TEST(orphans_without_a_record_are_found)
{
	struct kv_at at = {.index = 1};
	struct planted p;
	struct key key;

	GIVEN_TREE(&p);
	kv_remove(p.b, key_number(&key, KEY_ORPHAN, p.orphan));
	assert_breach(&p, "T9: ");

	GIVEN_TREE(&p);
	orphan_put(p.b, p.small, &at);
	assert_breach(&p, "T9: ");
}

TEST(stray_records_of_staging_are_found)
{
	struct planted p;

	GIVEN_TREE(&p);
	staging_put(p.b,
		    &(struct staging){.ino = p.dir, .state = STAGING_FILLING});
	assert_breach(&p, "SD1: a record of no staging directory: inode 2");

	GIVEN_TREE(&p);
	staging_put_boundary(p.b, p.dir, 99);
	assert_breach(&p, "SD3: a boundary fits no directory: inode 2");
}

TEST(numbers_out_of_range_are_found)
{
	struct counters counters;
	struct planted p;
	GIVEN_TREE(&p);

	assert_int_equal(counters_get(&p.b->reader, &counters), 0);
	counters.next = p.orphan;
	counters_put(p.b, &counters);

	assert_breach(&p, "T10: ");
}

TEST(unknown_keys_are_found)
{
	static const char *const keys[] = {"",	"A", "f1",  "|",
					   "`", "{", "\377"};
	struct planted p;

	for (size_t i = 0; i < COUNT_OF(keys); i++) {
		GIVEN_TREE(&p);
		kv_put(p.b, bytes_of_text(keys[i]), bytes_of_text("?"));
		assert_breach(&p, "T12: an unknown key");
	}
}

TEST(a_damaged_record_is_not_a_result)
{
	struct kv_at at = {.index = 99, .time_ns = 1};
	struct fs_op op = {.kind = FS_OP_WRITE, .data = bytes_of_text("x")};
	struct buffer encoded = {};
	struct buffer result = {};
	struct fs_attr attr;
	struct planted p;
	struct key key;
	GIVEN_TREE(&p);

	kv_put(p.b, key_number(&key, KEY_INODE, p.small),
	       bytes_of_text("\1")); /* too short */
	op.ino = p.small;
	fs_op_encode(&op, &encoded);

	assert_int_equal(fs_getattr(&p.b->reader, p.small, &attr), -EUCLEAN);
	assert_int_equal(p.k.machine.apply(p.k.machine.context, p.b, &at,
					   buffer_bytes(&encoded), &result),
			 STATUS_CORRUPT);
	buffer_deinit(&encoded);
	buffer_deinit(&result);
	assert_breach(&p, "a bad record of an inode: /g");
}

TEST(records_that_are_too_short_are_found)
{
	const struct bytes cut = bytes_of_text("\1");
	struct counters counters;
	struct planted p;
	struct key key;

	GIVEN_TREE(&p);
	kv_put(p.b, key_pair(&key, KEY_CHUNK, p.file, 1), cut);
	assert_int_equal(chunk_get(&p.b->reader, GIVEN_INODE(&p, p.file), 1,
				   &(struct chunk){}),
			 -EUCLEAN);
	assert_breach(&p, "a bad record of a chunk");

	GIVEN_TREE(&p);
	assert_int_equal(counters_get(&p.b->reader, &counters), 0);
	counters.has_quotas = true;
	counters_put(p.b, &counters);
	kv_put(p.b, key_number(&key, KEY_QUOTA, p.dir), cut);
	assert_breach(&p, "QU3: a bad record of a quota");
}

TEST(a_block_that_is_too_long_is_not_read)
{
	static const char block[LIMIT_BLOCK_BYTES + 1];
	struct buffer out = {};
	struct planted p;
	struct key key;
	GIVEN_TREE(&p);

	kv_put(p.b,
	       key_pair(&key, KEY_BLOCK, GIVEN_INODE(&p, p.file)->chunk, 0),
	       bytes_of(block, sizeof block));

	assert_int_equal(fs_read(&p.b->reader, p.file, 0, 10, &out, nullptr),
			 -EUCLEAN);
	buffer_deinit(&out);
	assert_breach(&p, "T5: ");
}

TEST(impossible_attributes_are_found)
{
	struct planted p;

	GIVEN_TREE(&p);
	GIVEN_INODE(&p, p.file)->attr.size = UINT64_MAX;
	inode_put(p.b, &p.inode);
	assert_breach(&p, "T2: an impossible size");

	GIVEN_TREE(&p);
	inode_set_quota(GIVEN_INODE(&p, FS_ROOT), p.dir, false);
	inode_put(p.b, &p.inode);
	assert_breach(&p, "QU1: an inode cannot have its quota");
}

TEST(conflicting_locks_are_found)
{
	struct lock_summary summary = {};
	struct lock_table table = {};
	struct planted p;
	GIVEN_TREE(&p);

	assert_int_equal(lock_table_get(&p.b->reader, p.file, &table), 0);
	lock_list_add(&table.held,
		      (struct fs_lock){.type = FS_SHARED, .session = 1});
	lock_list_add(&table.held,
		      (struct fs_lock){.type = FS_EXCLUSIVE, .session = 2});
	lock_table_put(p.b, &table, &summary);
	lock_table_deinit(&table);
	lock_summary_deinit(&summary);

	assert_breach(&p, "LK1: held locks conflict: /d/f");
}
