/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a request of FORGET counts as freed only when no orphan and no
 * detached chunk can have its content. A file that is in use does not hold it up,
 * and makes a new request when it is purged. */
#include <stddef.h>

#include "fs/tree/history/erasure.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { PROPOSALS_MAX = 16, LARGE_BYTES = 1 << 20 };

static struct {
	uint64_t held_ino;
	size_t count;
	struct buffer proposals[PROPOSALS_MAX];
} leader;

static bool held(const struct kv_gc *, uint64_t id)
{
	return id == leader.held_ino;
}

static void propose(const struct kv_gc *, struct bytes operation)
{
	assert_true(leader.count < PROPOSALS_MAX);
	buffer_append_bytes(&leader.proposals[leader.count++], operation);
}

static struct kv_forgotten forgotten(struct tree_fixture *k)
{
	struct kv_forgotten f;

	assert_int_equal(erasure_get(fixture_reader(k), &f), 0);
	return f;
}

/* Run gc() at that time, apply its proposals, and return what is freed. */
static uint64_t gc(struct tree_fixture *k, uint64_t now_ns)
{
	struct kv_gc t = {.reader = fixture_reader(k),
			  .now_ns = now_ns,
			  .applied_everywhere = k->index,
			  .held = held,
			  .propose = propose};

	leader.count = 0;
	k->machine.gc(k->machine.context, &t);
	for (size_t i = 0; i < leader.count; i++) {
		(void)fixture_apply_bytes(k,
					  buffer_bytes(&leader.proposals[i]));
		buffer_deinit(&leader.proposals[i]);
	}
	return forgotten(k).freed;
}

static uint64_t later(const struct tree_fixture *k)
{
	return k->time_ns + LIMIT_ORPHAN_MS * 1000000ULL;
}

/* Return the index of the request. ino 0: name no file. */
static uint64_t forget(struct tree_fixture *k, uint64_t ino)
{
	struct fs_op op = {
		.kind = FS_OP_FORGET, .inos = {ino}, .ino_count = ino != 0};

	assert_int_equal(fixture_apply(k, &op), 0);
	return k->index;
}

static uint64_t GIVEN_DELETED(struct tree_fixture *k, size_t mib)
{
	uint64_t ino;

	k->level = FS_LEVEL_CONDITIONS;
	leader.held_ino = 0;
	ino = GIVEN_TEXT(k, FS_ROOT, "key", "secret");
	for (size_t i = 0; i < mib; i++) {
		assert_int_equal(fixture_fill(k, ino, i * LARGE_BYTES,
					      LARGE_BYTES, 'S', 0),
				 0);
	}
	assert_int_equal(fixture_unlink(k, FS_ROOT, "key"), 0);
	return ino;
}

TREE_TEST(nothing_is_recorded_below_level_5)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_DELETED(k, 0);

	k->level = FS_LEVEL_HISTORY;
	forget(k, ino);
	assert_int_equal(fixture_keys(k, 'z'), 0);
	k->level = FS_LEVEL_CONDITIONS;
	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(fixture_keys(k, 'z'), 0);
}

TREE_TEST(a_request_waits_for_the_orphan_and_its_chunks)
{
	struct tree_fixture *k = *state;
	uint64_t index = forget(k, GIVEN_DELETED(k, 3));

	assert_int_equal(forgotten(k).requested, index);
	assert_int_equal(forgotten(k).kept_count, 1);
	assert_int_equal(gc(k, k->time_ns), 0);
	assert_int_equal(gc(k, later(k)), 0);
	assert_int_equal(fixture_keys(k, 'o'), 0);
	assert_true(fixture_keys(k, 'b') > 0);
	assert_int_equal(gc(k, later(k)), 0);
	assert_int_equal(fixture_keys(k, 'b'), 0);
	assert_int_equal(gc(k, later(k)), index);
	assert_int_equal(forgotten(k).requested, index);
	assert_int_equal(forgotten(k).kept_count, 0);
}

TREE_TEST(a_request_waits_for_an_orphan_that_it_does_not_name)
{
	struct tree_fixture *k = *state;
	uint64_t index;

	GIVEN_DELETED(k, 0);
	index = forget(k, 0);
	assert_int_equal(gc(k, k->time_ns), 0);
	assert_int_equal(gc(k, later(k)), 0);
	assert_int_equal(gc(k, later(k)), index);
}

TREE_TEST(an_open_file_makes_a_new_request_at_its_purge)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_DELETED(k, 0);
	uint64_t first = forget(k, ino);
	uint64_t second = forget(k, ino);

	leader.held_ino = ino;
	assert_int_equal(gc(k, k->time_ns), 0);
	assert_true(first < second);
	assert_int_equal(gc(k, later(k)), second);
	assert_int_equal(forgotten(k).kept_count, 1);

	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(forgotten(k).requested, k->index);
	assert_int_equal(forgotten(k).kept_count, 0);
	assert_true(gc(k, later(k)) > second);
}

TREE_TEST(an_open_file_of_another_path_costs_no_second_erasure)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_DELETED(k, 0);
	uint64_t index = forget(k, 0);

	leader.held_ino = ino;
	assert_int_equal(gc(k, later(k)), index);
	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(forgotten(k).requested, index);
}

TREE_TEST(the_oldest_request_is_freed_while_newer_ones_wait)
{
	struct tree_fixture *k = *state;
	uint64_t first = forget(k, GIVEN_DELETED(k, 0));
	uint64_t due_ns = later(k);
	uint64_t last = 0;

	for (int i = 0; i < 3; i++) {
		last = forget(k, GIVEN_DELETED(k, 0));
	}
	assert_int_equal(gc(k, due_ns), 0);
	assert_int_equal(gc(k, due_ns), first);
	assert_int_equal(gc(k, later(k)), first);
	assert_int_equal(gc(k, later(k)), last);
}

/* The leader has found the file in use, and a purge has overtaken its entry. */
TREE_TEST(chunks_that_were_detached_meanwhile_void_the_entry)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_DELETED(k, 3);
	struct fs_op op = {.kind = FS_OP_ERASE};

	op.request_index = forget(k, ino);
	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(forgotten(k).freed, 0);
}

/* The purge relies on reports of sessions that the state does not have. */
TREE_TEST(a_purge_that_is_skipped_leaves_the_file_counted)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_DELETED(k, 0);
	struct fs_op op = {.kind = FS_OP_PURGE,
			   .inos = {ino},
			   .ino_count = 1,
			   .version = 12345};

	forget(k, ino);
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_keys(k, 'o'), 1);
	assert_int_equal(forgotten(k).kept_count, 1);
}

TREE_TEST(a_forgotten_file_counts_as_kept_until_it_is_purged)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_DELETED(k, 0);

	assert_false(erasure_is_kept(fixture_reader(k), ino));
	forget(k, ino);
	assert_true(erasure_is_kept(fixture_reader(k), ino));
	assert_int_equal(fixture_purge(k, ino), 0);
	assert_false(erasure_is_kept(fixture_reader(k), ino));
}
