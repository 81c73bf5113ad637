/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the filesystem that contains a path is found, however the path is
 * spelled. */
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "tests/lib/unit.h"

static char home[] = "/tmp/test_base_mounts.XXXXXX";

static const char *at(const char *name)
{
	static char path[128];

	(void)snprintf(path, sizeof path, "%s/%s", home, name);
	return path;
}

static int setup(void **)
{
	return mkdtemp(home) != nullptr ? 0 : -1;
}

static int teardown(void **)
{
	return directory_remove(home);
}

/* /proc is a mount on every machine. */
TEST(a_path_into_a_mount_is_found)
{
	assert_true(path_walk_enters("/proc", "proc"));
	assert_true(path_walk_enters("/proc/", "proc"));
	assert_true(path_walk_enters("//tmp/..//proc/no/such/name", "proc"));
	assert_false(path_walk_enters("/proc/self", "fuse.raftfs"));
	assert_false(path_walk_enters(home, "proc"));
	assert_false(path_walk_enters("/no/such/directory", "proc"));
}

TEST(symbolic_links_are_followed)
{
	assert_int_equal(symlink("/proc", at("absolute")), 0);
	assert_int_equal(symlink("../../proc/sys", at("relative")), 0);
	assert_int_equal(symlink("absolute", at("twice")), 0);
	assert_int_equal(symlink("loop", at("loop")), 0);

	assert_true(path_walk_enters(at("absolute/x"), "proc"));
	assert_true(path_walk_enters(at("relative"), "proc"));
	assert_true(path_walk_enters(at("twice/x"), "proc"));
	assert_false(path_walk_enters(at("loop/x"), "proc"));
}

TEST(a_path_that_only_passes_a_mount_is_not_inside_it)
{
	assert_false(path_walk_enters("/proc/../tmp/x", "proc"));
	assert_true(path_walk_enters("/proc/../proc/x", "proc"));
}

TEST(the_table_lists_proc_with_its_type)
{
	struct mount_table table;
	struct mount_table_line line;
	bool found = false;

	assert_int_equal(mount_table_open(&table, PROC_SELF), 0);
	while (mount_table_next(&table, &line)) {
		found = found ||
			(strcmp(line.place, "/proc") == 0 &&
			 strcmp(line.type, "proc") == 0 && !line.mount.is_own);
	}
	mount_table_close(&table);
	assert_true(found);
}

TEST(the_table_of_a_missing_process_is_empty)
{
	struct mount_table table;
	struct mount_table_line line;

	assert_int_equal(mount_table_open(&table, INT32_MAX), ENOENT);
	assert_false(mount_table_next(&table, &line));
	mount_table_close(&table);
}

int main(void)
{
	return unit_run(setup, teardown);
}
