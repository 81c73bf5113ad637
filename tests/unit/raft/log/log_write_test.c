/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: small records bypass the page cache where that is possible, and
 * large ones are written to the disk only once. Neither changes what the log
 * holds. log_crash_test.c puts the same writes under faults. */
#include <errno.h>
#include <stddef.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/log/log_fixture.h"

enum {
	KIB = 1 << 10,
	MIB = 1 << 20,
	SEGMENT_BYTES = 4 * MIB,
	/* Payloads, and the size of their records. */
	SMALL = 100,
	MEDIUM = 100 * KIB - 200,
	MEDIUM_RECORD = 100 * KIB,
	LARGE = MIB - 200,
	LARGE_RECORD = MIB,
	HEADER_BYTES = 4096, /* of a segment */
};

struct fixture {
	struct log_fixture k;
	struct log_fixture_model m;
};

static void open_log(struct fixture *f)
{
	struct log_config config = {.disk = faultdisk_disk(f->k.disk),
				    .segment_bytes = SEGMENT_BYTES};

	assert_int_equal(log_open(&config, &f->k.log, &f->k.problem), 0);
	(void)faultdisk_written(f->k.disk);
}

static int setup(void **state)
{
	struct fixture *f = mem_zalloc(sizeof *f);

	log_fixture_init(&f->k);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	log_fixture_deinit(&f->k);
	mem_free(f);
	return 0;
}

static struct faultdisk_written save(struct fixture *f, unsigned count,
				     uint32_t size)
{
	(void)faultdisk_written(f->k.disk);
	for (unsigned i = 0; i < count; i++) {
		log_fixture_append(&f->k, &f->m, 1, f->m.last, 1, size);
	}
	return faultdisk_written(f->k.disk);
}

/* Return the bytes that were written for it. */
static uint64_t prepare(struct fixture *f)
{
	assert_true(log_wants_spare(f->k.log));
	assert_int_equal(log_prepare(f->k.log), 0);
	return faultdisk_written(f->k.disk).cached;
}

static void then_it_survives_a_power_cut(struct fixture *f)
{
	log_fixture_close(&f->k);
	faultdisk_crash(f->k.disk, 1);
	open_log(f);
	assert_null(log_fixture_differs(f->k.log, &f->m, f->m.commit));
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(only_small_records_bypass_the_page_cache)
{
	struct fixture *f = *state;
	struct faultdisk_written written;

	open_log(f);
	written = save(f, 10, SMALL);
	assert_int_equal(written.direct, 10 * 4096);
	assert_int_equal(written.cached, 0);

	written = save(f, 1, MEDIUM);
	assert_int_equal(written.direct, 0);
	assert_int_equal(written.cached, MEDIUM_RECORD);
	then_it_survives_a_power_cut(f);
}

/* The sizes leave the end of the log at every sector of a block. */
FIXTURE_TEST(a_small_record_keeps_the_others_in_its_block)
{
	struct fixture *f = *state;

	open_log(f);
	for (uint32_t sectors = 0; sectors < 8; sectors++) {
		(void)save(f, 1, MEDIUM + 512 * sectors);
		(void)save(f, 2, SMALL + 512 * sectors);
		(void)save(f, 1, 64 * KIB - 200);
		then_it_survives_a_power_cut(f);
		(void)save(f, 1, SMALL);
	}
	then_it_survives_a_power_cut(f);
}

static void falls_back(struct fixture *f, enum faultdisk_direct direct)
{
	struct faultdisk_written written;

	faultdisk_direct(f->k.disk, direct);
	open_log(f);
	written = save(f, 10, SMALL);
	assert_int_equal(written.direct, 0);
	assert_int_equal(written.cached, 10 * 4096);
	then_it_survives_a_power_cut(f);
}

FIXTURE_TEST(a_disk_without_direct_io_takes_small_records)
{
	falls_back(*state, FAULTDISK_DIRECT_NO_OPEN);
}

FIXTURE_TEST(a_refused_direct_write_goes_through_the_page_cache)
{
	falls_back(*state, FAULTDISK_DIRECT_NO_WRITE);
}

FIXTURE_TEST(a_segment_for_large_records_is_not_written_twice)
{
	struct fixture *f = *state;

	open_log(f);
	(void)save(f, 3, LARGE);
	assert_int_equal(save(f, 1, LARGE).cached, HEADER_BYTES + LARGE_RECORD);
	assert_int_equal(prepare(f), 0);
	assert_int_equal(save(f, 3, LARGE).cached,
			 HEADER_BYTES + 3 * LARGE_RECORD);
	then_it_survives_a_power_cut(f);
}

FIXTURE_TEST(zeros_are_written_again_when_records_are_not_large)
{
	struct fixture *f = *state;

	open_log(f);
	(void)save(f, 4, LARGE);
	assert_int_equal(prepare(f), 0);

	(void)save(f, 31, MEDIUM); /* the last one begins a segment */
	assert_int_equal(prepare(f), SEGMENT_BYTES);
}

FIXTURE_TEST(small_records_seldom_reach_blocks_that_are_only_allocated)
{
	struct fixture *f = *state;

	open_log(f);
	(void)save(f, 4, LARGE);

	assert_int_equal(save(f, 1, SMALL).direct, 64 * KIB);
	assert_int_equal(save(f, 127, SMALL).direct, 127 * 4096);
	assert_int_equal(save(f, 1, SMALL).direct, 64 * KIB);
	then_it_survives_a_power_cut(f);
}

static void given_a_retired_segment(struct fixture *f)
{
	struct log_fixture_save s = {.hard.term = 1, .keep = 4, .commit = 4};

	open_log(f);
	(void)save(f, 4, LARGE);
	log_fixture_apply(&f->m, &s);
	assert_int_equal(log_fixture_write(&f->k, &s, &f->m), 0);
	assert_int_equal(log_compact(f->k.log, 4), 0);
	assert_true(faultdisk_has(f->k.disk, "log-new"));
	(void)faultdisk_written(f->k.disk);
}

static bool spare_is_zero(struct fixture *f)
{
	uint8_t *data = mem_alloc(SEGMENT_BYTES);
	size_t size = 0;

	assert_int_equal(disk_read_file(faultdisk_disk(f->k.disk), "log-spare",
					data, SEGMENT_BYTES, &size),
			 0);
	assert_int_equal(size, SEGMENT_BYTES);
	while (size > 0 && data[size - 1] == 0) {
		size--;
	}
	mem_free(data);
	return size == 0;
}

FIXTURE_TEST(an_allocated_spare_leaves_nothing_of_a_retired_segment)
{
	struct fixture *f = *state;

	given_a_retired_segment(f);
	assert_int_equal(prepare(f), 0);

	then_it_survives_a_power_cut(f);
	assert_false(faultdisk_has(f->k.disk, "log-new"));
	assert_true(spare_is_zero(f));
}

FIXTURE_TEST(a_retired_segment_keeps_its_space_on_a_full_disk)
{
	struct fixture *f = *state;

	given_a_retired_segment(f);
	faultdisk_limit(f->k.disk, SEGMENT_BYTES); /* less than is in use */

	assert_int_equal(prepare(f), SEGMENT_BYTES);
	assert_true(spare_is_zero(f));
}

static int allocate_errno;

static int cannot_allocate(struct disk *, const char *, uint64_t)
{
	errno = allocate_errno;
	return status_of_errno(errno);
}

static void given_that_allocation_fails(struct fixture *f, int error)
{
	static struct disk_ops ops;
	struct disk *disk = faultdisk_disk(f->k.disk);

	allocate_errno = error;
	ops = *disk->ops;
	ops.allocate = cannot_allocate;
	disk->ops = &ops;
}

FIXTURE_TEST(zeros_are_written_on_a_disk_that_cannot_allocate)
{
	struct fixture *f = *state;

	given_a_retired_segment(f);
	given_that_allocation_fails(f, EINVAL);

	assert_int_equal(prepare(f), SEGMENT_BYTES);
	assert_true(spare_is_zero(f));
}

/* There is no spare, so every third save makes a segment. */
FIXTURE_TEST(a_save_outlives_a_refused_or_interrupted_allocation)
{
	static const int errors[] = {EINTR, ENOSYS, EPERM};
	struct fixture *f = *state;

	open_log(f);
	(void)save(f, 1, LARGE);
	for (size_t i = 0; i < COUNT_OF(errors); i++) {
		given_that_allocation_fails(f, errors[i]);
		assert_int_equal(save(f, 3, LARGE).cached,
				 SEGMENT_BYTES + HEADER_BYTES +
					 3 * LARGE_RECORD);
	}
	then_it_survives_a_power_cut(f);
}
