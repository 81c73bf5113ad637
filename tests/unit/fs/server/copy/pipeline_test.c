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
#include "fs/control/copy_step.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/staging.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/server_fixture.h"

static const struct copy_step commit = {.kind = COPY_COMMIT};
static uint8_t zeros[LIMIT_WRITE_BYTES];

/* --- The client ----------------------------------------------------------- */

struct upload {
	struct client *client;
	pthread_t reader;
	struct message_response response; /* the last one */
	unsigned progress_count;
};

static void send_step(struct upload *u, struct copy_step step)
{
	struct message_request request;

	copy_step_encode(&step, &request);
	assert_int_equal(client_send(u->client, &request), 0);
}

static void *read_outcome(void *context)
{
	struct upload *u = context;

	do {
		CHECK(client_receive(u->client, &u->response) == 0);
		u->progress_count += u->response.progress.is_present;
	} while (u->response.more);
	return nullptr;
}

static int ask(struct upload *u, struct copy_step step)
{
	send_step(u, step);
	read_outcome(u);
	return u->response.error;
}

static void begin_reading(struct upload *u)
{
	assert_int_equal(pthread_create(&u->reader, nullptr, read_outcome, u),
			 0);
}

static int await_outcome(struct upload *u)
{
	assert_int_equal(pthread_join(u->reader, nullptr), 0);
	return u->response.error;
}

static void begin(const struct server_fixture *w, struct upload *u)
{
	const struct copy_step step = {
		.kind = COPY_BEGIN, .name = "/", .mode = S_IFDIR};

	*u = (struct upload){.client = server_fixture_connect(w)};
	assert_int_equal(ask(u, step), 0);
}

/* The files are named 0, 1 and so on. */
static void add_files(struct upload *u, int count, size_t size)
{
	char name[16];
	const struct copy_step step = {.kind = COPY_MAKE,
				       .depth = 1,
				       .name = name,
				       .mode = S_IFREG,
				       .data = bytes_of(zeros, size)};

	for (int i = 0; i < count; i++) {
		snprintf(name, sizeof name, "%d", i);
		assert_int_equal(ask(u, step), 0);
	}
}

static void begin_held(const struct server_fixture *w, struct upload *u,
		       int count, size_t size)
{
	begin(w, u);
	fake_kv_hold_proposals(w->kv, true);
	add_files(u, count, size);
}

static void end(const struct server_fixture *w, struct upload *u)
{
	client_close(u->client);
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

static void change(const struct server_fixture *w, struct fs_op op)
{
	assert_int_equal(server_fixture_apply(w, &op), 0);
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
	send_step(&u, commit);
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
	struct message_request request = {.command = "restore"};
	struct fs_revisions revisions;
	struct upload u;

	begin(w, &u);
	add_files(&u, 100, 10);
	assert_int_equal(ask(&u, commit), 0);
	assert_int_equal(fs_revisions(kv_newest(w->kv), &revisions), 0);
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

static void lock_file(const struct server_fixture *w, int number)
{
	const struct fs_lock lock = {.type = FS_EXCLUSIVE,
				     .flags = FS_LOCK_FLOCK,
				     .last = FS_LOCK_END,
				     .owner = 1,
				     .handle = 1,
				     .ticket = 1};
	struct buffer data = {};
	char path[16];

	snprintf(path, sizeof path, "/%d", number);
	fs_lock_encode(&lock, &data);
	change(w, (struct fs_op){.kind = FS_OP_LOCK,
				 .ino = attr_of(w, path).ino,
				 .data = buffer_bytes(&data)});
	buffer_deinit(&data);
}

FIXTURE_TEST(locked_files_are_linked_together)
{
	const struct server_fixture *w = *state;
	struct upload u;
	uint64_t ino;

	begin(w, &u);
	add_files(&u, 20, 10);
	assert_int_equal(ask(&u, commit), 0);
	client_close(u.client);
	for (int i = 0; i < 20; i++) {
		lock_file(w, i);
	}
	ino = attr_of(w, "/7").ino;
	begin_held(w, &u, 20, 10);
	answer(w, 20);
	send_step(&u, commit);
	answer(w, 1); /* the directory for the links */
	assert_true(fake_kv_wait_held(w->kv, 20));
	for (int i = 0; i < 20; i++) {
		fake_kv_answer_held(w->kv, true, 0);
	}
	answer(w, 1);
	read_outcome(&u);
	assert_string_equal(u.response.reason, "");
	assert_int_equal(attr_of(w, "/7").ino, ino);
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

FIXTURE_TEST(a_full_queue_stops_the_client_and_reports_progress)
{
	const struct copy_step last = {
		.kind = COPY_WRITE, .depth = 1, .data = {zeros, sizeof zeros}};
	struct upload u;

	begin_held(*state, &u, 3, sizeof zeros);
	send_step(&u, last);
	assert_int_equal(client_receive(u.client, &u.response), 0);
	assert_true(u.response.more && u.response.progress.is_present);
	answer(*state, 1);
	read_outcome(&u);
	assert_int_equal(u.response.error, 0);
	assert_int_equal(u.progress_count, 0);
	end(*state, &u);
}

FIXTURE_TEST(two_commands_divide_what_is_in_flight)
{
	const struct server_fixture *w = *state;
	struct upload first, second;

	begin(w, &first);
	begin_held(w, &second, 200, 0);
	add_files(&first, 200, 0);
	assert_int_equal(fake_kv_held_count(w->kv), 256);
	client_close(first.client);
	end(w, &second);
}

/* --- Failures ------------------------------------------------------------- */

FIXTURE_TEST(the_first_error_is_reported_with_its_file)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 4, 0);
	fake_kv_answer_held(w->kv, false, 0);
	fake_kv_answer_held(w->kv, false, STATUS_NO_SPACE);
	fake_kv_answer_held(w->kv, false, STATUS_TIMED_OUT);
	assert_int_equal(
		ask(&u, (struct copy_step){.kind = COPY_WRITE, .depth = 9}),
		ENOSPC);
	assert_true(bytes_equal(u.response.data, bytes_of_text("/1")));
	end(w, &u);
}

FIXTURE_TEST(a_step_in_doubt_prevents_the_commit)
{
	const struct server_fixture *w = *state;
	struct upload u;

	begin_held(w, &u, 2, 0);
	send_step(&u, commit);
	begin_reading(&u);
	fake_kv_answer_held(w->kv, true, 0);
	fake_kv_answer_held(w->kv, true, STATUS_UNKNOWN);
	assert_int_not_equal(await_outcome(&u), 0);
	assert_null(strstr(u.response.reason, "may still"));
	assert_true(bytes_equal(u.response.data, bytes_of_text("/0")));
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
	assert_int_equal(ask(&u, commit), ENOSPC);
	assert_int_equal(ask(&u, commit), EINVAL);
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
	client_close(u.client);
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
