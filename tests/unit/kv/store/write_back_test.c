/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the table in front of RocksDB spares it most reads and writes. Its memory
 * and its pauses are bounded, it loses nothing on a full disk, and readers on other
 * threads see whole commits without waiting for a write. */
#include <malloc.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "base/thread.h"
#include "kv/store/store_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/store/rocksdb_spy.h"
#include "tests/unit/kv/store/store_fixture.h"

enum { NAME_BYTES = 16 };

static const uint8_t zeros[1 << 20];
static struct store *store;

static int set_up(void **state)
{
	int rc = setup(state);

	store = ((struct pair *)*state)->rocks;
	rocksdb_spy_reset();
	return rc;
}

static struct bytes name_of(char name[NAME_BYTES], char letter, unsigned number)
{
	snprintf(name, NAME_BYTES, "%c%08u", letter, number);
	return bytes_of_text(name);
}

/* Commit `count` keys from the given number on, each with so many bytes. */
static int put_many(unsigned first, unsigned count, size_t size)
{
	struct kv_batch *b = store->ops->begin(store, nullptr, nullptr);
	char name[NAME_BYTES];

	for (unsigned i = first; i < first + count; i++) {
		kv_put(b, name_of(name, 'k', i), bytes_of(zeros, size));
	}
	return store->ops->commit(store, b);
}

static void remove_one(const char *key)
{
	struct kv_batch *b = store->ops->begin(store, nullptr, nullptr);

	kv_remove(b, bytes_of_text(key));
	assert_int_equal(store->ops->commit(store, b), 0);
}

/* expected nullptr: the key is absent. */
static void assert_value(struct kv_reader *r, const char *key,
			 const char *expected)
{
	struct buffer value = {};

	assert_int_equal(kv_get(r, bytes_of_text(key), &value),
			 expected != nullptr ? 0 : STATUS_NOT_FOUND);
	assert_string_equal(buffer_text(&value), expected ? expected : "");
	buffer_deinit(&value);
}

static void write_back(void)
{
	assert_int_equal(rocks_write_back(rocks_of(store)), 0);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, teardown)

/* --- Work ----------------------------------------------------------------- */

FIXTURE_TEST(only_the_last_value_of_a_key_is_written)
{
	for (int i = 0; i < 1000; i++) {
		put_one(store, "counter", "value");
	}
	write_back();
	assert_int_equal(rocksdb_spy.written_keys, 1);
}

FIXTURE_TEST(a_key_that_came_and_went_is_not_written)
{
	assert_value(&store->reader, "result", nullptr);
	put_one(store, "result", "1");
	remove_one("result");
	write_back();
	assert_int_equal(rocksdb_spy.written_keys, 0);
}

/* The flush writes the key, so the batch must write its removal. */
FIXTURE_TEST(a_flush_may_come_between_begin_and_commit)
{
	struct kv_batch *b;

	assert_value(&store->reader, "result", nullptr);
	put_one(store, "result", "1");
	b = store->ops->begin(store, nullptr, nullptr);
	kv_remove(b, bytes_of_text("result"));
	assert_int_equal(store->ops->flush(store), 0);
	assert_value(&store->reader, "result", "1");
	assert_int_equal(store->ops->commit(store, b), 0);
	assert_int_equal(
		rocks_property(rocks_of(store),
			       "rocksdb.oldest-snapshot-sequence"),
		rocksdb_get_latest_sequence_number(
			rocks_of(store)->db)); /* no old value is kept (WB6) */
	assert_int_equal(store->ops->reopen(store), 0);
	assert_value(&store->reader, "result", nullptr);
}

FIXTURE_TEST(a_key_is_read_from_rocksdb_once_by_all_readers)
{
	for (int i = 0; i < 3; i++) {
		struct kv_batch *b;
		struct kv_view *view;
		char value[] = {(char)('0' + i), '\0'};

		put_one(store, "key", value);
		write_back();
		b = store->ops->begin(store, nullptr, nullptr);
		view = store->ops->view(store);
		assert_value(&store->reader, "key", value);
		assert_value(&b->reader, "key", value);
		assert_value(&view->reader, "key", value);
		assert_value(&view->reader, "absent", nullptr);
		store->ops->view_close(store, view);
		store->ops->abort(store, b);
	}
	assert_int_equal(rocksdb_spy.reads, 2);
}

FIXTURE_TEST(a_view_for_a_scan_reads_what_rocksdb_has)
{
	struct kv_view *view;

	put_one(store, "key", "1");
	write_back();
	assert_value(&store->reader, "key", "1");
	view = store->ops->view_for_scan(store);
	assert_value(&view->reader, "key", "1");
	store->ops->view_close(store, view);
	assert_int_equal(rocksdb_spy.reads, 2);
}

static bool take_one(void *, struct bytes, struct bytes)
{
	return false;
}

FIXTURE_TEST(a_scan_that_is_ended_takes_no_further_step)
{
	struct bytes all = bytes_of("", 0);

	assert_int_equal(put_many(0, 1000, 1), 0);
	assert_int_equal(put_many(0, 100, 2), 0);
	assert_int_equal(kv_scan(&store->reader, all, all, take_one, nullptr),
			 0);
	assert_int_equal(rocksdb_spy.steps, 0);
}

/* --- Bounds --------------------------------------------------------------- */

FIXTURE_TEST(a_write_back_takes_few_keys)
{
	for (unsigned i = 0; i < 10 * (WRITE_BACK_KEYS + 1); i++) {
		assert_int_equal(put_many(i, 1, 1), 0);
	}
	assert_int_equal(rocksdb_spy.writes, 10);
	assert_int_equal(rocksdb_spy.written_keys, 10 * (WRITE_BACK_KEYS + 1));
}

FIXTURE_TEST(large_batches_share_a_write_back)
{
	for (unsigned i = 0; i < 60; i++) {
		assert_int_equal(put_many(100 * i, 100, 1), 0);
	}
	assert_int_equal(rocksdb_spy.writes, 10);
}

/* Without its balance the tree would be a list, deeper than the stack. */
FIXTURE_TEST(a_large_batch_of_rising_keys_is_committed)
{
	assert_int_equal(put_many(0, 100000, 0), 0);
	assert_int_equal(rocksdb_spy.written_keys, 100000);
}

/* The sanitizers have their own heap, and 0 is returned there. */
static size_t heap_bytes(void)
{
	struct mallinfo2 m = mallinfo2();

	return m.uordblks + m.hblkhd;
}

FIXTURE_TEST(a_view_keeps_no_later_batch_in_memory)
{
	struct kv_view *view;
	size_t before;

	put_one(store, "key", "1");
	view = store->ops->view(store);
	before = heap_bytes();
	rocksdb_spy.is_full = true;
	for (int i = 0; i < 20; i++) {
		assert_int_equal(put_many(0, 1, sizeof zeros), STATUS_NO_SPACE);
	}
	rocksdb_spy.is_full = false;
	assert_int_equal(put_many(0, 8, sizeof zeros), 0);
	assert_int_equal(store->ops->flush(store), 0);
	assert_in_range(heap_bytes(), 0, before + (4 << 20));
	assert_value(&view->reader, "key", "1");
	store->ops->view_close(store, view);
}

FIXTURE_TEST(the_cache_is_bounded)
{
	static struct read_cache cache;
	char name[NAME_BYTES];

	read_cache_init(&cache);
	for (unsigned i = 0; i < 10 * READ_CACHE_SLOTS; i++) {
		read_cache_learn(&cache, 0,
				 (struct key_change){name_of(name, 'k', i),
						     bytes_of(zeros, i % 5000),
						     true});
		assert_true(cache.bytes < 4200 << 10);
	}
	read_cache_deinit(&cache);
}

/* --- The disk ------------------------------------------------------------- */

static uint64_t fitting_bytes(void)
{
	uint64_t bytes = 0;

	for (uint64_t bit = 1 << 30; bit > 0; bit /= 2) {
		bytes += store->ops->fits(store, bytes + bit) ? bit : 0;
	}
	return bytes;
}

FIXTURE_TEST(less_fits_into_memory_until_the_next_flush)
{
	uint64_t before = fitting_bytes();

	assert_int_equal(put_many(0, 4, 100000), 0);
	assert_int_equal(rocksdb_spy.writes, 1);
	assert_true(fitting_bytes() <= before - 400000);
	assert_int_equal(store->ops->flush(store), 0);
	assert_int_equal(fitting_bytes(), before);
}

FIXTURE_TEST(the_table_counts_as_not_flushed)
{
	uint64_t need = store->ops->need(store);
	uint64_t slack = fitting_bytes();
	uint64_t bytes = store->ops->bytes(store);

	assert_int_equal(put_many(0, 1, 100000), 0);
	assert_int_equal(rocksdb_spy.writes, 0);
	assert_true(store->ops->need(store) >= need + 100000);
	assert_true(fitting_bytes() <= slack - 100000);
	assert_true(store->ops->bytes(store) >= bytes + 100000);
}

FIXTURE_TEST(a_full_disk_refuses_only_the_commit_that_needs_it)
{
	rocksdb_spy.is_full = true;
	assert_int_equal(put_many(0, WRITE_BACK_KEYS_MAX, 0), 0);
	assert_int_equal(put_many(900000, 1, 0), STATUS_NO_SPACE);
	assert_int_equal(store->ops->flush(store), STATUS_NO_SPACE);
	assert_value(&store->reader, "k00000007", "");

	rocksdb_spy.is_full = false;
	assert_int_equal(store->ops->reopen(store), 0);
	assert_value(&store->reader, "k00000007", "");
	assert_value(&store->reader, "k00900000", nullptr);
}

/* --- Threads -------------------------------------------------------------- */

static void read_during_the_write(void)
{
	struct kv_view *view = store->ops->view(store);

	assert_value(&view->reader, "key", "1");
	assert_value(&store->reader, "k00000000", nullptr);
	store->ops->view_close(store, view);
}

FIXTURE_TEST(readers_do_not_wait_for_a_write)
{
	put_one(store, "key", "1");
	rocksdb_spy.before_write = read_during_the_write;
	assert_int_equal(put_many(0, 1000, 0), 0);
	assert_int_equal(rocksdb_spy.writes, 1);
}

/* Commit N sets "last" to N, and so does one of ROTATING keys, in turn. It also
 * adds the key eN, and removes the one that is WINDOW commits older. */
enum { COMMITS = 6000, ROTATING = 200, WINDOW = 20, READERS = 3 };

static atomic_uint committed;
static atomic_uint rounds; /* of the readers */

static uint32_t number_at(struct kv_reader *r, struct bytes key)
{
	struct buffer value = {};
	int rc = kv_get(r, key, &value);
	uint32_t number = rc == 0 ? get_le32(value.data) : 0;

	CHECK(rc == 0 || rc == STATUS_NOT_FOUND);
	buffer_deinit(&value);
	return number;
}

static void commit_number(uint32_t n)
{
	struct kv_batch *b = store->ops->begin(store, nullptr, nullptr);
	char name[NAME_BYTES];
	uint8_t value[4];

	put_le32(value, n);
	CHECK(number_at(&b->reader, bytes_of_text("last")) == n - 1);
	kv_put(b, bytes_of_text("last"), bytes_of(value, 4));
	kv_put(b, name_of(name, 'r', n % ROTATING), bytes_of(value, 4));
	kv_put(b, name_of(name, 'e', n), bytes_of(value, 4));
	kv_remove(b, name_of(name, 'e', n - WINDOW));
	CHECK(store->ops->commit(store, b) == 0);
}

static bool follow(void *context, struct bytes, struct bytes value)
{
	uint32_t *last = context;

	CHECK(get_le32(value.data) == ++*last);
	return true;
}

static void check_view(struct kv_reader *r)
{
	uint32_t last = number_at(r, bytes_of_text("last"));
	uint32_t first = last > WINDOW ? last - WINDOW : 0;
	char name[NAME_BYTES];

	for (uint32_t n = last; n > 0 && last - n < ROTATING; n--) {
		CHECK(number_at(r, name_of(name, 'r', n % ROTATING)) == n);
	}
	CHECK(kv_scan(r, name_of(name, 'e', first), bytes_of_text("e"), follow,
		      &first) == 0);
	CHECK(first == last);
}

static void *read_on(void *context)
{
	struct kv_view *old = store->ops->view(store);
	char name[NAME_BYTES];
	uint32_t n;

	while ((n = committed) < COMMITS) {
		struct kv_view *view = store->ops->view(store);

		CHECK(number_at(&store->reader,
				name_of(name, 'r', n % ROTATING)) >= n);
		check_view(&view->reader);
		check_view(&old->reader);
		store->ops->view_close(store, old);
		old = view;
		if (++rounds % 16 == 0) {
			CHECK(rocks_write_back(rocks_of(store)) == 0);
		}
		sched_yield();
	}
	store->ops->view_close(store, old);
	return context;
}

FIXTURE_TEST(readers_on_other_threads_see_whole_commits)
{
	pthread_t readers[READERS];

	for (size_t i = 0; i < READERS; i++) {
		thread_start(&readers[i], nullptr, read_on, nullptr);
	}
	for (uint32_t n = 1; n <= COMMITS; n++) {
		while (rounds < n / 20) {
			sched_yield();
		}
		commit_number(n);
		committed = n;
	}
	for (size_t i = 0; i < READERS; i++) {
		assert_int_equal(pthread_join(readers[i], nullptr), 0);
	}
	check_view(&store->reader);
}
