/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: health names a shared resource that is nearly used up, and who has
 * most of it. A full history is no problem. */
#include <stddef.h>

#include "fs/status/health/tree_report.h"
#include "tests/lib/unit.h"

static void assert_report(const struct fs_resources *all, const char *what)
{
	struct health h = {};

	tree_report_health(all, &h);
	assert_int_equal(h.count, what[0] != '\0');
	assert_string_equal(h.count > 0 ? h.problems[0].what : "", what);
	health_deinit(&h);
}

static void assert_note(const struct fs_resources *all, const char *what)
{
	struct health h = {};

	tree_report_health(all, &h);
	assert_int_equal(h.count, 0);
	assert_string_equal(h.note_count > 0 ? h.notes[0].what : "", what);
	health_deinit(&h);
}

TEST(locks_are_reported_above_90_percent)
{
	assert_report(&(struct fs_resources){.locks = {90, 100, 7, 80}}, "");
	assert_report(&(struct fs_resources){.locks = {91, 100, 7, 80}},
		      "the tree has 91 of 100 locks, and further requests may "
		      "fail; 80 of them belong to uid 7");
	assert_report(
		&(struct fs_resources){.contended_files = {99, 100, 0, 0}},
		"the tree has 99 of 100 files with waiting lock requests, "
		"and further requests may fail");
}

TEST(registered_files_are_reported_above_90_percent)
{
	assert_report(&(struct fs_resources){.registrations = {90, 100, 7, 80}},
		      "");
	assert_report(
		&(struct fs_resources){.registrations = {91, 100, 7, 80}},
		"the tree has 91 of 100 registered files, and further ones "
		"may fail; 80 of them belong to uid 7");
}

TEST(deleted_files_are_named_in_a_full_tree)
{
	assert_report(&(struct fs_resources){.usage.inodes_used = 16,
					     .deleted_inodes = {9, 16, 7, 8}},
		      "the tree uses 16 of 16 inodes, and cannot grow beyond "
		      "them; deleted files that are still in use take 9; 8 of "
		      "these belong to uid 7");
}

TEST(a_full_history_is_noted_only_for_a_user)
{
	struct fs_resources all = {.history_bytes = {99, 100, 7, 60},
				   .history_owner_count = 2};

	assert_note(&all, "the history uses 99 of 100 bytes, most of them for "
			  "uid 7, whose old versions are dropped first");
	all.tree_uid = 7;
	assert_note(&all, "");
	all.history_bytes.top_uid = 0;
	assert_note(&all, "");
	all.tree_uid = 0;
	all.history_bytes = (struct fs_resource){99, 100, 7, 40};
	assert_note(&all, "");
}

TEST(the_only_owner_of_versions_may_fill_the_history)
{
	assert_note(&(struct fs_resources){.history_bytes = {99, 100, 7, 98},
					   .history_owner_count = 1},
		    "");
}
