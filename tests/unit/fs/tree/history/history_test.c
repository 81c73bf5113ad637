/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: the same operations give the same bytes and results on every
 * replica, regardless of batching, restarts and the kind of store. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { OPERATIONS = 20000 };

/* The applied operations and their results. Each item is an 8-byte size
 * followed by the data. */
struct history {
	struct buffer operations;
	struct buffer results;
};

static void append_item(struct buffer *to, struct bytes item)
{
	uint8_t size[8];

	put_le64(size, item.size);
	buffer_append(to, size, sizeof(size));
	buffer_append_bytes(to, item);
}

static struct bytes next_item(struct bytes *left)
{
	struct bytes item =
		bytes_of(left->data + 8, (size_t)get_le64(left->data));

	*left = bytes_of(item.data + item.size, left->size - 8 - item.size);
	return item;
}

/* Corrupt one operation in twenty. */
static void damage(struct treegen *g, struct buffer *encoded)
{
	if (encoded->size > 0 && treegen_random(g, 20) == 0) {
		size_t at = treegen_random(g, encoded->size < 64 ? encoded->size
								 : 64);

		encoded->data[at] = (uint8_t)treegen_random(g, 256);
	}
}

/* Apply random operations to the store of k, and record them in h. */
static void invent(struct tree_fixture *k, uint64_t seed, struct history *h)
{
	struct buffer encoded = {};
	struct treegen g;

	treegen_init(&g, seed, 12 << 20);
	for (unsigned i = 0; i < OPERATIONS; i++) {
		struct fs_op op = treegen_next(&g);

		buffer_reset(&encoded);
		fs_op_encode(&op, &encoded);
		damage(&g, &encoded);
		(void)fixture_apply_bytes(k, buffer_bytes(&encoded));
		treegen_learn(&g, &op, &k->result);
		append_item(&h->operations, buffer_bytes(&encoded));
		append_item(&h->results, buffer_bytes(&k->encoded_result));
	}
	fixture_commit(k);
	buffer_deinit(&encoded);
	treegen_deinit(&g);
}

/* Replay h on another store. If restart_every is 0, it is never restarted. */
static void repeat(struct tree_fixture *k, const struct history *h,
		   unsigned batch_size, unsigned restart_every)
{
	struct bytes operations = buffer_bytes(&h->operations);
	struct bytes results = buffer_bytes(&h->results);

	k->batch_size = batch_size;
	for (unsigned i = 1; operations.size > 0; i++) {
		(void)fixture_apply_bytes(k, next_item(&operations));
		assert_true(bytes_equal(buffer_bytes(&k->encoded_result),
					next_item(&results)));
		if (restart_every > 0 && i % restart_every == 0) {
			fixture_restart(k);
		}
	}
	fixture_commit(k);
}

static bool dump_key(void *context, struct bytes key, struct bytes value)
{
	append_item(context, key);
	append_item(context, value);
	return true;
}

static void dump(struct tree_fixture *k, struct buffer *all)
{
	assert_int_equal(kv_scan(fixture_reader(k), bytes_of(nullptr, 0),
				 bytes_of(nullptr, 0), dump_key, all),
			 0);
}

static void assert_same(struct tree_fixture *a, struct tree_fixture *b)
{
	struct buffer x = {};
	struct buffer y = {};

	dump(a, &x);
	dump(b, &y);
	assert_true(x.size > 10000);
	assert_int_equal(x.size, y.size);
	assert_int_equal(memcmp(x.data, y.data, x.size), 0);
	buffer_deinit(&x);
	buffer_deinit(&y);
}

static void GIVEN_HISTORY(struct tree_fixture *k, uint64_t seed,
			  struct history *h)
{
	*h = (struct history){};
	fixture_open(k);
	/* The limits are so low that the tree becomes full. */
	fixture_limits(k, 10 << 20, 3 << 20, 60);
	invent(k, seed, h);
	assert_sound(k);
}

static void history_deinit(struct history *h)
{
	buffer_deinit(&h->operations);
	buffer_deinit(&h->results);
}

TEST(batches_and_restarts_make_no_difference)
{
	struct history h;
	struct tree_fixture a;
	struct tree_fixture b;
	GIVEN_HISTORY(&a, 11, &h);

	fixture_open(&b);
	fixture_limits(&b, 10 << 20, 3 << 20, 60);
	repeat(&b, &h, 97, 1500);
	assert_same(&a, &b);
	fixture_close(&b);

	fixture_open(&b);
	fixture_limits(&b, 10 << 20, 3 << 20, 60);
	repeat(&b, &h, LIMIT_APPLY_ENTRIES, 0);
	assert_same(&a, &b);
	assert_sound(&b);

	history_deinit(&h);
	fixture_close(&a);
	fixture_close(&b);
}

TEST(memory_and_rocksdb_make_no_difference)
{
	char path[] = "/tmp/raftfs-test-XXXXXX";
	char *store;
	char *command;
	struct history h;
	struct tree_fixture a;
	struct tree_fixture b;
	GIVEN_HISTORY(&a, 12, &h);
	assert_non_null(mkdtemp(path));
	store = mem_printf("%s/state", path);
	command = mem_printf("rm -rf %s", path);

	fixture_open_rocksdb(&b, store);
	fixture_limits(&b, 10 << 20, 3 << 20, 60);
	repeat(&b, &h, 61, 4000);

	assert_same(&a, &b);
	assert_sound(&b);
	history_deinit(&h);
	fixture_close(&a);
	fixture_close(&b);
	assert_int_equal(system(command), 0);
	mem_free(store);
	mem_free(command);
}
