/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: after erase(), no file of the store has a value that was removed or
 * replaced before, and all other values are still there.
 *
 * The values are random, so RocksDB stores them uncompressed. Each test first
 * shows that the search finds its secret. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "base/mem.h"
#include "kv/store/store_internal.h"
#include "tests/lib/unit.h"

enum { VALUE_BYTES = 32 << 10, NEEDLE_BYTES = 64, MIB_VALUES = 32 };

static struct {
	char path[32];
	struct store *s;
	struct kv_view *view; /* pace() closes it */
	unsigned view_waits;
	unsigned steps;
	unsigned steps_max;
} t;

static void fill(uint8_t value[VALUE_BYTES], uint64_t seed)
{
	for (size_t i = 0; i < VALUE_BYTES; i += 8) {
		seed = seed * 6364136223846793005U + 1442695040888963407U;
		put_le64(value + i, seed ^ (seed >> 29));
	}
}

/* seed 0: remove the key. */
static void change(unsigned number, uint64_t seed)
{
	struct kv_batch *b = t.s->ops->begin(t.s, nullptr, nullptr);
	uint8_t value[VALUE_BYTES];
	char key[16];

	snprintf(key, sizeof key, "k%08u", number);
	fill(value, seed);
	if (seed == 0) {
		kv_remove(b, bytes_of_text(key));
	} else {
		kv_put(b, bytes_of_text(key), bytes_of(value, sizeof value));
	}
	assert_int_equal(t.s->ops->commit(t.s, b), 0);
}

static void flush(void)
{
	assert_int_equal(t.s->ops->flush(t.s), 0);
}

static int search_file(void *needle, const char *name)
{
	char *path = mem_printf("%s/%s", t.path, name);
	FILE *file = fopen(path, "rb");
	struct buffer all = {};
	size_t size;
	bool has;

	while (file != nullptr && (size = fread(buffer_reserve(&all, 1 << 20),
						1, 1 << 20, file))) {
		buffer_grow(&all, size);
	}
	has = all.size > 0 && memmem(all.data, all.size, needle, NEEDLE_BYTES);
	if (file != nullptr) {
		fclose(file);
	}
	buffer_deinit(&all);
	mem_free(path);
	return has;
}

static bool is_on_disk(uint64_t seed)
{
	uint8_t value[VALUE_BYTES];

	fill(value, seed);
	return directory_list(t.path, search_file, value + 1000) == 1;
}

static bool pace(void *, const struct store_erasure *e)
{
	assert_true(e->done_bytes <= e->total_bytes);
	if (e->phase == STORE_ERASE_VIEWS && ++t.view_waits == 3) {
		t.s->ops->view_close(t.s, t.view);
	}
	return e->phase != STORE_ERASE_TABLES || ++t.steps <= t.steps_max;
}

static int erase(void)
{
	t.steps = 0;
	return t.s->ops->erase(t.s, pace, nullptr);
}

static int set_up(void **)
{
	struct buffer problem = {};

	memset(&t, 0, sizeof t);
	t.steps_max = 100;
	strcpy(t.path, "/tmp/raftfs-erase-XXXXXX");
	assert_non_null(mkdtemp(t.path));
	return store_open_rocksdb(t.path, &t.s, &problem);
}

static int tear_down(void **)
{
	t.s->ops->close(t.s);
	return directory_remove(t.path);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(removed_and_replaced_values_leave_the_files)
{
	change(1, 11);
	change(2, 22);
	change(3, 33);
	flush();
	change(1, 0);
	change(2, 23);
	flush();
	assert_true(is_on_disk(11) && is_on_disk(22));
	assert_int_equal(erase(), 0);
	assert_false(is_on_disk(11) || is_on_disk(22));
	assert_true(is_on_disk(23) && is_on_disk(33));
}

/* The only table has both values, and no removal. */
FIXTURE_TEST(a_value_that_a_view_has_kept_leaves_too)
{
	change(1, 11);
	assert_int_equal(rocks_write_back(rocks_of(t.s)), 0);
	t.view = t.s->ops->view(t.s);
	change(1, 12);
	flush();
	assert_true(is_on_disk(11));
	assert_int_equal(erase(), 0);
	assert_int_equal(t.view_waits, 3);
	assert_false(is_on_disk(11));
}

/* The removal is only in the table in front of RocksDB. */
FIXTURE_TEST(a_removal_that_is_only_in_memory_counts)
{
	change(1, 11);
	flush();
	t.view = t.s->ops->view(t.s);
	change(1, 0);
	assert_true(is_on_disk(11));
	assert_int_equal(erase(), 0);
	assert_int_equal(t.view_waits, 3);
	assert_false(is_on_disk(11));
}

static bool open_view(void *, const struct store_erasure *)
{
	t.view = t.s->ops->view(t.s);
	change(1, 12);
	return rocks_write_back(rocks_of(t.s)) == 0;
}

/* A view that is opened during erase() does not delay it. So both values end in
 * a table of the last level, which no other compaction has a reason to touch. */
FIXTURE_TEST(a_table_of_the_last_level_is_rewritten)
{
	change(1, 11);
	assert_int_equal(t.s->ops->erase(t.s, open_view, nullptr), 0);
	assert_true(is_on_disk(11) && is_on_disk(12));
	t.s->ops->view_close(t.s, t.view);
	assert_int_equal(erase(), 0);
	assert_false(is_on_disk(11));
}

FIXTURE_TEST(a_large_store_is_erased_in_steps_that_can_be_ended)
{
	enum { COUNT = 50 * MIB_VALUES };

	for (unsigned i = 0; i < COUNT; i++) {
		change(i, 1000 + i);
	}
	assert_int_equal(erase(), 0);
	change(0, 0);
	flush();
	change(COUNT - 1, 0);
	flush();
	t.steps_max = 1;
	assert_int_equal(erase(), STATUS_ENDED);
	assert_true(is_on_disk(1000 + COUNT - 1));
	t.steps_max = 2;
	assert_int_equal(erase(), 0);
	assert_false(is_on_disk(1000) || is_on_disk(1000 + COUNT - 1));
	assert_true(is_on_disk(1001) && is_on_disk(1000 + COUNT - 2));
}

FIXTURE_TEST(an_empty_store_is_erased_at_once)
{
	assert_int_equal(erase(), 0);
}

static bool refuse_to_wait(void *, const struct store_erasure *e)
{
	return e->phase != STORE_ERASE_VIEWS;
}

FIXTURE_TEST(the_wait_for_a_view_can_be_ended)
{
	change(1, 11);
	flush();
	t.view = t.s->ops->view(t.s);
	change(1, 0);
	assert_int_equal(t.s->ops->erase(t.s, refuse_to_wait, nullptr),
			 STATUS_ENDED);
	t.s->ops->view_close(t.s, t.view);
}

static bool end_at_files(void *, const struct store_erasure *e)
{
	return e->phase != STORE_ERASE_FILES;
}

/* An iterator keeps RocksDB from deleting the tables that it has replaced. */
FIXTURE_TEST(a_replaced_table_that_is_still_read_is_awaited)
{
	rocksdb_readoptions_t *options = rocksdb_readoptions_create();
	rocksdb_iterator_t *scan;

	change(1, 11);
	flush();
	scan = rocksdb_create_iterator(rocks_of(t.s)->db, options);
	change(1, 0);
	assert_int_equal(t.s->ops->erase(t.s, end_at_files, nullptr),
			 STATUS_ENDED);
	assert_true(is_on_disk(11));
	rocksdb_iter_destroy(scan);
	rocksdb_readoptions_destroy(options);
	assert_int_equal(erase(), 0);
	assert_false(is_on_disk(11));
}
