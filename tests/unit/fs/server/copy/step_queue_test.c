/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a copy waits for the depth of its tree and not for its directories, and
 * gives the same files in whatever order its operations in flight are applied. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/server/copy/step_queue.h"
#include "fs/server/proposal_set.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;
static struct step_queue queue;

/* --- A leader that applies what is in flight in random order --------------- */

static struct {
	struct fs_op op;
	uint64_t number;
} flight[PROPOSAL_SET_COUNT_MAX];
static size_t flight_count;
static unsigned seed;
static unsigned round_trips;

static unsigned draw(size_t count)
{
	return (unsigned)rand_r(&seed) % (unsigned)count;
}

static void propose(void)
{
	while (flight_count < COUNT_OF(flight) &&
	       step_queue_peek(&queue, &flight[flight_count].op,
			       &flight[flight_count].number)) {
		step_queue_proposed(&queue, flight[flight_count++].number);
	}
}

static int apply_one(size_t i)
{
	uint64_t number = flight[i].number;

	fixture_apply(k, &flight[i].op);
	flight[i] = flight[--flight_count];
	return step_queue_applied(&queue, number, &k->result);
}

static void make_round_trip(void)
{
	propose();
	assert_true(flight_count > 0);
	while (flight_count > 0) {
		assert_int_equal(apply_one(draw(flight_count)), 0);
	}
	round_trips++;
}

static void finish(void)
{
	while (step_queue_count(&queue) > 0) {
		make_round_trip();
	}
	assert_int_equal(queue.data_bytes, 0);
}

static void add(struct copy_step step)
{
	while (step_queue_count(&queue) == STEP_QUEUE_COUNT_MAX) {
		make_round_trip();
	}
	step_queue_add(&queue, &step);
}

static void add_name(uint32_t depth, const char *name, uint32_t type)
{
	add((struct copy_step){
		.kind = COPY_MAKE, .depth = depth, .name = name, .mode = type});
}

static void begin(void)
{
	const struct fs_op stage = {.kind = FS_OP_STAGE, .mode = 0755};

	step_queue_deinit(&queue);
	memset(&queue, 0, sizeof queue);
	flight_count = round_trips = 0;
	assert_int_equal(fixture_apply(k, &stage), 0);
	step_queue_begin(&queue, k->result.attr.ino);
}

static int setup(void **)
{
	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	begin();
	return 0;
}

static int teardown(void **)
{
	step_queue_deinit(&queue);
	assert_sound(k);
	fixture_close(k);
	return 0;
}

/* --- Round trips ---------------------------------------------------------- */

/* Every `group` files lie below directories of their own, `depth` deep. */
static unsigned round_trips_of_1000_files(uint32_t depth, int group)
{
	char name[16];

	begin();
	for (int i = 0; i < 1000; i++) {
		snprintf(name, sizeof name, "%d", i);
		for (uint32_t d = 1; d <= depth && i % group == 0; d++) {
			add_name(d, name, S_IFDIR);
		}
		add_name(depth + 1, name, S_IFREG);
	}
	finish();
	return round_trips;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(directories_do_not_wait_for_each_other)
{
	assert_int_equal(round_trips_of_1000_files(0, 1), 4);
	assert_in_range(round_trips_of_1000_files(3, 10), 6, 8);
	assert_in_range(round_trips_of_1000_files(3, 1), 16, 19);
}

/* --- Order ---------------------------------------------------------------- */

/* user::r--, group::---, other::--- */
static const uint8_t acl[] = {2,   0,	0, 0, 1,   0,	4,   0,	  255, 255,
			      255, 255, 4, 0, 0,   0,	255, 255, 255, 255,
			      32,  0,	0, 0, 255, 255, 255, 255};

/* A step for the inode at this depth. */
static struct copy_step draw_change(uint32_t depth, bool is_dir)
{
	static const char *const texts[] = {"a", "bb", "cccc"};
	struct copy_step s = {.kind = COPY_XATTR,
			      .depth = depth,
			      .name = "user.a",
			      .offset = draw(4),
			      .data = bytes_of_text(texts[draw(3)])};
	unsigned kind = draw(3);

	if (kind == 0) {
		s.kind = is_dir ? COPY_RIGHTS : COPY_EXTEND;
		s.mode = 02751;
		s.gid = draw(3);
	} else if (kind == 1 && is_dir) {
		s.name = FS_ACL_DEFAULT;
		s.data = bytes_of(acl, sizeof acl);
	} else if (kind == 1) {
		s.kind = COPY_WRITE;
	} else if (!is_dir && draw(2) == 0) {
		s.name = FS_CAPABILITY;
	}
	return s;
}

/* If is_serial, each step is applied before the next one arrives. */
static void copy_random_tree(unsigned tree, bool is_serial)
{
	uint32_t depth = 0;
	bool is_dir = true;
	char name[16];

	begin();
	for (unsigned i = 0; i < 200; i++) {
		uint32_t above;

		seed = tree * 1000 + i;
		above = depth > 0 && draw(3) == 0 ? 1 + draw(depth) : 0;
		is_dir = is_dir || above > 0;
		depth -= above;
		if (draw(2) == 0) {
			add(draw_change(depth, is_dir));
		} else {
			depth += is_dir ? 1 : 0;
			is_dir = draw(2) == 0;
			snprintf(name, sizeof name, "%u", i);
			add((struct copy_step){
				.kind = COPY_MAKE,
				.depth = depth,
				.name = name,
				.mode = is_dir ? S_IFDIR | 0755 |
							 draw(2) * S_ISGID
					       : S_IFREG | 0644,
				.gid = draw(3)});
		}
		propose();
		if (is_serial) {
			finish();
		} else if (flight_count > 0 && draw(2) == 0) {
			assert_int_equal(apply_one(draw(flight_count)), 0);
		}
	}
	finish();
}

struct pair {
	uint64_t a, b;
};

static void describe(uint64_t ino, struct buffer *out)
{
	static const char *const names[] = {"user.a", FS_CAPABILITY,
					    FS_ACL_DEFAULT};
	struct fs_attr attr = fixture_attr(k, ino);
	struct buffer value = {};

	buffer_printf(out, "%o %u %zu ", attr.mode, attr.gid,
		      (size_t)attr.size);
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		if (fs_getxattr(fixture_reader(k), ino, bytes_of_text(names[i]),
				&value) == 0) {
			buffer_printf(out, "%s %zu ", names[i], value.size);
		}
	}
	if (S_ISREG(attr.mode)) {
		assert_int_equal(fs_read(fixture_reader(k), ino, 0, 99, out,
					 nullptr),
				 0);
	}
	buffer_deinit(&value);
}

static bool add_pair(void *context, const struct fs_dirent *entry)
{
	struct buffer *pairs = context;
	const struct pair *first = (const void *)pairs->data;
	struct fs_attr twin;

	assert_int_equal(
		fs_lookup(fixture_reader(k), first->b, entry->name, &twin), 0);
	buffer_append(pairs, &(struct pair){entry->ino, twin.ino},
		      sizeof *first);
	return true;
}

/* The first of `pairs` is the one that is compared. */
static void assert_equal_trees(struct pair top)
{
	struct buffer pairs = {}, a = {}, b = {};

	buffer_append(&pairs, &top, sizeof top);
	while (pairs.size > 0) {
		struct pair p = *(const struct pair *)(void *)pairs.data;

		buffer_reset(&a);
		buffer_reset(&b);
		describe(p.a, &a);
		describe(p.b, &b);
		assert_string_equal(buffer_text(&a), buffer_text(&b));
		assert_memory_equal(a.data, b.data, a.size);
		if (S_ISDIR(fixture_attr(k, p.a).mode)) {
			assert_int_equal(fs_readdir(fixture_reader(k), p.a, 0,
						    UINT64_MAX, add_pair,
						    &pairs),
					 0);
		}
		pairs.size -= sizeof p;
		memmove(pairs.data, pairs.data + pairs.size, sizeof p);
	}
	buffer_deinit(&pairs);
	buffer_deinit(&a);
	buffer_deinit(&b);
}

FIXTURE_TEST(any_order_gives_the_same_files)
{
	for (unsigned tree = 1; tree <= 10; tree++) {
		uint64_t serial;

		copy_random_tree(tree, true);
		serial = queue.staging;
		copy_random_tree(tree, false);
		assert_equal_trees((struct pair){serial, queue.staging});
	}
}

/* --- Failures ------------------------------------------------------------- */

static void assert_blamed(uint64_t number, const char *expected)
{
	struct buffer path = {};

	step_queue_blame(&queue, number, &path);
	assert_string_equal(buffer_text(&path), expected);
	buffer_deinit(&path);
}

FIXTURE_TEST(a_failed_step_has_the_path_of_its_own_file)
{
	const char *const paths[] = {"/a/b/c", "/a/b", "/a/d", "/"};

	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		begin();
		add_name(1, "a", S_IFDIR);
		add_name(2, "b", S_IFDIR);
		finish();
		add_name(3, "c", S_IFREG);
		add((struct copy_step){.kind = COPY_RIGHTS, .depth = 2});
		add_name(2, "d", S_IFREG);
		add((struct copy_step){.kind = COPY_RIGHTS});
		add_name(1, "e", S_IFREG);
		assert_blamed(2 + i, paths[i]);
	}
}

FIXTURE_TEST(a_name_that_comes_twice_fails)
{
	const uint32_t types[] = {S_IFREG, S_IFDIR};

	for (size_t i = 0; i < COUNT_OF(types); i++) {
		begin();
		add_name(1, "a", types[i]);
		add_name(1, "a", types[i]);
		propose();
		assert_int_equal(apply_one(0), 0);
		assert_int_equal(apply_one(0), -ENOTUNIQ);
	}
}

FIXTURE_TEST(a_discarded_directory_cancels_the_copy)
{
	const struct fs_op discard = {.kind = FS_OP_DISCARD,
				      .staging_dir = queue.staging};

	add_name(1, "a", S_IFREG);
	propose();
	assert_int_equal(fixture_apply(k, &discard), 0);
	assert_int_equal(apply_one(0), -ECANCELED);
}
