/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the poller reports each event once, and loses none. */
#include <stddef.h>
#include <stdint.h>

#include <unistd.h>

#include "raft/node/poller.h"
#include "tests/lib/unit.h"

static uv_loop_t loop;
static uv_poll_t input;
static struct poller *poller;
static int ends[2];

static void on_input(uv_poll_t *, int, int)
{
}

static int set_up(void **)
{
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(uv_loop_init(&loop), 0);
	assert_int_equal(uv_poll_init(&loop, &input, ends[0]), 0);
	assert_int_equal(uv_poll_start(&input, UV_READABLE, on_input), 0);
	poller = poller_open(&loop);
	return 0;
}

static int tear_down(void **)
{
	poller_close(poller);
	uv_close((uv_handle_t *)&input, nullptr);
	assert_int_equal(uv_run(&loop, UV_RUN_NOWAIT), 0);
	(void)close(ends[0]);
	(void)close(ends[1]);
	return uv_loop_close(&loop);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

/* The event loop relies on this. Otherwise a write that had to wait would go on
 * only with the next event. */
FIXTURE_TEST(libuv_wants_an_iteration_for_a_new_descriptor)
{
	assert_int_equal(uv_backend_timeout(&loop), 0);
	(void)uv_run(&loop, UV_RUN_NOWAIT);
	assert_int_equal(uv_backend_timeout(&loop), -1);
}

FIXTURE_TEST(wakes_and_alarms_are_reported_once)
{
	for (int i = 0; i < 3; i++) {
		poller_wake(poller);
		assert_int_equal(poller_wait(poller), POLLER_WOKEN);
		poller_alarm(poller, 1);
		assert_int_equal(poller_wait(poller), POLLER_ALARM);
	}
}

FIXTURE_TEST(unread_input_is_reported_again_once_it_is_watched)
{
	(void)uv_run(&loop, UV_RUN_NOWAIT);
	assert_int_equal(write(ends[1], "x", 1), 1);
	assert_int_equal(poller_wait(poller), POLLER_INPUT);
	poller_wake(poller);
	assert_int_equal(poller_wait(poller), POLLER_WOKEN);
	poller_watch(poller);
	assert_int_equal(poller_wait(poller), POLLER_INPUT);
}
