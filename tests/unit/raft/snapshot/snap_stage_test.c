/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: staging finishes only if the files are durable and equal those sent,
 * byte for byte. An attempt that is interrupted at any point is resumed. */
#include <stddef.h>
#include <string.h>

#include <xxhash.h>

#include "base/mem.h"
#include "base/status.h"
#include "raft/snapshot/snap_stage.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"

enum { FILES = 4, BIG = 600000, CHUNK = 100000 };

/* The sender's files, sorted by name. */
static struct snap_file files[FILES] = {
	{"000007.sst", BIG}, {"CURRENT", 16}, {"EMPTY", 0}, {"MANIFEST", 5000}};
static uint8_t *content[FILES];
static struct faultdisk *f;
static struct snap_piece pieces[FILES];
static size_t piece_count;
static uint64_t sent; /* bytes of chunks */

static int setup(void **)
{
	f = faultdisk_new();
	for (size_t i = 0; i < FILES; i++) {
		content[i] = mem_alloc(files[i].size + 1);
		for (size_t j = 0; j < files[i].size; j++) {
			content[i][j] = (uint8_t)(j * 7 + j / 251 + i);
		}
	}
	return 0;
}

static int teardown(void **)
{
	for (size_t i = 0; i < FILES; i++) {
		mem_free(content[i]);
	}
	faultdisk_free(f);
	return 0;
}

static struct snap_stage *GIVEN_STAGE(void)
{
	return snap_stage_new(faultdisk_disk(f), files, FILES, nullptr,
			      nullptr);
}

static uint64_t hash_of(size_t file, uint64_t size)
{
	return XXH3_64bits(content[file], size);
}

static struct snap_chunk chunk_at(uint32_t file, uint64_t at)
{
	uint64_t rest = files[file].size - at;
	size_t size = rest < CHUNK ? (size_t)rest : CHUNK;

	return (struct snap_chunk){
		.file = file,
		.at = at,
		.hash = size == rest ? hash_of(file, files[file].size) : 0,
		.data = bytes_of(content[file] + at, size),
	};
}

/* Send at most `bytes` bytes of a file, starting at the offset `from`. */
static int send_file(struct snap_stage *s, uint32_t file, uint64_t from,
		     uint64_t bytes)
{
	uint64_t at = from;
	int rc = 0;

	do {
		struct snap_chunk chunk = chunk_at(file, at);

		rc = snap_stage_write(s, &chunk);
		at += chunk.data.size;
		sent += chunk.data.size;
	} while (rc == 0 && at < files[file].size && at - from < bytes);
	return rc;
}

static const struct snap_piece *piece_of(uint32_t file)
{
	for (size_t i = 0; i < piece_count; i++) {
		if (pieces[i].file == file) {
			return &pieces[i];
		}
	}
	return nullptr;
}

/* Send all files as a sender does, skipping data that is already staged. */
static int send_all(struct snap_stage *s)
{
	int rc = snap_stage_scan(s, pieces, &piece_count);

	sent = 0;
	for (uint32_t i = 0; i < FILES && rc == 0; i++) {
		const struct snap_piece *p = piece_of(i);
		uint64_t from = p != nullptr && p->hash == hash_of(i, p->size)
					? p->size
					: 0;

		if (from < files[i].size || from == 0) {
			rc = send_file(s, i, from, UINT64_MAX);
		}
	}
	return rc == 0 ? snap_stage_finish(s) : rc;
}

static void put_file(const char *name, const void *data, size_t size)
{
	struct disk *disk = faultdisk_disk(f);
	struct disk_file *file;

	assert_int_equal(disk->ops->open(disk, name, true, &file), 0);
	assert_int_equal(disk->ops->write(file, 0, data, size), 0);
	disk->ops->close(file);
}

static void assert_staged(void)
{
	struct disk *disk = faultdisk_disk(f);

	for (size_t i = 0; i < FILES; i++) {
		uint8_t *data = mem_alloc(files[i].size + 1);
		struct disk_file *file;
		uint64_t size;

		assert_int_equal(
			disk->ops->open(disk, files[i].name, false, &file), 0);
		assert_int_equal(disk->ops->size(file, &size), 0);
		assert_int_equal(size, files[i].size);
		assert_int_equal(disk->ops->read(file, 0, data, (size_t)size),
				 0);
		assert_memory_equal(data, content[i], size);
		disk->ops->close(file);
		mem_free(data);
	}
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

/* --- The normal case ------------------------------------------------------ */

FIXTURE_TEST(what_was_finished_survives_a_crash)
{
	struct snap_stage *s = GIVEN_STAGE();

	assert_int_equal(snap_stage_missing(s), BIG + 16 + 5000);
	assert_int_equal(send_all(s), 0);
	assert_int_equal(piece_count, 0);
	assert_int_equal(snap_stage_missing(s), 0);
	snap_stage_free(s);

	faultdisk_crash(f, 1);
	assert_staged();
}

FIXTURE_TEST(what_is_not_of_the_offer_is_removed)
{
	struct snap_stage *s = GIVEN_STAGE();

	put_file("000001.sst", "old", 3);
	put_file("ZZZ", "old", 3);
	assert_int_equal(send_all(s), 0);
	snap_stage_free(s);

	assert_false(faultdisk_has(f, "000001.sst"));
	assert_false(faultdisk_has(f, "ZZZ"));
	assert_staged();
}

FIXTURE_TEST(an_interrupted_attempt_resumes_where_it_stopped)
{
	struct snap_stage *s = GIVEN_STAGE();

	assert_int_equal(snap_stage_scan(s, pieces, &piece_count), 0);
	assert_int_equal(send_file(s, 0, 0, 300000), 0);
	snap_stage_free(s);

	s = GIVEN_STAGE();
	assert_int_equal(send_all(s), 0);
	assert_int_equal(piece_count, 1);
	assert_int_equal(pieces[0].size, 300000);
	assert_int_equal(pieces[0].hash, hash_of(0, 300000));
	assert_int_equal(sent, BIG - 300000 + 16 + 5000);
	snap_stage_free(s);
	assert_staged();
}

FIXTURE_TEST(a_whole_file_is_not_sent_again)
{
	struct snap_stage *s = GIVEN_STAGE();

	put_file("000007.sst", content[0], BIG);
	assert_int_equal(send_all(s), 0);
	assert_int_equal(sent, 16 + 5000);
	snap_stage_free(s);

	faultdisk_crash(f, 2);
	assert_staged();
}

FIXTURE_TEST(a_file_that_differs_is_sent_again)
{
	struct snap_stage *s = GIVEN_STAGE();

	put_file("CURRENT", "MANIFEST-000004\n", 16);
	put_file("EMPTY", "x", 1);
	assert_int_equal(send_all(s), 0);
	assert_int_equal(piece_count, 1);
	assert_int_equal(pieces[0].file, 1);
	snap_stage_free(s);

	assert_staged();
}

/* --- What goes wrong ------------------------------------------------------ */

FIXTURE_TEST(a_file_with_the_wrong_checksum_is_corrupt)
{
	struct snap_stage *s = GIVEN_STAGE();
	struct snap_chunk chunk = chunk_at(1, 0);

	assert_int_equal(snap_stage_scan(s, pieces, &piece_count), 0);
	chunk.hash++;
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_CORRUPT);
	assert_false(faultdisk_has(f, "CURRENT"));

	assert_int_equal(send_all(s), 0);
	snap_stage_free(s);
	assert_staged();
}

FIXTURE_TEST(a_piece_that_rotted_meanwhile_is_noticed)
{
	struct snap_stage *s = GIVEN_STAGE();

	put_file("000007.sst", content[0], 300000);
	assert_int_equal(snap_stage_scan(s, pieces, &piece_count), 0);
	faultdisk_flip(f, "000007.sst", 1000, 0x10);
	assert_int_equal(send_file(s, 0, 300000, UINT64_MAX), STATUS_CORRUPT);

	assert_int_equal(send_all(s), 0);
	snap_stage_free(s);
	assert_staged();
}

FIXTURE_TEST(chunks_out_of_place_are_refused)
{
	struct snap_stage *s = GIVEN_STAGE();
	struct snap_chunk chunk = chunk_at(0, CHUNK);

	assert_int_equal(snap_stage_scan(s, pieces, &piece_count), 0);
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	assert_int_equal(send_file(s, 0, 0, CHUNK), 0);
	chunk = chunk_at(0, (uint64_t)2 * CHUNK);
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	chunk = chunk_at(0, 0);
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	chunk = chunk_at(0, CHUNK);
	chunk.file = FILES;
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	chunk = chunk_at(1, 0);
	chunk.data = bytes_of(content[0], 17);
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	chunk.data.size = 0;
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	snap_stage_free(s);
}

/* Files are written once and in order. That bounds what a sender can write. */
FIXTURE_TEST(a_file_that_was_left_is_not_written_again)
{
	struct snap_stage *s = GIVEN_STAGE();
	struct snap_chunk chunk = chunk_at(0, CHUNK);

	assert_int_equal(snap_stage_scan(s, pieces, &piece_count), 0);
	assert_int_equal(send_file(s, 0, 0, CHUNK), 0);
	assert_int_equal(send_file(s, 2, 0, UINT64_MAX), 0); /* EMPTY */
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	chunk = chunk_at(1, 0);
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	chunk = chunk_at(2, 0);
	assert_int_equal(snap_stage_write(s, &chunk), STATUS_INVALID);
	assert_int_equal(send_file(s, 3, 0, UINT64_MAX), 0);
	snap_stage_free(s);
}

FIXTURE_TEST(what_is_missing_is_not_called_finished)
{
	struct snap_stage *s = GIVEN_STAGE();

	assert_int_equal(snap_stage_scan(s, pieces, &piece_count), 0);
	assert_int_equal(send_file(s, 0, 0, UINT64_MAX), 0);
	assert_int_equal(send_file(s, 1, 0, UINT64_MAX), 0);
	assert_int_equal(send_file(s, 3, 0, UINT64_MAX), 0);
	assert_int_equal(snap_stage_finish(s), STATUS_SHORT); /* EMPTY */
	snap_stage_free(s);
}

static bool stop_at_once(void *)
{
	return true;
}

FIXTURE_TEST(a_scan_ends_when_it_is_asked_to)
{
	struct snap_stage *s = snap_stage_new(faultdisk_disk(f), files, FILES,
					      stop_at_once, nullptr);

	put_file("000007.sst", content[0], BIG);
	assert_int_equal(snap_stage_scan(s, pieces, &piece_count),
			 STATUS_ENDED);
	assert_true(faultdisk_has(f, "000007.sst"));
	snap_stage_free(s);
}

FIXTURE_TEST(finishing_ends_when_it_is_asked_to)
{
	struct snap_stage *s = GIVEN_STAGE();

	assert_int_equal(send_all(s), 0);
	snap_stage_free(s);

	s = snap_stage_new(faultdisk_disk(f), files, FILES, stop_at_once,
			   nullptr);
	assert_int_equal(snap_stage_finish(s), STATUS_ENDED);
	snap_stage_free(s);
}

FIXTURE_TEST(staging_resumes_after_a_power_cut_at_any_call)
{
	unsigned cuts = 0;
	int rc = STATUS_IO;

	for (unsigned nth = 1; rc != 0; nth++) {
		struct snap_stage *s = GIVEN_STAGE();

		faultdisk_cut_power(f, nth);
		rc = send_all(s);
		snap_stage_free(s);
		faultdisk_crash(f, nth);
		cuts++;

		s = GIVEN_STAGE();
		assert_int_equal(send_all(s), 0);
		snap_stage_free(s);
		faultdisk_crash(f, nth + 1000);
		assert_staged();
		for (size_t i = 0; i < FILES; i++) {
			struct disk *disk = faultdisk_disk(f);

			assert_int_equal(disk->ops->remove(disk, files[i].name),
					 0);
		}
	}
	assert_true(cuts > 20);
}

FIXTURE_TEST(any_failed_call_is_reported_and_staging_resumes)
{
	unsigned fails = 0;
	bool reached = true; /* the nth call was made */

	for (unsigned nth = 1; reached; nth++) {
		struct snap_stage *s = GIVEN_STAGE();
		unsigned before = faultdisk_calls(f);
		int rc;

		faultdisk_fail(f, nth, STATUS_NO_SPACE);
		rc = send_all(s);
		assert_true(rc == 0 || rc == STATUS_NO_SPACE);
		snap_stage_free(s);
		fails += rc != 0;
		reached = faultdisk_calls(f) - before >= nth;
		faultdisk_fail(f, 0, 0);

		s = GIVEN_STAGE();
		assert_int_equal(send_all(s), 0);
		snap_stage_free(s);
		assert_staged();
		for (size_t i = 0; i < FILES; i++) {
			struct disk *disk = faultdisk_disk(f);

			assert_int_equal(disk->ops->remove(disk, files[i].name),
					 0);
		}
	}
	assert_true(fails > 15);
}

FIXTURE_TEST(a_failed_read_never_leaves_a_wrong_snapshot)
{
	unsigned nth = 0;
	bool is_past_last_call;

	do {
		struct snap_stage *s = GIVEN_STAGE();
		int rc;

		assert_int_equal(send_all(s), 0);
		snap_stage_free(s);
		faultdisk_resize(f, "MANIFEST", 100);

		s = GIVEN_STAGE();
		(void)faultdisk_fail_query(f, ++nth);
		rc = send_all(s);
		is_past_last_call = faultdisk_fail_query(f, 0);
		snap_stage_free(s);

		if (rc == 0) {
			assert_staged();
		} else {
			assert_int_equal(rc, STATUS_IO);
		}
	} while (!is_past_last_call);
	assert_true(nth > 20);
}
