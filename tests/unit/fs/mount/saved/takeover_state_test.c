/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: another process finds each record of the takeover state whole,
 * wherever its writer was killed. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/saved/takeover_state.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

static struct takeover_state *takeover_state;

static int set_up(void **)
{
	takeover_state = takeover_state_create();
	return takeover_state == nullptr;
}

static int tear_down(void **)
{
	takeover_state_close(takeover_state);
	return 0;
}

static void reopen(void)
{
	int fd = dup(takeover_state_fd(takeover_state));

	takeover_state_close(takeover_state);
	takeover_state = takeover_state_open(fd);
	assert_non_null(takeover_state);
}

static uint32_t add(const char *letter, struct bytes attachment)
{
	uint32_t slot = 0;

	(void)takeover_state_add(takeover_state, TAKEOVER_STATE_TEXTS, &slot,
				 bytes_of(letter, 2), attachment);
	return slot;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(the_next_process_finds_records_and_free_slots)
{
	uint32_t a = add("a", bytes_of_text(""));
	uint32_t b = add("b", bytes_of_text(""));
	uint32_t slot = 0;

	takeover_state_put(takeover_state, TAKEOVER_STATE_TEXTS, &b,
			   bytes_of("c", 2));
	takeover_state_remove(takeover_state, TAKEOVER_STATE_TEXTS, a);
	reopen();

	assert_string_equal(takeover_state_next(takeover_state,
						TAKEOVER_STATE_TEXTS, &slot),
			    "c");
	assert_null(takeover_state_next(takeover_state, TAKEOVER_STATE_TEXTS,
					&slot));
	assert_int_equal(add("d", bytes_of_text("")), a);
}

FIXTURE_TEST(attachments_come_back_and_their_memory_is_freed)
{
	static const size_t sizes[] = {1, 8, 9, TAKEOVER_STATE_INBOX_BYTES, 8};
	static uint8_t content[TAKEOVER_STATE_INBOX_BYTES];
	struct buffer read = {};
	struct stat before, after;

	for (size_t i = 0; i < COUNT_OF(sizes); i++) {
		(void)add("a", bytes_of(memset(content, (int)i + 1, sizes[i]),
					sizes[i]));
	}
	reopen();
	assert_int_equal(fstat(takeover_state_fd(takeover_state), &before), 0);
	for (uint32_t i = 0; i < COUNT_OF(sizes); i++) {
		takeover_state_attachment(takeover_state, TAKEOVER_STATE_TEXTS,
					  i + 1, &read);
		assert_int_equal(read.size, sizes[i]);
		assert_memory_equal(read.data,
				    memset(content, (int)i + 1, sizes[i]),
				    sizes[i]);
		takeover_state_remove(takeover_state, TAKEOVER_STATE_TEXTS,
				      i + 1);
	}
	assert_int_equal(fstat(takeover_state_fd(takeover_state), &after), 0);
	assert_true((before.st_blocks - after.st_blocks) * 512 >= 1 << 20);
	buffer_deinit(&read);
}

FIXTURE_TEST(a_record_without_a_slot_is_counted_until_removal)
{
	uint32_t slot;

	for (int i = 0; i < 65536; i++) {
		(void)add("a", bytes_of_text(""));
	}
	assert_int_equal(takeover_state_head(takeover_state)->unrecorded, 0);
	slot = add("b", bytes_of_text(""));
	takeover_state_put(takeover_state, TAKEOVER_STATE_TEXTS, &slot,
			   bytes_of("c", 2));
	assert_int_equal(takeover_state_head(takeover_state)->unrecorded, 1);
	takeover_state_remove(takeover_state, TAKEOVER_STATE_TEXTS, slot);
	assert_int_equal(takeover_state_head(takeover_state)->unrecorded, 0);
}

FIXTURE_TEST(another_format_is_refused)
{
	takeover_state_head(takeover_state)->format++;
	assert_null(takeover_state_open(takeover_state_fd(takeover_state)));
	assert_null(takeover_state_open(-1));
}

/* The layout must stay that of the releases, and these are its numbers. */
FIXTURE_TEST(the_later_tables_leave_the_layout_as_it_is)
{
	const off_t released_bytes = 487165952;
	const off_t text_pos = released_bytes + (1 * 7 + 2) * (off_t)(2 << 20);
	int fd = takeover_state_fd(takeover_state);
	char text[10] = "";
	uint32_t slot = 0;

	assert_int_equal(ftruncate(fd, released_bytes), 0);
	reopen();
	takeover_state_put(takeover_state, TAKEOVER_STATE_TABLES - 1, &slot,
			   bytes_of("e", 2));
	(void)add("a", bytes_of_text("123456789"));
	reopen();

	slot = 0;
	assert_string_equal(takeover_state_next(takeover_state,
						TAKEOVER_STATE_TABLES - 1,
						&slot),
			    "e");
	assert_int_equal(
		pread(takeover_state_fd(takeover_state), text, 9, text_pos), 9);
	assert_string_equal(text, "123456789");
}

enum { RECORD_BYTES = 640 };

[[noreturn]] static void rewrite_until_killed(void)
{
	uint8_t record[RECORD_BYTES];
	uint32_t slot = takeover_state_head(takeover_state)
				->used[TAKEOVER_STATE_REQUESTS];

	alarm((unsigned)deadline_seconds());
	for (uint8_t value = 0;; value++) {
		takeover_state_put(
			takeover_state, TAKEOVER_STATE_REQUESTS, &slot,
			bytes_of(memset(record, value, sizeof record),
				 sizeof record));
		takeover_state_head(takeover_state)->unserved_ms = 1;
	}
}

FIXTURE_TEST(a_killed_writer_leaves_a_whole_record)
{
	for (int round = 0; round < 100; round++) {
		const uint8_t *record;
		uint32_t slot = 0;
		pid_t writer;

		takeover_state_head(takeover_state)->unserved_ms = 0;
		writer = fork();
		CHECK(writer >= 0);
		if (writer == 0) {
			rewrite_until_killed();
		}
		while (takeover_state_head(takeover_state)->unserved_ms == 0) {
			sched_yield();
		}
		assert_int_equal(kill(writer, SIGKILL), 0);
		assert_int_equal(waitpid(writer, nullptr, 0), writer);
		record = takeover_state_next(takeover_state,
					     TAKEOVER_STATE_REQUESTS, &slot);
		assert_memory_equal(record, record + 1, RECORD_BYTES - 1);
	}
}

FIXTURE_TEST(an_optional_record_waits_for_a_slot_uncounted)
{
	uint32_t slot = 0;

	for (int i = 0; i < 65536; i++) {
		(void)add("a", bytes_of_text(""));
	}
	takeover_state_put_if_room(takeover_state, TAKEOVER_STATE_TEXTS, &slot,
				   bytes_of("b", 2));
	assert_int_equal(takeover_state_head(takeover_state)->unrecorded, 0);
	takeover_state_remove(takeover_state, TAKEOVER_STATE_TEXTS, 5);
	takeover_state_put_if_room(takeover_state, TAKEOVER_STATE_TEXTS, &slot,
				   bytes_of("b", 2));
	assert_int_equal(slot, 5);
}

FIXTURE_TEST(a_record_is_not_stored_without_its_attachment)
{
	static uint8_t too_large[2 * LIMIT_WRITE_BYTES + 1];
	uint32_t slot = 0;

	(void)add("a", bytes_of(too_large, sizeof too_large));
	assert_int_equal(takeover_state_head(takeover_state)->unrecorded, 1);
	assert_null(takeover_state_next(takeover_state, TAKEOVER_STATE_TEXTS,
					&slot));
	assert_int_equal(add("b", bytes_of_text("")), 1);
}

static int error_under_limit(unsigned resource)
{
	struct rlimit limit;
	int error;

	assert_int_equal(getrlimit(resource, &limit), 0);
	assert_int_equal(setrlimit(resource,
				   &(struct rlimit){1 << 28, limit.rlim_max}),
			 0);
	error = takeover_state_create() == nullptr ? errno : 0;
	assert_int_equal(setrlimit(resource, &limit), 0);
	return error;
}

FIXTURE_TEST(resource_limits_refuse_a_new_state)
{
	assert_int_equal(error_under_limit(RLIMIT_FSIZE), EFBIG);
	assert_int_equal(error_under_limit(RLIMIT_AS), ENOMEM);
}

struct remover {
	uint32_t slot;
	_Atomic pid_t thread;
	atomic_bool has_returned;
};

static void *remove_record(void *context)
{
	struct remover *r = context;

	r->thread = gettid();
	takeover_state_remove(takeover_state, TAKEOVER_STATE_TEXTS, r->slot);
	r->has_returned = true;
	return nullptr;
}

static bool sleeps(pid_t thread)
{
	char text[256];
	ssize_t size;
	int fd;

	snprintf(text, sizeof text, "/proc/self/task/%d/stat", thread);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		return false;
	}
	size = read(fd, text, sizeof text);
	close(fd);
	return size > 0 && memmem(text, (size_t)size, ") S ", 4) != nullptr;
}

FIXTURE_TEST(a_removal_waits_for_a_freeze_that_has_begun_and_has_no_effect)
{
	struct remover r = {.slot = add("a", bytes_of_text(""))};
	uint32_t slot = 0;
	pthread_t thread;
	bool has_waited;

	takeover_state_begin_freeze(takeover_state);
	assert_int_equal(pthread_create(&thread, nullptr, remove_record, &r),
			 0);
	while (!r.has_returned && !sleeps(r.thread)) {
		sched_yield();
	}
	has_waited = !r.has_returned;
	takeover_state_freeze(takeover_state);
	assert_int_equal(pthread_join(thread, nullptr), 0);
	assert_true(has_waited);
	assert_non_null(takeover_state_next(takeover_state,
					    TAKEOVER_STATE_TEXTS, &slot));
}
