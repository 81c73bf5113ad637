/* SPDX-License-Identifier: Apache-2.0 */
/* A new thread has the name that it is given, or that of its creator. */
#include <stddef.h>
#include <stdint.h>

#include "base/thread.h"
#include "tests/lib/unit.h"

enum { NAME_BYTES = 16 };

static void *get_own_name(void *name)
{
	(void)pthread_getname_np(pthread_self(), name, NAME_BYTES);
	return nullptr;
}

static void assert_named(const char *given, const char *expected)
{
	pthread_t thread;
	char name[NAME_BYTES] = "";

	thread_start(&thread, given, get_own_name, name);
	pthread_join(thread, nullptr);
	assert_string_equal(name, expected);
}

TEST(a_thread_without_a_name_inherits_one)
{
	assert_int_equal(pthread_setname_np(pthread_self(), "raftfs-0.3"), 0);
	assert_named(nullptr, "raftfs-0.3");
}

/* In some rounds, the new thread runs before its creator goes on. */
TEST(a_thread_has_its_name_from_the_beginning)
{
	for (int i = 0; i < 500; i++) {
		assert_named("raftfs-volumes", "raftfs-volumes");
	}
}
