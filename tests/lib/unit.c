/* SPDX-License-Identifier: Apache-2.0 */
/* unit.c - the list of the registered tests, and the usual main(). */
#include "tests/lib/unit.h"

#include <errno.h>

#include "base/check.h"

enum { TESTS_MAX = 256 };

static struct CMUnitTest tests[TESTS_MAX];
static int lines[TESTS_MAX];
static size_t count;

void unit_register(int line, struct CMUnitTest test)
{
	size_t i = count++;

	CHECK(count <= TESTS_MAX);
	for (; i > 0 && lines[i - 1] > line; i--) {
		tests[i] = tests[i - 1];
		lines[i] = lines[i - 1];
	}
	tests[i] = test;
	lines[i] = line;
}

int unit_run(CMFixtureFunction setup, CMFixtureFunction teardown)
{
	CHECK(count > 0);
	/* The macro cmocka_run_group_tests() would take the size of the array as the count. */
	return _cmocka_run_group_tests(program_invocation_short_name, tests,
				       count, setup, teardown);
}

[[gnu::weak]] int main(void)
{
	return unit_run(nullptr, nullptr) != 0;
}
