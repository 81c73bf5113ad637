/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an event wakes exactly the watches that it concerns, and is read once
 * for all of them. */
#include <stdio.h>

#include "fs/server/watch_set.h"
#include "fs/tree/journal/reloads.h"
#include "tests/lib/fakes/counting_reader.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;
static struct watch_set set;
static struct buffer woken;

static int setup(void **)
{
	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	set = (struct watch_set){};
	return 0;
}

static int teardown(void **)
{
	watch_set_deinit(&set);
	buffer_deinit(&woken);
	fixture_close(k);
	return 0;
}

static uint64_t next_event(void)
{
	struct fs_journal_span span;

	assert_int_equal(fs_journal_span(fixture_reader(k), &span), 0);
	return span.next;
}

static void add(struct waiting_watch *watch, const char *path)
{
	*watch = (struct waiting_watch){.path = path,
					.next_event = next_event()};
	watch_set_add(&set, watch);
}

static void record_wake(struct waiting_watch *watch)
{
	buffer_printf(&woken, "[%s]", watch->path);
}

static const char *scan(struct kv_reader *r)
{
	buffer_reset(&woken);
	while (watch_set_scan(&set, r, record_wake)) {
	}
	return buffer_text(&woken);
}

static void watch_some_paths(void)
{
	static const char *const paths[] = {"/b/x",  "/a/f/x", "/a.b",
					    "/a/f",  "",       "/a",
					    "/a/ff", "/a",     "/c"};
	static struct waiting_watch watches[COUNT_OF(paths)];

	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		add(&watches[i], paths[i]);
	}
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(a_change_wakes_the_watches_at_and_above_it)
{
	uint64_t dir = GIVEN_DIR(k, FS_ROOT, "a");

	watch_some_paths();
	assert_string_equal(scan(fixture_reader(k)), "");
	GIVEN_FILE(k, dir, "f");

	assert_string_equal(scan(fixture_reader(k)), "[][/a][/a][/a/f]");
	assert_int_equal(set.count, 5);
}

FIXTURE_TEST(a_rename_also_wakes_those_below_both_paths)
{
	GIVEN_DIR(k, FS_ROOT, "a");
	watch_some_paths();
	assert_int_equal(fixture_rename(k, FS_ROOT, "a", FS_ROOT, "b", 0), 0);

	assert_string_equal(scan(fixture_reader(k)),
			    "[][/a][/a][/a/f][/a/f/x][/a/ff][/b/x]");
}

FIXTURE_TEST(a_watch_that_comes_late_gets_its_first_event)
{
	struct waiting_watch early, late = {.path = "/f"};

	GIVEN_FILE(k, FS_ROOT, "other");
	assert_int_equal(fixture_set(k, FS_ROOT, "f", "1"), 0);
	assert_int_equal(fixture_set(k, FS_ROOT, "f", "2"), 0);
	add(&early, "/f");
	assert_string_equal(scan(fixture_reader(k)), "");
	watch_set_add(&set, &late);

	assert_string_equal(scan(fixture_reader(k)), "[/f]");
	assert_int_equal(late.next_event, 1);
	assert_ptr_equal(set.watches[0], &early);
}

FIXTURE_TEST(an_event_is_read_once_for_1000_watches)
{
	static struct waiting_watch watches[1000];
	static char paths[1000][16];
	struct counting_reader c;

	for (size_t i = 0; i < COUNT_OF(watches); i++) {
		snprintf(paths[i], sizeof paths[i], "/f%zu", i);
		add(&watches[i], paths[i]);
	}
	GIVEN_FILE(k, FS_ROOT, "f12");

	assert_string_equal(scan(counting_reader_init(&c, fixture_reader(k))),
			    "[/f12]");
	assert_int_equal(c.read_count, 2); /* the span and the event */
}

FIXTURE_TEST(a_question_wakes_only_named_watches)
{
	const struct bytes name = bytes_of_text("a");
	struct waiting_watch plain, named;

	k->level = FS_LEVEL_UNDO;
	add(&plain, "/plain");
	add(&named, "/named");
	named.is_named = true;
	assert_string_equal(scan(fixture_reader(k)), "");
	assert_int_equal(fixture_apply(k, &(struct fs_op){FS_OP_RELOAD,
							  .mode = FS_RELOAD_ASK,
							  .name = name,
							  .new_name = name}),
			 0);

	assert_string_equal(scan(fixture_reader(k)), "[/named]");
}

FIXTURE_TEST(a_watch_is_woken_long_before_its_position_is_lost)
{
	struct waiting_watch watch;

	k->batch_size = 512;
	add(&watch, "/quiet");
	for (int i = 0; i < LIMIT_JOURNAL_EVENTS / 8; i++) {
		k->time_ns = 0;
		assert_int_equal(fixture_set(k, FS_ROOT, "busy", ""), 0);
	}

	assert_string_equal(scan(fixture_reader(k)), "[/quiet]");
	assert_int_equal(watch.next_event, LIMIT_JOURNAL_EVENTS / 8);
}
