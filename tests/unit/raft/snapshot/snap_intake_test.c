/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: when the intake reports that it has finished, all data is in the
 * directory. The data that waits for the disk is bounded. After a failure the
 * intake does nothing more. */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <semaphore.h>
#include <xxhash.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/status.h"
#include "raft/snapshot/snap_intake.h"
#include "tests/lib/unit.h"

enum { WINDOW = SNAP_WINDOW_BYTES / SNAP_CHUNK_BYTES };

/* A file that is larger than the window, and two empty ones. */
enum { FILES = 3, BIG = SNAP_WINDOW_BYTES + SNAP_CHUNK_BYTES };
static const struct snap_file files[FILES] = {
	{"000001.sst", BIG}, {"EMPTY", 0}, {"EMPTY2", 0}};
static uint8_t *big;

static char root[32];
static char directory[64];
static struct snap_work *work;
static struct snap_intake *intake;
static sem_t ready;
static struct buffer told; /* "scanned=0 written=0:262144 " */

static void on_ready(void *)
{
	sem_post(&ready);
}

static const char *text_of(int rc)
{
	return rc == 0 ? "ok" : status_text(rc);
}

static void on_scanned(void *, int rc)
{
	buffer_printf(&told, "scanned=%s ", text_of(rc));
}

static void on_written(void *, int rc, size_t bytes)
{
	buffer_printf(&told, "written=%s:%zu ", text_of(rc), bytes);
}

static void on_finished(void *, int rc)
{
	buffer_printf(&told, "finished=%s ", text_of(rc));
}

static const struct snap_intake_answers answers = {on_scanned, on_written,
						   on_finished};

static int setup(void **)
{
	strcpy(root, "/tmp/test_intake.XXXXXX");
	assert_non_null(mkdtemp(root));
	snprintf(directory, sizeof directory, "%s/incoming", root);
	big = mem_alloc(BIG);
	for (size_t i = 0; i < BIG; i++) {
		big[i] = (uint8_t)(i * 7 + i / 251);
	}
	sem_init(&ready, 0, 0);
	work = snap_work_start(on_ready, nullptr);
	intake = snap_intake_new(work, directory, files, FILES, &answers,
				 nullptr);
	return 0;
}

static int teardown(void **)
{
	if (work != nullptr) {
		snap_work_stop(work);
	}
	snap_intake_free(intake);
	sem_destroy(&ready);
	mem_free(big);
	buffer_deinit(&told);
	return directory_remove(root);
}

/* Wait until this many jobs have run and been answered. */
static void collect(unsigned jobs)
{
	while (jobs-- > 0) {
		sem_wait(&ready);
	}
	snap_work_collect(work);
}

static void assert_told(const char *expected)
{
	assert_string_equal(buffer_text(&told), expected);
	buffer_reset(&told);
}

static bool write_big(uint64_t at)
{
	struct snap_chunk chunk = {
		.at = at,
		.data = bytes_of(big + at, SNAP_CHUNK_BYTES),
	};

	if (at + SNAP_CHUNK_BYTES == BIG) {
		chunk.hash = XXH3_64bits(big, BIG);
	}
	return snap_intake_write(intake, &chunk);
}

static bool write_empty(uint32_t file)
{
	struct snap_chunk chunk = {.file = file,
				   .hash = XXH3_64bits(nullptr, 0)};

	return snap_intake_write(intake, &chunk);
}

static void GIVEN_SCANNED(void)
{
	snap_intake_scan(intake);
	collect(1);
	assert_told("scanned=ok ");
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(received_chunks_are_written_to_the_directory)
{
	struct stat st;
	char path[96];
	size_t pieces;

	GIVEN_SCANNED();
	(void)snap_intake_pieces(intake, &pieces);
	assert_int_equal(pieces, 0);
	assert_int_equal(snap_intake_missing(intake), BIG);
	for (uint64_t at = 0; at < BIG; at += SNAP_CHUNK_BYTES) {
		assert_true(write_big(at));
		assert_false(snap_intake_idle(intake));
		collect(1);
		assert_true(snap_intake_idle(intake));
		assert_told("written=ok:262144 ");
	}
	assert_true(write_empty(1));
	assert_true(write_empty(2));
	snap_intake_finish(intake);
	collect(3);

	assert_told("written=ok:0 written=ok:0 finished=ok ");
	snprintf(path, sizeof path, "%s/000001.sst", directory);
	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_size, BIG);
}

FIXTURE_TEST(a_scan_reports_the_staged_files)
{
	const struct snap_piece *pieces;
	size_t count;

	GIVEN_SCANNED();
	assert_true(write_big(0));
	collect(1);
	snap_intake_free(intake);

	intake = snap_intake_new(work, directory, files, FILES, &answers,
				 nullptr);
	snap_intake_scan(intake);
	collect(1);
	pieces = snap_intake_pieces(intake, &count);
	assert_int_equal(count, 1);
	assert_int_equal(pieces[0].size, SNAP_CHUNK_BYTES);
	assert_int_equal(pieces[0].hash, XXH3_64bits(big, SNAP_CHUNK_BYTES));
	assert_int_equal(snap_intake_missing(intake), BIG - SNAP_CHUNK_BYTES);
}

/* snap_intake.h, IN1. No job is answered before collect(). */
FIXTURE_TEST(more_than_the_window_is_not_taken)
{
	GIVEN_SCANNED();
	for (uint64_t i = 0; i < WINDOW; i++) {
		assert_true(write_big(i * SNAP_CHUNK_BYTES));
	}
	assert_false(write_big((uint64_t)WINDOW * SNAP_CHUNK_BYTES));
	collect(WINDOW);
	assert_true(write_big((uint64_t)WINDOW * SNAP_CHUNK_BYTES));
	collect(1);
}

/* snap_intake.h, IN1: empty chunks count too. */
FIXTURE_TEST(more_chunks_than_files_can_be_are_not_taken)
{
	unsigned taken = 0;

	GIVEN_SCANNED();
	while (taken < 1000 && write_empty(1)) {
		taken++;
	}
	assert_int_equal(taken, FILES + WINDOW);
	collect(taken);
}

FIXTURE_TEST(after_a_failure_nothing_is_done)
{
	GIVEN_SCANNED();
	assert_true(write_big(SNAP_CHUNK_BYTES)); /* a gap */
	assert_true(write_big(0));
	snap_intake_finish(intake);
	collect(3);

	assert_told("written=invalid argument:262144 "
		    "written=session ended:262144 finished=session ended ");
}

FIXTURE_TEST(a_scan_that_fails_is_the_end)
{
	assert_int_equal(directory_remove(root), 0);
	snap_intake_scan(intake);
	assert_true(write_big(0));
	collect(2);

	assert_told("scanned=not found written=session ended:262144 ");
	assert_int_equal(mkdir(root, 0700), 0);
}

FIXTURE_TEST(jobs_dropped_by_a_stop_are_not_answered)
{
	GIVEN_SCANNED();
	for (uint64_t i = 0; i < WINDOW; i++) {
		assert_true(write_big(i * SNAP_CHUNK_BYTES));
	}
	snap_intake_finish(intake);
	snap_work_stop(work);
	work = nullptr;

	assert_true(snap_intake_idle(intake));
	assert_null(strstr(buffer_text(&told), "finished=ok"));
}
