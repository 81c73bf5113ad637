/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a path leads where the kernel would take it once its directories
 * exist, and one outside raftfs is refused before anything is made. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "fs/cli/scripts/mount_path.h"
#include "tests/lib/unit.h"

static char home[] = "/tmp/test_mount_path.XXXXXX";
static struct mount_path p;

static int setup(void **)
{
	if (mkdtemp(home) == nullptr || chdir(home) != 0) {
		return -1;
	}
	return mkdir("status", 0755) || mkfifo("fifo", 0644) ||
	       symlink("../nodes/n1", "status/local") ||
	       symlink("status/local/port", "port") ||
	       symlink("loop", "loop") || symlink("/proc", "status/proc") ||
	       symlink("a/", "slash");
}

static int teardown(void **)
{
	return directory_remove(home);
}

/* Return where the path leads, from the working directory on. */
static const char *found(const char *typed)
{
	assert_int_equal(mount_path_find(&p, typed), MOUNT_PATH_FOREIGN);
	assert_int_equal(p.file[0], '.');
	return p.file + 1;
}

TEST(missing_directories_are_kept_and_not_made)
{
	assert_string_equal(found("./a//b/../c/job"), "/a/c/job");
	assert_string_equal(p.directory, "./a/c");
	assert_string_equal(p.name, "job");
	assert_int_equal(access("a", F_OK), -1);
}

TEST(links_are_followed_although_their_target_is_missing)
{
	assert_string_equal(found("port"), "/nodes/n1/port");
	assert_string_equal(found("status/local/../n2"), "/nodes/n2");
	assert_int_equal(mount_path_find(&p, "status/proc/x"),
			 MOUNT_PATH_FOREIGN);
	assert_string_equal(p.file, "/proc/x");
}

TEST(a_relative_path_follows_the_working_directory)
{
	assert_int_equal(mkdir("old", 0755) || mkdir("old/inner", 0755) ||
				 chdir("old/inner"),
			 0);
	assert_string_equal(found("../../status/../locks/job"),
			    "/../../locks/job");
	assert_string_equal(found("locks/job"), "/locks/job");
	assert_int_equal(rename("../../old", "../../new"), 0);
	assert_int_equal(mount_path_make_directories(&p), 0);
	assert_int_equal(chdir(home), 0);
	assert_int_equal(access("new/inner/locks", F_OK), 0);
	assert_int_equal(access("old", F_OK), -1);
}

TEST(a_fifo_does_not_block)
{
	assert_string_equal(found("fifo"), "/fifo");
}

TEST(a_path_that_cannot_name_a_file_gets_its_errno)
{
	char name[300] = "a/";

	memset(name + 2, 'x', 256);
	assert_int_equal(mount_path_find(&p, name), ENAMETOOLONG);
	assert_int_equal(mount_path_find(&p, ""), ENOENT);
	assert_int_equal(mount_path_find(&p, "loop"), ELOOP);
	assert_int_equal(mount_path_find(&p, "a/../loop"), ELOOP);
	assert_int_equal(mount_path_find(&p, "fifo/x"), ENOTDIR);
	assert_int_equal(mount_path_find(&p, "a/"), EISDIR);
	assert_int_equal(mount_path_find(&p, "a/."), EISDIR);
	assert_int_equal(mount_path_find(&p, "a/b/.."), EISDIR);
	assert_int_equal(mount_path_find(&p, "slash"), EISDIR);
}

TEST(the_directories_behind_a_link_are_made)
{
	assert_string_equal(found("port"), "/nodes/n1/port");
	assert_int_equal(mount_path_make_directories(&p), 0);
	assert_int_equal(access("status/local/.", F_OK), 0);
	assert_int_equal(access("port", F_OK), -1);
}

TEST(nothing_is_made_once_the_mount_is_gone)
{
	assert_string_equal(found("services/web/n1"), "/services/web/n1");
	p.device++; /* the path led to another filesystem then */
	assert_int_equal(mount_path_make_directories(&p), MOUNT_PATH_FOREIGN);
	assert_int_equal(access("services", F_OK), -1);
}

int main(void)
{
	return unit_run(setup, teardown);
}
