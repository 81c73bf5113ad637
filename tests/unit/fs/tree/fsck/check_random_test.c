/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: fs_check() accepts whatever operations make, at each level and while
 * the level rises. Any other content and any failure of the reader get an
 * answer, never a crash.
 *
 * FAULTS=N draws so many sets of faults in each tree. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/tree/fsck/subject.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/key.h"
#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/unit.h"
#include "tests/tools/mutation.h"
#include "tests/unit/fs/tree/tree_random.h"

enum { TREES = 6, FAULTS = 300, FAULTS_AT_ONCE_MAX = 4 };

static void GIVEN_TREE(struct tree_fixture *k, uint32_t level, uint64_t seed)
{
	struct replay_ops g;

	fixture_open(k);
	k->level = level;
	replay_ops_init(&g, seed);
	tree_random_apply(k, &g, 300);
	replay_ops_deinit(&g);
}

TREE_TEST(every_level_is_accepted)
{
	struct tree_fixture *k = *state;
	struct replay_ops g;

	replay_ops_init(&g, 1);
	for (k->level = 1; k->level <= FS_LEVEL_UNDO; k->level++) {
		for (int i = 0; i < 100; i++) {
			tree_random_apply(k, &g, 4);
			assert_sound(k);
		}
	}
	assert_true(g.succeeded >> FS_OP_RECLAIM & 1);
	assert_true(g.succeeded >> FS_OP_QUOTA & 1);
	assert_true(g.succeeded >> FS_OP_EMPTY & 1);
	assert_true(g.succeeded >> FS_OP_EDIT & 1);
	assert_true(g.succeeded >> FS_OP_UNTAG & 1);
	assert_true(g.succeeded >> FS_OP_RELOAD & 1);
	replay_ops_deinit(&g);
}

/* Each file has a name in the first half of the entries, and one in the
 * second. A rename continues the backfill, too. */
TREE_TEST(a_backfill_in_progress_is_accepted)
{
	struct fs_op backfill = {.kind = FS_OP_BACKFILL};
	struct tree_fixture *k = *state;
	uint64_t dir = GIVEN_DIR(k, FS_ROOT, "d");
	bool is_complete = false;
	unsigned steps = 0;
	char name[16];

	k->batch_size = 1000;
	for (int i = 0; i < 2200; i++) {
		snprintf(name, sizeof name, "%04d", i);
		assert_int_equal(fixture_link(k, GIVEN_FILE(k, FS_ROOT, name),
					      dir, name),
				 0);
	}
	k->level = FS_LEVEL_HISTORY;
	while (!is_complete) {
		snprintf(name, sizeof name, "%04u", 500 * steps++);
		assert_int_equal(fixture_rename(k, dir, name, dir, "-", 0), 0);
		assert_sound(k);
		assert_int_equal(fixture_apply(k, &backfill), 0);
		assert_sound(k);
		assert_int_equal(backlink_is_complete(fixture_reader(k),
						      &is_complete),
				 0);
	}
	assert_int_equal(steps, 3);
}

/* --- Wrong content -------------------------------------------------------- */

/* Return whether the faults were found. */
static bool check_faults(struct tree_fixture *k, uint64_t seed)
{
	struct kv_batch *b = k->store->ops->begin(k->store, nullptr, nullptr);
	struct buffer problem = {}, names[FAULTS_AT_ONCE_MAX] = {};
	size_t count = seed % 4 == 0 ? FAULTS_AT_ONCE_MAX : 1;
	uint64_t subjects[FAULTS_AT_ONCE_MAX];
	int rc;

	for (size_t i = 0; i < count; i++) {
		struct mutation m;

		mutation_draw(&m, &b->reader, (seed + i) % MUTATION_KINDS,
			      seed << 8 | i);
		mutation_stage(&m, b);
		subjects[i] = fs_subject_of(buffer_bytes(&m.key),
					    buffer_bytes(&m.value));
		mutation_deinit(&m);
	}
	rc = fs_check(&b->reader, &problem);
	assert_int_equal(rc, problem.size > 0 ? -EUCLEAN : 0);
	fs_name_subjects(&b->reader, subjects, count, names);
	for (size_t i = 0; i < count; i++) {
		assert_true(names[i].size > 0);
		buffer_deinit(&names[i]);
	}
	k->store->ops->abort(k->store, b);
	buffer_deinit(&problem);
	return rc != 0;
}

/* Some faults, such as other content or another time, violate nothing. */
TEST(random_faults_get_an_answer)
{
	const char *wanted = getenv("FAULTS");
	uint64_t count =
		wanted != nullptr ? strtoull(wanted, nullptr, 10) : FAULTS;

	for (uint32_t tree = 1; tree <= TREES; tree++) {
		struct tree_fixture k;
		uint64_t found = 0;

		GIVEN_TREE(&k, tree, count + tree);
		for (uint64_t seed = 0; seed < count; seed++) {
			found += check_faults(&k, seed * TREES + tree);
		}
		assert_in_range(found, count / 2, count);
		fixture_close(&k);
	}
}

/* --- A reader that fails -------------------------------------------------- */

TEST(a_failure_of_the_reader_is_no_violation)
{
	static const int statuses[] = {STATUS_ENDED, STATUS_CORRUPT, STATUS_IO};
	struct buffer problem = {};
	struct tree_fixture k;
	struct failing_batch f;
	unsigned calls;

	GIVEN_TREE(&k, FS_LEVEL_UNDO, 1);
	assert_true(fixture_keys(&k, KEY_DORMANT) > 0);
	failing_batch_init_reader(&f, fixture_reader(&k));
	assert_int_equal(fs_check(&f.batch.reader, &problem), 0);
	calls = f.calls;

	for (f.nth = 1; f.nth <= calls; f.nth++) {
		f.calls = 0;
		f.status = statuses[f.nth % COUNT_OF(statuses)];
		assert_int_equal(fs_check(&f.batch.reader, &problem), -EIO);
		assert_int_equal(problem.size, 0);
		assert_int_equal(f.calls, f.nth);
	}
	fixture_close(&k);
}
