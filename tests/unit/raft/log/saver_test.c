/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: saves that are queued together become one record with one sync. They
 * keep their order and are reported only when durable. A failed save ends the
 * process. */
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/log/saver_fixture.h"

enum { MANY = 1500 };

/* Block one save in its sync. */
static void GIVEN_A_HELD_SYNC(struct saver_fixture *f)
{
	faultdisk_hold(f->fixture.disk, SAVER_FIXTURE_FIRST);
	saver_fixture_queue(f, 1, 0, 1, 10);
	faultdisk_await_held(f->fixture.disk);
}

#define FIXTURE_TEST(name)                                                     \
	TEST_WITH(name, saver_fixture_setup, saver_fixture_teardown)

FIXTURE_TEST(saves_queued_during_a_sync_become_one_record)
{
	struct saver_fixture *f = *state;
	unsigned before = faultdisk_syncs(f->fixture.disk, SAVER_FIXTURE_FIRST);

	GIVEN_A_HELD_SYNC(f);
	for (raft_index i = 1; i < 40; i++) {
		saver_fixture_queue(f, 1, i, 1, 10);
	}
	faultdisk_release(f->fixture.disk);
	saver_fixture_stop(f);

	assert_int_equal(faultdisk_syncs(f->fixture.disk, SAVER_FIXTURE_FIRST) -
				 before,
			 2);
	assert_int_equal(f->report_count, 2);
	assert_int_equal(f->reports[0], 1);
	assert_int_equal(f->reports[1], 40);
	saver_fixture_assert_holds(f);
}

FIXTURE_TEST(a_save_completes_without_waiting_for_a_batch)
{
	struct saver_fixture *f = *state;

	saver_fixture_queue(f, 1, 0, 1, 10);
	saver_fixture_await(f, 1);
	saver_fixture_queue(f, 1, 1, 1, 10);
	saver_fixture_await(f, 2);

	assert_int_equal(f->report_count, 2);
	saver_fixture_assert_holds(f);
}

FIXTURE_TEST(a_later_save_discards_what_is_still_queued)
{
	struct saver_fixture *f = *state;

	GIVEN_A_HELD_SYNC(f);
	saver_fixture_queue(f, 1, 1, 5, 100);
	saver_fixture_queue(f, 2, 3, 1, 100);
	saver_fixture_queue(f, 3, 0, 2, 100);
	saver_fixture_queue(f, 3, 2, 0, 100);
	faultdisk_release(f->fixture.disk);
	saver_fixture_stop(f);

	assert_int_equal(f->report_count, 2);
	saver_fixture_assert_holds(f);
}

/* Index 2 is saved in term 1, replaced in term 2 and again in term 3: the
 * first completion must not stand for the later writes. */
FIXTURE_TEST(row_22_a_completion_names_the_save_it_is_for)
{
	struct saver_fixture *f = *state;

	saver_fixture_queue(f, 1, 0, 1, 10);
	saver_fixture_await(f, 1);
	faultdisk_hold(f->fixture.disk, SAVER_FIXTURE_FIRST);
	saver_fixture_queue(f, 1, 1, 1, 10);
	faultdisk_await_held(f->fixture.disk);
	saver_fixture_queue(f, 2, 1, 1, 10);
	saver_fixture_queue(f, 3, 1, 1, 10);

	assert_int_equal(f->report_count, 1);
	faultdisk_release(f->fixture.disk);
	saver_fixture_stop(f);
	assert_int_equal(f->report_count, 3);
	assert_int_equal(f->reports[1], 2);
	assert_int_equal(f->reports[2], 4);
	saver_fixture_assert_holds(f);
}

/* Three entries of 3500 bytes fit in a record here. All are queued at once. */
FIXTURE_TEST(a_record_larger_than_the_bound_is_split_between_saves)
{
	struct saver_fixture *f = *state;

	GIVEN_A_HELD_SYNC(f);
	for (raft_index i = 1; i < 7; i++) {
		saver_fixture_queue(f, 1, i, 1, 3500);
	}
	faultdisk_release(f->fixture.disk);
	saver_fixture_stop(f);

	assert_int_equal(f->report_count, 3);
	assert_int_equal(f->reports[1], 4);
	assert_int_equal(f->reports[2], 7);
	saver_fixture_assert_holds(f);
}

FIXTURE_TEST(compaction_runs_after_earlier_saves)
{
	struct saver_fixture *f = *state;
	struct log_state s;

	GIVEN_A_HELD_SYNC(f);
	for (raft_index i = 1; i < 9; i++) {
		saver_fixture_queue(f, 1, i, 1, 3500);
	}
	saver_compact(f->saver, 9);
	saver_fixture_queue(f, 1, 9, 1, 3500);
	faultdisk_release(f->fixture.disk);
	saver_fixture_stop(f);

	log_state(f->fixture.log, &s);
	assert_true(f->cut_base > 1);
	assert_int_equal(s.base.index, f->cut_base);
	assert_int_equal(s.last, 10);
}

/* Saves that were queued before the reset come first, above all its term. */
FIXTURE_TEST(a_reset_comes_between_the_saves_around_it)
{
	struct saver_fixture *f = *state;
	const struct raft_pos pos = {.index = 900, .term = 3};

	GIVEN_A_HELD_SYNC(f);
	saver_fixture_queue(f, 3, 1, 4, 3000);
	saver_reset(f->saver, pos, saver_fixture_on_reset);
	log_fixture_reset(&f->model, pos);
	saver_fixture_queue(f, 3, 900, 2, 100);
	assert_int_equal(f->cut_base, 0);
	faultdisk_release(f->fixture.disk);
	saver_fixture_stop(f);

	assert_int_equal(f->cut_base, 900);
	assert_int_equal(f->report_count, 3);
	saver_fixture_assert_holds(f);
}

/* Readers, the saver and the preparer run concurrently over many segments. */
static void *read_all(void *context)
{
	struct saver_fixture *f = context;
	struct log_state s;
	uint64_t seed = 5;

	do {
		struct entry *e;
		raft_index index;
		int rc;

		log_state(f->fixture.log, &s);
		index = s.base.index +
			log_fixture_draw(&seed, s.last - s.base.index + 1);
		rc = log_read(f->fixture.log, index, &e);
		if (rc == 0) {
			assert_int_equal(e->index, index);
			entry_unref(e);
		} else {
			assert_int_equal(rc, STATUS_NOT_FOUND);
		}
	} while (s.last < MANY);
	return nullptr;
}

FIXTURE_TEST(readers_see_whole_entries_while_saves_and_cuts_go_on)
{
	struct saver_fixture *f = *state;
	pthread_t readers[2];

	for (size_t i = 0; i < COUNT_OF(readers); i++) {
		assert_int_equal(
			pthread_create(&readers[i], nullptr, read_all, f), 0);
	}
	for (raft_index i = 0; i < MANY; i++) {
		saver_fixture_queue(f, 1, i, 1, 500);
		if (i % 100 == 99) {
			saver_fixture_await(f, i - 50);
			saver_compact(f->saver, i - 60);
		}
	}
	saver_fixture_await(f, MANY);
	for (size_t i = 0; i < COUNT_OF(readers); i++) {
		assert_int_equal(pthread_join(readers[i], nullptr), 0);
	}
	saver_fixture_stop(f);

	f->model.base = f->cut_base;
	f->model.commit = f->cut_base;
	assert_true(f->cut_base > MANY / 2);
	saver_fixture_assert_holds(f);
}

/* This runs in a child process, which the saver must end. */
static void save_on_a_failing_disk(int err)
{
	struct saver_fixture *f = mem_zalloc(sizeof *f);

	(void)dup2(err, STDERR_FILENO);
	log_fixture_init(&f->fixture);
	if (log_fixture_open(&f->fixture) != 0 ||
	    log_prepare(f->fixture.log) != 0) {
		_exit(2);
	}
	faultdisk_fail(f->fixture.disk, 2, STATUS_IO);
	saver_fixture_start(f);
	saver_fixture_queue(f, 1, 0, 1, 10);
	/* A saver that goes on fails the test. */
	(void)alarm((unsigned)deadline_seconds());
	for (;;) {
		(void)pause();
	}
}

TEST(row_44_a_failed_sync_ends_the_process_with_one_line)
{
	char text[512] = "";
	int ends[2];
	int status;
	pid_t child;

	assert_int_equal(pipe(ends), 0);
	child = fork();
	if (child == 0) {
		save_on_a_failing_disk(ends[1]);
	}
	assert_true(child > 0);
	assert_int_equal(close(ends[1]), 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(read(ends[0], text, sizeof text - 1) > 0);
	assert_int_equal(close(ends[0]), 0);

	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), 1);
	assert_non_null(strstr(text, "cannot save the log: " SAVER_FIXTURE_FIRST
				     ": sync: Input/output error\n"));
	assert_ptr_equal(strchr(text, '\n'), text + strlen(text) - 1);
}
