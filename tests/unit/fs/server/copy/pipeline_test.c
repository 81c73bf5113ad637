/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: apply and restore have a bounded number of operations in flight. The
 * commit and the cleanup come after all of them, and the first error is reported. */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/status.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/ops/staging.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/copy/upload.h"

static const struct copy_step commit = {.kind = COPY_COMMIT};
static uint8_t zeros[COPY_DATA_BYTES];
static pthread_t reader;

/* --- The client ----------------------------------------------------------- */

static void *read_outcome(void *context)
{
	upload_receive(context);
	return nullptr;
}

static void begin_reading(struct upload *u)
{
	assert_int_equal(pthread_create(&reader, nullptr, read_outcome, u), 0);
}

static int await_outcome(struct upload *u)
{
	assert_int_equal(pthread_join(reader, nullptr), 0);
	return u->response.error;
}

/* Send the first pass, of files that are named 0, 1 and so on. */
static void begin(const struct server_fixture *w, struct upload *u, int count,
		  size_t size)
{
	char name[16];

	upload_open(u, w, "/", nullptr);
	for (int i = 0; i < count; i++) {
		snprintf(name, sizeof name, "%d", i);
		upload_add(u,
			   (struct copy_step){.kind = COPY_MAKE,
					      .depth = 1,
					      .name = name,
					      .mode = S_IFREG,
					      .data = bytes_of(zeros, size)});
	}
	assert_int_equal(upload_pass(u), 0);
}

static void begin_held(const struct server_fixture *w, struct upload *u,
		       int count, size_t size)
{
	begin(w, u, count, size);
	fake_kv_hold_proposals(w->kv, true);
	assert_int_equal(upload_steps(u), 0);
}

static void end(const struct server_fixture *w, struct upload *u)
{
	upload_close(u);
	fake_kv_hold_proposals(w->kv, false);
}

/* --- The cluster ---------------------------------------------------------- */

/* One round trip with exactly so many operations. */
static void answer(const struct server_fixture *w, size_t count)
{
	assert_true(fake_kv_wait_held(w->kv, count));
	for (size_t i = 0; i < count; i++) {
		fake_kv_answer_held(w->kv, false, 0);
	}
}

static struct fs_attr attr_of(const struct server_fixture *w, const char *path)
{
	struct fs_attr attr;

	assert_int_equal(fs_resolve(kv_newest(w->kv), path, &attr), 0);
	return attr;
}

static bool copy_record(void *context, const struct staging *record)
{
	*(struct staging *)context = *record;
	return false;
}

static enum staging_state staging_state(const struct server_fixture *w)
{
	struct staging record = {};

	assert_int_equal(staging_each(kv_newest(w->kv), copy_record, &record),
			 0);
	return record.state;
}

#define FIXTURE_TEST(name)                                                     \
	TEST_WITH(name, server_fixture_setup, server_fixture_teardown)

/* --- Round trips and bounds ----------------------------------------------- */

FIXTURE_TEST(an_apply_of_600_files_waits_five_times)
{
	struct upload u;

	begin_held(*state, &u, 600, 10);
	upload_send(&u, commit);
	begin_reading(&u);
	answer(*state, 256);
	answer(*state, 256);
	answer(*state, 88);
	assert_int_equal(attr_of(*state, "/").size, 0);
	answer(*state, 1);
	assert_int_equal(await_outcome(&u), 0);
	assert_int_equal(attr_of(*state, "/").size, 600);
	end(*state, &u);
}

FIXTURE_TEST(a_restore_does_not_wait_for_each_file)
{
	const struct server_fixture *w = *state;
	struct message_request request = {.command = COPY_RESTORE_COMMAND};
	struct fs_revisions revisions;
	struct upload u;

	begin(w, &u, 100, 10);
	assert_int_equal(upload_pass(&u), 0);
	assert_int_equal(fs_revisions(kv_newest(w->kv), &revisions), 0);
	assert_int_equal(upload_apply(w, "/", ""), 0);
	snprintf(request.path, sizeof request.path, "/@%" PRIu64,
		 revisions.present);
	fake_kv_hold_proposals(w->kv, true);
	assert_int_equal(client_send(u.client, &request), 0);
	answer(w, 1);
	answer(w, 100);
	answer(w, 1);
	assert_int_equal(server_fixture_receive(u.client, nullptr), 0);
	end(w, &u);
}

FIXTURE_TEST(the_data_in_flight_is_that_of_one_write)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 12, 300 << 10);
	assert_int_equal(fake_kv_held_count(w->kv), 3);
	end(w, &u);
}

FIXTURE_TEST(a_full_queue_stops_the_client)
{
	struct bytes rest;
	struct copy_step step;
	struct upload u;

	begin(*state, &u, 5, sizeof zeros);
	fake_kv_hold_proposals(((struct server_fixture *)*state)->kv, true);
	rest = buffer_bytes(&u.steps);
	for (int i = 0; i < 5; i++) {
		assert_int_equal(copy_step_decode(&rest, &step), 0);
		assert_int_equal(upload_ask(&u, step), 0);
	}
	assert_int_equal(copy_step_decode(&rest, &step), 0);
	upload_send(&u, step);
	while (client_wait(u.client, 200)) {
		assert_int_equal(client_receive(u.client, &u.response), 0);
		assert_true(u.response.progress.is_present);
	}
	answer(*state, 1);
	assert_int_equal(upload_receive(&u), 0);
	end(*state, &u);
}

FIXTURE_TEST(two_commands_divide_what_is_in_flight)
{
	const struct server_fixture *w = *state;
	struct upload first, second;

	begin(w, &first, 200, 0);
	begin_held(w, &second, 200, 0);
	assert_int_equal(upload_steps(&first), 0);
	assert_int_equal(fake_kv_held_count(w->kv), 256);
	upload_close(&first);
	end(w, &second);
}

/* --- Failures ------------------------------------------------------------- */

FIXTURE_TEST(the_first_error_is_reported)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 4, 0);
	fake_kv_answer_held(w->kv, false, 0);
	fake_kv_answer_held(w->kv, false, STATUS_NO_SPACE);
	fake_kv_answer_held(w->kv, false, STATUS_TIMED_OUT);
	assert_int_equal(upload_commit(&u), ENOSPC);
	end(w, &u);
}

FIXTURE_TEST(an_error_of_the_tree_names_its_file)
{
	const struct copy_step link = {.kind = COPY_MAKE,
				       .depth = 3,
				       .name = "link",
				       .mode = S_IFLNK,
				       .data = bytes_of(zeros,
							LIMIT_PATH_BYTES)};
	struct upload u;

	upload_open(&u, *state, "/", nullptr);
	upload_add_names(&u, "a/");
	assert_int_equal(upload_finish(&u), 0);
	upload_open(&u, *state, "/", nullptr);
	upload_add_names(&u, "a/ a/b/");
	upload_add(&u, link);
	assert_int_equal(upload_pass(&u), 0);
	assert_int_not_equal(upload_pass(&u), 0);
	assert_true(bytes_equal(u.response.data, bytes_of_text("/a/b/link")));
	upload_close(&u);
}

FIXTURE_TEST(a_step_in_doubt_prevents_the_commit)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 2, 0);
	upload_send(&u, commit);
	begin_reading(&u);
	fake_kv_answer_held(w->kv, true, 0);
	fake_kv_answer_held(w->kv, true, STATUS_UNKNOWN);
	assert_int_not_equal(await_outcome(&u), 0);
	assert_null(strstr(u.response.reason, "may still"));
	answer(w, 1);
	assert_int_equal(staging_state(w), STAGING_DISCARDED);
	assert_int_equal(attr_of(w, "/").size, 0);
	end(w, &u);
}

/* The response to the second request shows that the first call has ended. */
FIXTURE_TEST(the_cleanup_waits_for_what_is_in_flight)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 3, 0);
	fake_kv_answer_held(w->kv, false, STATUS_NO_SPACE);
	assert_int_equal(upload_commit(&u), ENOSPC);
	assert_int_equal(upload_commit(&u), EINVAL);
	assert_int_equal(fake_kv_held_count(w->kv), 2);
	answer(w, 2);
	assert_int_equal(staging_state(w), STAGING_FILLING);
	answer(w, 1);
	assert_int_equal(staging_state(w), STAGING_DISCARDED);
	end(w, &u);
}

FIXTURE_TEST(a_killed_client_leaves_nothing)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 300, 0);
	upload_close(&u);
	answer(w, 256);
	answer(w, 1); /* none of the other 44 */
	assert_int_equal(staging_state(w), STAGING_DISCARDED);
	server_fixture_await_holding(HOLDING_COMMANDS, 0);
}

FIXTURE_TEST(a_stop_interrupts_what_is_in_flight)
{
	struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 10, 0);
	control_stop(w->control);
	w->control = nullptr;
	assert_int_equal(fake_kv_held_count(w->kv), 1); /* the DISCARD */
	end(w, &u);
}
