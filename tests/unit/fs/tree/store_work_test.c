/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a small write and the look-up before it cost RocksDB about one read and
 * one key, even if each entry is a batch of its own. */
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "fs/tree/tree.h"
#include "kv/apply/apply.h"
#include "kv/apply/session.h"
#include "raft/configuration/level.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/store/rocksdb_spy.h"

enum { COUNT = 1000 };

static struct {
	char path[32];
	struct store *store;
	struct kv_machine machine;
	struct feed feed;
	struct applier applier;
	uint64_t session;
	uint64_t number;
	uint64_t ino; /* of the file "f" */
} t;

static void apply(struct entry *e)
{
	e->index = t.applier.applied.index + 1;
	e->term = 1;
	e->time_ns = e->index * 1000000;
	assert_int_equal(applier_apply(&t.applier, &e, 1), 0);
	feed_tell(&t.feed);
	entry_unref(e);
}

static void operate(const struct fs_op *op)
{
	struct buffer encoded = {};
	struct fs_result result;
	struct entry *e;

	fs_op_encode(op, &encoded);
	e = command_operation(buffer_bytes(&encoded));
	t.number++;
	command_stamp(e, t.session, t.number, t.number);
	apply(e);
	assert_int_equal(
		fs_result_decode(buffer_bytes(&t.applier.result), &result), 0);
	assert_int_equal(result.error, 0);
	buffer_deinit(&encoded);
}

static uint64_t look_up(void)
{
	struct fs_attr attr;

	assert_int_equal(fs_lookup(&t.store->reader, FS_ROOT,
				   bytes_of_text("f"), &attr),
			 0);
	return attr.ino;
}

static int set_up(void **)
{
	struct buffer text = {};

	memset(&t, 0, sizeof t);
	strcpy(t.path, "/tmp/raftfs-work-XXXXXX");
	assert_non_null(mkdtemp(t.path));
	assert_int_equal(store_open_rocksdb(t.path, &t.store, &text), 0);
	fs_machine(0, 0, &t.machine);
	feed_init(&t.feed);
	assert_int_equal(applier_init(&t.applier, t.store, &t.machine, &t.feed),
			 0);
	t.applier.level = LEVEL_NEWEST;
	t.machine.init_root(t.machine.context, &text);
	apply(command_init_root(buffer_bytes(&text)));
	apply(command_open(&(struct session_owner){1, 1, 1}, 0));
	t.session = t.applier.events[0].session;
	operate(&(struct fs_op){.kind = FS_OP_CREATE,
				.dir = FS_ROOT,
				.name = bytes_of_text("f"),
				.mode = 0644});
	t.ino = look_up();
	assert_int_equal(t.store->ops->flush(t.store), 0);
	rocksdb_spy_reset();
	buffer_deinit(&text);
	return 0;
}

static int tear_down(void **)
{
	applier_deinit(&t.applier);
	feed_deinit(&t.feed);
	t.store->ops->close(t.store);
	return directory_remove(t.path);
}

static void write_often(uint32_t flags)
{
	for (int i = 0; i < COUNT; i++) {
		assert_int_equal(look_up(), t.ino);
		operate(&(struct fs_op){.kind = FS_OP_WRITE,
					.ino = t.ino,
					.data = bytes_of_text("some value\n"),
					.flags = flags});
	}
	/* Each operation asks whether it has a result already, and adds an event to
	 * the journal. All other keys are the same each time. */
	assert_in_range(rocksdb_spy.reads, COUNT, COUNT + COUNT / 10);
	assert_in_range(rocksdb_spy.written_keys, 1, COUNT + COUNT / 4);
	assert_in_range(rocksdb_spy.writes, 1, COUNT / 25);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(an_overwrite_costs_one_read_and_one_key)
{
	write_often(FS_TRUNCATE);
}

FIXTURE_TEST(an_append_costs_one_read_and_one_key)
{
	write_often(FS_APPEND);
}
