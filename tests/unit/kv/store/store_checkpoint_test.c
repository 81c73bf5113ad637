/* SPDX-License-Identifier: Apache-2.0 */
/* A checkpoint is a store of its own, and shows the original as it was at
 * one moment. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kv/store/store.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/store/store_fixture.h"

/* Hash the names, sizes and contents of the files in the directory. */
static void fingerprint(const char *directory, char text[33])
{
	char command[256];
	FILE *out;

	snprintf(command, sizeof command,
		 "cd '%s' && { ls -l; cat *; } | md5sum", directory);
	out = popen(command, "r");
	assert_non_null(out);
	assert_non_null(fgets(text, 33, out));
	assert_int_equal(pclose(out), 0);
}

#define STORE_TEST(name) TEST_WITH(name, setup, teardown)

STORE_TEST(a_checkpoint_is_a_store_of_its_own)
{
	struct pair *p = *state;
	struct buffer problem = {};
	struct memdisk *disk;
	struct store *copies[2];
	struct store *stores[2] = {p->rocks, p->memory};
	char directories[2][96];
	char before[33];
	char after[33];

	for (int i = 0; i < 2; i++) {
		snprintf(directories[i], sizeof directories[i], "%s/copy-%d",
			 p->directory, i);
		put_one(stores[i], "a001", "old");
		put_one(stores[i], "b001", "kept");
		assert_int_equal(stores[i]->ops->checkpoint(stores[i],
							    directories[i]),
				 0);
		put_one(stores[i], "a001", "new");
		assert_int_equal(stores[i]->ops->checkpoint(stores[i],
							    directories[i]),
				 STATUS_EXISTS);
	}
	fingerprint(directories[0], before);
	assert_int_equal(
		store_peek_rocksdb(directories[0], &copies[0], &problem), 0);
	assert_int_equal(memdisk_load(directories[1], &disk), 0);
	copies[1] = memstore_open(disk);

	for (int i = 0; i < 2; i++) {
		struct kv_view *view = copies[i]->ops->view(copies[i]);
		struct buffer value = {};

		assert_int_equal(kv_get(&view->reader, bytes_of_text("a001"),
					&value),
				 0);
		assert_string_equal(buffer_text(&value), "old");
		assert_same_scan(&view->reader, &copies[!i]->reader, "", "");
		copies[i]->ops->view_close(copies[i], view);
		buffer_deinit(&value);
	}
	for (int i = 0; i < 2; i++) {
		copies[i]->ops->close(copies[i]);
	}
	fingerprint(directories[0], after);
	assert_string_equal(before, after); /* reading changed nothing */
	memdisk_free(disk);
	buffer_deinit(&problem);
}

STORE_TEST(what_is_no_checkpoint_is_not_opened)
{
	struct pair *p = *state;
	struct buffer problem = {};
	struct memdisk *disk;
	struct store *copy;
	char directory[96];

	snprintf(directory, sizeof directory, "%s/none", p->directory);
	assert_int_equal(store_peek_rocksdb(directory, &copy, &problem),
			 STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), directory));
	assert_int_equal(access(directory, F_OK), -1);
	assert_int_equal(memdisk_load(directory, &disk), STATUS_NOT_FOUND);
	assert_int_equal(memdisk_load(p->directory, &disk), STATUS_NOT_FOUND);
	buffer_deinit(&problem);
}

struct writer {
	struct store *store;
	atomic_uint written;
	atomic_bool stop;
};

/* Each batch adds a key and updates the count of keys. */
static void *write_on(void *context)
{
	struct writer *w = context;

	for (unsigned n = 1; !atomic_load(&w->stop); n++) {
		struct kv_batch *b =
			w->store->ops->begin(w->store, nullptr, nullptr);
		char key[16];
		char count[16];

		snprintf(key, sizeof key, "k%08u", n);
		snprintf(count, sizeof count, "%u", n);
		kv_put(b, bytes_of_text(key), bytes_of_text(count));
		kv_put(b, bytes_of_text("count"), bytes_of_text(count));
		assert_int_equal(w->store->ops->commit(w->store, b), 0);
		atomic_store(&w->written, n);
	}
	return nullptr;
}

static bool count_one(void *context, struct bytes, struct bytes)
{
	++*(unsigned *)context;
	return true;
}

/* A checkpoint holds whole batches up to some index, including all that were
 * committed before it was requested. */
STORE_TEST(a_checkpoint_during_writes_is_consistent)
{
	struct pair *p = *state;
	struct writer w = {.store = p->rocks};
	struct buffer problem = {};
	struct buffer value = {};
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, nullptr, write_on, &w), 0);
	for (int i = 0; i < 10; i++) {
		char directory[96];
		struct store *copy;
		unsigned least = atomic_load(&w.written);
		unsigned count = 0;

		snprintf(directory, sizeof directory, "%s/copy-%d",
			 p->directory, i);
		assert_int_equal(p->rocks->ops->checkpoint(p->rocks, directory),
				 0);
		assert_int_equal(store_peek_rocksdb(directory, &copy, &problem),
				 0);
		assert_int_equal(kv_scan(&copy->reader, bytes_of_text("k"),
					 bytes_of_text("k"), count_one, &count),
				 0);
		if (count > 0) {
			assert_int_equal(kv_get(&copy->reader,
						bytes_of_text("count"), &value),
					 0);
			assert_int_equal(atoi(buffer_text(&value)), count);
		}
		assert_true(count >= least);
		copy->ops->close(copy);
	}
	atomic_store(&w.stop, true);
	pthread_join(thread, nullptr);
	assert_true(atomic_load(&w.written) > 0);
	buffer_deinit(&problem);
	buffer_deinit(&value);
}
