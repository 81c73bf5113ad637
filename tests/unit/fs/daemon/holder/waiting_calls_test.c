/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: without a daemon, a request waits until the deadline and then fails
 * with an error that detaches nothing. Closes never wait, and memory is bounded.
 * On a hard mount it waits for two minutes. A socket stands for /dev/fuse. */
#include <errno.h>
#include <linux/fuse.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fs/daemon/holder/waiting_calls.h"
#include "fs/mount/saved/pending.h"
#include "tests/lib/unit.h"

enum { DEADLINE_MS = 5000, NO_REPLY = -1 };

static struct takeover_state *saved;
static struct waiting_calls *calls;
static int device, kernel;

struct request {
	struct fuse_in_header header;
	uint64_t arguments[5];
};

static int begin(void **)
{
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0,
				    ends),
			 0);
	device = ends[0];
	kernel = ends[1];
	saved = takeover_state_create();
	calls = waiting_calls_new(saved, device, DEADLINE_MS);
	return 0;
}

static int end(void **)
{
	waiting_calls_free(calls);
	takeover_state_close(saved);
	close(device);
	close(kernel);
	return 0;
}

static struct request request_of(uint32_t opcode, uint64_t unique)
{
	return (struct request){.header = {.len = sizeof(struct request),
					   .opcode = opcode,
					   .unique = unique}};
}

static void add(uint32_t opcode, uint64_t unique, uint64_t now_ms)
{
	struct request r = request_of(opcode, unique);

	waiting_calls_add(calls, bytes_of(&r, sizeof r), now_ms);
}

static void interrupt(uint64_t unique, uint64_t now_ms)
{
	struct request r = request_of(FUSE_INTERRUPT, unique | 1);

	r.arguments[0] = unique;
	waiting_calls_add(calls, bytes_of(&r, sizeof r), now_ms);
}

/* Return the error of the next reply, which must be for this request. Odd
 * numbers only ask whether a request is still awaited. */
static int reply_to(uint64_t unique)
{
	struct fuse_out_header header;

	do {
		if (read(kernel, &header, sizeof header) != sizeof header) {
			return NO_REPLY;
		}
	} while (header.unique % 2 == 1);
	assert_int_equal(header.unique, unique);
	return -header.error;
}

static size_t recorded_count(void)
{
	uint32_t slot = 0;
	size_t count = 0;

	while (takeover_state_next(saved, TAKEOVER_STATE_REQUESTS, &slot) !=
	       nullptr) {
		count++;
	}
	return count;
}

#define FIXTURE_TEST(name) TEST_WITH(name, begin, end)

FIXTURE_TEST(requests_wait_until_the_deadline)
{
	add(FUSE_LOOKUP, 2, 1000);
	add(FUSE_MKDIR, 4, 4000);

	assert_int_equal(waiting_calls_expire(calls, 4999), 5000);
	assert_int_equal(reply_to(2), NO_REPLY);
	assert_int_equal(waiting_calls_expire(calls, 5000), UINT64_MAX);
	assert_int_equal(reply_to(2), ENOMEM);
	assert_int_equal(reply_to(4), ETIMEDOUT);
	assert_int_equal(recorded_count(), 0);
}

FIXTURE_TEST(later_requests_fail_at_once)
{
	static const uint32_t opcodes[] = {FUSE_GETATTR, FUSE_STATFS,
					   FUSE_WRITE,	 FUSE_FLUSH,
					   FUSE_SETLKW,	 4711};

	add(FUSE_LOOKUP, 2, 5000);
	assert_int_equal(reply_to(2), ENOMEM);
	for (size_t i = 0; i < COUNT_OF(opcodes); i++) {
		add(opcodes[i], 4, 5000);
		assert_int_equal(reply_to(4), ETIMEDOUT);
	}
	assert_int_equal(recorded_count(), 0);
}

FIXTURE_TEST(what_waits_is_left_to_the_next_daemon)
{
	add(FUSE_MKDIR, 2, 1000);

	waiting_calls_free(calls);
	calls = nullptr;

	assert_int_equal(reply_to(2), NO_REPLY);
	assert_int_equal(recorded_count(), 1);
}

FIXTURE_TEST(a_release_succeeds_at_once_and_is_kept)
{
	struct buffer kept = {};

	add(FUSE_RELEASE, 2, 1000);
	add(FUSE_RELEASEDIR, 4, 9000);

	assert_int_equal(reply_to(2), 0);
	assert_int_equal(reply_to(4), 0);
	assert_true(takeover_state_kept(saved, 1, &kept));
	buffer_deinit(&kept);
}

FIXTURE_TEST(some_requests_get_no_reply)
{
	add(FUSE_FORGET, 2, 9000);
	add(FUSE_BATCH_FORGET, 4, 9000);
	add(FUSE_NOTIFY_REPLY, 6, 9000);
	interrupt(8, 9000);
	waiting_calls_add(calls, bytes_of("short", 5), 9000);

	assert_int_equal(reply_to(0), NO_REPLY);
	assert_int_equal(recorded_count(), 0);
}

FIXTURE_TEST(a_signal_ends_a_wait_after_a_second)
{
	add(FUSE_FLUSH, 2, 1000);
	add(FUSE_MKDIR, 4, 1000);
	interrupt(2, 1500);
	interrupt(4, 1500);

	assert_int_equal(waiting_calls_expire(calls, 2499), 2500);
	assert_int_equal(waiting_calls_expire(calls, 2500), 5000);
	assert_int_equal(reply_to(4), EINTR);
	assert_int_equal(reply_to(2), NO_REPLY);
}

FIXTURE_TEST(the_last_daemons_requests_fail_too)
{
	struct request left[] = {request_of(FUSE_MKDIR, 2),
				 request_of(FUSE_RELEASE, 4),
				 request_of(FUSE_LOOKUP, 6)};

	waiting_calls_free(calls);
	for (size_t i = 0; i < COUNT_OF(left); i++) {
		(void)pending_begin(saved, bytes_of(&left[i], sizeof left[i]));
	}
	calls = waiting_calls_new(saved, device, DEADLINE_MS);
	interrupt(2, 1000);

	assert_int_equal(waiting_calls_expire(calls, 1000), 2000);
	assert_int_equal(reply_to(4), 0);
	assert_int_equal(waiting_calls_expire(calls, 2000), 5000);
	assert_int_equal(reply_to(2), ETIMEDOUT); /* it may have happened */
	(void)waiting_calls_expire(calls, 5000);
	assert_int_equal(reply_to(6), ENOMEM);
}

FIXTURE_TEST(too_many_requests_cost_no_takeover)
{
	uint64_t unique = 2;

	for (; unique <= 2ULL * TAKEOVER_STATE_REQUESTS_MAX; unique += 2) {
		add(FUSE_GETATTR, unique, 1000);
	}
	add(FUSE_GETATTR, unique, 1000);

	assert_int_equal(reply_to(unique), ETIMEDOUT);
	assert_int_equal(takeover_state_head(saved)->unrecorded, 0);
}

/* --- A hard mount --------------------------------------------------------- */

static void add_hard(uint32_t opcode, uint64_t unique, pid_t caller)
{
	struct request r = request_of(opcode, unique);

	takeover_state_head(saved)->is_hard = true;
	r.header.pid = (uint32_t)caller;
	waiting_calls_add(calls, bytes_of(&r, sizeof r), 1000);
}

FIXTURE_TEST(hard_calls_wait_for_two_minutes)
{
	add_hard(FUSE_MKDIR, 2, getpid());
	interrupt(2, 1000); /* the signal is not fatal */

	(void)waiting_calls_expire(calls, 119900);
	assert_int_equal(reply_to(2), NO_REPLY);
	assert_int_equal(waiting_calls_expire(calls, 120000), UINT64_MAX);
	assert_int_equal(reply_to(2), ETIMEDOUT);
}

FIXTURE_TEST(a_starting_daemon_prolongs_or_ends_the_wait)
{
	add_hard(FUSE_MKDIR, 2, getpid());

	takeover_state_head(saved)->unserved_ms = 100000;
	(void)waiting_calls_expire(calls, 200000);
	assert_int_equal(reply_to(2), NO_REPLY);

	takeover_state_head(saved)->is_hard = false;
	(void)waiting_calls_expire(calls, 200100);
	assert_int_equal(reply_to(2), ETIMEDOUT);
}

FIXTURE_TEST(process_1_and_soft_callers_keep_the_deadline)
{
	add_hard(FUSE_MKDIR, 2, 1);
	prctl(PR_SET_NAME, "raftfsctl");
	add_hard(FUSE_MKDIR, 4, getpid());
	prctl(PR_SET_NAME, "test");

	assert_int_equal(waiting_calls_expire(calls, 5000), UINT64_MAX);
	assert_int_equal(reply_to(2), ETIMEDOUT);
	assert_int_equal(reply_to(4), ETIMEDOUT);
}

/* The daemon's own drop of pages causes write-backs, in the name of raftfs-pages. */
FIXTURE_TEST(a_write_back_waits_whoever_has_caused_it)
{
	struct fuse_write_in in = {.write_flags = FUSE_WRITE_CACHE};
	struct request r = request_of(FUSE_WRITE, 2);

	memcpy(r.arguments, &in, sizeof in);
	r.header.pid = (uint32_t)getpid();
	takeover_state_head(saved)->is_hard = true;
	prctl(PR_SET_NAME, "raftfs-pages");
	waiting_calls_add(calls, bytes_of(&r, sizeof r), 1000);
	prctl(PR_SET_NAME, "test");

	(void)waiting_calls_expire(calls, 60000);
	assert_int_equal(reply_to(2), NO_REPLY);
}

FIXTURE_TEST(any_signal_ends_the_wait_of_a_hidden_caller)
{
	add_hard(FUSE_FLUSH, 2, 0);
	interrupt(2, 9000);

	assert_int_equal(waiting_calls_expire(calls, 9000), 10000);
	assert_int_equal(reply_to(2), NO_REPLY);
	(void)waiting_calls_expire(calls, 10000);
	assert_int_equal(reply_to(2), EINTR);
	assert_int_equal(takeover_state_head(saved)->kept_count, 1);
	assert_false(takeover_state_head(saved)->must_end_session);
}
