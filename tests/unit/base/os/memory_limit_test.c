/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the lowest limit of memory that applies to the process is found. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/directory.h"
#include "base/os/memory_limit.h"
#include "tests/lib/unit.h"

static char root[64];
static const char *groups;

static int setup(void **)
{
	(void)snprintf(root, sizeof root, "/tmp/memory_limit_test.XXXXXX");
	return mkdtemp(root) != nullptr ? 0 : -1;
}

static int teardown(void **)
{
	return directory_remove(root);
}

static void GIVEN_FILE(const char *name, const char *text)
{
	char path[256];
	FILE *file;

	(void)snprintf(path, sizeof path, "%s%s", root, name);
	for (char *at = path + 1; (at = strchr(at, '/')) != nullptr;
	     *at++ = '/') {
		*at = '\0';
		(void)mkdir(path, 0700);
	}
	file = fopen(path, "w");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(without_a_limit_the_machine_counts)
{
	uint64_t machine = memory_limit_of_groups("", root);

	assert_in_range(machine, 1ULL << 26, 1ULL << 50);
	groups = "\nnonsense\n4:memory:/\n0::/\n";
	GIVEN_FILE("/memory.max", "max\n");
	GIVEN_FILE("/memory/memory.limit_in_bytes", "9223372036854771712\n");
	assert_int_equal(memory_limit_of_groups(groups, root), machine);
}

FIXTURE_TEST(the_lowest_limit_of_all_ancestors_counts)
{
	groups = "0::/a.slice/b.service\n";
	GIVEN_FILE("/other/memory.max", "1000\n");
	GIVEN_FILE("/a.slice/b.service/memory.max", "4000\n");
	assert_int_equal(memory_limit_of_groups(groups, root), 4000);
	GIVEN_FILE("/a.slice/memory.high", "3000\n");
	assert_int_equal(memory_limit_of_groups(groups, root), 3000);
}

/* The container sees its own group as the root, under the host's name. */
FIXTURE_TEST(a_container_with_version_1_finds_its_limit)
{
	groups = "5:cpu:/x\n4:memory:/docker/1f\n";
	GIVEN_FILE("/memory/memory.limit_in_bytes", "5000\n");
	assert_int_equal(memory_limit_of_groups(groups, root), 5000);
}
