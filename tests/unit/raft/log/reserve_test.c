/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the reserve holds a part of the disk. It releases the space when the
 * disk is full and takes it back afterwards. Another program that fills the
 * disk does not end the node. */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "raft/log/reserve.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"

enum { SIZE = 1 << 20, RESERVE = SIZE / 4, START = RESERVE / 8 };

struct fixture {
	struct faultdisk *disk;
	struct reserve reserve;
	uint64_t now_ms;
};

static int setup(void **state)
{
	struct fixture *f = mem_zalloc(sizeof *f);

	f->disk = faultdisk_new();
	faultdisk_limit(f->disk, SIZE);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	reserve_close(&f->reserve);
	faultdisk_free(f->disk);
	mem_free(f);
	return 0;
}

static void GIVEN_OPEN(struct fixture *f)
{
	reserve_open(&f->reserve, faultdisk_disk(f->disk), true);
}

/* Advance the time by a second and let the reserve check the disk. */
static void look(struct fixture *f)
{
	f->now_ms += 1000;
	reserve_look(&f->reserve, f->now_ms);
}

/* Let another program's file fill the disk until `bytes` are free. */
static void WHEN_FREE(struct fixture *f, uint64_t bytes)
{
	struct disk *d = faultdisk_disk(f->disk);
	uint64_t free, total;

	(void)d->ops->remove(d, "other");
	assert_int_equal(d->ops->space(d, &free, &total), 0);
	if (free > bytes) {
		assert_int_equal(d->ops->allocate(d, "other", free - bytes), 0);
	}
}

static uint64_t held_bytes(struct fixture *f)
{
	struct disk *d = faultdisk_disk(f->disk);
	struct disk_file *file;
	uint64_t total = 0;

	for (unsigned i = 1; i <= RESERVE_PIECES; i++) {
		char name[32];
		uint64_t size;

		(void)snprintf(name, sizeof name, "reserve-%u", i);
		if (d->ops->open(d, name, false, &file) == 0) {
			assert_int_equal(d->ops->size(file, &size), 0);
			d->ops->close(file);
			total += size;
		}
	}
	return total;
}

static bool is_held(struct fixture *f)
{
	return held_bytes(f) == RESERVE;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(with_free_space_the_reserve_is_made)
{
	struct fixture *f = *state;
	uint64_t free, total;

	GIVEN_OPEN(f);

	assert_true(is_held(f));
	assert_false(reserve_is_low(&f->reserve));
	assert_int_equal(
		f->reserve.disk->ops->space(f->reserve.disk, &free, &total), 0);
	assert_int_equal(free, SIZE - RESERVE - START);
}

FIXTURE_TEST(low_space_is_reported_before_the_disk_is_full)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	WHEN_FREE(f, RESERVE / 2 - 1);
	look(f);
	assert_true(reserve_is_low(&f->reserve));
	assert_true(is_held(f));

	WHEN_FREE(f, RESERVE - 1); /* the state must not flap */
	look(f);
	assert_true(reserve_is_low(&f->reserve));
	WHEN_FREE(f, RESERVE);
	look(f);
	assert_false(reserve_is_low(&f->reserve));
}

FIXTURE_TEST(a_full_disk_gets_the_reserve_and_gives_it_back_later)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	WHEN_FREE(f, 0);
	look(f);
	assert_true(is_held(f)); /* nobody needs it yet */
	assert_true(reserve_has(&f->reserve, RESERVE));
	assert_false(is_held(f));
	assert_true(reserve_is_low(&f->reserve));
	assert_false(reserve_has(&f->reserve, RESERVE + 1));

	WHEN_FREE(f, 2 * RESERVE - 1);
	look(f);
	assert_false(is_held(f));
	WHEN_FREE(f, (uint64_t)2 * RESERVE);
	look(f);
	assert_true(is_held(f));
	assert_false(reserve_is_low(&f->reserve));
}

FIXTURE_TEST(the_margin_is_three_quarters_of_the_reserve)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	WHEN_FREE(f, 0);
	assert_true(reserve_has(&f->reserve, RESERVE / 4 + 1));
	WHEN_FREE(f, RESERVE / RESERVE_PIECES);
	look(f);
	assert_true(reserve_has_margin(&f->reserve));

	WHEN_FREE(f, RESERVE / RESERVE_PIECES - 1);
	look(f);
	assert_false(reserve_has_margin(&f->reserve));
}

/* The other program takes all free space each time, until its write fails. */
FIXTURE_TEST(another_program_gets_one_piece_at_a_time)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	for (unsigned i = 1; i <= 8; i++) {
		WHEN_FREE(f, 0);
		assert_true(reserve_refused(&f->reserve, START));
		assert_int_equal(held_bytes(f), RESERVE - i * (RESERVE / 8));
		assert_true(reserve_is_low(&f->reserve));
	}
	WHEN_FREE(f, 0);
	assert_false(reserve_refused(&f->reserve, START));
}

FIXTURE_TEST(a_request_for_space_releases_no_more_than_needed)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	WHEN_FREE(f, 0);
	assert_true(reserve_has(&f->reserve, RESERVE / 4));
	assert_int_equal(held_bytes(f), RESERVE / 4 * 3);
	assert_false(reserve_has(&f->reserve, RESERVE + 1)); /* in vain */
	assert_int_equal(held_bytes(f), RESERVE / 4 * 3);
}

FIXTURE_TEST(a_partly_used_reserve_is_found_at_a_start_and_refilled)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	WHEN_FREE(f, 0);
	assert_true(reserve_refused(&f->reserve, START));
	reserve_close(&f->reserve);
	GIVEN_OPEN(f);
	assert_int_equal(held_bytes(f), RESERVE / 8 * 7);
	assert_true(reserve_is_low(&f->reserve));

	WHEN_FREE(f, RESERVE / 8 * 9 - 1);
	look(f);
	assert_false(is_held(f));
	WHEN_FREE(f, (uint64_t)RESERVE / 8 * 9);
	look(f);
	assert_true(is_held(f));
	assert_false(reserve_is_low(&f->reserve));
}

FIXTURE_TEST(a_start_on_a_full_disk_has_the_reserve)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	reserve_close(&f->reserve);
	WHEN_FREE(f, 0);
	GIVEN_OPEN(f);

	assert_true(reserve_is_low(&f->reserve));
	assert_true(reserve_has(&f->reserve, RESERVE));
}

/* The node has released the reserve, and another program has taken the
 * space. */
FIXTURE_TEST(a_start_on_a_disk_without_a_reserve_has_a_part_of_its_own)
{
	struct fixture *f = *state;

	GIVEN_OPEN(f);
	WHEN_FREE(f, 0);
	assert_true(reserve_has(&f->reserve, RESERVE));
	WHEN_FREE(f, 0);
	assert_false(reserve_has(&f->reserve, START));
	reserve_close(&f->reserve);
	GIVEN_OPEN(f);
	assert_false(reserve_has(&f->reserve, START));
	reserve_begin(&f->reserve, START);
	assert_true(reserve_has(&f->reserve, START));

	/* With enough space, the part for the next start is taken again. */
	WHEN_FREE(f, RESERVE - 1);
	look(f);
	assert_false(faultdisk_has(f->disk, "reserve-start"));
	WHEN_FREE(f, RESERVE);
	look(f);
	assert_true(faultdisk_has(f->disk, "reserve-start"));
}

FIXTURE_TEST(a_half_made_reserve_is_made_whole)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->disk);

	assert_int_equal(d->ops->allocate(d, "reserve-1", 4096), 0);
	GIVEN_OPEN(f);

	assert_true(is_held(f));
}

/* Release 0.1.0 kept the reserve in one file. The disk is full. */
FIXTURE_TEST(the_reserve_of_the_first_release_is_taken_over)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->disk);

	assert_int_equal(d->ops->allocate(d, "reserve", RESERVE), 0);
	WHEN_FREE(f, 0);
	GIVEN_OPEN(f);

	assert_false(faultdisk_has(f->disk, "reserve"));
	assert_true(is_held(f));
}

/* The filesystem does not report a quota. Only a refused write reveals it. */
FIXTURE_TEST(a_quota_is_a_full_disk)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->disk);
	uint64_t free, total;

	GIVEN_OPEN(f);
	assert_int_equal(d->ops->space(d, &free, &total), 0);
	faultdisk_quota(f->disk, SIZE - free);
	look(f);
	assert_true(reserve_has(&f->reserve, RESERVE));
	assert_true(is_held(f));

	reserve_refused(&f->reserve, START);
	assert_false(is_held(f));
	assert_true(reserve_is_low(&f->reserve));
	assert_false(reserve_has(&f->reserve, RESERVE + 1));
	look(f); /* the state must not flap */
	assert_false(is_held(f));
	assert_true(reserve_is_low(&f->reserve));

	faultdisk_quota(f->disk, SIZE - free + RESERVE / 2);
	f->now_ms += RESERVE_TRIAL_MS;
	look(f);
	assert_true(is_held(f));
	assert_false(reserve_is_low(&f->reserve));
}

/* While the trial file exists, other writers lack its space. */
FIXTURE_TEST(a_quota_is_tried_with_a_large_file_every_ten_seconds)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->disk);
	uint64_t free, total;
	unsigned calls;

	GIVEN_OPEN(f);
	/* A start has used up its part of the reserve. */
	assert_int_equal(d->ops->remove(d, "reserve-start"), 0);
	f->reserve.start_held = false;
	assert_int_equal(d->ops->space(d, &free, &total), 0);
	faultdisk_quota(f->disk, SIZE - free);
	reserve_refused(&f->reserve, START);

	for (int i = 0; i < 3; i++) {
		calls = faultdisk_calls(f->disk);
		look(f);
		assert_true(faultdisk_calls(f->disk) > calls);
		calls = faultdisk_calls(f->disk);
		for (int s = 1; s < 10; s++) {
			look(f);
		}
		assert_int_equal(faultdisk_calls(f->disk), calls);
	}
	assert_true(reserve_has(&f->reserve, START)); /* tried at once */
	assert_false(reserve_has(&f->reserve, RESERVE + START + 1));
}

FIXTURE_TEST(a_start_at_the_end_of_a_quota_has_the_reserve)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->disk);
	uint64_t free, total;

	GIVEN_OPEN(f);
	reserve_close(&f->reserve);
	assert_int_equal(d->ops->space(d, &free, &total), 0);
	faultdisk_quota(f->disk, SIZE - free);
	GIVEN_OPEN(f);

	reserve_begin(&f->reserve, START);
	assert_false(is_held(f));
	assert_true(faultdisk_has(f->disk, "reserve-start"));
	assert_true(reserve_has(&f->reserve, RESERVE));
}
