/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: acked indexes survive a restart. A torn write loses only its own
 * update. */
#include <stddef.h>
#include <stdint.h>

#include "raft/log/acked_index_file.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"

static const struct raft_acked_index acked_indexes[] = {
	{.id = 0x1122334455667788, .term = 7, .pos = {6, 200}},
	{.id = 2, .term = 9, .pos = {9, 201}},
};

TEST(a_new_directory_has_no_acked_indexes)
{
	struct faultdisk *f = faultdisk_new();
	struct acked_index_file n;

	assert_int_equal(acked_index_file_open(&n, faultdisk_disk(f)), 0);
	assert_int_equal(n.count, 0);
	assert_int_equal(n.written_s, 0);
	acked_index_file_close(&n);
	faultdisk_free(f);
}

TEST(acked_indexes_outlive_the_process)
{
	struct faultdisk *f = faultdisk_new();
	struct acked_index_file n;

	assert_int_equal(acked_index_file_open(&n, faultdisk_disk(f)), 0);
	acked_index_file_write(&n, acked_indexes, 1, 1000);
	acked_index_file_write(&n, acked_indexes, 2, 1001);
	acked_index_file_close(&n);

	faultdisk_restart(f);
	assert_int_equal(acked_index_file_open(&n, faultdisk_disk(f)), 0);
	assert_int_equal(n.count, 2);
	assert_int_equal(n.written_s, 1001);
	assert_memory_equal(n.acked_indexes, acked_indexes,
			    sizeof acked_indexes);
	acked_index_file_close(&n);
	faultdisk_free(f);
}

/* The newest slot is overwritten in part, as a power cut may leave it. */
TEST(a_torn_write_leaves_the_one_before_it)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	const uint8_t torn[100] = {};
	struct acked_index_file n;

	assert_int_equal(acked_index_file_open(&n, disk), 0);
	acked_index_file_write(&n, acked_indexes, 1,
			       1000); /* the second slot */
	acked_index_file_write(&n, acked_indexes, 2, 1001); /* the first */
	assert_int_equal(disk->ops->write(n.file, 20, torn, sizeof torn), 0);
	acked_index_file_close(&n);

	assert_int_equal(acked_index_file_open(&n, disk), 0);
	assert_int_equal(n.count, 1);
	assert_int_equal(n.written_s, 1000);
	acked_index_file_write(&n, acked_indexes, 2,
			       1002); /* must spare the intact slot */
	acked_index_file_close(&n);
	assert_int_equal(acked_index_file_open(&n, disk), 0);
	assert_int_equal(n.count, 2);
	acked_index_file_close(&n);
	faultdisk_free(f);
}
