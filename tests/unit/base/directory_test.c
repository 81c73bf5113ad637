/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a directory is moved or removed as a whole. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/status.h"
#include "tests/lib/unit.h"

static char home[64];

static int setup(void **)
{
	strcpy(home, "/tmp/test_directory.XXXXXX");
	return mkdtemp(home) == nullptr ? -1 : 0;
}

static int teardown(void **)
{
	return directory_remove(home);
}

/* The result stays valid during one more call. */
static const char *at(const char *name)
{
	static char paths[2][128];
	static int turn;

	turn = !turn;
	(void)snprintf(paths[turn], sizeof paths[turn], "%s/%s", home, name);
	return paths[turn];
}

static bool there(const char *name)
{
	struct stat s;

	return lstat(at(name), &s) == 0;
}

static void GIVEN_FILE(const char *name)
{
	FILE *f = fopen(at(name), "w");

	assert_non_null(f);
	assert_int_equal(fputs("x", f) >= 0 && fclose(f) == 0, 1);
}

static void GIVEN_FULL_DIRECTORY(void)
{
	assert_int_equal(directory_make(at("a")), 0);
	assert_int_equal(directory_make(at("a/inner")), 0);
	GIVEN_FILE("a/one");
	GIVEN_FILE("a/inner/two");
	GIVEN_FILE("outside");
	assert_int_equal(symlink(home, at("a/link")), 0);
}

#define DIRECTORY_TEST(name) TEST_WITH(name, setup, teardown)

DIRECTORY_TEST(a_new_directory_is_private)
{
	struct stat s;

	assert_int_equal(directory_make(at("a")), 0);
	assert_int_equal(stat(at("a"), &s), 0);
	assert_int_equal(s.st_mode & 0777, 0700);
	assert_int_equal(directory_make(at("a")), STATUS_EXISTS);
	assert_int_equal(directory_make(at("no/a")), STATUS_NOT_FOUND);
}

DIRECTORY_TEST(a_directory_moves_whole)
{
	GIVEN_FULL_DIRECTORY();
	assert_int_equal(directory_move(at("a"), at("b")), 0);
	assert_true(there("b/inner/two"));
	assert_false(there("a"));

	assert_int_equal(directory_make(at("c")), 0);
	GIVEN_FILE("c/x");
	assert_int_equal(directory_move(at("b"), at("c")), STATUS_EXISTS);
	assert_int_equal(directory_move(at("a"), at("d")), STATUS_NOT_FOUND);
}

DIRECTORY_TEST(a_removed_directory_is_gone_and_nothing_else)
{
	GIVEN_FULL_DIRECTORY();
	assert_int_equal(directory_remove(at("a")), 0);
	assert_false(there("a"));
	assert_false(there("a.gone"));
	assert_true(there("outside"));
	assert_int_equal(directory_remove(at("a")), 0);
}

DIRECTORY_TEST(a_removal_cut_short_is_finished_by_the_next)
{
	GIVEN_FULL_DIRECTORY();
	assert_int_equal(rename(at("a"), at("a.gone")), 0);
	assert_int_equal(directory_remove(at("a")), 0);
	assert_false(there("a.gone"));
}

static int visit(void *context, const char *name)
{
	char *names = context;

	strcat(names, name);
	return 0;
}

DIRECTORY_TEST(a_list_has_every_name_once)
{
	char names[64] = "";

	assert_int_equal(directory_list(home, visit, names), 0);
	assert_string_equal(names, "");
	GIVEN_FILE("one");
	assert_int_equal(directory_list(home, visit, names), 0);
	assert_string_equal(names, "one");
	assert_int_equal(directory_list(at("no"), visit, names),
			 STATUS_NOT_FOUND);
}

/* The second call fails. */
static int remove_one(void *context, const char *name)
{
	unsigned *calls = context;

	(*calls)++;
	return *calls == 1 ? directory_remove(at(name)) : STATUS_BUSY;
}

DIRECTORY_TEST(what_is_listed_may_be_removed_meanwhile)
{
	unsigned calls = 0;
	char names[64] = "";

	assert_int_equal(directory_make(at("a")), 0);
	assert_int_equal(directory_make(at("b")), 0);
	assert_int_equal(directory_make(at("c")), 0);

	assert_int_equal(directory_list(home, remove_one, &calls), STATUS_BUSY);

	assert_int_equal(calls, 2);
	assert_int_equal(directory_list(home, visit, names), 0);
	assert_int_equal(strlen(names), 2);
}

DIRECTORY_TEST(space_is_what_the_disk_has)
{
	uint64_t unused = 0;
	uint64_t total = 0;

	assert_int_equal(directory_space(home, &unused, &total), 0);
	assert_true(unused > 0 && unused <= total);
	assert_int_equal(directory_space(at("no"), &unused, &total),
			 STATUS_NOT_FOUND);
}
