/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every build of RocksDB from 7.8 on can read the files of a store,
 * whatever the defaults of the build that wrote them. The store leaves no other
 * files, and closing it writes nothing. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "kv/store/store.h"
#include "tests/lib/unit.h"

enum { FOOTER_BYTES = 53, XXH3 = 4, KEYS = 1000 };

struct disk {
	char directory[64];
	struct store *store;
};

static void GIVEN_STORE(struct disk *d)
{
	struct buffer problem = {};

	assert_int_equal(store_open_rocksdb(d->directory, &d->store, &problem),
			 0);
	buffer_deinit(&problem);
}

static void close_store(struct disk *d)
{
	d->store->ops->close(d->store);
	d->store = nullptr;
}

static int setup(void **state)
{
	struct disk *d = calloc(1, sizeof *d);

	strcpy(d->directory, "/tmp/test_kv_store_files.XXXXXX");
	assert_non_null(mkdtemp(d->directory));
	*state = d;
	return 0;
}

static int teardown(void **state)
{
	struct disk *d = *state;

	if (d->store != nullptr) {
		close_store(d);
	}
	assert_int_equal(directory_remove(d->directory), 0);
	free(d);
	return 0;
}

static void put_all(struct store *s, const char *value)
{
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);

	for (int i = 0; i < KEYS; i++) {
		char key[16];

		snprintf(key, sizeof key, "k%d", i);
		kv_put(b, bytes_of_text(key), bytes_of_text(value));
	}
	assert_int_equal(s->ops->commit(s, b), 0);
}

/* Return the path of a file whose name contains `part`, or nullptr. The caller
 * frees it with mem_free(). */
static char *find(const struct disk *d, const char *part)
{
	DIR *directory = opendir(d->directory);
	const struct dirent *at;
	char *path = nullptr;

	assert_non_null(directory);
	while (path == nullptr && (at = readdir(directory)) != nullptr) {
		if (strstr(at->d_name, part) != nullptr) {
			path = mem_printf("%s/%s", d->directory, at->d_name);
		}
	}
	closedir(directory);
	return path;
}

static void read_file(const struct disk *d, const char *part,
		      struct buffer *out)
{
	char *path = find(d, part);
	FILE *f = fopen(path, "r");

	assert_non_null(f);
	buffer_grow(out, fread(buffer_reserve(out, 1 << 20), 1, 1 << 20, f));
	fclose(f);
	mem_free(path);
}

static bool holds(const struct buffer *file, const void *what, size_t size)
{
	return memmem(file->data, file->size, what, size) != nullptr;
}

#define FILES_TEST(name) TEST_WITH(name, setup, teardown)

/* The 53-byte footer holds the kind of checksum, the padded positions of the
 * indexes, the format version and a magic number. The name of a property omits
 * the prefix that it shares with the previous one. */
FILES_TEST(a_table_is_of_the_form_that_all_builds_read)
{
	static const char index[] =
		"rocksdb.block.based.table.index.type\0\0\0";
	static const char compression[] = "ressionLZ4";
	struct disk *d = *state;
	struct buffer table = {};
	const uint8_t *end;

	GIVEN_STORE(d);
	put_all(d->store, "value");
	assert_int_equal(d->store->ops->flush(d->store), 0);
	read_file(d, ".sst", &table);
	end = table.data + table.size - FOOTER_BYTES;

	assert_int_equal(end[0], XXH3);
	assert_int_equal(get_le32(end + 41), 5);
	assert_int_equal(get_le64(end + 45), 0x88e241b785f4cff7);
	assert_true(holds(&table, index, sizeof index));
	assert_true(holds(&table, compression, sizeof compression - 1));
	buffer_deinit(&table);
}

/* If this counted as damage, the node would discard its state. */
FILES_TEST(a_table_of_a_later_form_is_no_damage)
{
	struct disk *d = *state;
	struct buffer problem = {};
	char *path;
	FILE *f;

	GIVEN_STORE(d);
	put_all(d->store, "value");
	assert_int_equal(d->store->ops->flush(d->store), 0);
	close_store(d);
	path = find(d, ".sst");
	f = fopen(path, "r+");
	assert_non_null(f);
	assert_int_equal(fseek(f, -12, SEEK_END), 0);
	fputc(100, f);
	fclose(f);
	mem_free(path);

	assert_int_equal(store_open_rocksdb(d->directory, &d->store, &problem),
			 STATUS_VERSION);
	assert_non_null(strstr(buffer_text(&problem), "newer version"));
	buffer_deinit(&problem);
}

/* A copy on another node would have the same id. */
FILES_TEST(the_manifest_does_not_name_the_database)
{
	struct disk *d = *state;
	struct buffer id = {};
	struct buffer manifest = {};

	GIVEN_STORE(d);
	read_file(d, "IDENTITY", &id);
	read_file(d, "MANIFEST", &manifest);

	assert_true(id.size >= 36);
	assert_false(holds(&manifest, id.data, 36));
	buffer_deinit(&id);
	buffer_deinit(&manifest);
}

/* The record of each new table has its first and its last key. So with a key of
 * 16 KiB, the flushes write more than 1 MiB to manifests. */
FILES_TEST(the_manifest_does_not_grow_with_the_flushes)
{
	static char key[16 << 10];
	struct disk *d = *state;
	struct buffer manifest = {};
	struct buffer value = {};

	memset(key, 'k', sizeof key);
	GIVEN_STORE(d);
	for (int i = 0; i < 32; i++) {
		struct kv_batch *b =
			d->store->ops->begin(d->store, nullptr, nullptr);

		kv_put(b, bytes_of(key, sizeof key), bytes_of(&i, sizeof i));
		assert_int_equal(d->store->ops->commit(d->store, b), 0);
		assert_int_equal(d->store->ops->flush(d->store), 0);
	}
	close_store(d);

	read_file(d, "MANIFEST", &manifest);
	assert_in_range(manifest.size, 1, 768 << 10);
	GIVEN_STORE(d);
	assert_int_equal(kv_get(&d->store->reader, bytes_of(key, sizeof key),
				&value),
			 0);
	assert_memory_equal(value.data, &(int){31}, sizeof(int));
	buffer_deinit(&manifest);
	buffer_deinit(&value);
}

/* RocksDB would write 17 KB of log at each opening, and keep two such files. */
FILES_TEST(no_log_of_its_own_is_left)
{
	static const char *const old[] = {"LOG", "LOG.old.1797614400000000"};
	struct disk *d = *state;
	struct buffer problem = {};

	for (size_t i = 0; i < 2; i++) {
		char *path = mem_printf("%s/%s", d->directory, old[i]);
		FILE *f = fopen(path, "w");

		assert_non_null(f);
		fclose(f);
		mem_free(path);
	}
	GIVEN_STORE(d);
	put_all(d->store, "value");
	assert_int_equal(d->store->ops->reopen(d->store), 0);

	assert_null(find(d, "LOG"));
	close_store(d);
	assert_null(find(d, "LOG"));
	assert_int_equal(store_peek_rocksdb(d->directory, &d->store, &problem),
			 0);
	assert_null(find(d, "LOG"));
	buffer_deinit(&problem);
}

/* Unflushed changes are in the Raft log. A replaced state is removed right
 * after it is closed. */
FILES_TEST(closing_does_not_flush)
{
	struct disk *d = *state;
	struct buffer value = {};

	GIVEN_STORE(d);
	put_all(d->store, "old");
	assert_int_equal(d->store->ops->flush(d->store), 0);
	put_all(d->store, "new");
	close_store(d);

	GIVEN_STORE(d);
	assert_int_equal(kv_get(&d->store->reader, bytes_of_text("k7"), &value),
			 0);
	assert_string_equal(buffer_text(&value), "old");
	buffer_deinit(&value);
}
