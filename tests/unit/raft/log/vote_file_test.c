/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: term and vote survive in a file beside the log. If its checksum
 * fails, they count as unknown. */
#include <stddef.h>
#include <stdint.h>

#include "raft/log/vote_file.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"

static const struct raft_hard HARD = {.term = 7, .vote = 0x1122334455667788};

TEST(a_new_file_knows_nothing)
{
	struct faultdisk *f = faultdisk_new();
	struct vote_file p;

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_false(p.known);
	vote_file_close(&p);
	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_false(p.known);
	vote_file_close(&p);
	faultdisk_free(f);
}

TEST(what_was_saved_outlives_a_power_cut)
{
	struct faultdisk *f = faultdisk_new();
	struct vote_file p;

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_int_equal(vote_file_save(&p, HARD, true), 0);
	faultdisk_crash(f, 1);
	vote_file_close(&p);

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_true(p.known);
	assert_int_equal(p.hard.term, HARD.term);
	assert_int_equal(p.hard.vote, HARD.vote);
	assert_true(p.others);
	vote_file_close(&p);
	faultdisk_free(f);
}

TEST(an_unchanged_vote_is_not_rewritten)
{
	struct faultdisk *f = faultdisk_new();
	struct vote_file p;
	unsigned calls;

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_int_equal(vote_file_save(&p, HARD, true), 0);
	calls = faultdisk_calls(f);
	assert_int_equal(vote_file_save(&p, HARD, true), 0);
	assert_int_equal(faultdisk_calls(f), calls);
	assert_int_equal(vote_file_save(&p, HARD, false), 0);
	assert_int_equal(faultdisk_calls(f), calls + 2);
	vote_file_close(&p);
	faultdisk_free(f);
}

TEST(a_corrupt_file_yields_no_vote)
{
	for (uint64_t at = 0; at < 32; at++) {
		struct faultdisk *f = faultdisk_new();
		struct vote_file p;

		assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
		assert_int_equal(vote_file_save(&p, HARD, true), 0);
		vote_file_close(&p);
		faultdisk_flip(f, "promise", at, 0x10);
		assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
		assert_false(p.known);
		vote_file_close(&p);
		faultdisk_free(f);
	}
}

TEST(a_failed_sync_does_not_count_as_saved)
{
	struct faultdisk *f = faultdisk_new();
	struct vote_file p;

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	faultdisk_fail(f, 2, STATUS_IO);
	assert_int_equal(vote_file_save(&p, HARD, true), STATUS_IO);
	assert_false(p.known);
	vote_file_close(&p);
	faultdisk_free(f);
}

/* The next process reads from the page cache, which may differ from the
 * disk. */
TEST(what_a_start_has_read_is_saved_anew)
{
	for (uint64_t seed = 1; seed <= 20; seed++) {
		struct faultdisk *f = faultdisk_new();
		struct vote_file p;

		assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
		faultdisk_fail(f, 2, STATUS_IO);
		assert_int_equal(vote_file_save(&p, HARD, true), STATUS_IO);
		vote_file_close(&p);

		assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
		assert_int_equal(vote_file_save(&p, HARD, true), 0);
		vote_file_close(&p);
		faultdisk_crash(f, seed);
		assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
		assert_true(p.known);
		assert_int_equal(p.hard.term, HARD.term);
		vote_file_close(&p);
		faultdisk_free(f);
	}
}

TEST(a_start_on_a_full_disk_takes_what_it_reads)
{
	struct faultdisk *f = faultdisk_new();
	const struct raft_hard next = {.term = 8};
	struct vote_file p;

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_int_equal(vote_file_save(&p, HARD, true), 0);
	vote_file_close(&p);
	faultdisk_copy_on_write(f);
	faultdisk_limit(f, 0);

	assert_int_equal(vote_file_open(&p, faultdisk_disk(f)), 0);
	assert_int_equal(vote_file_save(&p, HARD, true), 0);
	assert_int_equal(vote_file_save(&p, next, true), STATUS_NO_SPACE);
	vote_file_close(&p);
	faultdisk_free(f);
}
