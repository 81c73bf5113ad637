/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: scrub finds a changed byte anywhere in the files of an open store,
 * whatever is cached, and never reports a store that is intact. */
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "kv/store/store_internal.h"
#include "kv/store/swappable_store.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/store/store_fixture.h"

enum { FOOTER_BYTES = 53 };

/* Write one table. Its keys are alike, so that its index is compressed. */
static void GIVEN_TABLE(struct store *s, unsigned count, unsigned seed)
{
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);

	for (unsigned i = 0; i < count; i++) {
		char key[64], value[1024];

		snprintf(key, sizeof key, "k%040u", i);
		snprintf(value, sizeof value, "%01000u", i * seed);
		kv_put(b, bytes_of_text(key), bytes_of_text(value));
	}
	assert_int_equal(s->ops->commit(s, b), 0);
	assert_int_equal(s->ops->flush(s), 0);
}

/* RocksDB would rewrite the first table as soon as no snapshot is as old. */
static void GIVEN_TWO_TABLES(struct store *s)
{
	const char *name = "disable_auto_compactions", *value = "true";
	char *error = nullptr;

	rocksdb_set_options(rocks_of(s)->db, 1, &name, &value, &error);
	assert_null(error);
	GIVEN_TABLE(s, 60, 1);
	GIVEN_TABLE(s, 60, 2);
}

static int scrub(struct store *s)
{
	return s->ops->scrub(s, nullptr, nullptr);
}

static bool go_on(void *, struct bytes, struct bytes)
{
	return true;
}

static int read_all(struct kv_reader *r)
{
	return kv_scan(r, bytes_of("", 0), bytes_of("", 0), go_on, nullptr);
}

/* Return the path of the first file that matches. The caller frees it. */
static char *find(const char *directory, const char *pattern)
{
	char *all = mem_printf("%s/%s", directory, pattern);
	glob_t found;

	assert_int_equal(glob(all, 0, nullptr, &found), 0);
	mem_free(all);
	all = mem_strdup(found.gl_pathv[0]);
	globfree(&found);
	return all;
}

static off_t size_of(const char *path)
{
	struct stat status;

	assert_int_equal(stat(path, &status), 0);
	return status.st_size;
}

static void flip(const char *path, off_t pos, uint8_t bits)
{
	int fd = open(path, O_RDWR);
	uint8_t byte;

	assert_int_equal(pread(fd, &byte, 1, pos), 1);
	byte ^= bits;
	assert_int_equal(pwrite(fd, &byte, 1, pos), 1);
	close(fd);
}

/* Change each byte of the file in turn. The lines of the log are dropped. */
static void assert_every_byte_counts(struct store *s, const char *directory,
				     const char *pattern)
{
	char *path = find(directory, pattern);
	int saved = dup(STDERR_FILENO), null = open("/dev/null", O_WRONLY);
	off_t pos, size = size_of(path);
	int rc = STATUS_CORRUPT;

	assert_int_equal(scrub(s), 0);
	dup2(null, STDERR_FILENO);
	for (pos = 0; pos < size && rc == STATUS_CORRUPT; pos++) {
		flip(path, pos, (uint8_t)(1 << pos % 8));
		rc = scrub(s);
		flip(path, pos, (uint8_t)(1 << pos % 8));
	}
	dup2(saved, STDERR_FILENO);
	if (rc != STATUS_CORRUPT) {
		fail_msg("byte %ld of %ld in %s: %s", pos - 1, size, path,
			 status_text(rc));
	}
	assert_int_equal(scrub(s), 0);
	close(saved);
	close(null);
	mem_free(path);
}

#define STORE_TEST(name) TEST_WITH(name, setup, teardown)

STORE_TEST(every_byte_of_a_cached_table_is_verified)
{
	struct pair *p = *state;

	GIVEN_TABLE(p->rocks, 60, 1);
	assert_int_equal(read_all(&p->rocks->reader), 0);

	assert_every_byte_counts(p->rocks, p->path, "*.sst");
}

STORE_TEST(every_byte_of_the_manifest_is_verified)
{
	struct pair *p = *state;

	GIVEN_TABLE(p->rocks, 1, 1);

	assert_every_byte_counts(p->rocks, p->path, "MANIFEST-*");
	assert_every_byte_counts(p->rocks, p->path, "CURRENT");
}

/* Large keys make records that span several blocks of the manifest. */
STORE_TEST(a_manifest_may_end_anywhere)
{
	static char key[40000];
	struct pair *p = *state;
	char *path = find(p->path, "MANIFEST-*");

	memset(key, 'k', sizeof key - 1);
	put_one(p->rocks, key, "value");
	assert_int_equal(p->rocks->ops->flush(p->rocks), 0);

	for (off_t size = size_of(path); size > 0;
	     size -= size > 1200 ? 997 : 1) {
		assert_int_equal(truncate(path, size), 0);
		assert_int_equal(scrub(p->rocks), 0);
	}
	mem_free(path);
}

STORE_TEST(a_table_that_is_hidden_by_newer_ones_is_verified)
{
	struct pair *p = *state;
	char *path;

	GIVEN_TWO_TABLES(p->rocks);
	path = find(p->path, "*.sst");

	flip(path, 100, 1);

	assert_int_equal(scrub(p->rocks), STATUS_CORRUPT);
	mem_free(path);
}

STORE_TEST(a_cut_or_missing_table_is_found)
{
	struct pair *p = *state;
	char *path;

	GIVEN_TABLE(p->rocks, 60, 1);
	path = find(p->path, "*.sst");

	assert_int_equal(truncate(path, size_of(path) - 1), 0);
	assert_int_equal(scrub(p->rocks), STATUS_CORRUPT);
	assert_int_equal(truncate(path, 0), 0);
	assert_int_equal(scrub(p->rocks), STATUS_CORRUPT);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(scrub(p->rocks), STATUS_CORRUPT);
	mem_free(path);
}

STORE_TEST(a_checkpoint_is_verified)
{
	struct pair *p = *state;
	char *copy = mem_printf("%s/copy", p->directory);
	struct buffer problem = {};
	struct store *peeked;

	GIVEN_TABLE(p->rocks, 5, 1);
	assert_int_equal(p->rocks->ops->checkpoint(p->rocks, copy), 0);
	assert_int_equal(store_peek_rocksdb(copy, &peeked, &problem), 0);

	assert_every_byte_counts(peeked, copy, "*.sst");

	peeked->ops->close(peeked);
	mem_free(copy);
}

/* Release 0.1.0 used the defaults of its RocksDB. */
STORE_TEST(tables_with_crc32c_are_verified)
{
	rocksdb_block_based_table_options_t *table =
		rocksdb_block_based_options_create();
	struct pair *p = *state;

	rocksdb_block_based_options_set_format_version(table, 5);
	rocksdb_block_based_options_set_checksum(table, 1);
	rocksdb_options_set_block_based_table_factory(
		rocks_of(p->rocks)->options, table);
	rocksdb_block_based_options_destroy(table);
	assert_int_equal(p->rocks->ops->reopen(p->rocks), 0);
	GIVEN_TABLE(p->rocks, 5, 1);

	assert_every_byte_counts(p->rocks, p->path, "*.sst");
}

STORE_TEST(a_table_of_a_later_format_is_no_damage)
{
	struct pair *p = *state;
	char *path;
	int fd;

	GIVEN_TABLE(p->rocks, 5, 1);
	path = find(p->path, "*.sst");
	fd = open(path, O_WRONLY);

	assert_int_equal(
		pwrite(fd, "\4\x3e\0\x7a", 5, size_of(path) - FOOTER_BYTES), 5);
	assert_int_equal(pwrite(fd, "\6", 1, size_of(path) - 12), 1);

	assert_int_equal(scrub(p->rocks), 0);
	close(fd);
	mem_free(path);
}

struct pacer {
	struct store *store;
	size_t bytes;
	size_t bytes_max;
	size_t largest;
};

static bool count_bytes(void *context, size_t bytes)
{
	struct pacer *c = context;

	c->bytes += bytes;
	c->largest = bytes > c->largest ? bytes : c->largest;
	return c->bytes < c->bytes_max;
}

STORE_TEST(the_caller_sets_the_pace)
{
	struct pair *p = *state;
	struct pacer c = {.bytes_max = SIZE_MAX};
	char *path;

	GIVEN_TABLE(p->rocks, 5000, 1);
	path = find(p->path, "*.sst");

	assert_int_equal(p->rocks->ops->scrub(p->rocks, count_bytes, &c), 0);
	assert_in_range(c.bytes, size_of(path), size_of(path) + 2000);
	assert_in_range(c.largest, 1, c.bytes / 4);

	c = (struct pacer){.bytes_max = c.bytes / 2};
	assert_int_equal(p->rocks->ops->scrub(p->rocks, count_bytes, &c),
			 STATUS_ENDED);
	assert_in_range(c.bytes, c.bytes_max, c.bytes_max + c.largest);
	mem_free(path);
}

/* Once the first table is being read, replace all tables. */
static bool compact(void *context, size_t bytes)
{
	struct pacer *c = context;

	if (bytes == FOOTER_BYTES && c->bytes++ == 0) {
		rocksdb_compact_range(rocks_of(c->store)->db, nullptr, 0,
				      nullptr, 0);
	}
	return true;
}

STORE_TEST(tables_may_be_deleted_meanwhile)
{
	struct pair *p = *state;
	struct pacer c = {.store = p->rocks};

	GIVEN_TWO_TABLES(p->rocks);

	assert_int_equal(p->rocks->ops->scrub(p->rocks, compact, &c), 0);
	assert_int_equal(c.bytes, 1); /* the second table was gone */
}

struct scrubber {
	struct store *store;
	atomic_bool is_done;
	atomic_uint damaged;
	int rc;
};

static void on_damage(void *context, const char *)
{
	((struct scrubber *)context)->damaged++;
}

static void *keep_scrubbing(void *context)
{
	struct scrubber *c = context;

	while (!c->is_done && c->rc == 0) {
		c->rc = scrub(c->store);
	}
	return nullptr;
}

STORE_TEST(other_work_raises_no_alarm_but_damage_does)
{
	struct pair *p = *state;
	struct scrubber c = {};
	struct store *s = swappable_new(p->rocks, p->path, on_damage, &c);
	pthread_t thread;
	char *path;

	c.store = p->rocks = s;
	assert_int_equal(pthread_create(&thread, nullptr, keep_scrubbing, &c),
			 0);
	for (unsigned i = 0; i < 30; i++) {
		int rc = s->ops->reopen(s);

		assert_true(rc == 0 || rc == STATUS_BUSY);
		GIVEN_TABLE(s, 200, i);
	}
	c.is_done = true;
	pthread_join(thread, nullptr);
	assert_int_equal(c.rc, 0);
	assert_int_equal(c.damaged, 0);

	path = find(p->path, "MANIFEST-*");
	flip(path, 10, 1);
	assert_int_equal(scrub(s), STATUS_CORRUPT);
	assert_int_equal(c.damaged, 0); /* the caller decides what follows */
	mem_free(path);
}

static uint64_t cached_bytes(struct store *s)
{
	uint64_t bytes;

	assert_int_equal(rocksdb_property_int(rocks_of(s)->db,
					      "rocksdb.block-cache-usage",
					      &bytes),
			 0);
	return bytes;
}

STORE_TEST(a_view_for_a_scan_leaves_the_cache_alone)
{
	struct store *s = ((struct pair *)*state)->rocks;
	struct buffer value = {};
	struct kv_view *view;
	uint64_t before;
	char key[64];

	GIVEN_TABLE(s, 600, 1);
	before = cached_bytes(s);
	view = s->ops->view_for_scan(s);
	snprintf(key, sizeof key, "k%040u", 7);
	put_one(s, key, "later");

	assert_int_equal(read_all(&view->reader), 0);
	assert_int_equal(kv_get(&view->reader, bytes_of_text(key), &value), 0);

	assert_int_equal(value.size, 1000);
	assert_int_equal(cached_bytes(s), before);
	assert_int_equal(read_all(&s->reader), 0);
	assert_true(cached_bytes(s) > before + 500000);
	s->ops->view_close(s, view);
	buffer_deinit(&value);
}
