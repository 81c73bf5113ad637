/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 5 on, a full history takes from the owner who has most. An
 * old tree then shows nothing that it did not have, and says what it lacks. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <xxhash.h>

#include "fs/tree/capacity.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/resources.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

constexpr uint64_t MINUTE_NS = 60000000000;
enum { ROOT = 0, GREEDY = 1000, LIMIT = 100000 };

static void set_capacity(struct tree_fixture *k,
			 const struct fs_capacity *wanted)
{
	struct buffer data = {};

	k->level = k->level != 0 ? k->level : FS_LEVEL_CONDITIONS;
	fs_capacity_encode(wanted, &data);
	assert_int_equal(
		fixture_apply(k, &(struct fs_op){.kind = FS_OP_LIMITS,
						 .data = buffer_bytes(&data)}),
		0);
	buffer_deinit(&data);
}

static void limit(struct tree_fixture *k, uint64_t bytes)
{
	set_capacity(k, &(struct fs_capacity){
				.history[FS_HISTORY_BYTES] = bytes,
				.sets_history[FS_HISTORY_BYTES] = true});
}

static struct fs_revisions revisions(struct tree_fixture *k)
{
	struct fs_revisions all;

	assert_int_equal(fs_revisions(fixture_reader(k), &all), 0);
	return all;
}

/* End the interval. Return the revision that has the tree as it is now. */
static uint64_t next_minute(struct tree_fixture *k)
{
	k->time_ns += MINUTE_NS - k->time_ns % MINUTE_NS;
	return revisions(k).present;
}

/* Make a file of this size, or a directory if it is 0, without passing time. */
static uint64_t make(struct tree_fixture *k, uint32_t uid, uint64_t dir,
		     const char *name, size_t size)
{
	static const char zeros[LIMIT];
	struct fs_op op = {.kind = size > 0 ? FS_OP_SET : FS_OP_MKDIR,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .uid = uid,
			   .data = bytes_of(zeros, size)};
	uint64_t time_ns = k->time_ns;

	assert_int_equal(fixture_apply(k, &op), 0);
	k->time_ns = time_ns;
	return k->result.attr.ino;
}

/* Return the size of a version, or its state as a negative number. */
enum { EXPIRED = -1, LOST = -2, ABSENT = -3 };
static int64_t shown(struct tree_fixture *k, const char *path,
		     uint64_t revision)
{
	struct fs_version v;
	int rc = fs_version_at(fixture_reader(k), path, revision, &v);

	if (rc != 0) {
		assert_int_equal(rc, -ERANGE);
		return EXPIRED;
	}
	if (v.state != FS_VERSION_KEPT) {
		return v.state == FS_VERSION_LOST ? LOST : ABSENT;
	}
	return (int64_t)v.attr.size;
}

/* Return a revision in which root's /etc/f had 11 bytes. It has changed since. */
static uint64_t given_version_of_root(struct tree_fixture *k)
{
	uint64_t etc, revision;

	limit(k, LIMIT);
	etc = make(k, ROOT, FS_ROOT, "etc", 0);
	make(k, ROOT, etc, "f", 11);
	make(k, GREEDY, FS_ROOT, "big", 30000);
	revision = next_minute(k);
	make(k, ROOT, etc, "f", 12);
	return revision;
}

static void when_rewritten(struct tree_fixture *k, uint32_t uid,
			   const char *name)
{
	for (size_t i = 1; i <= 10; i++) {
		next_minute(k);
		make(k, uid, FS_ROOT, name, 30000 + i);
	}
}

TREE_TEST(rewrites_push_out_only_their_own_versions)
{
	struct tree_fixture *k = *state;
	uint64_t revision = given_version_of_root(k);
	struct fs_resources all;

	when_rewritten(k, GREEDY, "big");
	assert_int_equal(shown(k, "/etc/f", revision), 11);
	assert_int_equal(shown(k, "/big", revision), LOST);
	assert_int_equal(shown(k, "/big", revisions(k).present - 2), 30008);
	assert_int_equal(fs_resources(fixture_reader(k), &all), 0);
	assert_int_equal(all.history_bytes.top_uid, GREEDY);
	assert_in_range(all.history_bytes.used, 90000, LIMIT);
}

TREE_TEST(at_level_4_they_push_out_all)
{
	struct tree_fixture *k = *state;
	uint64_t revision;

	k->level = FS_LEVEL_HISTORY;
	revision = given_version_of_root(k);
	when_rewritten(k, GREEDY, "big");
	assert_int_equal(shown(k, "/etc/f", revision), EXPIRED);
}

TREE_TEST(versions_from_level_4_go_with_the_later_ones)
{
	struct tree_fixture *k = *state;

	k->level = FS_LEVEL_HISTORY;
	given_version_of_root(k);
	make(k, GREEDY, FS_ROOT, "big", 20000);
	k->level = FS_LEVEL_CONDITIONS;
	when_rewritten(k, GREEDY, "big");
	assert_int_equal(shown(k, "/etc/f", 2), 11);
	assert_int_equal(shown(k, "/big", revisions(k).present - 3), 30007);
}

TREE_TEST(a_tree_of_one_owner_has_no_gaps)
{
	struct tree_fixture *k = *state;

	limit(k, LIMIT);
	when_rewritten(k, ROOT, "big");
	assert_int_equal(shown(k, "/big", 2), EXPIRED);
	assert_int_equal(shown(k, "/big", revisions(k).oldest), 30007);
}

TREE_TEST(names_and_directories_push_out_only_their_own)
{
	struct tree_fixture *k = *state;
	uint64_t revision = given_version_of_root(k);
	uint64_t full;
	char name[16];

	for (unsigned i = 0; i < 1000; i++) {
		snprintf(name, sizeof name, "%u", i);
		make(k, GREEDY, make(k, GREEDY, FS_ROOT, name, 0), "f", 1);
	}
	full = next_minute(k);
	for (unsigned i = 0; i < 1000; i++) {
		snprintf(name, sizeof name, "%u", i);
		assert_int_equal(fixture_unlink(k,
						(uint64_t)fixture_lookup(
							k, FS_ROOT, name),
						"f"),
				 0);
		assert_int_equal(fixture_rmdir(k, FS_ROOT, name), 0);
	}
	assert_int_equal(shown(k, "/etc/f", revision), 11);
	assert_int_equal(shown(k, "/0/f", full), LOST);
	assert_int_equal(shown(k, "/etc/never", full), ABSENT);
}

/* A name has too many versions, and the directories that the oldest ones named have
 * been purged. */
TREE_TEST(former_names_push_out_only_their_own)
{
	struct tree_fixture *k = *state;
	uint64_t revision = given_version_of_root(k);
	uint64_t home = make(k, GREEDY, FS_ROOT, "home", 0);
	struct fs_capacity wanted = {.history[FS_HISTORY_VERSIONS] = 2,
				     .sets_history[FS_HISTORY_VERSIONS] = true};
	char name[16];

	set_capacity(k, &wanted);
	for (unsigned minute = 0; minute < 60; minute++) {
		next_minute(k);
		for (unsigned i = 0; i < 20; i++) {
			uint64_t time_ns = k->time_ns;
			int64_t old;

			snprintf(name, sizeof name, "%u", i);
			old = fixture_lookup(k, home, name);
			if (old > 0) {
				assert_int_equal(fixture_rmdir(k, home, name),
						 0);
				assert_int_equal(
					fixture_purge(k, (uint64_t)old), 0);
			}
			k->time_ns = time_ns;
			make(k, GREEDY, home, name, 0);
		}
	}
	assert_int_equal(shown(k, "/etc/f", revision), 11);
}

TREE_TEST(a_full_minute_keeps_the_versions_of_others)
{
	struct tree_fixture *k = *state;
	uint64_t revision;

	limit(k, LIMIT);
	make(k, GREEDY, FS_ROOT, "big", 74000);
	make(k, ROOT, FS_ROOT, "f", 5000);
	revision = next_minute(k);
	make(k, GREEDY, FS_ROOT, "big", 1);
	make(k, ROOT, FS_ROOT, "f", 1);
	assert_int_equal(shown(k, "/f", revision), 5000);
}

/* --- Random runs ---------------------------------------------------------- */

/* A picture of a tree has a line for each name, which begins with the inode of
 * its directory. */
struct picture {
	struct kv_reader *r;
	struct buffer *text;
	uint64_t dir;
};

static bool describe(void *context, const struct fs_dirent *entry)
{
	const struct picture *p = context;
	struct picture below = {p->r, p->text, entry->ino};
	struct buffer data = {};
	struct fs_attr a;

	assert_int_equal(fs_getattr(p->r, entry->ino, &a), 0);
	if (S_ISREG(a.mode)) {
		assert_int_equal(
			fs_read(p->r, a.ino, 0, a.size, &data, nullptr), 0);
	}
	buffer_printf(p->text, "<%lu/%.*s> %lu %o %u %u %ld %lx\n", p->dir,
		      (int)entry->name.size, (const char *)entry->name.data,
		      a.ino, a.mode, a.uid, a.nlink, a.ctime_ns,
		      XXH3_64bits(data.data, data.size));
	buffer_deinit(&data);
	if (S_ISDIR(a.mode)) {
		assert_int_equal(fs_readdir(p->r, a.ino, 0, INT64_MAX, describe,
					    &below),
				 0);
	}
	return true;
}

static void picture(struct kv_reader *r, struct buffer *text)
{
	buffer_reset(text);
	describe(&(struct picture){r, text, 0},
		 &(struct fs_dirent){.name = bytes_of("", 0), .ino = FS_ROOT});
}

static bool has_line(struct buffer *text, const char *line)
{
	return memmem(text->data, text->size, line, strcspn(line, "\n") + 1) !=
	       nullptr;
}

/* A name may be missing only if its directory is, or says so. */
static void assert_lack_is_told(struct fs_revision_reader *old,
				struct buffer *now, const char *line)
{
	uint64_t dir = strtoul(line + 1, nullptr, 10);
	bool is_incomplete;
	char mark[32];

	snprintf(mark, sizeof mark, "> %lu ", dir);
	if (strstr(buffer_text(now), mark) != nullptr) {
		assert_int_equal(
			fs_revision_is_incomplete(old, dir, &is_incomplete), 0);
		assert_true(is_incomplete);
	}
}

/* Return whether the revision has gaps. */
static bool assert_revision(struct tree_fixture *k, uint64_t revision,
			    struct buffer *then)
{
	struct fs_revision_reader old;
	struct buffer now = {};

	assert_int_equal(
		fs_revision_reader_init(&old, fixture_reader(k), revision), 0);
	picture(&old.reader, &now);
	for (const char *line = buffer_text(&now); *line != 0;
	     line = strchr(line, '\n') + 1) {
		assert_true(has_line(then, line));
	}
	for (const char *line = buffer_text(then); *line != 0 && old.has_gaps;
	     line = strchr(line, '\n') + 1) {
		if (!has_line(&now, line)) {
			assert_lack_is_told(&old, &now, line);
		}
	}
	buffer_deinit(&now);
	return old.has_gaps;
}

static void change_at_random(struct tree_fixture *k, struct treegen *g)
{
	static const uint32_t uids[] = {ROOT, GREEDY, GREEDY, GREEDY, 7};
	struct fs_op op = treegen_next(g);

	op.uid = uids[treegen_random(g, COUNT_OF(uids))];
	(void)fixture_apply(k, &op);
	treegen_learn(g, &op, &k->result);
}

static void run_at_random(struct tree_fixture *k, uint64_t seed,
			  unsigned *gap_count)
{
	enum { MINUTES = 40 };
	struct buffer pictures[MINUTES + 2] = {};
	struct treegen g;

	treegen_init(&g, seed, 10000);
	k->level = FS_LEVEL_HISTORY;
	limit(k, LIMIT);
	for (int i = 1; i <= MINUTES; i++) {
		k->level = i < 4 ? FS_LEVEL_HISTORY : FS_LEVEL_CONDITIONS;
		picture(fixture_reader(k), &pictures[next_minute(k)]);
		for (int j = 0; j < 50; j++) {
			change_at_random(k, &g);
		}
		for (uint64_t n = revisions(k).oldest;
		     i % 8 == 0 && n < revisions(k).present; n++) {
			*gap_count += assert_revision(k, n, &pictures[n]);
		}
		assert_sound(k);
	}
	for (size_t n = 0; n < COUNT_OF(pictures); n++) {
		buffer_deinit(&pictures[n]);
	}
	treegen_deinit(&g);
}

TREE_TEST(no_revision_of_a_random_run_is_wrong_in_silence)
{
	unsigned gap_count = 0;

	for (uint64_t seed = 1; seed <= 6; seed++) {
		struct tree_fixture k;

		fixture_open(&k);
		run_at_random(&k, seed, &gap_count);
		limit(&k, 0);
		while (tree_gc_run(&k, &(struct tree_gc){}) > 0) {
			assert_sound(&k);
		}
		assert_int_equal(fixture_keys(&k, 'h'), 1);
		fixture_close(&k);
	}
	assert_true(gap_count > 100);
}

/* Each name is made anew in every interval, so that it has had many cookies. */
static bool note_lost(void *initials, const struct fs_dirent *entry)
{
	*(unsigned *)initials |= 1U << (entry->name.data[0] - 'a');
	return true;
}

TREE_TEST(a_name_with_too_many_versions_is_listed_as_lost)
{
	static const char *const names[] = {"a", "b"};
	struct tree_fixture *k = *state;
	struct fs_revision_reader old;
	unsigned lost = 0;
	uint64_t revision;

	set_capacity(k, &(struct fs_capacity){
				.history[FS_HISTORY_VERSIONS] = 2,
				.sets_history[FS_HISTORY_VERSIONS] = true});
	make(k, ROOT, FS_ROOT, "a", 1);
	make(k, ROOT, FS_ROOT, "b", 1);
	revision = next_minute(k);
	for (int i = 0; i < 10; i++) {
		assert_int_equal(fixture_unlink(k, FS_ROOT, names[i % 2]), 0);
		make(k, ROOT, FS_ROOT, names[i % 2], 2);
		next_minute(k);
	}

	assert_int_equal(
		fs_revision_reader_init(&old, fixture_reader(k), revision), 0);
	assert_int_equal(fs_revision_readdir(&old, FS_ROOT, 0, nullptr,
					     note_lost, &lost),
			 0);
	assert_int_equal(lost, 3);
}
