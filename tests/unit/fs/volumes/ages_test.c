/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a removed volume is a day old after a day of the plugin's running time, and
 * never earlier. */
#include <stddef.h>
#include <stdint.h>

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fs/volumes/ages.h"
#include "tests/lib/unit.h"

enum { MINUTE_MS = 60000, DAY_MINUTES = 24 * 60 };

static char *names[] = {(char[]){"a"}, (char[]){"b"}};
static const struct listing none, only_a = {names, 1}, both = {names, 2};
static char path[32];
static struct ages ages;
static uint64_t now_ms;

static int set_up(void **)
{
	strcpy(path, "/tmp/raftfs-test.XXXXXX");
	assert_non_null(mkdtemp(path));
	ages = (struct ages){.directory = open(path, O_RDONLY | O_CLOEXEC)};
	now_ms = 0;
	return 0;
}

/* The directory is empty only if names that have gone are forgotten. */
static int tear_down(void **)
{
	ages_count(&ages, &none, now_ms + AGES_STEP_MS);
	close(ages.directory);
	return rmdir(path);
}

static void run_for(int minutes, const struct listing *present)
{
	for (int i = 0; i < minutes; i++) {
		now_ms += MINUTE_MS;
		ages_count(&ages, present, now_ms);
	}
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(each_name_gets_a_whole_day)
{
	run_for(19, &only_a);
	run_for(DAY_MINUTES, &both);
	assert_true(ages_is_a_day_old(&ages, "a"));
	assert_false(ages_is_a_day_old(&ages, "b"));
	run_for(1, &both);
	assert_true(ages_is_a_day_old(&ages, "b"));
}

FIXTURE_TEST(a_reboot_keeps_the_count)
{
	run_for(DAY_MINUTES - 5, &only_a);
	ages.counted_ms = now_ms = 0;
	run_for(10, &only_a);
	assert_false(ages_is_a_day_old(&ages, "a"));
	run_for(10, &only_a);
	assert_true(ages_is_a_day_old(&ages, "a"));
}

FIXTURE_TEST(a_week_of_suspension_is_one_step)
{
	run_for(10, &only_a);
	now_ms += UINT64_C(7) * AGES_DAY_MS;
	run_for(DAY_MINUTES - 10, &only_a);
	assert_false(ages_is_a_day_old(&ages, "a"));
}
