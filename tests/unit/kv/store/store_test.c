/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the RocksDB store and the in-memory store give the same answers,
 * across batches, views, flushes and reopening. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <rocksdb/c.h>

#include "kv/store/store_internal.h"
#include "tests/lib/deadline.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/store/store_fixture.h"

enum { KEYS = 300, ROUNDS = 400, OPERATIONS = 12 };

/* --- Comparing ------------------------------------------------------------ */

static void random_key(char key[16])
{
	snprintf(key, 16, "%c%03d", "abx"[rand() % 3], rand() % (KEYS / 3));
}

/* key receives the one that was drawn. */
static void assert_same_get(struct kv_reader *a, struct kv_reader *b,
			    char key[16])
{
	struct buffer left = {};
	struct buffer right = {};
	int rc;

	random_key(key);
	rc = kv_get(a, bytes_of_text(key), &left);
	assert_int_equal(kv_get(b, bytes_of_text(key), &right), rc);
	if (rc == 0) {
		assert_true(
			bytes_equal(buffer_bytes(&left), buffer_bytes(&right)));
	}
	buffer_deinit(&left);
	buffer_deinit(&right);
}

static void assert_same(struct kv_reader *a, struct kv_reader *b)
{
	char key[16];

	assert_same_get(a, b, key);
	assert_same_scan(a, b, key, "");
	assert_same_scan(a, b, key, "b");
	assert_same_scan(a, b, "", "x0");
}

static void change_both(struct pair *p, bool commit)
{
	struct kv_batch *a = p->rocks->ops->begin(p->rocks, nullptr, nullptr);
	struct kv_batch *b = p->memory->ops->begin(p->memory, nullptr, nullptr);
	char key[16];
	char value[600];

	for (int i = 0; i < OPERATIONS; i++) {
		random_key(key);
		snprintf(value, sizeof value, "v%*d", rand() % 580, rand());
		if (rand() % 3 == 0) {
			kv_remove(a, bytes_of_text(key));
			kv_remove(b, bytes_of_text(key));
		} else {
			kv_put(a, bytes_of_text(key), bytes_of_text(value));
			kv_put(b, bytes_of_text(key), bytes_of_text(value));
		}
	}
	for (int i = 0; i < OPERATIONS; i++) {
		assert_same_get(&a->reader, &b->reader, key);
	}
	if (rand() % 2 == 0) {
		assert_same(&a->reader, &b->reader);
	}
	if (commit) {
		assert_int_equal(p->rocks->ops->commit(p->rocks, a), 0);
		assert_int_equal(p->memory->ops->commit(p->memory, b), 0);
	} else {
		p->rocks->ops->abort(p->rocks, a);
		p->memory->ops->abort(p->memory, b);
	}
}

#define STORE_TEST(name) TEST_WITH(name, setup, teardown)

/* --- Promises ------------------------------------------------------------- */

STORE_TEST(both_stores_answer_alike_through_any_history)
{
	struct pair *p = *state;

	srand(1);
	for (int round = 0; round < ROUNDS; round++) {
		change_both(p, rand() % 5 != 0);
		assert_same(&p->rocks->reader, &p->memory->reader);
		if (round % 100 == 99) {
			assert_int_equal(p->rocks->ops->flush(p->rocks), 0);
			assert_int_equal(p->memory->ops->flush(p->memory), 0);
			close_stores(p);
			GIVEN_STORES(p);
		}
	}
	assert_same_scan(&p->rocks->reader, &p->memory->reader, "", "");
}

/* RocksDB keeps a marker for each removed key until a compaction. */
STORE_TEST(a_scan_passes_no_removed_key_beyond_its_prefix)
{
	struct pair *p = *state;
	struct store *s = p->rocks;
	rocksdb_perfcontext_t *counters = rocksdb_perfcontext_create();
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	struct kv_view *view;

	kv_remove(b, bytes_of_text("b"));
	assert_int_equal(s->ops->commit(s, b), 0);
	assert_int_equal(rocks_write_back(rocks_of(s)), 0);
	b = s->ops->begin(s, nullptr, nullptr);
	view = s->ops->view(s);
	rocksdb_set_perf_level(rocksdb_enable_count);
	rocksdb_perfcontext_reset(counters);

	assert_same_scan(&s->reader, &view->reader, "", "a");
	assert_same_scan(&s->reader, &b->reader, "", "a\xff");
	s->ops->view_close(s, view);
	s->ops->abort(s, b);

	assert_int_equal(rocksdb_perfcontext_metric(
				 counters,
				 rocksdb_internal_delete_skipped_count),
			 0);
	rocksdb_perfcontext_destroy(counters);
}

STORE_TEST(a_prefix_may_end_with_the_highest_byte)
{
	static const char *const keys[] = {"a\xff", "a\xff\xff", "b", "\xff"};
	struct pair *p = *state;
	struct store *stores[] = {p->rocks, p->memory};

	for (size_t i = 0; i < COUNT_OF(stores); i++) {
		struct kv_batch *b =
			stores[i]->ops->begin(stores[i], nullptr, nullptr);

		for (size_t k = 0; k < COUNT_OF(keys); k++) {
			kv_put(b, bytes_of_text(keys[k]), bytes_of_text("v"));
		}
		assert_int_equal(stores[i]->ops->commit(stores[i], b), 0);
	}
	for (size_t k = 0; k < COUNT_OF(keys); k++) {
		assert_same_scan(&p->rocks->reader, &p->memory->reader, "",
				 keys[k]);
	}
}

STORE_TEST(a_view_stays_as_it_was)
{
	struct pair *p = *state;
	struct kv_view *left;
	struct kv_view *right;

	srand(2);
	change_both(p, true);
	left = p->rocks->ops->view(p->rocks);
	right = p->memory->ops->view(p->memory);
	for (int i = 0; i < 50; i++) {
		change_both(p, true);
		assert_same(&left->reader, &right->reader);
	}
	p->rocks->ops->view_close(p->rocks, left);
	p->memory->ops->view_close(p->memory, right);
}

STORE_TEST(a_batch_sees_its_own_changes_and_no_one_else_does)
{
	struct pair *p = *state;
	struct store *stores[] = {p->rocks, p->memory};
	struct bytes key = bytes_of_text("key");

	for (size_t i = 0; i < COUNT_OF(stores); i++) {
		struct store *s = stores[i];
		struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
		struct buffer value = {};

		kv_put(b, key, bytes_of_text("new"));

		assert_int_equal(kv_get(&b->reader, key, &value), 0);
		assert_string_equal(buffer_text(&value), "new");
		assert_int_equal(kv_get(&s->reader, key, &value),
				 STATUS_NOT_FOUND);
		kv_remove(b, key);
		assert_int_equal(kv_get(&b->reader, key, &value),
				 STATUS_NOT_FOUND);
		s->ops->abort(s, b);
		buffer_deinit(&value);
	}
}

STORE_TEST(memory_forgets_what_was_not_flushed)
{
	struct pair *p = *state;
	struct store *s = p->memory;
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	struct buffer value = {};

	kv_put(b, bytes_of_text("kept"), bytes_of_text("1"));
	assert_int_equal(s->ops->commit(s, b), 0);
	assert_int_equal(s->ops->flush(s), 0);
	b = s->ops->begin(s, nullptr, nullptr);
	kv_put(b, bytes_of_text("lost"), bytes_of_text("1"));
	assert_int_equal(s->ops->commit(s, b), 0);

	memstore_crash(s);

	assert_int_equal(kv_get(&s->reader, bytes_of_text("kept"), &value), 0);
	assert_int_equal(kv_get(&s->reader, bytes_of_text("lost"), &value),
			 STATUS_NOT_FOUND);
	buffer_deinit(&value);
}

static uint64_t hash_of(struct kv_reader *r)
{
	return memstore_hash(r, bytes_of_text("left out"));
}

STORE_TEST(the_hash_of_memory_tells_contents_apart)
{
	struct pair *p = *state;
	struct store *s = p->memory;
	struct store *other = memstore_open(nullptr);
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	uint64_t one;
	uint64_t swapped;

	kv_put(b, bytes_of_text("a"), bytes_of_text("1"));
	kv_put(b, bytes_of_text("b"), bytes_of_text("2"));
	kv_put(b, bytes_of_text("left out"), bytes_of_text("3"));
	one = hash_of(&b->reader);
	kv_put(b, bytes_of_text("a"), bytes_of_text("2"));
	kv_put(b, bytes_of_text("b"), bytes_of_text("1"));
	swapped = hash_of(&b->reader);
	assert_int_equal(s->ops->commit(s, b), 0);

	b = other->ops->begin(other, nullptr, nullptr);
	kv_put(b, bytes_of_text("c"), bytes_of_text("4"));
	kv_put(b, bytes_of_text("b"), bytes_of_text("1"));
	kv_put(b, bytes_of_text("a"), bytes_of_text("2"));
	kv_remove(b, bytes_of_text("c"));
	kv_remove(b, bytes_of_text("none"));
	assert_int_equal(other->ops->commit(other, b), 0);

	assert_true(one != swapped);
	assert_true(hash_of(&s->reader) == swapped);
	assert_true(hash_of(&other->reader) == swapped);
	assert_true(memstore_hash(&s->reader, bytes_of_text("none")) !=
		    swapped);
	other->ops->close(other);
}

STORE_TEST(memory_keeps_some_of_what_was_not_flushed)
{
	struct memdisk *disk = memdisk_new();
	struct buffer value = {};
	struct store *s;

	memdisk_remember(disk);
	s = memstore_open(disk);
	put_one(s, "a", "1");
	assert_int_equal(s->ops->flush(s), 0);
	put_one(s, "a", "2");
	put_one(s, "a", "3");
	put_one(s, "a", "4");
	assert_int_equal(memdisk_unflushed(disk), 3);
	s->ops->close(s);

	memdisk_crash(disk, 2);

	s = memstore_open(disk);
	assert_int_equal(memdisk_unflushed(disk), 0);
	assert_int_equal(kv_get(&s->reader, bytes_of_text("a"), &value), 0);
	assert_string_equal(buffer_text(&value), "3");
	s->ops->close(s);
	memdisk_crash(disk, 0);
	s = memstore_open(disk);
	assert_int_equal(kv_get(&s->reader, bytes_of_text("a"), &value), 0);
	assert_string_equal(buffer_text(&value), "3");
	s->ops->close(s);
	memdisk_free(disk);
	buffer_deinit(&value);
}

STORE_TEST(a_database_open_elsewhere_is_busy)
{
	struct pair *p = *state;
	struct store *second;
	struct buffer problem = {};

	assert_int_equal(store_open_rocksdb(p->path, &second, &problem),
			 STATUS_BUSY);

	assert_non_null(strstr(buffer_text(&problem), p->path));
	buffer_deinit(&problem);
}

STORE_TEST(a_new_directory_at_the_same_path_is_left_alone)
{
	struct pair *p = *state;
	char moved[128];
	struct kv_batch *b;

	snprintf(moved, sizeof moved, "%s/moved", p->directory);
	assert_int_equal(rename(p->path, moved), 0);
	assert_int_equal(mkdir(p->path, 0700), 0);

	b = p->rocks->ops->begin(p->rocks, nullptr, nullptr);
	kv_put(b, bytes_of_text("key"), bytes_of_text("value"));
	assert_int_equal(p->rocks->ops->commit(p->rocks, b), 0);
	assert_int_equal(p->rocks->ops->flush(p->rocks), 0);
	close_stores(p);

	assert_int_equal(rmdir(p->path), 0); /* still empty */
	assert_int_equal(rename(moved, p->path), 0);
	GIVEN_STORES(p);
}

STORE_TEST(a_damaged_database_is_named)
{
	struct pair *p = *state;
	struct buffer problem = {};
	char path[128];
	struct store *again;

	close_stores(p);
	snprintf(path, sizeof path, "%s/CURRENT", p->path);
	assert_int_equal(truncate(path, 0), 0);

	assert_int_equal(store_open_rocksdb(p->path, &again, &problem),
			 STATUS_CORRUPT);

	assert_non_null(strstr(buffer_text(&problem), p->path));
	buffer_deinit(&problem);
	snprintf(p->path, sizeof p->path, "%s/other", p->directory);
	GIVEN_STORES(p);
}

/* Write 4 KiB of random data to each of `count` keys, or remove the keys. */
static void change_many(struct store *s, unsigned count, bool remove)
{
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	uint8_t noise[4096];

	for (unsigned n = 0; n < count; n++) {
		char key[16];

		snprintf(key, sizeof key, "k%08u", n);
		for (size_t i = 0; i < sizeof noise; i++) {
			noise[i] = (uint8_t)rand();
		}
		if (remove) {
			kv_remove(b, bytes_of_text(key));
		} else {
			kv_put(b, bytes_of_text(key),
			       bytes_of(noise, sizeof noise));
		}
	}
	assert_int_equal(s->ops->commit(s, b), 0);
	assert_int_equal(s->ops->flush(s), 0);
}

/* Two tables and so few keys trigger no automatic compaction. */
STORE_TEST(what_was_removed_gives_its_space_back)
{
	struct pair *p = *state;
	struct store *s = p->rocks;
	uint64_t before;

	put_one(s, "kept", "1");
	change_many(s, 400, false);
	change_many(s, 400, true);
	before = s->ops->bytes(s);
	s->ops->shrink(s);
	assert_true(before > 1600000);
	assert_true(s->ops->bytes(s) < before / 20);
	p->memory->ops->shrink(p->memory);
	put_one(p->memory, "kept", "1");
	assert_same_scan(&s->reader, &p->memory->reader, "", "");
}

/* This happens to the blocks of a large file when it is purged. */
STORE_TEST(many_keys_removed_give_their_space_back_unasked)
{
	struct pair *p = *state;
	struct store *s = p->rocks;
	int looks = deadline_ms() / 10;

	put_one(s, "kept", "1");
	change_many(s, 4000, false);
	assert_true(s->ops->bytes(s) > 16000000);
	change_many(s, 4000, true);
	while (s->ops->bytes(s) > 1000000 && --looks > 0) {
		(void)poll(nullptr, 0, 10);
	}
	assert_true(looks > 0);
	put_one(p->memory, "kept", "1");
	assert_same_scan(&s->reader, &p->memory->reader, "", "");
}

/* A round of verification may hold a view while a large file is purged. */
STORE_TEST(a_later_change_frees_what_a_view_has_held)
{
	struct pair *p = *state;
	struct store *s = p->rocks;
	struct kv_view *view;
	int looks = deadline_ms() / 10;

	put_one(s, "kept", "1");
	change_many(s, 4000, false);
	view = s->ops->view_for_scan(s);
	change_many(s, 4000, true);
	s->ops->shrink(s);
	assert_true(s->ops->bytes(s) > 16000000);

	s->ops->view_close(s, view);
	put_one(s, "later", "1");
	assert_int_equal(s->ops->flush(s), 0);

	while (s->ops->bytes(s) > 1000000 && --looks > 0) {
		(void)poll(nullptr, 0, 10);
	}
	assert_true(looks > 0);
}
