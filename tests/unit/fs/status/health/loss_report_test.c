/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each damaged file is logged once, within the share of its owner, and
 * `health` warns until the files are deleted. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fs/status/health/loss_report.h"
#include "tests/lib/unit.h"

enum { FILES_PER_OWNER = 10000 };

static struct losses saved;
static uint64_t first_deleted;

static struct loss_file examine(void *, uint64_t ino, bool)
{
	return (struct loss_file){.is_deleted = ino >= first_deleted,
				  .owner = (uint32_t)(ino / FILES_PER_OWNER)};
}

static int setup(void **)
{
	saved = (struct losses){};
	first_deleted = UINT64_MAX;
	loss_report_keep_in(&saved);
	loss_report_set_source(examine, nullptr);
	return 0;
}

/* Damage the first files of an owner. Return how many the log names. */
static int damage(uint64_t owner, uint64_t count)
{
	int original = dup(STDERR_FILENO);
	FILE *log = tmpfile();
	char line[1024];
	int named = 0;

	CHECK(original >= 0 && log != nullptr);
	assert_int_equal(dup2(fileno(log), STDERR_FILENO), STDERR_FILENO);
	for (uint64_t i = 1; i <= count; i++) {
		loss_report_add(LOSS_STORES, owner * FILES_PER_OWNER + i, 0);
	}
	assert_int_equal(dup2(original, STDERR_FILENO), STDERR_FILENO);
	close(original);
	assert_int_equal(fseek(log, 0, SEEK_SET), 0);
	while (fgets(line, sizeof line, log) != nullptr) {
		named += strstr(line, ": inode ") != nullptr;
	}
	(void)fclose(log);
	return named;
}

static size_t warning_count(void)
{
	struct health h = {};
	size_t count;

	loss_report_health(nullptr, &h);
	count = h.count;
	health_deinit(&h);
	return count;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, nullptr)

FIXTURE_TEST(each_file_is_logged_once)
{
	assert_int_equal(damage(1, 40), 40);
	assert_int_equal(damage(1, 41), 1);
}

FIXTURE_TEST(each_owner_has_a_share_of_the_log)
{
	for (uint64_t owner = 1; owner <= 4; owner++) {
		assert_int_equal(damage(owner, 1001), 1000);
	}
	assert_int_equal(damage(5, 1), 0);
	assert_int_equal(damage(0, 1001), 1000);
}

FIXTURE_TEST(deleted_files_are_forgotten)
{
	damage(0, 40);
	assert_int_equal(warning_count(), 17);
	first_deleted = 3;
	assert_int_equal(warning_count(), 2);
	first_deleted = 1;
	assert_int_equal(warning_count(), 0);
	loss_report_keep_in(&saved);
	assert_int_equal(warning_count(), 0);
}

FIXTURE_TEST(the_next_daemon_warns_of_files_that_it_cannot_name)
{
	damage(0, 40);
	first_deleted = 2;
	assert_int_equal(warning_count(), 1);
	loss_report_keep_in(&saved);
	assert_int_equal(warning_count(), 1);
}
