/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an entry is applied at the level that was in force before it. A
 * command that this build does not know is skipped only at level 1. */
#include <string.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/apply/apply_fixture.h"

static uint32_t levels_seen[4];
static size_t level_count;

static int record_level(void *, struct kv_batch *, const struct kv_at *at,
			struct bytes, struct buffer *)
{
	levels_seen[level_count++] = at->level;
	return 0;
}

TEST(an_operation_is_applied_at_the_level_before_it)
{
	struct memdisk *disk = memdisk_new();
	struct replica r;
	uint64_t session;
	struct entry *batch[3];

	GIVEN_REPLICA_ON(&r, disk);
	session = GIVEN_SESSION(&r);
	r.machine.apply = record_level;
	level_count = 0;
	batch[0] = operation(session, 1, 1, "a");
	batch[1] = members_at(2);
	batch[2] = operation(session, 2, 1, "b");
	for (size_t i = 0; i < 3; i++) {
		batch[i]->index = r.applier.applied.index + 1 + i;
		batch[i]->term = 1;
	}

	assert_int_equal(applier_apply(&r.applier, batch, 3), 0);
	for (size_t i = 0; i < 3; i++) {
		entry_unref(batch[i]);
	}
	assert_int_equal(applier_reload(&r.applier), 0);
	apply(&r, operation(session, 3, 1, "c"));

	assert_int_equal(level_count, 3);
	assert_int_equal(levels_seen[0], 1);
	assert_int_equal(levels_seen[1], 2);
	assert_int_equal(levels_seen[2], 2);
	drop(&r);
	memdisk_free(disk);
}

/* Field 8 of kv.Command, which no build has used yet. */
TEST(an_unknown_command_is_skipped_at_level_1_alone)
{
	struct entry *e = entry_new(ENTRY_COMMAND, "\x42\x01x", 3);
	struct replica r;

	GIVEN_REPLICA(&r);
	apply(&r, entry_ref(e));
	apply(&r, members_at(2));
	e->index = 3;

	assert_int_equal(applier_apply(&r.applier, &e, 1), STATUS_VERSION);

	assert_int_equal(r.applier.applied.index, 2);
	entry_unref(e);
	drop(&r);
}

TEST(a_round_of_verification_is_unknown_below_level_5)
{
	struct entry *e = command_verify(false);
	struct replica r;

	GIVEN_REPLICA(&r);
	apply(&r, members_at(4));
	e->index = 2;
	assert_int_equal(applier_apply(&r.applier, &e, 1), STATUS_VERSION);

	apply(&r, members_at(5));
	apply(&r, e);
	assert_int_equal(r.applier.events[0].kind, APPLY_VERIFY);
	drop(&r);
}
