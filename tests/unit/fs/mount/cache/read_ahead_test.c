/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a file that is read in sequence is served from pieces that were
 * loaded ahead, never with the content of another version, and with little
 * waste. The pieces are kept for the next reader, within a limit of memory and
 * of time. */
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/clock.h"
#include "fs/mount/cache/read_ahead.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

static const size_t MIB = READ_AHEAD_PIECE_BYTES;

/* What the loaders find in the database. All files have this size and
 * version. */
static uint64_t stored_size;
static atomic_ulong stored_version;
static atomic_int load_error;
static atomic_uint loads;
static _Atomic(void *) last_loaded;

static struct read_ahead *ahead;
static uint64_t now_ms;

struct reader {
	struct fs_attr attr;
	struct read_run run;
	uint64_t offset;
};

static uint8_t byte_at(const struct fs_attr *attr, uint64_t offset)
{
	return (uint8_t)(offset % 251 + attr->ino + 7 * attr->version);
}

static int load(void *, uint64_t ino, uint64_t offset, struct buffer *out,
		struct fs_attr *attr)
{
	size_t size = MIN(MIB, stored_size - offset);
	uint8_t *content = buffer_reserve(out, size);

	*attr = (struct fs_attr){.ino = ino, .version = stored_version};
	for (size_t i = 0; i < size; i++) {
		content[i] = byte_at(attr, offset + i);
	}
	buffer_grow(out, size);
	last_loaded = content;
	loads++;
	return load_error;
}

/* The time is far ahead, so that no piece expires by itself. */
static void GIVEN_KEPT_FILES_OF(uint64_t size, uint64_t kept_bytes)
{
	stored_size = size;
	stored_version = 1;
	load_error = 0;
	loads = 0;
	now_ms = clock_ms() + 86400000;
	ahead = read_ahead_new(load, nullptr,
			       kept_bytes * READ_AHEAD_KEPT_SHARE);
}

static void GIVEN_FILES_OF(uint64_t size)
{
	GIVEN_KEPT_FILES_OF(size, 0);
}

static struct reader reader_of(uint64_t ino)
{
	return (struct reader){
		.attr = {.ino = ino, .size = stored_size, .version = 1}};
}

/* Return whether the read was served from the pieces. */
static bool read_next(struct reader *r, size_t size)
{
	uint64_t offset = r->offset;
	struct read_loan loan;
	size_t wrong = 0;

	read_ahead_advise(ahead, &r->run, &r->attr, offset, size, now_ms);
	r->offset = MIN(offset + size, r->attr.size);
	if (!read_ahead_borrow(ahead, &r->attr, offset, size, &loan)) {
		return false;
	}
	for (int k = 0; k < loan.count; k++) {
		const uint8_t *content = loan.parts[k].iov_base;

		for (size_t i = 0; i < loan.parts[k].iov_len; i++) {
			wrong += content[i] != byte_at(&r->attr, offset++);
		}
	}
	read_ahead_return(ahead, &loan);
	assert_int_equal(wrong, 0);
	assert_int_equal(offset, r->offset);
	return true;
}

/* Return how many bytes were served from the pieces. */
static uint64_t read_up_to(struct reader *r, uint64_t end, size_t size)
{
	uint64_t served = 0;

	while (r->offset < end) {
		uint64_t from = r->offset;

		if (read_next(r, size)) {
			served += r->offset - from;
		}
	}
	return served;
}

static unsigned loads_in_the_end(void)
{
	read_ahead_free(ahead);
	return loads;
}

TEST(each_piece_after_the_first_two_is_loaded_once)
{
	const size_t sizes[] = {128 << 10, MIB};

	for (size_t i = 0; i < COUNT_OF(sizes); i++) {
		struct reader r;

		GIVEN_FILES_OF(11 * MIB + 5);
		r = reader_of(2);
		assert_int_equal(read_up_to(&r, stored_size, sizes[i]),
				 9 * MIB + 5);
		assert_false(read_next(&r, sizes[i]));
		assert_int_equal(loads_in_the_end(), 10);
	}
}

TEST(a_read_may_lie_in_two_pieces)
{
	struct reader r;

	GIVEN_FILES_OF(12000000);
	r = reader_of(2);
	read_up_to(&r, 5000000, 1000000);
	assert_int_equal(read_up_to(&r, stored_size, 1000000), 7000000);
	read_ahead_free(ahead);
}

TEST(pieces_of_an_older_version_are_not_served)
{
	struct reader r;

	GIVEN_FILES_OF(20 * MIB);
	r = reader_of(2);
	assert_int_equal(read_up_to(&r, 3 * MIB, MIB), MIB);
	r.attr.version = 2;
	assert_false(read_next(&r, MIB));
	read_ahead_free(ahead);
}

TEST(pieces_of_a_newer_version_are_not_served)
{
	struct reader r;

	GIVEN_FILES_OF(3 * MIB);
	r = reader_of(2);
	stored_version = 2;
	assert_int_equal(read_up_to(&r, stored_size, MIB), 0);
	assert_int_equal(loads_in_the_end(), 1);
}

TEST(a_failed_load_is_left_to_the_reader)
{
	struct reader r;

	GIVEN_FILES_OF(5 * MIB);
	r = reader_of(2);
	load_error = -EIO;
	assert_int_equal(read_up_to(&r, stored_size, MIB), 0);
	read_ahead_free(ahead);
}

TEST(random_reads_and_changing_files_load_nothing)
{
	struct reader jumping, changing;

	GIVEN_FILES_OF(100 * MIB);
	jumping = reader_of(2);
	changing = reader_of(3);
	for (int i = 0; i < 20; i++) {
		jumping.offset += MIB;
		assert_false(read_next(&jumping, MIB));
		changing.attr.version++;
		assert_false(read_next(&changing, MIB));
	}
	assert_int_equal(loads_in_the_end(), 0);
}

/* Each of these readers stops within a piece, which is loaded by then. */
static void fill_all_pieces(struct reader *readers)
{
	for (uint64_t i = 0; i < READ_AHEAD_PIECES; i++) {
		readers[i] = reader_of(10 + i);
		read_up_to(&readers[i], 2 * MIB, MIB);
		assert_true(read_next(&readers[i], 100));
	}
}

TEST(pieces_are_taken_only_from_readers_that_have_stopped)
{
	struct reader readers[READ_AHEAD_PIECES], late;

	GIVEN_FILES_OF(3 * MIB);
	fill_all_pieces(readers);
	late = reader_of(2);
	assert_int_equal(read_up_to(&late, stored_size, MIB), 0);

	now_ms += READ_AHEAD_IDLE_MS;
	assert_true(read_next(&readers[0], 100));
	late = reader_of(2);
	assert_int_equal(read_up_to(&late, stored_size, MIB), MIB);
	assert_true(read_next(&readers[0], 100));
	read_ahead_free(ahead);
}

/* Read the whole file in its stored version, and return how many pieces were
 * loaded for that. All but the first two must be served. */
static unsigned loads_to_read(uint64_t ino)
{
	struct reader r = reader_of(ino);
	unsigned before = loads;

	r.attr.version = stored_version;
	assert_int_equal(read_up_to(&r, stored_size, MIB),
			 stored_size - 2 * MIB);
	return loads - before;
}

/* These reads are enough to keep each piece that may be kept. */
static unsigned loads_after_many_reads(uint64_t ino)
{
	for (size_t i = 0;
	     i < READ_AHEAD_KEEP_STRIDE * howmany(stored_size, MIB); i++) {
		loads_to_read(ino);
	}
	return loads_to_read(ino);
}

TEST(a_file_that_is_read_seldom_is_not_kept)
{
	GIVEN_KEPT_FILES_OF(6 * MIB, 6 * MIB);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(loads_to_read(2), 4);
		now_ms += READ_AHEAD_KEEP_MS;
	}
	assert_int_equal(loads_to_read(2), 4);
	read_ahead_free(ahead);
}

TEST(each_further_read_of_a_version_keeps_a_quarter)
{
	const unsigned load_counts[] = {8, 8, 6, 4, 2, 0, 0};

	GIVEN_KEPT_FILES_OF(10 * MIB - 5, 10 * MIB);
	for (; stored_version <= 3; stored_version++) {
		for (size_t i = 0; i < COUNT_OF(load_counts); i++) {
			assert_int_equal(loads_to_read(2), load_counts[i]);
		}
	}
	read_ahead_free(ahead);
}

TEST(a_file_that_does_not_fit_is_not_kept)
{
	GIVEN_KEPT_FILES_OF(6 * MIB + 1, 6 * MIB);
	assert_int_equal(loads_after_many_reads(2), 5);
	read_ahead_free(ahead);
}

TEST(only_idle_pieces_are_displaced)
{
	GIVEN_KEPT_FILES_OF(4 * MIB, 4 * MIB);
	for (uint64_t ino = 2; ino <= 5; ino++) {
		assert_int_equal(loads_after_many_reads(ino), ino <= 3 ? 0 : 2);
	}
	assert_int_equal(loads_to_read(2), 0);
	assert_int_equal(loads_to_read(3), 0);

	now_ms += READ_AHEAD_IDLE_MS;
	assert_int_equal(loads_to_read(2), 0);
	assert_int_equal(loads_after_many_reads(4), 0);
	assert_int_equal(loads_to_read(2), 0);
	assert_int_equal(loads_to_read(3), 2);
	read_ahead_free(ahead);
}

static bool is_mapped(void *memory)
{
	return msync(memory, MIB, MS_ASYNC) == 0;
}

TEST(memory_stays_only_while_it_is_lent_or_wanted)
{
	struct read_loan loan;
	struct reader r;

	GIVEN_KEPT_FILES_OF(3 * MIB, 3 * MIB);
	r = reader_of(2);
	assert_int_equal(loads_after_many_reads(2), 0);
	read_ahead_expire(ahead, now_ms + READ_AHEAD_KEEP_MS - 1);
	assert_true(read_ahead_borrow(ahead, &r.attr, 2 * MIB, MIB, &loan));
	read_ahead_expire(ahead, now_ms + READ_AHEAD_KEEP_MS);
	assert_true(is_mapped(last_loaded));

	read_ahead_return(ahead, &loan);
	read_ahead_expire(ahead, now_ms + READ_AHEAD_KEEP_MS);
	assert_false(is_mapped(last_loaded));
	assert_int_equal(loads_to_read(2), 1);
	read_ahead_free(ahead);
}

TEST(memory_is_returned_without_a_further_call)
{
	struct reader r;

	GIVEN_KEPT_FILES_OF(3 * MIB, 3 * MIB);
	assert_int_equal(loads_after_many_reads(2), 0);
	r = reader_of(2);
	read_ahead_advise(ahead, &r.run, &r.attr, 2 * MIB, MIB,
			  clock_ms() - READ_AHEAD_KEEP_MS);
	for (int i = 0; i < deadline_ms() / 10 && is_mapped(last_loaded); i++) {
		(void)poll(nullptr, 0, 10);
	}
	assert_false(is_mapped(last_loaded));
	read_ahead_free(ahead);
}
