/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a disk that is busy with large entries has not stalled, and a leader does
 * not commit far ahead of its own disk. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/raft_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

enum { MIB = 1 << 20, ENTRIES = 12, LAST = 2 + ENTRIES };

static struct single_core s;
static raft_seq saves[ENTRIES];

static int set_up(void **)
{
	single_core_init_leader(&s);
	s.core->config.uncommitted_bytes = LIMIT_UNCOMMITTED_BYTES;
	return 0;
}

static int tear_down(void **)
{
	single_core_deinit(&s);
	return 0;
}

/* Append the entries 3 to LAST. Both followers save them, but the leader does not. */
static void replicate(uint32_t size)
{
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE,
				.propose = {.sizes = &size, .count = 1}};

	single_core_acknowledge(&s, 3, 2);
	for (raft_index i = 0; i < ENTRIES; i++) {
		assert_int_equal(single_core_step(&s, ev), 0);
		saves[i] = single_core_action(&s, RAFT_DO_SAVE, 0)->save.seq;
		single_core_acknowledge(&s, 2, 3 + i);
		single_core_acknowledge(&s, 3, 3 + i);
	}
}

static bool has_stalled_after(raft_ms ms)
{
	single_core_clock(&s, ms);
	return single_core_status(&s).disk_stalled;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(a_stall_counts_from_the_last_large_save)
{
	replicate(MIB);
	for (size_t i = 0; i < 5; i++) {
		assert_false(has_stalled_after(2000));
		single_core_saved(&s, saves[i]);
	}

	assert_false(has_stalled_after(2999));
	assert_true(has_stalled_after(1));
}

FIXTURE_TEST(a_small_save_does_not_postpone_a_stall)
{
	replicate(100);
	assert_false(has_stalled_after(2000));
	single_core_saved(&s, saves[0]);

	assert_true(has_stalled_after(1000));
}

FIXTURE_TEST(the_commit_is_at_most_8_mib_ahead_of_the_disk)
{
	replicate(MIB);
	assert_int_equal(single_core_status(&s).commit, 10);

	single_core_saved(&s, saves[0]);
	assert_int_equal(single_core_status(&s).commit, 11);
	single_core_saved(&s, saves[3]);
	assert_int_equal(single_core_status(&s).commit, LAST);
}

FIXTURE_TEST(small_entries_are_committed_without_the_disk)
{
	replicate(100);

	assert_int_equal(single_core_status(&s).commit, LAST);
}
