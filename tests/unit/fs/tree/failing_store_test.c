/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: whichever read of the store fails, the tree reports that failure. It
 * never takes it for a missing key, and never gives an answer that lacks a part.
 *
 * TREES=N examines so many random trees. */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>

#include "fs/tree/capacity.h"
#include "fs/tree/history/erasure.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/journal/closes.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/journal/reloads.h"
#include "fs/tree/lock/claim.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/lock/run.h"
#include "fs/tree/ops/overtaken.h"
#include "fs/tree/ops/program_marks.h"
#include "fs/tree/ops/registration.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/owners.h"
#include "fs/tree/records/quota.h"
#include "fs/tree/resources.h"
#include "fs/tree/undo/change_search.h"
#include "fs/tree/undo/undo_room.h"
#include "fs/tree/undo/versioned_files.h"
#include "fs/tree/undo/whole_search.h"
#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"
#include "tests/unit/fs/tree/tree_random.h"

enum {
	TREES = 8,
	ROUNDS = 10,
	OPERATIONS = 50, /* in a round */
	INOS = 100,	 /* those below it are examined */
};

static struct tree_fixture k;
static struct failing_batch failing;
static struct kv_reader *const r = &failing.batch.reader;
static struct buffer out;

/* Judge a call, and return whether it has a further read that can fail. */
static bool has_reported(const char *call, int rc, int wanted)
{
	bool has_failed = failing.calls >= failing.nth;

	if (has_failed != (rc == wanted)) {
		fail_msg("%s returns %d at level %u if read %u of %u fails",
			 call, rc, k.level, failing.nth, failing.calls);
	}
	buffer_reset(&out);
	failing.calls = 0;
	failing.nth = has_failed ? failing.nth + 1 : 0;
	return has_failed;
}

/* Repeat the call, with its first read failing, then its second, and so on. */
#define ASSERT_RETURNS(wanted, call)                                           \
	for (failing.calls = 0, failing.nth = 1;                               \
	     has_reported(#call, call, wanted);) {                             \
	}
#define ASSERT_EIO(call) ASSERT_RETURNS(-EIO, call)

/* --- Reads ---------------------------------------------------------------- */

static bool skip_entry(void *, const struct fs_dirent *)
{
	return true;
}

static bool skip_name(void *, uint64_t, struct bytes)
{
	return true;
}

static void skip_owner(void *, fs_owner_id)
{
}

static void skip_lock(void *, uint64_t, const struct fs_lock *, bool)
{
}

/* tree is r, or reads a revision through r. */
static void read_inode(struct kv_reader *tree, uint64_t ino)
{
	struct fs_attr attr;
	uint64_t number;

	ASSERT_EIO(fs_getattr(tree, ino, &attr));
	ASSERT_EIO(fs_lookup(tree, ino, bytes_of_text("a"), &attr));
	ASSERT_EIO(fs_read(tree, ino, 0, 100000, &out, nullptr));
	ASSERT_EIO(fs_readlink(tree, ino, &out));
	ASSERT_EIO(fs_file_change_index(tree, ino, &number));
	ASSERT_EIO(fs_seek(tree, ino, FS_SEEK_HOLE, &(uint64_t){}));
	ASSERT_EIO(fs_seek(tree, ino, FS_SEEK_DATA, &(uint64_t){8 << 20}));
	ASSERT_EIO(fs_getxattr(tree, ino, bytes_of_text("user.a"), &out));
	ASSERT_EIO(fs_listxattr(tree, ino, &out));
	ASSERT_EIO(fs_dir_end(tree, ino, &number));
	ASSERT_EIO(fs_readdir(tree, ino, 0, UINT64_MAX, skip_entry, nullptr));
	ASSERT_EIO(fs_parent(tree, ino, &number));
}

static void read_names(uint64_t ino)
{
	struct fs_dir_pair pair = {FS_ROOT, FS_ROOT};
	uint64_t number;

	ASSERT_EIO(fs_names(r, ino, skip_name, nullptr));
	ASSERT_EIO(fs_path(r, ino, bytes_of_text("a"), &out));
	ASSERT_EIO(fs_display_path(r, ino, &out));
	ASSERT_EIO(fs_examine_overtaken(r, &(struct fs_op){.ino = ino}, 1, "",
					true));
	ASSERT_EIO(
		fs_find_twin(r, pair, ino, bytes_of_text("a"), &out, &number));
	ASSERT_EIO(fs_listing_source(r, ino, 1, &number));
	ASSERT_EIO(fs_file_version(r, ino, &number));
	ASSERT_EIO(fs_keep_claim(r, ino, ino, &out));
}

static void read_locks(uint64_t ino)
{
	struct fs_lock found, all = {.type = FS_EXCLUSIVE, .last = FS_LOCK_END};
	struct fs_run run;

	ASSERT_EIO(fs_lock_test(r, ino, &all, &found));
	ASSERT_EIO(fs_lock_waits(r, ino, skip_lock, nullptr));
	ASSERT_EIO(fs_locks_of(r, ino, skip_lock, nullptr));
	ASSERT_EIO(fs_dormant_locks_of(r, ino, skip_lock, nullptr));
	ASSERT_EIO(claim_find_conflict(r, ino, &all, &(bool){}));
	ASSERT_EIO(fs_run_get(r, ino, &run));
	ASSERT_EIO(fs_run_confirm(r, ino, k.session, 1));
}

static void read_quota(uint64_t ino)
{
	struct fs_usage tree, here;
	struct fs_quota q = {};
	struct usage_part part;
	uint64_t bytes;

	ASSERT_EIO(fs_usage_at(r, ino, &tree, &here));
	ASSERT_EIO(fs_quota_limits(r, ino, &part));
	ASSERT_EIO(fs_quota_charge(r, ino, &(struct fs_attr){}, &bytes));
	ASSERT_EIO(fs_quota_of(r, ino, &q));
	if (q.number != 0) {
		ASSERT_EIO(fs_quota_retired(r, q.number, &part));
	}
}

static int search_whole(const struct fs_revision_reader *old)
{
	struct fs_whole_search s = {.path = "/"};
	int rc;

	fs_whole_search_begin(&s, old, FS_SEARCH_BACK, old->revision - 2);
	while ((rc = fs_whole_search_step(&s)) == -EAGAIN) {
	}
	fs_whole_search_deinit(&s);
	return rc;
}

static int search_changes(uint64_t revision)
{
	struct fs_change_search *s = fs_change_search_new(
		r, "/a", (struct fs_revisions){1, revision});
	int rc;

	while ((rc = fs_change_search_step(s)) == -EAGAIN) {
	}
	fs_change_search_free(s);
	return rc;
}

static void read_revision(uint64_t revision)
{
	struct fs_dated_revision dated;
	struct fs_revision_reader old;
	struct fs_version version;
	int64_t time_s = 0;
	bool is;

	ASSERT_EIO(fs_revision_time(r, revision, &time_s));
	ASSERT_EIO(fs_revision_at(r, time_s, time_s, &dated));
	ASSERT_EIO(fs_version_at(r, "/a/b", revision, &version));
	ASSERT_EIO(fs_version_at(r, "/missing", revision, &version));
	ASSERT_EIO(fs_revision_next_major(r, revision, &(uint64_t){}));
	ASSERT_EIO(fs_revision_round(r, 1, &(uint64_t){revision}));
	ASSERT_EIO(fs_revision_reader_init(&old, r, revision));
	ASSERT_EIO(fs_version_label(&old, "/a", &(uint64_t){}, &time_s));
	ASSERT_EIO(search_whole(&old));
	ASSERT_EIO(search_changes(revision));
	ASSERT_EIO(fs_has_staged_copies(r, &is));
	ASSERT_EIO(fs_owners_get(r, &(struct fs_owners){}));
	ASSERT_EIO(fs_owners_of_tree(r, skip_owner, nullptr));
	for (uint64_t ino = FS_ROOT; ino < INOS; ino++) {
		read_inode(&old.reader, ino);
		ASSERT_EIO(fs_revision_is_lost(&old, ino, bytes_of_text("a"),
					       &is));
		ASSERT_EIO(fs_revision_has_unknown_names(&old, ino, &is));
		ASSERT_EIO(fs_revision_has_unknown_rights(&old, ino, &is));
		ASSERT_EIO(fs_revision_is_incomplete(&old, ino, &is));
	}
}

static void read_history(void)
{
	struct fs_revisions all;
	bool has_retired;

	ASSERT_EIO(fs_undo_room(r, &(struct fs_undo_room){}));
	ASSERT_EIO(fs_named_files(r, "/a", &out));
	ASSERT_EIO(fs_versioned_files(r, "/a", &out, &has_retired));
	ASSERT_EIO(fs_versioned_files(r, "/b/c", &out, &has_retired));
	ASSERT_EIO(fs_pathless_versioned_files(r, &out));
	ASSERT_EIO(fs_revisions(r, &all));
	read_revision((all.oldest + all.present) / 2);
}

static void read_journal(void)
{
	struct fs_position position = {};
	struct fs_journal_span span;
	struct fs_event event = {};
	uint64_t number;

	ASSERT_EIO(fs_journal_span(r, &span));
	ASSERT_EIO(fs_journal_get(r, span.next / 2, &out, &event));
	ASSERT_EIO(fs_journal_old_content(r, &event, &number));
	ASSERT_EIO(fs_journal_position(r, span.next / 2, &position));
	ASSERT_EIO(fs_journal_find(r, position, &number));
}

static void skip_report(void *, const struct fs_reload *)
{
}

static void read_reloads(void)
{
	const struct fs_reload own = {.name = "a", .node = "b"};
	struct fs_reload found;

	ASSERT_EIO(fs_reload_get(r, own.name, own.node, &found));
	ASSERT_EIO(fs_reload_each(r, "", skip_report, nullptr));
	ASSERT_EIO(fs_reload_blocker(r, &own, &found));
	ASSERT_EIO(fs_reload_last_question(r, &(uint64_t){}));
}

static void read_summaries(void)
{
	struct fs_registration registration;
	struct kv_forgotten forgotten;
	struct fs_resources resources;
	struct fs_capacity capacity;

	ASSERT_EIO(fs_capacity(r, &capacity));
	ASSERT_EIO(fs_resources(r, &resources));
	ASSERT_EIO(fs_locks(r, skip_lock, nullptr));
	ASSERT_EIO(fs_unclosed(r, k.session, &out));
	ASSERT_EIO(fs_program_require_unmarked(r, FS_ROOT, k.session));
	ASSERT_EIO(fs_program_require_closed(r, FS_ROOT, k.session));
	ASSERT_EIO(fs_program_find_mark(r, FS_ROOT, k.session));
	ASSERT_EIO(fs_program_list(r, &out));
	ASSERT_EIO(fs_registration_get(r, k.session, 1, &registration));
	ASSERT_EIO(fs_registration_registrants(r, k.session, &out));
	ASSERT_EIO(erasure_get(r, &forgotten));
}

static void read_all(void)
{
	failing_batch_init_reader(&failing, fixture_reader(&k));
	for (uint64_t ino = FS_ROOT; ino < INOS; ino++) {
		read_inode(r, ino);
		read_names(ino);
		read_locks(ino);
		read_quota(ino);
	}
	read_history();
	read_journal();
	read_reloads();
	read_summaries();
}

/* --- Changes -------------------------------------------------------------- */

/* End and forget the session of the last operation, and roll that back. */
static int try_to_end_session(void)
{
	struct kv_at at = {k.index + 1, k.time_ns, k.level, k.session, 0};
	struct kv_batch *b = k.store->ops->begin(k.store, nullptr, nullptr);
	unsigned nth = failing.nth;
	int rc;

	failing_batch_init(&failing, b);
	failing.nth = nth;
	rc = k.machine.end_session(k.machine.context, &failing.batch, &at);
	if (rc == 0) {
		rc = k.machine.forget_session(k.machine.context, &failing.batch,
					      &at);
	}
	k.store->ops->abort(k.store, b);
	return rc;
}

/* The fixture makes the reads of the operations fail. The first round is at level 1,
 * so that the later ones meet records that have yet to be converted. */
static void examine_tree(uint64_t seed, uint32_t level)
{
	struct replay_ops g;

	fixture_open(&k);
	k.trial_work_max = SIZE_MAX;
	replay_ops_init(&g, seed);
	for (int round = 0; round < ROUNDS; round++) {
		k.level = round == 0 ? 1 : level;
		if (round % 3 == 2 && level >= FS_LEVEL_CONDITIONS) {
			(void)tree_gc_run(&k, &(struct tree_gc){});
		}
		tree_random_apply(&k, &g, OPERATIONS);
		ASSERT_RETURNS(STATUS_IO, try_to_end_session());
	}
	read_all();
	assert_sound(&k);
	replay_ops_deinit(&g);
	fixture_close(&k);
}

TEST(every_failed_read_is_reported)
{
	const char *wanted = getenv("TREES");
	uint64_t count =
		wanted != nullptr ? strtoull(wanted, nullptr, 10) : TREES;

	for (uint32_t tree = 0; tree < count; tree++) {
		examine_tree(1 + tree, FS_LEVEL_UNDO - tree % FS_LEVEL_UNDO);
	}
	buffer_deinit(&out);
}
