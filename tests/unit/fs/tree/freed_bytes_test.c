/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the tree reports the content that it drops, so that the flusher knows when there
 * is space to get back. */
#include <stddef.h>

#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"
#include "tests/unit/fs/tree/tree_gc.h"

enum { FILES = 20, PIECE = 256 << 10 };

static const size_t sizes[] = {4000, 60000, 3 << 20};

typedef void (*drop)(struct tree_fixture *k, const char *name, uint64_t ino,
		     size_t size);

static void unlink_it(struct tree_fixture *k, const char *name, uint64_t,
		      size_t)
{
	assert_int_equal(fixture_unlink(k, FS_ROOT, name), 0);
}

static void empty_it(struct tree_fixture *k, const char *, uint64_t ino, size_t)
{
	assert_int_equal(fixture_truncate(k, ino, 0), 0);
}

static void halve_it(struct tree_fixture *k, const char *, uint64_t ino,
		     size_t size)
{
	assert_int_equal(fixture_truncate(k, ino, size / 2), 0);
}

static void punch_it(struct tree_fixture *k, const char *, uint64_t ino,
		     size_t size)
{
	struct fs_op op = {.kind = FS_OP_PUNCH,
			   .ino = ino,
			   .offset = 1,
			   .length = size < PIECE ? size : PIECE};

	assert_int_equal(fixture_apply(k, &op), 0);
}

static uint64_t given_file(struct tree_fixture *k, const char *name,
			   size_t size)
{
	uint64_t ino = GIVEN_FILE(k, FS_ROOT, name);

	for (size_t at = 0; at < size; at += PIECE) {
		size_t piece = size - at < PIECE ? size - at : PIECE;

		assert_int_equal(fixture_fill(k, ino, at, piece, 'x', 0), 0);
	}
	return ino;
}

/* Let the history expire, and purge what nobody needs any more. */
static void collect(struct tree_fixture *k)
{
	struct tree_gc gc = {};

	k->time_ns += 400ULL * 86400 * 1000000000;
	assert_int_equal(fixture_mkdir(k, FS_ROOT, "later"), 0);
	for (int idle = 0; idle < 3;) {
		idle = tree_gc_run(k, &gc) == 0 ? idle + 1 : 0;
	}
	fixture_commit(k);
}

static void assert_reported(drop how, size_t size, uint32_t level)
{
	struct tree_fixture k;
	uint64_t inos[FILES];
	char name[] = "a";
	int64_t dropped;

	fixture_open(&k);
	k.level = level;
	k.trial_work_max = 0;
	for (int i = 0; i < FILES; i++) {
		name[0] = (char)('a' + i);
		inos[i] = given_file(&k, name, size);
	}
	fixture_commit(&k);
	dropped = (int64_t)k.store->ops->bytes(k.store);
	k.freed_bytes = 0;
	k.time_ns +=
		3600 * 1000000000ULL; /* so that the history keeps a version */
	for (int i = 0; i < FILES; i++) {
		name[0] = (char)('a' + i);
		how(&k, name, inos[i], size);
	}
	collect(&k);
	dropped -= (int64_t)k.store->ops->bytes(k.store);

	if ((int64_t)k.freed_bytes < dropped * 9 / 10 ||
	    k.freed_bytes > size * FILES * 3) {
		fail_msg("files of %zu bytes at level %u: %lld bytes are "
			 "dropped, %llu reported",
			 size, level, (long long)dropped,
			 (unsigned long long)k.freed_bytes);
	}
	fixture_close(&k);
}

static void assert_always_reported(drop how)
{
	for (size_t i = 0; i < COUNT_OF(sizes); i++) {
		assert_reported(how, sizes[i], FS_LEVEL_POSIX);
		assert_reported(how, sizes[i], FS_LEVEL_EMPTYING);
	}
}

TEST(removed_files_count)
{
	assert_always_reported(unlink_it);
}

TEST(truncated_content_counts)
{
	assert_always_reported(empty_it);
	assert_always_reported(halve_it);
}

TEST(holes_count)
{
	assert_always_reported(punch_it);
}
