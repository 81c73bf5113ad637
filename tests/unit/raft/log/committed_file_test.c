/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the recorded commit index survives a kill of the process. After a
 * power cut it is never higher than what was recorded. */
#include <stddef.h>
#include <stdint.h>

#include "raft/log/committed_file.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"

TEST(a_new_directory_has_no_commit_index)
{
	struct faultdisk *f = faultdisk_new();
	struct committed_file m;

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);

	assert_int_equal(m.index, 0);
	committed_file_close(&m);
	faultdisk_free(f);
}

TEST(the_commit_index_survives_a_restart)
{
	struct faultdisk *f = faultdisk_new();
	struct committed_file m;

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
	committed_file_set(&m, 7);
	committed_file_set(&m, 9);
	committed_file_close(&m);

	faultdisk_restart(f);
	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);

	assert_int_equal(m.index, 9);
	committed_file_close(&m);
	faultdisk_free(f);
}

TEST(the_commit_index_never_decreases)
{
	struct faultdisk *f = faultdisk_new();
	struct committed_file m;

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
	committed_file_set(&m, 9);
	committed_file_set(&m, 7);
	committed_file_close(&m);

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);

	assert_int_equal(m.index, 9);
	committed_file_close(&m);
	faultdisk_free(f);
}

TEST(a_new_log_has_no_commit_index)
{
	struct faultdisk *f = faultdisk_new();
	struct committed_file m;

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
	committed_file_set(&m, 9);
	assert_int_equal(committed_file_reset(&m, &(struct buffer){}), 0);
	committed_file_set(&m, 2);
	committed_file_close(&m);

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);

	assert_int_equal(m.index, 2);
	committed_file_close(&m);
	faultdisk_free(f);
}

/* The mark is reset right after the log has been started afresh. */
TEST(a_reset_of_the_commit_index_survives_a_power_cut)
{
	for (uint64_t seed = 1; seed <= 20; seed++) {
		struct faultdisk *f = faultdisk_new();
		struct committed_file m;

		assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
		committed_file_set(&m, 9);
		assert_int_equal(m.disk->ops->sync(m.file), 0);
		assert_int_equal(m.disk->ops->sync_directory(m.disk), 0);
		assert_int_equal(committed_file_reset(&m, &(struct buffer){}),
				 0);
		committed_file_close(&m);
		faultdisk_crash(f, seed);

		assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
		assert_int_equal(m.index, 0);
		committed_file_close(&m);
		faultdisk_free(f);
	}
}

TEST(the_commit_index_is_saved_on_a_full_disk)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct disk_file *other;
	struct committed_file m;

	assert_int_equal(committed_file_open(&m, disk), 0);
	faultdisk_limit(f, 100);
	assert_int_equal(disk->ops->open(disk, "other", true, &other), 0);
	for (uint64_t at = 0; disk->ops->write(other, at, "x", 1) == 0; at++) {
	}
	disk->ops->close(other);
	committed_file_set(&m, 7);
	committed_file_close(&m);

	assert_int_equal(committed_file_open(&m, disk), 0);
	assert_int_equal(m.index, 7);
	committed_file_close(&m);
	faultdisk_free(f);
}

TEST(creating_the_file_on_a_full_disk_fails)
{
	struct faultdisk *f = faultdisk_new();
	struct committed_file m;

	faultdisk_limit(f, 8);

	assert_int_equal(committed_file_open(&m, faultdisk_disk(f)),
			 STATUS_NO_SPACE);
	committed_file_close(&m);
	faultdisk_free(f);
}

TEST(a_power_cut_leaves_a_saved_commit_index_or_none)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct faultdisk *f = faultdisk_new();
		struct committed_file m;

		assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
		committed_file_set(&m, 0x1111);
		committed_file_set(&m, 0x222222);
		committed_file_close(&m);
		faultdisk_crash(f, seed);

		assert_int_equal(committed_file_open(&m, faultdisk_disk(f)), 0);
		assert_true(m.index == 0 || m.index == 0x1111 ||
			    m.index == 0x222222);
		committed_file_close(&m);
		faultdisk_free(f);
	}
}
