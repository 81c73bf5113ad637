/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a close is recorded once for each name of its file, before the
 * change that carries it and outside the journal. The end of a session closes
 * what it has written and not closed. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>

#include "fs/tree/journal/closes.h"
#include "fs/tree/journal/journal.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { SESSION = 40, OTHER_SESSION = 41 };

static struct tree_fixture k;
static uint64_t file;

static int set_up(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_CONDITIONS;
	k.session = SESSION;
	file = GIVEN_FILE(&k, FS_ROOT, "f");
	return 0;
}

static int tear_down(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

/* expected: the names of all closes so far, each with a blank after it. */
static void assert_closes(const char *expected)
{
	struct buffer names = {}, memory = {};
	struct fs_event e;

	for (uint64_t i = 0; journal_ring_get(fixture_reader(&k), KEY_CLOSES, i,
					      &memory, &e) == 0;
	     i++) {
		buffer_append_bytes(&names, e.path);
		buffer_printf(&names, " ");
	}
	assert_string_equal(buffer_text(&names), expected);
	buffer_deinit(&names);
	buffer_deinit(&memory);
}

static int closing(struct fs_op op)
{
	op.closed[op.closed_count++] = file;
	return fixture_apply(&k, &op);
}

static uint64_t journal_end(void)
{
	struct fs_journal_span span;

	assert_int_equal(fs_journal_span(fixture_reader(&k), &span), 0);
	return span.next;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(a_file_can_be_marked_without_a_change)
{
	struct fs_op op = {
		.kind = FS_OP_CLOSE, .flags = FS_UNCLOSED, .ino = file};
	uint64_t end = journal_end();
	struct buffer inos = {};

	assert_int_equal(fs_op_level(&op), FS_LEVEL_UNDO);
	k.level = FS_LEVEL_UNDO;
	assert_int_equal(fixture_apply(&k, &op), 0);
	op.ino++;
	assert_int_equal(fixture_apply(&k, &op), ESTALE);
	assert_int_equal(fs_unclosed(fixture_reader(&k), 0, &inos), 0);
	assert_true(
		bytes_equal(buffer_bytes(&inos), bytes_of(&file, sizeof file)));
	assert_int_equal(journal_end(), end);
	buffer_deinit(&inos);
}

FIXTURE_TEST(a_close_names_each_name_and_is_no_event)
{
	uint64_t end;

	assert_int_equal(fixture_link(&k, file, FS_ROOT, "g"), 0);
	end = journal_end();

	assert_int_equal(closing((struct fs_op){.kind = FS_OP_CLOSE}), 0);
	assert_int_equal(
		closing((struct fs_op){.kind = FS_OP_SETATTR, .ino = file}), 0);

	assert_closes("f g f g ");
	assert_int_equal(journal_end(), end);
}

FIXTURE_TEST(a_close_precedes_the_change_that_carries_it)
{
	assert_int_equal(closing((struct fs_op){.kind = FS_OP_UNLINK,
						.dir = FS_ROOT,
						.name = bytes_of_text("f")}),
			 0);

	assert_closes("f ");
}

FIXTURE_TEST(a_refused_change_still_closes)
{
	assert_int_equal(closing((struct fs_op){.kind = FS_OP_RMDIR,
						.dir = FS_ROOT,
						.name = bytes_of_text("f")}),
			 ENOTDIR);
	assert_int_equal(closing((struct fs_op){.kind = FS_OP_WRITE,
						.ino = file,
						.fence = OTHER_SESSION}),
			 EIO);

	assert_closes("f f ");
}

FIXTURE_TEST(the_end_of_a_session_closes_what_it_has_left_open)
{
	assert_int_equal(fixture_write(&k, file, 0, "x", FS_UNCLOSED), 0);
	assert_int_equal(fixture_create(&k, FS_ROOT, "new", FS_UNCLOSED), 0);
	assert_int_equal(closing((struct fs_op){.kind = FS_OP_CLOSE}), 0);
	assert_int_equal(fixture_create(&k, FS_ROOT, "f", FS_UNCLOSED),
			 0); /* only opened */

	fixture_end_session(&k, OTHER_SESSION);
	assert_closes("f ");
	fixture_end_session(&k, SESSION);
	assert_closes("f new ");
	assert_int_equal(fixture_keys(&k, KEY_UNCLOSED), 0);
}

FIXTURE_TEST(closes_need_their_level)
{
	assert_int_equal(fs_op_level(&(struct fs_op){.kind = FS_OP_MKDIR,
						     .closed_count = 1}),
			 FS_LEVEL_CONDITIONS);
	assert_int_equal(fs_op_level(&(struct fs_op){.kind = FS_OP_WRITE,
						     .flags = FS_UNCLOSED}),
			 FS_LEVEL_CONDITIONS);
	assert_int_equal(fs_op_level(&(struct fs_op){.kind = FS_OP_PURGE,
						     .ino_count = 1}),
			 0);
}

FIXTURE_TEST(each_of_many_open_files_is_closed_once)
{
	struct buffer expected = {};
	uint64_t files[60];
	char name[8];

	for (size_t i = 0; i < COUNT_OF(files); i++) {
		snprintf(name, sizeof name, "%zu", i);
		files[i] = GIVEN_FILE(&k, FS_ROOT, name);
		assert_int_equal(
			fixture_write(&k, files[i], 0, "x", FS_UNCLOSED), 0);
	}
	file = files[0]; /* which frees a place for a second mark of file 56 */
	assert_int_equal(closing((struct fs_op){.kind = FS_OP_CLOSE}), 0);
	assert_int_equal(fixture_write(&k, files[56], 0, "x", FS_UNCLOSED), 0);

	fixture_end_session(&k, SESSION);

	for (size_t i = 0; i < COUNT_OF(files); i++) {
		buffer_printf(&expected, "%zu ", i);
	}
	assert_closes(buffer_text(&expected));
	assert_int_equal(fixture_keys(&k, KEY_UNCLOSED), 0);
	buffer_deinit(&expected);
}

FIXTURE_TEST(below_their_level_the_results_are_those_of_0_2_0)
{
	k.level = FS_LEVEL_HISTORY;

	assert_int_equal(
		closing((struct fs_op){.kind = FS_OP_SETATTR, .ino = file}),
		EINVAL);
	assert_int_equal(fixture_apply(&k,
				       &(struct fs_op){.kind = FS_OP_SETATTR,
						       .ino = file,
						       .version = 1}),
			 0);

	assert_closes("");
}
