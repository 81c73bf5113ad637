/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: only the end of its run or of its delay frees an armed lock, a cooldown
 * holds whatever the clock does, and fences rise (fs/tree/lock/run.h).
 *
 * Sessions are letters. Each has one handle, and all have the same number for it. */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "fs/tree/lock/run_record.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

constexpr uint64_t SECOND = 1000000000;
constexpr uint64_t YEAR = 365ULL * 86400 * SECOND;
#define OK(call) assert_int_equal(call, 0)

enum { HANDLE = 7, DELAY_MS = 8000 };

static struct tree_fixture fixture;
static uint64_t file, now_ns;
static uint64_t waited_ms;   /* by the leader */
static struct buffer expiry; /* that the leader has proposed last */

static int set_up(void **)
{
	fixture_open(&fixture);
	fixture.level = FS_LEVEL_CONDITIONS;
	file = GIVEN_FILE(&fixture, FS_ROOT, "f");
	now_ns = 50 * YEAR;
	return 0;
}

static int tear_down(void **)
{
	assert_sound(&fixture);
	fixture_close(&fixture);
	buffer_deinit(&expiry);
	return 0;
}

static int apply(unsigned session, struct fs_op op)
{
	op.ino = file;
	fixture.session = session;
	fixture.time_ns = now_ns;
	return fixture_apply(&fixture, &op);
}

static int request(unsigned session, struct fs_op op, struct fs_lock lock)
{
	struct buffer data = {};
	int error;

	lock.last = FS_LOCK_END;
	lock.owner = lock.handle = HANDLE;
	lock.ticket = lock.ticket != 0 ? lock.ticket : fixture.index + 1;
	fs_lock_encode(&lock, &data);
	op.data = buffer_bytes(&data);
	error = apply(session, op);
	buffer_deinit(&data);
	return error;
}

static int set(unsigned session, enum fs_lock_type type, uint32_t flags)
{
	return request(session,
		       (struct fs_op){.kind = FS_OP_LOCK, .flags = flags},
		       (struct fs_lock){.type = type, .flags = FS_LOCK_FLOCK});
}

static int begin(unsigned session, uint32_t delay_ms, uint64_t cooldown_ms)
{
	return apply(session, (struct fs_op){.kind = FS_OP_RUN_BEGIN,
					     .handle = HANDLE,
					     .delay_ms = delay_ms,
					     .cooldown_ms = cooldown_ms,
					     .data = bytes_of_text("job 1")});
}

static int check(unsigned session, uint64_t cooldown_ms, uint32_t flags)
{
	return apply(session, (struct fs_op){.kind = FS_OP_RUN_CHECK,
					     .flags = flags,
					     .handle = HANDLE,
					     .cooldown_ms = cooldown_ms});
}

static void end(unsigned session, unsigned run_session)
{
	OK(apply(session, (struct fs_op){.kind = FS_OP_RUN_END,
					 .handle = HANDLE,
					 .run_session = run_session}));
}

static int confirm(unsigned session)
{
	return -fs_run_confirm(fixture_reader(&fixture), file, session, HANDLE);
}

/* Return the fence. */
static uint64_t GIVEN_RUN(unsigned session)
{
	OK(set(session, FS_EXCLUSIVE, 0));
	OK(begin(session, DELAY_MS, 0));
	return fixture.result.run_fence;
}

static bool has_passed(struct kv_timers *, uint64_t index, uint64_t wait_ms)
{
	assert_in_range(index, 1, fixture.index);
	return waited_ms >= wait_ms;
}

static void on_propose(struct kv_timers *, struct bytes operation)
{
	buffer_append_bytes(&expiry, operation);
}

static void WHEN_THE_LEADER_HAS_WAITED(uint64_t ms)
{
	struct kv_timers timers = {fixture_reader(&fixture), has_passed,
				   on_propose};

	waited_ms = ms;
	buffer_reset(&expiry);
	fixture.machine.timers(fixture.machine.context, &timers);
	if (expiry.size > 0) {
		fixture.session = 'z';
		OK(fixture_apply_bytes(&fixture, buffer_bytes(&expiry)));
	}
}

static void print_lock(void *context, uint64_t, const struct fs_lock *lock,
		       bool is_waiting)
{
	if (fs_lock_is_lost(lock)) {
		buffer_printf(context, "lost ");
	} else {
		buffer_printf(context, "%c%s ", (int)lock->session,
			      is_waiting		  ? "?"
			      : lock->flags & FS_LOCK_RUN ? "!"
							  : "");
	}
}

/* "a! b? ": the lock of a is armed, and b waits. */
static void THEN(const char *expected)
{
	struct buffer text = {};

	OK(fs_locks(fixture_reader(&fixture), print_lock, &text));
	assert_string_equal(buffer_text(&text), expected);
	assert_sound(&fixture);
	buffer_deinit(&text);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

/* --- Delays --------------------------------------------------------------- */

FIXTURE_TEST(the_end_of_a_run_frees_the_lock_at_once)
{
	(void)GIVEN_RUN('a');
	OK(set('b', FS_EXCLUSIVE, FS_WAIT));
	WHEN_THE_LEADER_HAS_WAITED(UINT64_MAX);
	THEN("a! b? ");
	OK(confirm('a'));
	end('a', 0);
	assert_false(fixture.result.holds);
	THEN("b ");
	assert_int_equal(confirm('a'), ECANCELED);
	assert_int_equal(confirm('b'), ENOLCK);
	end('b', 0);
	THEN("");
}

static void THEN_THE_DELAY_KEEPS_B_OUT(void)
{
	assert_int_equal(confirm('a'), ECANCELED);
	assert_int_equal(set('b', FS_SHARED, 0), EAGAIN);
	assert_int_equal(set('a', FS_EXCLUSIVE, 0), EAGAIN);
	OK(set('b', FS_EXCLUSIVE, FS_WAIT));
	now_ns += YEAR;
	WHEN_THE_LEADER_HAS_WAITED(9600);
	THEN("lost b? ");
	WHEN_THE_LEADER_HAS_WAITED(9601);
	THEN("b ");
	end('b', 0);
}

FIXTURE_TEST(every_other_end_keeps_the_lock_for_the_delay)
{
	(void)GIVEN_RUN('a');
	fixture_end_session(&fixture, 'a');
	THEN_THE_DELAY_KEEPS_B_OUT();

	(void)GIVEN_RUN('a');
	OK(set('a', FS_UNLOCKED, 0));
	THEN_THE_DELAY_KEEPS_B_OUT();

	(void)GIVEN_RUN('a');
	OK(request('a', (struct fs_op){.kind = FS_OP_RELEASE},
		   (struct fs_lock){}));
	THEN_THE_DELAY_KEEPS_B_OUT();
}

FIXTURE_TEST(a_conversion_waits_for_its_own_delay)
{
	(void)GIVEN_RUN('a');
	assert_int_equal(set('a', FS_SHARED, 0), EAGAIN);
	THEN("a! ");
	OK(set('a', FS_SHARED, FS_WAIT));
	THEN("lost a? ");
	WHEN_THE_LEADER_HAS_WAITED(9601);
	THEN("a ");
	assert_int_equal(begin('a', DELAY_MS, 0), ENOLCK);
}

FIXTURE_TEST(other_requests_of_the_holder_leave_the_lock_armed)
{
	struct fs_lock first = {
		.type = FS_EXCLUSIVE, .flags = FS_LOCK_FLOCK, .ticket = 999};
	struct fs_op lock = {.kind = FS_OP_LOCK};

	OK(request('a', lock, first));
	OK(begin('a', DELAY_MS, 0));
	OK(request('a', (struct fs_op){.kind = FS_OP_WITHDRAW}, first));
	OK(set('a', FS_EXCLUSIVE, FS_WAIT));
	assert_true(fixture.result.holds);
	OK(request('a', lock, (struct fs_lock){.type = FS_SHARED}));
	OK(request('a', lock, (struct fs_lock){.type = FS_UNLOCKED}));
	OK(set('b', FS_UNLOCKED, 0));
	fixture_end_session(&fixture, 'b');
	THEN("a! ");
}

FIXTURE_TEST(only_its_own_handle_ends_a_run)
{
	(void)GIVEN_RUN('a');
	end('b', 0);
	OK(apply('a',
		 (struct fs_op){.kind = FS_OP_RUN_END, .handle = HANDLE + 1}));
	THEN("a! ");
	fixture_end_session(&fixture, 'a');
	end('b', 'b');
	THEN("lost ");
	end('c', 'a');
	THEN("");
}

FIXTURE_TEST(a_late_expiry_does_not_end_the_next_delay)
{
	(void)GIVEN_RUN('a');
	fixture_end_session(&fixture, 'a');
	WHEN_THE_LEADER_HAS_WAITED(9601);
	(void)GIVEN_RUN('b');
	OK(fixture_apply_bytes(&fixture, buffer_bytes(&expiry)));
	OK(apply('z', (struct fs_op){.kind = FS_OP_RUN_EXPIRE,
				     .delay_ms = DELAY_MS}));
	THEN("b! ");
	fixture_end_session(&fixture, 'b');
	OK(fixture_apply_bytes(&fixture, buffer_bytes(&expiry)));
	THEN("lost ");
}

FIXTURE_TEST(a_second_begin_continues_the_run)
{
	uint64_t fence = GIVEN_RUN('a');
	struct fs_run run;

	OK(begin('a', 2 * DELAY_MS, 60000));
	OK(begin('a', 1, 60000));
	assert_int_equal(fixture.result.run_fence, fence);
	OK(fs_run_get(fixture_reader(&fixture), file, &run));
	assert_int_equal(run.delay_ms, 2 * DELAY_MS);
	assert_string_equal(run.command, "job 1");
	THEN("a! ");
}

FIXTURE_TEST(a_begin_needs_the_lock_a_name_and_level_5)
{
	static const char command[LIMIT_RUN_COMMAND_BYTES + 1];
	struct fs_op op = {.kind = FS_OP_RUN_BEGIN,
			   .handle = HANDLE,
			   .data = bytes_of(command, sizeof command)};

	assert_int_equal(fs_op_level(&op), 5);
	assert_int_equal(begin('a', DELAY_MS, 0), ENOLCK);
	assert_int_equal(
		request('a', (struct fs_op){.kind = FS_OP_LOCK},
			(struct fs_lock){.type = FS_EXCLUSIVE,
					 .flags = FS_LOCK_FLOCK | FS_LOCK_RUN}),
		EINVAL);
	OK(set('a', FS_EXCLUSIVE, 0));
	assert_int_equal(begin('b', DELAY_MS, 0), ENOLCK);
	assert_int_equal(begin('a', LIMIT_RUN_DELAY_MS + 1, 0), EINVAL);
	assert_int_equal(apply('a', op), EINVAL);
	OK(begin('a', LIMIT_RUN_DELAY_MS, 0));
	OK(fixture_unlink(&fixture, FS_ROOT, "f"));
	assert_int_equal(confirm('a'), ESTALE);
	assert_int_equal(begin('a', DELAY_MS, 0), ESTALE);
}

FIXTURE_TEST(nothing_of_a_run_outlives_its_file_and_its_delay)
{
	(void)GIVEN_RUN('a');
	fixture_end_session(&fixture, 'a');
	OK(fixture_unlink(&fixture, FS_ROOT, "f"));
	OK(fixture_purge(&fixture, file));
	THEN("lost ");
	WHEN_THE_LEADER_HAS_WAITED(9601);
	THEN("");
	assert_int_equal(fixture_keys(&fixture, KEY_RUN), 0);
	assert_int_equal(fixture_keys(&fixture, KEY_LAST_RUN), 1); /* fence */
}

/* --- Cooldowns and fences ------------------------------------------------- */

FIXTURE_TEST(a_cooldown_counts_from_the_last_begin)
{
	OK(check('b', 60000, 0));
	(void)GIVEN_RUN('a');
	now_ns += 59 * SECOND;
	end('a', 0);
	OK(check('b', 0, 0));
	assert_int_equal(check('b', 60000, 0), EALREADY);
	OK(set('b', FS_EXCLUSIVE, 0));
	assert_int_equal(begin('b', DELAY_MS, 60000), EALREADY);
	THEN("b ");
	now_ns += SECOND;
	OK(begin('b', DELAY_MS, 60000));
}

static void GIVEN_RUN_OF_A_READER(void)
{
	OK(set('r', FS_EXCLUSIVE, 0));
	OK(apply('r', (struct fs_op){.kind = FS_OP_RUN_BEGIN,
				     .flags = FS_BY_READER,
				     .handle = HANDLE}));
	end('r', 0);
}

FIXTURE_TEST(a_reader_holds_back_only_readers)
{
	fixture.level = FS_LEVEL_HARD_MOUNTS;
	GIVEN_RUN_OF_A_READER();
	OK(check('b', INT64_MAX, 0));
	assert_int_equal(check('b', 60000, FS_BY_READER), EALREADY);

	now_ns += 100 * SECOND;
	(void)GIVEN_RUN('a');
	end('a', 0);
	now_ns += 59 * SECOND;
	assert_int_equal(check('b', 60000, FS_BY_READER), EALREADY);

	/* It neither ends nor prolongs the cooldown of a writer. */
	GIVEN_RUN_OF_A_READER();
	assert_int_equal(check('b', 60000, 0), EALREADY);
	now_ns += SECOND;
	OK(check('b', 60000, 0));
}

FIXTURE_TEST(a_wrong_clock_does_not_prevent_runs_for_years)
{
	(void)GIVEN_RUN('a');
	now_ns -= 59 * SECOND;
	assert_int_equal(check('b', 60000, 0), EALREADY);
	now_ns -= SECOND;
	OK(check('b', 60000, 0));
}

FIXTURE_TEST(the_wall_clock_can_only_shorten_a_cooldown)
{
	fixture.level = FS_LEVEL_WAIVERS;
	fixture.clock_ns = AGE_CLOCK_START_NS + YEAR;
	(void)GIVEN_RUN('a');
	fixture.clock_ns += 59 * SECOND;
	now_ns += 60 * SECOND; /* all nodes were off for a second */
	OK(check('b', 60000, 0));
	now_ns -= 10 * YEAR;
	assert_int_equal(check('b', 60000, 0), EALREADY);
	fixture.clock_ns += SECOND;
	OK(check('b', 60000, 0));
}

FIXTURE_TEST(only_a_fresh_grant_to_another_counts_as_a_run)
{
	OK(set('a', FS_EXCLUSIVE, 0));
	OK(check('b', 60000, 0));
	OK(check('a', 60000, FS_OR_GRANT));
	assert_int_equal(check('b', 60000, FS_OR_GRANT), EALREADY);
	now_ns += 5 * SECOND;
	OK(check('b', 60000, FS_OR_GRANT));
}

FIXTURE_TEST(fences_rise_whatever_the_clock_does)
{
	const uint64_t times_ns[] = {50 * YEAR, 50 * YEAR, YEAR,
				     INT64_MAX, INT64_MAX, 51 * YEAR};
	uint64_t last = 0;

	for (size_t i = 0; i < COUNT_OF(times_ns); i++) {
		uint64_t fence;

		OK(fixture_unlink(&fixture, FS_ROOT, "f"));
		file = GIVEN_FILE(&fixture, FS_ROOT, "f");
		now_ns = times_ns[i];
		fence = GIVEN_RUN('a');
		assert_in_range(fence, last + 1, 1ULL << 53);
		last = fence;
	}
}

FIXTURE_TEST(fences_rise_in_a_tree_from_an_older_backup)
{
	uint64_t last;

	(void)GIVEN_RUN('a');
	end('a', 0);
	last = GIVEN_RUN('a');
	fixture_close(&fixture);
	(void)set_up(state);
	now_ns += SECOND;
	assert_true(GIVEN_RUN('a') > last);
}

/* --- fs_check() ----------------------------------------------------------- */

static void THEN_THE_CHECK_FINDS(struct kv_batch *b, const char *expected)
{
	struct buffer problem = {};

	assert_int_equal(fs_check(&b->reader, &problem), -EUCLEAN);
	fixture.store->ops->abort(fixture.store, b);
	assert_string_equal(buffer_text(&problem), expected);
	buffer_deinit(&problem);
}

static struct kv_batch *damage(void)
{
	fixture_commit(&fixture);
	return fixture.store->ops->begin(fixture.store, nullptr, nullptr);
}

FIXTURE_TEST(the_check_names_the_file_of_a_wrong_record)
{
	struct fs_run run = {.session = 'a', .fence = GIVEN_RUN('a')};
	struct kv_batch *b = damage();

	run_remove(b, file);
	THEN_THE_CHECK_FINDS(b, "RU1: a lock lacks its run: /f");
	run_put_begin(b = damage(), file, (struct run_begin){}, 1);
	THEN_THE_CHECK_FINDS(
		b, "RU3: the fence of a run is above the last one: /f");
	run_put_begin(b = damage(), 99, (struct run_begin){}, run.fence);
	THEN_THE_CHECK_FINDS(b, "RU4: the last run of a file that is gone: "
				"inode 99, which has no name");
	run.lost_index = 1;
	run_put(b = damage(), file, &run);
	THEN_THE_CHECK_FINDS(b, "RU1: a run disagrees with its lock: /f");
}
