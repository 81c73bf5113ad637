/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each breach of an invariant of handles and truncations is found
 * (fs/mount/handle/handle_invariants.h). The test plants one in a sound table, and is
 * check_failed() too. */
#include <setjmp.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "fs/mount/handle/handle_invariants.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

enum { INO = 7, VERSION = 5 };

/* A broken table cannot be freed, so each test has its own. */
static struct mount mounts[32];
static struct mount *m = mounts;
static struct handle *truncating, *plain;
static struct open_inode *inode;
static struct request waiter;

static jmp_buf on_breach;
static const char *expected; /* a part of the condition that is to fail */

void check_failed(const char *condition, const char *file, int line)
{
	if (expected == nullptr || strstr(condition, expected) == nullptr) {
		fail_msg("%s:%d: broken: %s", file, line, condition);
	}
	expected = nullptr;
	longjmp(on_breach, 1);
}

static void THEN_IS_BROKEN(void (*check)(void), const char *condition)
{
	expected = condition;
	if (setjmp(on_breach) == 0) {
		check();
		fail_msg("no check has found a breach of: %s", condition);
	}
}

static void the_table(void)
{
	handle_invariants_check(&m->handles);
}

static void a_change(void)
{
	handle_invariants_check_change(inode, plain, false);
}

static void an_unlock(void)
{
	(void)handles_has_writer(&m->handles, INO);
}

static int set_up(void **)
{
	assert_true(++m < mounts + COUNT_OF(mounts));
	expected = nullptr;
	GIVEN_MOUNT(m);
	truncating = GIVEN_TRUNCATING(m, INO);
	plain = handle_new(&m->handles, INO, false, 1);
	inode = plain->inode;
	inode->pages_version = VERSION;
	the_table();
	return 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, nullptr)

FIXTURE_TEST(a_miscounted_handle_is_found)
{
	inode->opens++;
	THEN_IS_BROKEN(the_table, "opens == inode->opens");
}

FIXTURE_TEST(a_version_of_pages_that_falls_is_found)
{
	inode->pages_version--;
	THEN_IS_BROKEN(the_table, "checked_version");
}

FIXTURE_TEST(a_drop_of_fills_that_are_yet_to_come_is_found)
{
	inode->dropped = 1;
	THEN_IS_BROKEN(the_table, "h->fills");
}

FIXTURE_TEST(a_truncation_outside_its_list_is_found)
{
	truncate_state_open(&plain->trunc);
	THEN_IS_BROKEN(the_table, "count == 0");
}

FIXTURE_TEST(an_illegal_transition_is_found)
{
	truncating->trunc.state = TRUNC_AGAIN;
	THEN_IS_BROKEN(the_table, "next_states");
}

FIXTURE_TEST(a_truncation_that_would_wait_for_ever_is_found)
{
	handles_timer_remove(&m->handles, truncating);
	THEN_IS_BROKEN(the_table, "timer.is_set");
}

FIXTURE_TEST(a_truncation_that_no_write_serves_is_found)
{
	truncate_state_serve(&truncating->trunc);
	truncating->deferred.served_by = plain;
	THEN_IS_BROKEN(the_table, "served_by");
}

FIXTURE_TEST(two_writes_that_carry_at_once_are_found)
{
	truncate_order_open(m, plain);
	assert_true(truncate_state_carry(&plain->trunc));
	assert_true(truncate_state_carry(&truncating->trunc));
	THEN_IS_BROKEN(the_table, "carried <= 1");
}

FIXTURE_TEST(a_request_that_nobody_will_wake_is_found)
{
	STAILQ_INSERT_TAIL(&inode->waiters, &waiter, queue);
	THEN_IS_BROKEN(the_table, "waiters");
}

FIXTURE_TEST(a_change_beside_a_truncation_in_flight_is_found)
{
	truncate_state_send(&truncating->trunc);
	THEN_IS_BROKEN(a_change, "is_busy");
}

FIXTURE_TEST(a_change_before_an_owed_truncation_is_found)
{
	THEN_IS_BROKEN(a_change, "TRUNC_PENDING");
}

FIXTURE_TEST(a_change_that_could_be_erased_later_is_found)
{
	truncating->trunc.state = TRUNC_REFUSED;
	THEN_IS_BROKEN(a_change, "t == own");
}

FIXTURE_TEST(only_sanitized_builds_check_at_each_unlock)
{
	inode->opens++;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	THEN_IS_BROKEN(an_unlock, "opens == inode->opens");
	pthread_mutex_unlock(&m->handles.lock);
#else
	an_unlock();
#endif
}
