/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a copy may have any depth. Whatever the tree contains, nothing is written
 * outside the copy, and a copy that fails leaves nothing behind. What the system refuses
 * is named, and the rest is copied. */
/* slow */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/directory.h"
#include "fs/daemon/offline/extract.h"
#include "fs/tree/records/dentry.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { DEPTH = 1500 }; /* above the usual limit of open files */

static struct tree_fixture tree;
static struct scratch home; /* the working directory */
static struct buffer problem;
static struct buffer omitted;
static bool is_like_nfs;
static bool is_like_fat;

/* These replace the functions of libc. */
int mkdirat(int dir, const char *name, mode_t mode)
{
	errno = EINVAL;
	return is_like_fat && strchr(name, ':') != nullptr
		       ? -1
		       : (int)syscall(SYS_mkdirat, dir, name, mode);
}

int linkat(int from_dir, const char *from, int to_dir, const char *to,
	   int flags)
{
	errno = EPERM;
	return is_like_fat ? -1
			   : (int)syscall(SYS_linkat, from_dir, from, to_dir,
					  to, flags);
}

int symlinkat(const char *target, int dir, const char *name)
{
	errno = EPERM;
	return is_like_fat ? -1
			   : (int)syscall(SYS_symlinkat, target, dir, name);
}

int renameat2(int from_dir, const char *from, int to_dir, const char *to,
	      unsigned flags)
{
	if (is_like_nfs) {
		errno = EINVAL;
		return -1;
	}
	return (int)syscall(SYS_renameat2, from_dir, from, to_dir, to, flags);
}

static int setup(void **)
{
	is_like_nfs = is_like_fat = false;
	fixture_open(&tree);
	return scratch_open(&home, "/tmp", "extract_test.", &problem) == 0
		       ? fchdir(home.fd)
		       : -1;
}

static int teardown(void **)
{
	scratch_close(&home);
	fixture_close(&tree);
	buffer_deinit(&problem);
	assert_string_equal(buffer_text(&omitted), "");
	buffer_deinit(&omitted);
	return 0;
}

static void on_progress(void *, uint64_t)
{
}

static void on_omitted(void *, const char *line)
{
	buffer_printf(&omitted, "%s\n", line);
}

static void assert_omitted(const char *lines)
{
	assert_string_equal(buffer_text(&omitted), lines);
	buffer_reset(&omitted);
}

static int extract_all(void)
{
	struct extract x = {.progress = on_progress, .omitted = on_omitted};
	int rc;

	buffer_reset(&problem);
	assert_int_equal(extract_open(&x, "new", &problem), 0);
	rc = extract_run(&x, fixture_reader(&tree), "/", &problem);
	extract_close(&x);
	return rc;
}

static int refuse_name(void *, const char *name)
{
	fail_msg("%s is left", name);
	return 0;
}

static void assert_refused(int status, const char *text)
{
	assert_int_equal(extract_all(), status);
	assert_non_null(strstr(buffer_text(&problem), text));
	assert_int_equal(directory_list(".", refuse_name, nullptr), 0);
}

/* Write the last entry of dir, as no operation would. */
static void GIVEN_FORGED(uint64_t dir, struct bytes name, uint64_t ino)
{
	const struct dentry entry = {
		ino, fixture_attr(&tree, ino).mode & S_IFMT, 1000, false};
	struct kv_batch *b =
		tree.store->ops->begin(tree.store, nullptr, nullptr);

	dentry_put(b, dir, name, &entry);
	assert_int_equal(tree.store->ops->commit(tree.store, b), 0);
}

static uint64_t GIVEN_DEEP(void)
{
	uint64_t dir = FS_ROOT;

	for (int i = 0; i < DEPTH; i++) {
		dir = GIVEN_DIR(&tree, dir, "deep");
	}
	return dir;
}

#define EXTRACT_TEST(name) TEST_WITH(name, setup, teardown)

EXTRACT_TEST(a_deep_tree_is_copied_with_its_hard_links)
{
	uint64_t file = GIVEN_TEXT(&tree, GIVEN_DEEP(), "file", "text");
	struct stat bottom;
	struct stat top;

	assert_int_equal(fixture_link(&tree, file, FS_ROOT, "link"), 0);

	assert_int_equal(extract_all(), 0);
	assert_int_equal(chdir("new"), 0);
	assert_int_equal(stat("link", &top), 0);
	for (int i = 0; i < DEPTH; i++) {
		assert_int_equal(chdir("deep"), 0);
	}
	assert_int_equal(stat("file", &bottom), 0);
	assert_int_equal(bottom.st_ino, top.st_ino);
	assert_int_equal(bottom.st_nlink, 2);
	assert_int_equal(bottom.st_size, 4);
}

/* ext4 has the same limit as the tree, and the copy needs one link itself. */
EXTRACT_TEST(a_file_with_the_most_links_is_copied)
{
	uint64_t file = GIVEN_FILE(&tree, FS_ROOT, "file");
	struct stat copy;
	char name[16];

	for (int i = 1; i < LIMIT_LINKS; i++) {
		(void)snprintf(name, sizeof name, "%d", i);
		assert_int_equal(fixture_link(&tree, file, FS_ROOT, name), 0);
	}

	assert_int_equal(extract_all(), 0);
	assert_int_equal(stat("new/file", &copy), 0);
	assert_int_equal(copy.st_nlink, LIMIT_LINKS);
}

EXTRACT_TEST(nothing_is_replaced_without_the_flag_of_rename)
{
	static const char *const paths[] = {"/", "/file"};
	struct extract x = {.progress = on_progress, .omitted = on_omitted};
	struct kv_reader *r;

	GIVEN_TEXT(&tree, FS_ROOT, "file", "text");
	r = fixture_reader(&tree);
	is_like_nfs = true;
	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		assert_int_equal(extract_open(&x, "late", &problem), 0);
		assert_int_equal(mkdir("late", 0700), 0);
		assert_int_equal(extract_run(&x, r, paths[i], &problem),
				 STATUS_EXISTS);
		extract_close(&x);
		assert_int_equal(rmdir("late"), 0);

		assert_int_equal(
			extract_open(&x, i == 0 ? "all" : "one", &problem), 0);
		assert_int_equal(extract_run(&x, r, paths[i], &problem), 0);
		extract_close(&x);
	}
	assert_int_equal(access("all/file", F_OK), 0);
	assert_int_equal(access("one", F_OK), 0);
}

EXTRACT_TEST(a_name_that_is_not_plain_is_refused)
{
	static const char *const names[] = {"..", ".", "../../outside",
					    "/proc/self/cwd/outside"};
	uint64_t file = GIVEN_TEXT(&tree, FS_ROOT, "file", "text");

	for (size_t i = 0; i < COUNT_OF(names); i++) {
		GIVEN_FORGED(FS_ROOT, bytes_of_text(names[i]), file);
		assert_refused(STATUS_CORRUPT, "the backup is damaged");
	}
	GIVEN_FORGED(FS_ROOT, bytes_of("a\0b", 3), file);
	assert_refused(STATUS_CORRUPT, "the backup is damaged");
}

EXTRACT_TEST(a_name_that_comes_twice_follows_no_link)
{
	uint64_t file = GIVEN_TEXT(&tree, FS_ROOT, "file", "text");

	assert_int_equal(
		fixture_symlink(&tree, FS_ROOT, "twice", "../../outside"), 0);
	GIVEN_FORGED(FS_ROOT, bytes_of_text("twice"), file);

	assert_int_equal(extract_all(), 0);
	assert_omitted("/twice: the file is left out: File exists\n");
	assert_int_equal(access("outside", F_OK), -1);
}

EXTRACT_TEST(a_file_that_is_too_long_is_left_out)
{
	uint64_t hole, data;
	struct rlimit before;
	int rc;

	tree.level = FS_LEVEL_POSIX;
	hole = GIVEN_TEXT(&tree, FS_ROOT, "hole", "text");
	data = GIVEN_FILE(&tree, FS_ROOT, "data");
	assert_int_equal(fixture_truncate(&tree, hole, 1ULL << 50), 0);
	assert_int_equal(fixture_fill(&tree, data, 1ULL << 50, 1, 'x', 0), 0);
	assert_int_equal(fixture_link(&tree, hole, FS_ROOT, "link"), 0);
	GIVEN_TEXT(&tree, FS_ROOT, "plain", "text");
	(void)signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &before);

	setrlimit(RLIMIT_FSIZE, &(struct rlimit){1 << 30, before.rlim_max});
	rc = extract_all();
	setrlimit(RLIMIT_FSIZE, &before);

	assert_int_equal(rc, 0);
	assert_omitted("/hole: the file is left out: File too large\n"
		       "/data: the file is left out: File too large\n"
		       "/link: the file is left out: File too large\n");
	assert_int_equal(unlink("new/plain"), 0);
	assert_int_equal(directory_list("new", refuse_name, nullptr), 0);
}

EXTRACT_TEST(refused_names_and_links_are_left_out)
{
	uint64_t sub =
		GIVEN_DIR(&tree, GIVEN_DIR(&tree, FS_ROOT, "a:b"), "sub");
	uint64_t file = GIVEN_TEXT(&tree, sub, "first", "text");

	assert_int_equal(fixture_symlink(&tree, FS_ROOT, "pointer", "x"), 0);
	assert_int_equal(fixture_link(&tree, file, FS_ROOT, "second"), 0);
	assert_int_equal(fixture_link(&tree, file, FS_ROOT, "third"), 0);
	is_like_fat = true;

	assert_int_equal(extract_all(), 0);
	assert_omitted("/a:b: the directory with its content is left out: "
		       "Invalid argument\n"
		       "/pointer: the symbolic link is left out: Operation not "
		       "permitted\n"
		       "/third: the hard link is left out: Too many links\n");
	assert_int_equal(unlink("new/second"), 0);
	assert_int_equal(directory_list("new", refuse_name, nullptr), 0);
}

EXTRACT_TEST(a_cycle_at_any_depth_is_refused)
{
	GIVEN_FORGED(GIVEN_DEEP(), bytes_of_text("up"), FS_ROOT);

	assert_refused(STATUS_CORRUPT, "/deep/up cannot be read");
}
