/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the tree of each revision comes back as it was, within the limits of
 * the history, and what is beyond them leaves the state. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <xxhash.h>

#include "fs/tree/capacity.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/records/key.h"
#include "fs/tree/undo/versioned_files.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

constexpr uint64_t SECOND_NS = 1000000000;
constexpr uint64_t DAY_NS = 86400 * SECOND_NS;
enum { MIB = 1 << 20 };

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;

static int set_up(void **)
{
	fixture = (struct tree_fixture){};
	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	k->time_ns = 20000 * DAY_NS;
	return 0;
}

static int tear_down(void **)
{
	assert_sound(k);
	fixture_close(k);
	return 0;
}

static struct fs_revisions revisions(void)
{
	struct fs_revisions m;

	assert_int_equal(fs_revisions(fixture_reader(k), &m), 0);
	return m;
}

/* End the interval. Return the revision that has the tree as it is now. */
static uint64_t next_minute(void)
{
	k->time_ns += 60 * SECOND_NS - k->time_ns % (60 * SECOND_NS);
	return revisions().present;
}

static int limit(enum fs_history_limit which, uint64_t value)
{
	struct fs_capacity wanted = {};
	struct buffer data = {};
	int error;

	wanted.history[which] = value;
	wanted.sets_history[which] = true;
	fs_capacity_encode(&wanted, &data);
	error = fixture_apply(k, &(struct fs_op){.kind = FS_OP_LIMITS,
						 .data = buffer_bytes(&data)});
	buffer_deinit(&data);
	return error;
}

static uint64_t used_bytes(void)
{
	struct fs_capacity capacity;

	assert_int_equal(fs_capacity(fixture_reader(k), &capacity), 0);
	return capacity.history_bytes_used;
}

static struct buffer proposed;

static void on_propose(const struct kv_gc *, struct bytes operation)
{
	buffer_reset(&proposed);
	buffer_append_bytes(&proposed, operation);
}

static bool on_held(const struct kv_gc *, uint64_t)
{
	return false;
}

/* Run the leader's gc() until it has nothing to propose. */
static void gc(bool is_disk_low)
{
	struct kv_gc t = {
		.now_ns = k->clock_ns != 0 ? k->clock_ns
					   : k->time_ns + 60 * SECOND_NS,
		.applied_everywhere = UINT64_MAX,
		.is_disk_low = is_disk_low,
		.held = on_held,
		.propose = on_propose,
	};

	fixture_raise_for_gc(k);
	for (int i = 0; i < 100; i++) {
		t.reader = fixture_reader(k);
		k->machine.gc(k->machine.context, &t);
		if (proposed.size == 0) {
			return;
		}
		assert_int_equal(
			fixture_apply_bytes(k, buffer_bytes(&proposed)), 0);
		assert_in_range(k->puts, 0, 4200);
		buffer_deinit(&proposed);
	}
	fail_msg("tidying does not end");
}

/* Return the first bytes of a version, or its state in brackets. */
static const char *shown(const char *path, uint64_t revision)
{
	static char text[8];
	struct buffer data = {};
	struct fs_version v;
	struct fs_revision_reader old_tree;

	if (fs_revision_reader_init(&old_tree, fixture_reader(k), revision) ==
	    -ERANGE) {
		return "(expired)";
	}
	assert_int_equal(fs_version_at(old_tree.present, path, revision, &v),
			 0);
	if (v.state != FS_VERSION_KEPT) {
		assert_int_equal(fs_resolve(&old_tree.reader, path, &v.attr),
				 -ENOENT);
		return v.state == FS_VERSION_LOST ? "(lost)" : "(absent)";
	}
	assert_int_equal(
		fs_read(&old_tree.reader, v.attr.ino, 0, 3, &data, nullptr), 0);
	(void)snprintf(text, sizeof text, "%s", buffer_text(&data));
	buffer_deinit(&data);
	return text;
}

static uint64_t given_filled(const char *name, size_t size, char fill)
{
	uint64_t ino;

	assert_int_equal(fixture_create(k, FS_ROOT, name, 0), 0);
	ino = k->result.attr.ino;
	assert_int_equal(fixture_fill(k, ino, 0, size, fill, FS_TRUNCATE), 0);
	return ino;
}

static void replace(const char *name, char fill)
{
	given_filled("new", 5000, fill);
	assert_int_equal(fixture_rename(k, FS_ROOT, "new", FS_ROOT, name, 0),
			 0);
}

/* --- Random runs ---------------------------------------------------------- */

struct picture {
	struct kv_reader *r;
	struct buffer *text;
};

/* Describe all that can be read of the entry and below it, a line for each. */
static bool describe(void *context, const struct fs_dirent *entry)
{
	struct picture *p = context;
	struct buffer data = {};
	struct fs_attr a;
	int rc = fs_getxattr(p->r, entry->ino, bytes_of_text("user.a"), &data);

	assert_true(rc == 0 || rc == -ENODATA);
	assert_int_equal(fs_getattr(p->r, entry->ino, &a), 0);
	if (S_ISREG(a.mode)) {
		assert_int_equal(
			fs_read(p->r, a.ino, 0, a.size, &data, nullptr), 0);
	} else if (S_ISLNK(a.mode)) {
		assert_int_equal(fs_readlink(p->r, a.ino, &data), 0);
	}
	buffer_append_bytes(p->text, entry->name);
	buffer_printf(p->text, " %lu %o %u:%u %u %lu %ld %ld %lx\n", a.ino,
		      a.mode, a.uid, a.gid, a.nlink, a.size, a.mtime_ns,
		      a.ctime_ns, XXH3_64bits(data.data, data.size));
	buffer_deinit(&data);
	if (S_ISDIR(a.mode)) {
		assert_int_equal(
			fs_readdir(p->r, a.ino, 0, INT64_MAX, describe, p), 0);
	}
	return true;
}

static void picture(struct kv_reader *r, struct buffer *text)
{
	buffer_reset(text);
	describe(&(struct picture){r, text},
		 &(struct fs_dirent){.ino = FS_ROOT});
}

static void change_at_random(struct treegen *g)
{
	struct fs_op op = treegen_next(g);
	uint64_t dice = op.kind == FS_OP_WRITE ? treegen_random(g, 8) : 2;

	if (dice == 0) {
		op = (struct fs_op){.kind = FS_OP_PUNCH,
				    .ino = op.ino,
				    .offset = op.offset / 2,
				    .length = 40000};
	} else if (dice == 1) {
		op = (struct fs_op){.kind = FS_OP_SETXATTR,
				    .ino = op.ino,
				    .name = bytes_of_text("user.a"),
				    .data = op.data};
	}
	(void)fixture_apply(k, &op);
	treegen_learn(g, &op, &k->result);
}

/* Without is_whole, files may be missing, but none may differ. */
static void assert_revision(uint64_t revision, struct buffer *then,
			    bool is_whole)
{
	struct buffer now = {};
	struct fs_revision_reader old_tree;

	assert_int_equal(fs_revision_reader_init(&old_tree, fixture_reader(k),
						 revision),
			 0);
	picture(&old_tree.reader, &now);
	if (is_whole) {
		assert_string_equal(buffer_text(&now), buffer_text(then));
	}
	for (const char *line = buffer_text(&now);
	     !is_whole && *line != '\0';) {
		size_t size = strcspn(line, "\n") + 1;

		assert_non_null(memmem(then->data, then->size, line, size));
		line += size;
	}
	buffer_deinit(&now);
}

static bool add_size(void *context, struct bytes key, struct bytes value)
{
	*(uint64_t *)context += key.size + value.size;
	return true;
}

static uint64_t state_bytes(void)
{
	struct bytes all = bytes_of("", 0);
	uint64_t sum = 0;

	assert_int_equal(kv_scan(fixture_reader(k), all, all, add_size, &sum),
			 0);
	return sum;
}

static void run_at_random(uint64_t seed, uint64_t bytes_max, bool is_whole)
{
	enum { MINUTES = 80 };
	struct buffer pictures[MINUTES + 2] = {};
	struct treegen g;

	treegen_init(&g, seed, 100000);
	g.has_empties = k->level >= FS_LEVEL_EMPTYING;
	assert_int_equal(limit(FS_HISTORY_BYTES, bytes_max), 0);
	for (int i = 0; i < MINUTES; i++) {
		picture(fixture_reader(k), &pictures[next_minute()]);
		for (int j = 0; j < 50; j++) {
			change_at_random(&g);
			assert_in_range(used_bytes(), 0, bytes_max);
		}
	}
	gc(false);
	fixture_restart(k);
	assert_sound(k);
	assert_true(revisions().present - revisions().oldest > 3);
	for (uint64_t n = 0; n < MINUTES + 2; n++) {
		if (n >= revisions().oldest && n < revisions().present) {
			assert_revision(n, &pictures[n], is_whole);
		}
		buffer_deinit(&pictures[n]);
	}
	treegen_deinit(&g);
}

#define FIXTURE_TEST(f) TEST_WITH(f, set_up, tear_down)

FIXTURE_TEST(every_revision_of_a_random_run_comes_back)
{
	run_at_random(1, 1 << 30, true);
	assert_int_equal(revisions().oldest, 1);
}

FIXTURE_TEST(late_truncations_change_no_revision)
{
	k->level = FS_LEVEL_EMPTYING;
	run_at_random(4, 1 << 30, true);
}

FIXTURE_TEST(the_oldest_revisions_make_space)
{
	uint64_t with_history;

	run_at_random(2, MIB, true);
	assert_true(revisions().oldest > 1);
	with_history = state_bytes();
	assert_int_equal(limit(FS_HISTORY_BYTES, 0), 0);
	gc(false);
	assert_in_range(with_history - state_bytes(), MIB / 2, MIB);
}

FIXTURE_TEST(a_dropped_version_is_never_mistaken_for_another)
{
	assert_int_equal(limit(FS_HISTORY_VERSIONS, 2), 0);
	run_at_random(3, 1 << 30, false);
	assert_int_equal(limit(FS_HISTORY_DAYS, 0), 0);
	gc(false);
	assert_int_equal(fixture_keys(k, KEY_HISTORY), 1);
}

/* --- Single promises ------------------------------------------------------ */

FIXTURE_TEST(changes_within_a_minute_make_one_version)
{
	uint64_t before;
	uint64_t bytes;

	replace("f", 'a');
	before = next_minute();
	replace("f", 'b');
	bytes = used_bytes();
	replace("f", 'c');
	given_filled("f", 9000, 'd');
	GIVEN_FILE(k, FS_ROOT, "temporary");
	assert_int_equal(fixture_unlink(k, FS_ROOT, "temporary"), 0);
	assert_int_equal(used_bytes(), bytes);
	assert_string_equal(shown("/f", before - 1), "(absent)");
	assert_string_equal(shown("/f", before), "aaa");
	assert_string_equal(shown("/f", before + 1), "ddd");
}

FIXTURE_TEST(a_time_shows_no_later_change)
{
	const int64_t start_s = (int64_t)(k->time_ns / SECOND_NS);
	static const int64_t expected[][2] = {{0, 1}, {1, 2}, {61, 2}, {62, 3}};
	struct fs_dated_revision found;

	assert_int_equal(fixture_set(k, FS_ROOT, "f", "0"), 0);
	next_minute();
	assert_int_equal(fixture_set(k, FS_ROOT, "f", "60"), 0);
	assert_int_equal(fixture_set(k, FS_ROOT, "f", "61"), 0);
	assert_int_equal(fs_revision_at(fixture_reader(k), start_s - 1,
					INT32_MAX, &found),
			 -ERANGE);
	for (size_t i = 0; i < 4; i++) {
		assert_int_equal(fs_revision_at(fixture_reader(k),
						start_s + expected[i][0],
						INT32_MAX, &found),
				 0);
		assert_int_equal(found.revision, expected[i][1]);
		assert_false(found.is_in_doubt);
	}
}

FIXTURE_TEST(a_large_file_is_shown_until_its_content_changes)
{
	uint64_t large = given_filled("large", MIB, 'l');
	uint64_t small = given_filled("small", MIB, 's');
	uint64_t before;

	assert_int_equal(fixture_write(k, large, MIB, "!", 0), 0);
	before = next_minute();
	assert_int_equal(fixture_rename(k, FS_ROOT, "large", FS_ROOT, "g", 0),
			 0);
	assert_string_equal(shown("/large", before), "lll");
	assert_int_equal(fixture_write(k, large, 0, "new", 0), 0);
	assert_int_equal(fixture_write(k, small, 0, "new", 0), 0);
	assert_string_equal(shown("/large", before), "(lost)");
	assert_string_equal(shown("/small", before), "sss");
}

FIXTURE_TEST(replacing_by_rename_counts_as_versions)
{
	assert_int_equal(limit(FS_HISTORY_VERSIONS, 2), 0);
	for (const char *fill = "abcdef"; *fill != '\0'; fill++) {
		replace("f", *fill);
		next_minute();
	}
	gc(false);
	assert_string_equal(shown("/f", 4), "(lost)");
	assert_string_equal(shown("/f", 5), "ddd");
	assert_int_equal(fixture_keys(k, KEY_BLOCK), 3);
}

FIXTURE_TEST(versions_expire_by_the_cluster_clock_alone)
{
	replace("f", 'a');
	k->time_ns += 400 * DAY_NS;
	replace("f", 'b'); /* the last change before the clock starts */
	k->level = FS_LEVEL_EMPTYING;
	k->clock_ns = AGE_CLOCK_START_NS + DAY_NS;
	replace("f", 'c');
	k->time_ns -= 800 * DAY_NS;
	k->clock_ns += DAY_NS;
	replace("f", 'd');

	k->clock_ns = AGE_CLOCK_START_NS + 30 * DAY_NS - 1;
	gc(false);
	assert_int_equal(revisions().oldest, 1);
	k->clock_ns++;
	gc(false);
	assert_string_equal(shown("/f", revisions().oldest), "bbb");
	k->clock_ns += DAY_NS + SECOND_NS;
	gc(false);
	assert_string_equal(shown("/f", revisions().oldest), "ccc");
}

static void set_on_day(uint64_t day, const char *text)
{
	k->time_ns = (20000 + day) * DAY_NS;
	assert_int_equal(fixture_set(k, FS_ROOT, "f", text), 0);
}

/* Return what /f had at noon of that day, and "?" if that is in doubt. */
static const char *shown_on_day(int64_t day, int64_t today)
{
	static char text[32];
	struct fs_dated_revision found;

	assert_int_equal(
		fs_revision_at(fixture_reader(k), (20000 + day) * 86400 + 43200,
			       (20000 + today) * 86400 + 43200, &found),
		0);
	(void)snprintf(text, sizeof text, "%s%s", shown("/f", found.revision),
		       found.is_in_doubt ? "?" : "");
	return text;
}

FIXTURE_TEST(a_date_is_searched_in_the_newest_stretch_first)
{
	k->level = FS_LEVEL_EMPTYING;
	k->clock_ns = AGE_CLOCK_START_NS;
	set_on_day(1, "one");
	set_on_day(2, "two");
	for (uint64_t day = 3000; day < 3010; day++) {
		set_on_day(day, "far");
	}
	assert_string_equal(shown_on_day(4, 4), "far?");
	assert_string_equal(shown_on_day(3, 4), "two?");

	set_on_day(6, "six");
	set_on_day(10, "ten");
	set_on_day(12, "end");
	assert_string_equal(shown_on_day(1, 20), "one");
	assert_string_equal(shown_on_day(4, 20), "two?");
	assert_string_equal(shown_on_day(7, 20), "six?");
	assert_string_equal(shown_on_day(11, 20), "ten?");
	assert_string_equal(shown_on_day(20, 20), "end?");
}

FIXTURE_TEST(a_clock_that_was_behind_hides_no_version)
{
	k->level = FS_LEVEL_EMPTYING;
	k->clock_ns = AGE_CLOCK_START_NS;
	set_on_day(6, "six");
	set_on_day(8, "mid");
	set_on_day(1, "one");
	assert_string_equal(shown_on_day(9, 9), "one?");
	set_on_day(10, "ten");
	assert_string_equal(shown_on_day(7, 20), "six?");
	assert_string_equal(shown_on_day(9, 20), "mid?");
	assert_string_equal(shown_on_day(10, 20), "ten");
}

FIXTURE_TEST(a_date_that_was_ahead_is_not_selected_when_it_comes)
{
	k->level = FS_LEVEL_EMPTYING;
	k->clock_ns = AGE_CLOCK_START_NS;
	set_on_day(3, "far");
	set_on_day(1, "one");
	assert_string_equal(shown_on_day(4, 4), "one?");
	k->clock_ns += 9 * DAY_NS;
	set_on_day(10, "ten");
	assert_string_equal(shown_on_day(4, 20), "one?");
}

/* Make eight files of 1 MiB, and remove them a minute later. */
static uint64_t make_and_remove(void)
{
	uint64_t before;

	for (char name[] = "a"; name[0] <= 'h'; name[0]++) {
		given_filled(name, MIB, name[0]);
	}
	before = next_minute();
	for (char name[] = "a"; name[0] <= 'h'; name[0]++) {
		assert_int_equal(fixture_unlink(k, FS_ROOT, name), 0);
	}
	return before;
}

FIXTURE_TEST(removing_frees_a_full_tree_and_a_full_disk)
{
	uint64_t before = make_and_remove();

	assert_int_equal(fixture_usage(k).bytes_used, 0);
	assert_int_equal(fixture_keys(k, KEY_BLOCK), 256); /* none was copied */
	gc(false);
	assert_string_equal(shown("/h", before), "hhh");
	gc(true);
	assert_int_equal(fixture_keys(k, KEY_BLOCK), 0);
}

FIXTURE_TEST(a_removal_beyond_the_limit_keeps_what_fits)
{
	uint64_t before;

	assert_int_equal(limit(FS_HISTORY_BYTES, 5ULL * MIB), 0);
	before = make_and_remove();
	assert_string_equal(shown("/c", before), "ccc");
	assert_string_equal(shown("/d", before), "(lost)");
}

FIXTURE_TEST(copies_for_one_batch_are_bounded)
{
	uint64_t ino = given_filled("f", MIB, 'a');

	assert_int_equal(limit(FS_HISTORY_VERSIONS, 2), 0);
	for (int i = 0; i < LIMIT_HISTORY_COPY_BYTES / MIB; i++) {
		next_minute();
		assert_int_equal(fixture_write(k, ino, 0, "b", 0), 0);
	}
	assert_string_equal(shown("/f", revisions().present - 2), "baa");
	k->index += LIMIT_APPLY_ENTRIES;
	next_minute();
	assert_int_equal(fixture_write(k, ino, 0, "c", 0), 0);
	assert_string_equal(shown("/f", revisions().present - 2), "(lost)");
	assert_string_equal(shown("/f", revisions().present - 1), "baa");
}

static bool lacks_secret(void *, struct bytes, struct bytes value)
{
	assert_true(value.size == 0 ||
		    !memmem(value.data, value.size, "SSSS", 4));
	return true;
}

FIXTURE_TEST(what_is_forgotten_leaves_the_state)
{
	struct fs_op op = {.kind = FS_OP_FORGET};
	struct bytes all = bytes_of("", 0);
	struct buffer inos = {};

	given_filled("key", 100, 'S');
	replace("key2", 'o');
	next_minute();
	given_filled("key", 50000, 'S');
	replace("key2", 'p');
	next_minute();
	replace("key", 'S');
	next_minute();
	given_filled("key", 100, 'n');
	assert_int_equal(fs_versioned_files(fixture_reader(k), "/key", &inos,
					    &(bool){false}),
			 0);
	op.ino_count = inos.size / sizeof op.inos[0];
	memcpy(op.inos, inos.data, inos.size);
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(k->result.forgotten_count, 3);
	for (uint64_t n = 2; n <= 4; n++) {
		assert_string_equal(shown("/key", n), "(lost)");
	}
	assert_string_equal(shown("/key2", 2), "ooo");
	gc(false);
	assert_int_equal(
		kv_scan(fixture_reader(k), all, all, lacks_secret, nullptr), 0);
	buffer_deinit(&inos);
}

FIXTURE_TEST(a_file_is_found_after_its_name_was_dropped)
{
	uint64_t ino = given_filled("key", 100, 'S');
	struct buffer inos = {};

	assert_int_equal(limit(FS_HISTORY_VERSIONS, 2), 0);
	given_filled("key", 200, 'S');
	for (const char *fill = "abc"; *fill != '\0'; fill++) {
		assert_int_equal(inos.size, 0);
		next_minute();
		replace("key", *fill);
		assert_int_equal(fs_pathless_versioned_files(fixture_reader(k),
							     &inos),
				 0);
	}
	assert_int_equal(inos.size, sizeof ino);
	assert_memory_equal(inos.data, &ino, sizeof ino);
	buffer_deinit(&inos);
}

FIXTURE_TEST(no_revision_spans_a_time_without_history)
{
	given_filled("f", 5000, 'a');
	next_minute();
	given_filled("f", 5000, 'b');
	assert_int_equal(limit(FS_HISTORY_BYTES, 0), 0);
	given_filled("f", 5000, 'c');
	assert_int_equal(limit(FS_HISTORY_BYTES, MIB), 0);
	given_filled("f", 5000, 'd');
	assert_string_equal(shown("/f", 2), "(expired)");
	assert_string_equal(shown("/f", 3), "ccc");
	assert_int_equal(limit(FS_HISTORY_INTERVAL, 0), EINVAL);
}

FIXTURE_TEST(level_3_has_no_history)
{
	k->level = 3;
	replace("f", 'a');
	next_minute();
	replace("f", 'b');
	assert_int_equal(limit(FS_HISTORY_DAYS, 1), EINVAL);
	assert_int_equal(fixture_keys(k, KEY_HISTORY), 0);
}
