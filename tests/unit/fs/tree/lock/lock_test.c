/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: locks exclude each other as POSIX says, waiting requests are granted
 * fairly, only true cycles are deadlocks, and locks end with their session.
 *
 * Owners are letters, and each has a session and a handle of its own. */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>

#include "fs/tree/lock/lock.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

constexpr uint64_t SECOND = 1000000000;
#define READ FS_SHARED
#define WRITE FS_EXCLUSIVE

static struct tree_fixture fixture;
/* Of the next request. */
static uint64_t file, now_ns;
static uint32_t flags;
static struct fs_lock last_request;

static int set_up(void **)
{
	fixture_open(&fixture);
	fixture.level = FS_LEVEL_POSIX;
	file = GIVEN_FILE(&fixture, FS_ROOT, "f");
	now_ns = 1000 * SECOND;
	flags = FS_LOCK_PROCESS;
	return 0;
}

static int tear_down(void **)
{
	assert_sound(&fixture);
	fixture_close(&fixture);
	return 0;
}

static int apply(enum fs_op_kind kind, uint32_t op_flags, struct fs_lock lock)
{
	struct fs_op op = {.kind = kind, .flags = op_flags, .ino = file};
	struct buffer data = {};
	int error;

	fs_lock_encode(&lock, &data);
	op.data = buffer_bytes(&data);
	fixture.session = lock.session;
	fixture.time_ns = now_ns;
	error = fixture_apply(&fixture, &op);
	buffer_deinit(&data);
	return error;
}

static struct fs_lock request(unsigned owner, enum fs_lock_type type,
			      uint64_t first, uint64_t last)
{
	last_request = (struct fs_lock){.type = type,
					.flags = flags,
					.first = first,
					.last = last,
					.session = owner,
					.owner = 1,
					.handle = 1,
					.ticket = fixture.index};
	return last_request;
}

#define TRY(...) apply(FS_OP_LOCK, 0, request(__VA_ARGS__))
#define WAIT(...) apply(FS_OP_LOCK, FS_WAIT, request(__VA_ARGS__))
#define OK(call) assert_int_equal(call, 0)

static void print_lock(void *context, uint64_t ino, const struct fs_lock *lock,
		       bool is_waiting)
{
	if (ino == file) {
		buffer_printf(context, "%c%c%c%lu-%lu ", (int)lock->session,
			      is_waiting ? '?' : ':',
			      lock->type == READ ? 'r' : 'w', lock->first,
			      lock->last);
	}
}

/* "a:w0-9 b?r5-5 ": a holds bytes 0 to 9 for writing, b waits to read byte
 * 5. */
static void THEN(const char *expected)
{
	struct buffer text = {};

	OK(fs_locks(fixture_reader(&fixture), print_lock, &text));
	assert_string_equal(buffer_text(&text), expected);
	buffer_deinit(&text);
}

static void on_propose(const struct kv_gc *, struct bytes operation)
{
	fixture.time_ns = now_ns;
	OK(fixture_apply_bytes(&fixture, operation));
}

static void WHEN_SECONDS_PASS(uint64_t seconds)
{
	struct kv_gc gc = {.reader = fixture_reader(&fixture),
			   .propose = on_propose};

	now_ns += seconds * SECOND;
	fixture.clock_ns += fixture.clock_ns != 0 ? seconds * SECOND : 0;
	gc.now_ns = fixture.clock_ns != 0 ? fixture.clock_ns : now_ns;
	fixture_raise_for_gc(&fixture);
	fixture.machine.gc(fixture.machine.context, &gc);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(ranges_of_one_owner_are_joined_and_split)
{
	OK(TRY('a', WRITE, 0, 4));
	OK(TRY('a', WRITE, 5, 9));
	THEN("a:w0-9 ");
	OK(TRY('a', READ, 3, 4));
	THEN("a:w0-2 a:w5-9 a:r3-4 ");
	OK(TRY('a', FS_UNLOCKED, 0, FS_LOCK_END));
	assert_false(fixture.result.holds);
	assert_int_equal(
		fixture_keys(&fixture, 'l') + fixture_keys(&fixture, 'k'), 0);
}

FIXTURE_TEST(flock_and_record_locks_ignore_each_other)
{
	OK(TRY('a', WRITE, 0, 9));
	flags = FS_LOCK_FLOCK;
	OK(TRY('b', WRITE, 0, 9));
	assert_int_equal(TRY('a', READ, 0, 9), EAGAIN);
}

FIXTURE_TEST(waiting_requests_are_granted_in_order)
{
	OK(TRY('a', WRITE, 0, 9));
	OK(WAIT('b', READ, 0, 9));
	assert_true(fixture.result.waits);
	OK(WAIT('c', WRITE, 0, 9));
	OK(WAIT('d', READ, 0, 9));
	OK(TRY('a', FS_UNLOCKED, 0, 9));
	THEN("b:r0-9 c?w0-9 d?r0-9 ");
	OK(apply(FS_OP_RELEASE, 0, request('b', FS_UNLOCKED, 0, 0)));
	THEN("c:w0-9 d?r0-9 ");
}

FIXTURE_TEST(a_reader_yields_for_as_long_as_the_writer_had_waited)
{
	OK(TRY('a', READ, 0, 9));
	OK(WAIT('b', WRITE, 0, 9));
	WHEN_SECONDS_PASS(5);
	OK(WAIT('c', READ, 0, 9));
	WHEN_SECONDS_PASS(4);
	THEN("a:r0-9 b?w0-9 c?r0-9 ");
	WHEN_SECONDS_PASS(1);
	THEN("a:r0-9 c:r0-9 b?w0-9 ");
}

FIXTURE_TEST(a_step_of_the_wall_clock_does_not_count_as_waiting)
{
	fixture.level = FS_LEVEL_WAIVERS;
	OK(TRY('a', READ, 0, 9));
	OK(WAIT('b', WRITE, 0, 9));
	fixture.clock_ns = AGE_CLOCK_START_NS;
	WHEN_SECONDS_PASS(5);
	now_ns += 86400 * SECOND;
	OK(WAIT('c', READ, 0, 9));
	WHEN_SECONDS_PASS(4);
	THEN("a:r0-9 b?w0-9 c?r0-9 ");
	WHEN_SECONDS_PASS(1);
	THEN("a:r0-9 c:r0-9 b?w0-9 ");
}

FIXTURE_TEST(a_holder_does_not_yield_to_a_request_that_waits_for_it)
{
	OK(TRY('a', READ, 0, 9));
	OK(WAIT('b', WRITE, 0, 9));
	OK(WAIT('a', WRITE, 0, 9));
	THEN("a:w0-9 b?w0-9 ");
}

FIXTURE_TEST(a_granted_downgrade_lets_an_older_reader_in)
{
	OK(TRY('a', WRITE, 0, 4));
	OK(TRY('b', WRITE, 5, 9));
	OK(WAIT('c', READ, 0, 0));
	OK(WAIT('a', READ, 0, 9));
	OK(TRY('b', FS_UNLOCKED, 5, 9));
	THEN("a:r0-9 c:r0-0 ");
}

FIXTURE_TEST(two_flock_upgrades_do_not_wait_for_each_other)
{
	flags = FS_LOCK_FLOCK;
	OK(TRY('a', READ, 0, 9));
	OK(TRY('b', READ, 0, 9));
	OK(WAIT('a', WRITE, 0, 9));
	OK(WAIT('b', WRITE, 0, 9));
	THEN("b:w0-9 a?w0-9 ");
}

FIXTURE_TEST(a_withdrawn_grant_leaves_the_owner_what_it_had)
{
	OK(TRY('a', READ, 2, 3));
	OK(TRY('a', WRITE, 0, 9));
	OK(apply(FS_OP_LOCK, 0, last_request)); /* it was proposed twice */
	OK(apply(FS_OP_WITHDRAW, 0, last_request));
	THEN("a:r2-3 ");
}

FIXTURE_TEST(only_a_cycle_of_processes_is_a_deadlock)
{
	for (unsigned i = 0; i < 20; i++) {
		file = 100 + i;
		OK(TRY('z', READ, 0, 0)); /* z waits for nothing */
		OK(TRY('a' + i, READ, 0, 0));
		if (i > 0) {
			OK(WAIT('a' + i - 1, WRITE, 0, 0));
		}
	}
	file = 100;
	OK(WAIT('y', WRITE, 0, 0));
	assert_int_equal(WAIT('a' + 19, WRITE, 0, 0), EDEADLK);
	flags = 0; /* an OFD lock */
	OK(WAIT('a' + 19, WRITE, 0, 0));
}

FIXTURE_TEST(the_end_of_a_session_frees_its_locks_and_fences_its_writes)
{
	struct fs_op late = {.kind = FS_OP_WRITE,
			     .ino = file,
			     .data = bytes_of_text("a"),
			     .flags = FS_APPEND,
			     .fence = 'a'};

	OK(TRY('a', WRITE, 0, 9));
	OK(fixture_apply(&fixture, &late));
	OK(WAIT('b', WRITE, 0, 9));
	OK(WAIT('c', WRITE, 0, 9));
	fixture_end_session(&fixture, 'b');
	fixture_end_session(&fixture, 'a');
	THEN("c:w0-9 ");
	fixture.session = 'A';
	assert_int_equal(fixture_apply(&fixture, &late), EIO);
	assert_content(&fixture, file, "a");
}

FIXTURE_TEST(a_lock_for_one_node_is_exclusive_to_the_others)
{
	struct fs_lock found;

	flags = FS_LOCK_ONE_NODE;
	OK(TRY('a', READ, 0, 0));
	(void)request('a', READ, 0, 0);
	last_request.owner = 2;
	OK(apply(FS_OP_LOCK, 0, last_request));
	assert_int_equal(TRY('b', READ, 0, 0), EAGAIN);
	OK(fs_lock_test(fixture_reader(&fixture), file, &last_request, &found));
	assert_int_equal(found.type, WRITE);
}

FIXTURE_TEST(the_locks_of_a_file_are_limited_but_can_be_freed)
{
	OK(TRY('a', WRITE, 0, FS_LOCK_END));
	for (uint64_t i = 1; i < LIMIT_FILE_LOCKS; i++) {
		OK(TRY('a', FS_UNLOCKED, 2 * i, 2 * i));
	}
	assert_int_equal(TRY('b', WRITE, 2, 2), ENOLCK);
	assert_int_equal(WAIT('b', WRITE, 0, 0), ENOLCK);
	OK(TRY('a', FS_UNLOCKED, 0, FS_LOCK_END));
}

FIXTURE_TEST(a_bad_request_and_one_at_level_1_change_nothing)
{
	assert_int_equal(TRY('a', WRITE, 9, 0), EINVAL);
	assert_int_equal(TRY('a', WRITE, 0, UINT64_MAX), EINVAL);
	fixture.level = 1;
	assert_int_equal(TRY('a', WRITE, 0, 9), EINVAL);
}

/* --- Against a model with one lock type for each owner and byte ----------- */

enum { OWNERS = 3, BYTES = 12 };

struct model {
	enum fs_lock_type at[OWNERS][BYTES];
};

static void paint(void *context, uint64_t, const struct fs_lock *lock,
		  bool is_waiting)
{
	struct model *m = context;

	assert_false(is_waiting);
	for (uint64_t i = lock->first; i <= lock->last; i++) {
		m->at[lock->session - 'a'][i] = lock->type;
	}
}

static bool model_refuses(const struct model *m, const struct fs_lock *lock)
{
	for (unsigned owner = 0; owner < OWNERS; owner++) {
		for (uint64_t i = lock->first; i <= lock->last; i++) {
			if ('a' + owner != lock->session &&
			    m->at[owner][i] + lock->type >= READ + WRITE) {
				return true;
			}
		}
	}
	return false;
}

static unsigned below(unsigned *seed, unsigned end)
{
	return (unsigned)rand_r(seed) % end;
}

FIXTURE_TEST(random_requests_agree_with_the_model)
{
	struct model model = {};
	unsigned seed = 1;

	for (int i = 0; i < 5000; i++) {
		unsigned first = below(&seed, BYTES);
		unsigned last = first + below(&seed, BYTES - first);
		unsigned owner = 'a' + below(&seed, OWNERS);
		int error = TRY(owner, below(&seed, 3), first, last);
		struct model stored = {};

		assert_int_equal(error, model_refuses(&model, &last_request)
						? EAGAIN
						: 0);
		if (error == 0) {
			paint(&model, file, &last_request, false);
		}
		OK(fs_locks(fixture_reader(&fixture), paint, &stored));
		assert_memory_equal(&stored, &model, sizeof model);
	}
}

/* Three threads of a wait. */
FIXTURE_TEST(a_cycle_through_any_request_of_an_owner_is_a_deadlock)
{
	OK(TRY('a', WRITE, 0, 0));
	for (unsigned i = 1; i <= 3; i++) {
		OK(TRY('a' + i, WRITE, i, i));
		OK(WAIT('a', WRITE, i, i));
	}
	for (unsigned i = 1; i <= 3; i++) {
		assert_int_equal(WAIT('a' + i, WRITE, 0, 0), EDEADLK);
	}
	OK(WAIT('e', WRITE, 0, 0));
}
