/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a store that has found the disk full continues once there is free
 * space. If it keeps failing, reopening it clears the error. */
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "kv/store/store.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

enum { MIB = 1 << 20, KEYS = 10000, KEY_BYTES = 4096, STEP = 400 };

struct disk {
	char directory[64];
	char path[80];
	char filler[80];
	struct store *store;
};

/* Mount a separate filesystem in a private namespace. */
static int setup(void **state)
{
	struct disk *d = calloc(1, sizeof *d);
	struct buffer problem = {};

	*state = d;
	strcpy(d->directory, "/tmp/test_kv_store_full.XXXXXX");
	assert_non_null(mkdtemp(d->directory));
	snprintf(d->path, sizeof d->path, "%s/db", d->directory);
	snprintf(d->filler, sizeof d->filler, "%s/filler", d->directory);
	if (unshare(CLONE_NEWNS) != 0 ||
	    mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
	    mount("test", d->directory, "tmpfs", 0, "size=128m") != 0) {
		return 0;
	}
	assert_int_equal(store_open_rocksdb(d->path, &d->store, &problem), 0);
	buffer_deinit(&problem);
	return 0;
}

static int teardown(void **state)
{
	struct disk *d = *state;

	if (d->store != nullptr) {
		d->store->ops->close(d->store);
		assert_int_equal(umount(d->directory), 0);
	}
	assert_int_equal(rmdir(d->directory), 0);
	free(d);
	return 0;
}

/* Write random data to the keys, or remove them. Flush at intervals. */
static void change(struct store *s, unsigned first, unsigned end, bool remove)
{
	uint8_t noise[KEY_BYTES];

	while (first < end) {
		struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);

		for (unsigned n = 0; n < STEP && first < end; n++, first++) {
			char key[16];

			snprintf(key, sizeof key, "k%08u", first);
			for (size_t i = 0; i < sizeof noise; i++) {
				noise[i] = (uint8_t)rand();
			}
			if (remove && first % 3 != 0) {
				kv_remove(b, bytes_of_text(key));
			} else if (!remove) {
				kv_put(b, bytes_of_text(key),
				       bytes_of(noise, sizeof noise));
			}
		}
		assert_int_equal(s->ops->commit(s, b), 0);
		if (!remove) {
			assert_int_equal(s->ops->flush(s), 0);
		}
	}
	assert_int_equal(s->ops->flush(s), 0);
}

static void fill(struct disk *d, uint64_t left)
{
	struct statvfs st;
	int fd = open(d->filler, O_CREAT | O_WRONLY, 0600);

	assert_true(fd >= 0);
	assert_int_equal(statvfs(d->directory, &st), 0);
	assert_int_equal(
		posix_fallocate(fd, 0,
				(off_t)(st.f_bavail * st.f_frsize - left)),
		0);
	close(fd);
}

static bool count_one(void *context, struct bytes, struct bytes)
{
	++*(unsigned *)context;
	return true;
}

/* After a full disk RocksDB stops compacting until there is free space for the
 * whole input of the compaction, and sometimes for ever. Reopening makes it
 * retry. */
TEST_WITH(a_reopened_store_reclaims_deleted_space, setup, teardown)
{
	struct disk *d = *state;
	struct store *s = d->store;
	uint64_t before;
	unsigned count = 0;
	int tries = deadline_ms() / 100;
	int looks = deadline_seconds();

	if (s == nullptr) {
		skip(); /* needs root */
		return;
	}
	for (int n = 0; n < 3; n++) {
		change(s, 0, KEYS / 2, false);
		(void)poll(nullptr, 0, 500);
	}
	change(s, KEYS / 2, KEYS, false);
	(void)poll(nullptr, 0, 500);
	before = s->ops->bytes(s);
	fill(d, MIB / 2);
	change(s, 0, KEYS, true);
	while (s->ops->failures(s) == 0 && --tries > 0) {
		(void)poll(nullptr, 0, 100);
	}
	assert_true(tries > 0);
	assert_int_equal(unlink(d->filler), 0);
	fill(d, (uint64_t)24 * MIB); /* enough for the remaining data only */

	assert_int_equal(s->ops->reopen(s), 0);
	while (s->ops->bytes(s) > before / 2 && --looks > 0) {
		(void)poll(nullptr, 0, 1000);
	}
	assert_true(looks > 0);
	assert_int_equal(kv_scan(&s->reader, bytes_of_text("k"),
				 bytes_of_text("k"), count_one, &count),
			 0);
	assert_int_equal(count, (KEYS + 2) / 3);
}

/* RocksDB must not abort the process because its own log finds no space. */
TEST_WITH(a_start_on_a_disk_without_a_free_byte_says_so, setup, teardown)
{
	struct disk *d = *state;
	struct buffer problem = {};
	struct buffer value = {};
	int rc;

	if (d->store == nullptr) {
		skip(); /* needs root */
		return;
	}
	change(d->store, 0, STEP, false);
	d->store->ops->close(d->store);
	fill(d, 0);
	rc = store_open_rocksdb(d->path, &d->store, &problem);
	assert_int_equal(rc, STATUS_NO_SPACE);
	assert_non_null(strstr(buffer_text(&problem), "No space left"));

	assert_int_equal(unlink(d->filler), 0);
	rc = store_open_rocksdb(d->path, &d->store, &problem);
	assert_int_equal(rc, 0);
	assert_int_equal(kv_get(&d->store->reader, bytes_of_text("k00000007"),
				&value),
			 0);
	buffer_deinit(&problem);
	buffer_deinit(&value);
}

/* Which file finds no space depends on how much is left. If it is the options file, the
 * start fails in the same way, and so does not depend on the version of RocksDB. */
TEST_WITH(a_start_with_little_space_works_or_says_so, setup, teardown)
{
	struct disk *d = *state;
	struct buffer problem = {};
	int rc = STATUS_NO_SPACE;
	char *options;
	glob_t found;

	if (d->store == nullptr) {
		skip(); /* needs root */
		return;
	}
	d->store->ops->close(d->store);
	options = mem_printf("%s/OPTIONS-*", d->path);
	assert_int_equal(glob(options, 0, nullptr, &found), 0);
	assert_int_equal(unlink(found.gl_pathv[0]), 0);
	globfree(&found);
	for (uint64_t left = 0; rc == STATUS_NO_SPACE; left += 4096) {
		assert_in_range(left, 0, MIB);
		(void)unlink(d->filler);
		fill(d, left);
		rc = store_open_rocksdb(d->path, &d->store, &problem);
	}

	assert_int_equal(rc, 0);
	assert_int_equal(glob(options, 0, nullptr, &found), 0);
	assert_null(strstr(found.gl_pathv[found.gl_pathc - 1], ".dbtmp"));
	globfree(&found);
	mem_free(options);
	buffer_deinit(&problem);
}
