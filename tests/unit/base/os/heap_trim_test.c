/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the heap is trimmed once after work, and only rarely while the process is busy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/os/heap_trim.h"

static void work_is_followed_by_one_trim(void **state)
{
	struct heap_trim t = {0};

	(void)state;
	assert_false(heap_trim_watch(&t, 5000, 20));
	assert_false(heap_trim_watch(&t, 10000, 270)); /* busy */
	assert_false(heap_trim_watch(&t, 15000, 520)); /* still busy */
	assert_false(heap_trim_watch(&t, 19999, 520)); /* only a pause */
	assert_true(heap_trim_watch(&t, 20000, 769));
	assert_false(heap_trim_watch(&t, 25000, 790));
	assert_false(heap_trim_watch(&t, 3600000, 20000));
}

static void a_request_waits_for_an_idle_period(void **state)
{
	struct heap_trim t = {0};

	(void)state;
	heap_trim_request(&t);
	assert_true(heap_trim_watch(&t, 5000, 20));
	heap_trim_request(&t);
	assert_false(heap_trim_watch(&t, 10000, 3000));
	assert_true(heap_trim_watch(&t, 15000, 3020));
	assert_false(heap_trim_watch(&t, 20000, 3040));
}

static void endless_work_is_trimmed_twice_a_minute(void **state)
{
	struct heap_trim t = {0};

	(void)state;
	for (uint64_t ms = 5000; ms <= 60000; ms += 5000) {
		assert_int_equal(heap_trim_watch(&t, ms, ms), ms % 30000 == 0);
	}
	assert_true(
		heap_trim_watch(&t, 65000, 60000)); /* it has ended after all */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(work_is_followed_by_one_trim),
		cmocka_unit_test(a_request_waits_for_an_idle_period),
		cmocka_unit_test(endless_work_is_trimmed_twice_a_minute),
	};

	return cmocka_run_group_tests_name("base/os/heap_trim", tests, NULL,
					   NULL);
}
