/* SPDX-License-Identifier: Apache-2.0 */
/* unit.h - unit tests of cmocka that register themselves.
 *
 *	TEST(an_empty_log_has_no_entry)
 *	{
 *		assert_int_equal(...);
 *	}
 *
 * The tests of a file run in the order in which they are written. */
#ifndef TESTS_LIB_UNIT_H
#define TESTS_LIB_UNIT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define TEST(name) TEST_WITH(name, nullptr, nullptr)

/* The body finds in `*state` what the setup has stored there. */
#define TEST_WITH(name, setup, teardown)                                       \
	TEST_VARIANT(name, , setup, teardown)                                  \
	static void name([[maybe_unused]] void **state)

/* Before TEST_WITH(), this runs the same body once more, with a suffix to its name. */
#define TEST_VARIANT(name, suffix, setup, teardown)                            \
	static void name(void **);                                             \
	[[gnu::constructor]]                                                   \
	static void register_##name##suffix(void)                              \
	{                                                                      \
		unit_register(__LINE__,                                        \
			      (struct CMUnitTest){#name #suffix, name, setup,  \
						  teardown, nullptr});         \
	}

/* Constructors run in no defined order, so the line decides. */
void unit_register(int line, struct CMUnitTest test);

/* Run all tests between a setup and a teardown, which may be nullptr. Returns the number of
 * failures. Only a file that needs these, or more, has a main() of its own. */
int unit_run(CMFixtureFunction setup, CMFixtureFunction teardown);

#endif
