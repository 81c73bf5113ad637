/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: loading a snapshot replaces the state atomically, even during reads
 * and proposals. No reader sees a mixture. Each waiting request is answered
 * exactly once. A crash leaves the old state or the new one. */
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "kv/apply/command.h"
#include "kv/state/snapshot.h"
#include "kv/store/swappable_store.h"
#include "tests/lib/fakes/test_machine.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/other_node_fixture.h"

/* Create a follower, and a second node's state at the same log index. */
static void GIVEN_PAIR(struct kv_fixture *fixture, struct other *o)
{
	GIVEN_FOLLOWER(fixture);
	GIVEN_OTHER(o, fixture);
}

/* --- Creating a snapshot -------------------------------------------------- */

KV_FIXTURE_TEST_ON_BOTH_STORES(
	a_snapshot_says_where_it_ends_and_who_is_a_member)
{
	struct kv_fixture *fixture = *state;
	struct snap_info info = {.pos = {}};
	char directory[128];

	snprintf(directory, sizeof directory, "%s/snapshot-1",
		 fixture->directory);
	GIVEN_OPEN(fixture);
	assert_int_equal(fakenode_snapshot(fixture->node, directory, &info),
			 STATUS_NOT_READY);
	assert_false(kv_fixture_has(fixture, "snapshot-1"));
	kv_fixture_close(fixture);
	GIVEN_FOLLOWER(fixture);
	fakenode_commit_entry(fixture->node,
			      entry_new(ENTRY_MEMBERS, "n1 n2", 5));
	kv_fixture_done(fixture, "a", "a=ok:a; ");

	assert_int_equal(fakenode_snapshot(fixture->node, directory, &info), 0);

	assert_int_equal(info.pos.index, fixture->log.commit);
	assert_int_equal(info.pos.term, 1);
	assert_int_equal(info.members_index, fixture->log.commit - 1);
	assert_string_equal(buffer_text(&info.members), "n1 n2");
	buffer_deinit(&info.members);
	assert_int_equal(fakenode_snapshot(fixture->node, directory, &info),
			 STATUS_EXISTS);
	buffer_deinit(&info.members);
}

static bool count_bytes(void *sum, size_t bytes)
{
	*(size_t *)sum += bytes;
	return true;
}

#define TEST_OF_TABLES(name)                                                   \
	TEST_WITH(name, kv_fixture_setup_rocks, kv_fixture_teardown)

TEST_OF_TABLES(rot_in_a_received_table_is_found)
{
	struct kv_fixture *fixture = *state;
	struct snap_info info = {.pos = {}};
	char directory[128], command[512];
	size_t bytes = 0;

	snprintf(directory, sizeof directory, "%s/snapshot-1",
		 fixture->directory);
	GIVEN_FOLLOWER(fixture);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	assert_int_equal(fakenode_snapshot(fixture->node, directory, &info), 0);
	buffer_deinit(&info.members);
	assert_int_equal(kv_client.verify(fixture->kv, directory, count_bytes,
					  &bytes),
			 0);
	assert_true(bytes > 0);

	/* The tables are hard links to those of the running state. */
	snprintf(command, sizeof command,
		 "cd %s && set -- *.sst && cp $1 new && printf rotten 1<>new "
		 "&& mv new $1",
		 directory);
	assert_int_equal(system(command), 0);

	assert_int_equal(kv_client.verify(fixture->kv, directory, count_bytes,
					  &bytes),
			 STATUS_CORRUPT);
}

/* The newest table has only one key, which nothing asks for. */
TEST_OF_TABLES(a_state_with_unnoticed_rot_gives_no_snapshot)
{
	struct kv_fixture *fixture = *state;
	static const char value[8192];
	struct snap_info info = {.pos = {}};
	char directory[128], command[512];
	struct store *store;
	struct kv_batch *b;

	GIVEN_FOLLOWER(fixture);
	store = fixture->kv->store;
	/* This key comes first and fills a block, so no other read meets the damage. */
	b = store->ops->begin(store, nullptr, nullptr);
	kv_put(b, bytes_of("\0unread", 7), bytes_of(value, sizeof value));
	assert_int_equal(store->ops->commit(store, b), 0);
	assert_int_equal(store->ops->flush(store), 0);
	store->ops->shrink(
		store); /* so that no compaction replaces the table later */
	snprintf(command, sizeof command,
		 "cd %s/state-1 && printf rotten 1<>$(ls *.sst | tail -n 1)",
		 fixture->directory);
	assert_int_equal(system(command), 0);
	snprintf(directory, sizeof directory, "%s/snapshot-1",
		 fixture->directory);

	assert_int_equal(kv_snapshot_make(fixture->kv, directory, &info),
			 STATUS_CORRUPT);

	assert_false(kv_fixture_has(fixture, "snapshot-1"));
	buffer_deinit(&info.members);
}

/* --- The state ------------------------------------------------------------ */

KV_FIXTURE_TEST_ON_BOTH_STORES(an_installed_snapshot_replaces_the_whole_state)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct kv_view *view;
	struct kv_batch *b;
	struct buffer text = {};
	raft_index before;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	fixture->log.count -= 1; /* the other one never saw it */
	GIVEN_OTHER(&o, fixture);
	fixture->log.count += 1;
	b = fixture->kv->store->ops->begin(fixture->kv->store, nullptr,
					   nullptr);
	kv_put(b, bytes_of_text("extra"), bytes_of_text("1"));
	assert_int_equal(fixture->kv->store->ops->commit(fixture->kv->store, b),
			 0);
	other_operation(&o, "x");
	other_operation(&o, "y");
	view = kv_view_open(fixture->kv);
	before = fixture->log.commit;
	other_load(&o);

	assert_true(o.pos.index > before);
	assert_log(fixture, "x;y;");
	assert_int_equal(atomic_load(&fixture->kv->applied), o.pos.index);
	assert_string_equal(test_machine_log(&view->reader, &text), "a;");
	assert_true(kv_fixture_has(fixture, "state-2"));
	assert_false(kv_fixture_has(fixture, "incoming-1"));
	kv_view_close(fixture->kv, view);
	assert_int_equal(kv_get(kv_newest(fixture->kv), bytes_of_text("extra"),
				&text),
			 STATUS_NOT_FOUND); /* replaced, not merged */

	fakenode_commit_entry(fixture->node, entry_new(ENTRY_NOOP, "", 0));
	assert_int_equal(atomic_load(&fixture->kv->applied), o.pos.index + 1);
	kv_fixture_close(fixture);
	assert_false(kv_fixture_has(fixture, "state-1"));
	GIVEN_OPEN(fixture);
	assert_log(fixture, "x;y;");
	assert_int_equal(atomic_load(&fixture->kv->applied), o.pos.index + 1);
	buffer_deinit(&text);
	other_deinit(&o);
}

KV_FIXTURE_TEST(watchers_are_told_that_anything_may_have_changed)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_watch(fixture->kv, kv_fixture_notified, fixture);
	GIVEN_OTHER(&o, fixture);
	other_operation(&o, "x");
	other_load(&o);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);

	assert_told(fixture, "() (a) a=ok:x;a; ");
	other_deinit(&o);
}

KV_FIXTURE_TEST(a_read_that_waits_for_it_is_answered)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;
	struct waiter b;
	bool lease;

	GIVEN_PAIR(fixture, &o);
	other_skip(&o, 10);
	kv_fixture_barrier(fixture, &a, "a", KV_READS_FRESH);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			fixture->log.commit + 10, 0);
	kv_fixture_barrier(fixture, &b, "b", KV_READS_FRESH);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			fixture->log.commit + 11, 0);
	assert_told(fixture, "");
	other_load(&o);
	assert_told(fixture, "a=fresh ");
	fakenode_commit_entry(fixture->node, entry_new(ENTRY_NOOP, "", 0));
	assert_told(fixture, "b=fresh ");
	other_deinit(&o);
}

KV_FIXTURE_TEST(an_initial_state_from_a_snapshot_counts)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;

	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node),
			 0); /* no initial state */
	GIVEN_OTHER(&o, fixture);
	other_apply(&o, command_init_root(bytes_of_text("skip")));
	other_load(&o);

	fakenode_settle(fixture->node);
	assert_told(fixture, "a=ok:a; ");
	other_deinit(&o);
}

struct stop {
	sem_t reached;
	sem_t go_on;
};

static void stop_at_a_notification(void *context, uint64_t,
				   struct bytes notification)
{
	struct stop *stop = context;

	if (bytes_equal(notification, bytes_of_text("stop"))) {
		sem_post(&stop->reached);
		sem_wait(&stop->go_on);
	}
}

static void *commit_it(void *context)
{
	struct kv_fixture *fixture = context;

	fakenode_commit_soon(fixture->node,
			     fakenode_in_flight(fixture->node, 0));
	return nullptr;
}

static void *load_it(void *context)
{
	struct other *o = context;

	assert_int_equal(fakenode_load(o->fixture->node, o->directory, o->pos),
			 0);
	return nullptr;
}

static void await_install(struct kv *kv)
{
	bool posted = false;

	while (!posted) {
		pthread_mutex_lock(&kv->lock);
		posted = kv->apply_thread.install != nullptr;
		pthread_mutex_unlock(&kv->lock);
		sched_yield();
	}
}

/* The applier is in the middle of an entry, and more are queued. It
 * finishes that entry, but does not apply the others to the new state. */
KV_FIXTURE_TEST(entries_before_its_end_are_dropped)
{
	struct kv_fixture *fixture = *state;
	struct stop stop;
	struct other o;
	struct waiter a;
	pthread_t thread, applier;

	sem_init(&stop.reached, 0, 0);
	sem_init(&stop.go_on, 0, 0);
	GIVEN_FOLLOWER(fixture);
	kv_watch(fixture->kv, stop_at_a_notification, &stop);
	kv_watch(fixture->kv, kv_fixture_notified, fixture);
	kv_fixture_propose(fixture, &a, "stop");
	assert_int_equal(fakenode_take(fixture->node), 1);
	assert_int_equal(pthread_create(&applier, nullptr, commit_it, fixture),
			 0);
	sem_wait(&stop.reached);
	GIVEN_OTHER(&o, fixture);
	other_operation(&o, "x");
	for (int i = 0; i < 2; i++) {
		fakenode_commit_soon(fixture->node,
				     entry_new(ENTRY_NOOP, "", 0));
	}
	other_snapshot(&o);
	assert_int_equal(pthread_create(&thread, nullptr, load_it, &o), 0);
	await_install(fixture->kv);
	sem_post(&stop.go_on);
	pthread_join(applier, nullptr);
	pthread_join(thread, nullptr);

	assert_told(fixture, "(stop) stop=ok:stop; () ");
	assert_log(fixture, "stop;x;");
	assert_int_equal(atomic_load(&fixture->kv->applied), o.pos.index);
	other_deinit(&o);
	sem_destroy(&stop.reached);
	sem_destroy(&stop.go_on);
}

KV_FIXTURE_TEST(an_install_waits_for_disk_space)
{
	struct kv_fixture *fixture = *state;
	struct other o;

	GIVEN_PAIR(fixture, &o);
	other_operation(&o, "x");
	atomic_store(&fixture->full, 2);

	other_load(&o);

	assert_int_equal(atomic_load(&fixture->full), 0);
	assert_log(fixture, "x;");
	other_deinit(&o);
}

static void join_it(void *context)
{
	pthread_join(*(pthread_t *)context, nullptr);
}

static void *load_in_vain(void *context)
{
	struct other *o = context;

	assert_int_equal(fakenode_load(o->fixture->node, o->directory, o->pos),
			 STATUS_ENDED);
	return nullptr;
}

/* The old state then remains, also at the next start. */
KV_FIXTURE_TEST(an_install_stops_waiting_for_space_at_shutdown)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	pthread_t thread;

	GIVEN_PAIR(fixture, &o);
	other_operation(&o, "x");
	other_snapshot(&o);
	atomic_store(&fixture->full, UINT_MAX);
	assert_int_equal(pthread_create(&thread, nullptr, load_in_vain, &o), 0);
	while (atomic_load(&fixture->full) == UINT_MAX) {
		sched_yield();
	}
	fakenode_on_stop(fixture->node, join_it, &thread);
	kv_fixture_close(fixture);

	atomic_store(&fixture->full, 0);
	GIVEN_OPEN(fixture);
	assert_log(fixture, "");
	assert_false(kv_fixture_has(fixture, "state-2"));
	other_deinit(&o);
}

/* --- Proposals ------------------------------------------------------------ */

/* The snapshot includes the entry of a. That of b follows it; that of c is
 * lost. */
KV_FIXTURE_TEST(proposals_in_flight_are_resolved_exactly_once)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;
	struct waiter b;
	struct waiter c;
	struct waiter d;
	struct entry *late;

	GIVEN_PAIR(fixture, &o);
	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_propose(fixture, &b, "b");
	kv_fixture_propose(fixture, &c, "c");
	assert_int_equal(fakenode_take(fixture->node), 3);
	other_apply(&o, fakenode_in_flight(fixture->node, 0));
	late = fakenode_in_flight(fixture->node, 1);
	fakenode_lose(fixture->node);
	kv_fixture_propose(fixture, &d, "d");
	other_load(&o);

	assert_told(fixture, "a=ok:a; ");
	fakenode_commit_entry(fixture->node, late);
	assert_told(fixture, "b=ok:a;b; ");
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);
	assert_told(fixture, "c=ok:a;b;c; d=ok:a;b;c;d; ");
	assert_log(fixture, "a;b;c;d;");
	other_deinit(&o);
}

/* The same entries are committed again after the snapshot. */
KV_FIXTURE_TEST(a_duplicate_after_the_snapshot_changes_nothing)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;
	struct entry *copy;

	GIVEN_PAIR(fixture, &o);
	kv_fixture_propose(fixture, &a, "a");
	assert_int_equal(fakenode_take(fixture->node), 1);
	other_apply(&o, fakenode_in_flight(fixture->node, 0));
	copy = fakenode_in_flight(fixture->node, 0);
	fakenode_lose(fixture->node);
	other_load(&o);
	fakenode_commit_entry(fixture->node, copy);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);

	assert_told(fixture, "a=ok:a; ");
	assert_log(fixture, "a;");
	other_deinit(&o);
}

/* The snapshot includes the end of the session, so its results are gone. The
 * node cannot tell that a was applied and b was not. c was never sent. */
KV_FIXTURE_TEST(proposals_of_a_forgotten_session_have_an_unknown_outcome)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;
	struct waiter b;
	struct waiter c;

	GIVEN_PAIR(fixture, &o);
	kv_fixture_propose(fixture, &a, "a");
	kv_fixture_propose(fixture, &b, "b");
	assert_int_equal(fakenode_take(fixture->node), 2);
	other_apply(&o, fakenode_in_flight(fixture->node, 0));
	other_forget_session(&o, KV_FIXTURE_FIRST_SESSION);
	other_apply(&o, fakenode_in_flight(fixture->node, 1));
	fakenode_lose(fixture->node);
	kv_fixture_propose(fixture, &c, "c");
	other_load(&o);

	assert_told(fixture, "a=outcome unknown b=outcome unknown ");
	assert_false(kv_fixture_session_usable(fixture));
	fakenode_settle(fixture->node);
	assert_told(fixture, "c=ok:a;c; ");
	assert_true(kv_fixture_session_usable(fixture));
	assert_log(fixture, "a;c;");
	other_deinit(&o);
}

KV_FIXTURE_TEST(a_session_opened_within_it_is_used)
{
	struct kv_fixture *fixture = *state;
	struct other o;

	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	assert_int_equal(fakenode_take(fixture->node), 1); /* the opening */
	GIVEN_OTHER(&o, fixture);
	other_apply(&o, fakenode_in_flight(fixture->node, 0));
	other_apply(&o, command_init_root(bytes_of_text("skip")));
	fakenode_lose(fixture->node);
	other_load(&o);

	assert_true(kv_fixture_session_usable(fixture));
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	other_deinit(&o);
}

/* --- Refused -------------------------------------------------------------- */

KV_FIXTURE_TEST(a_snapshot_with_the_wrong_last_position_is_refused)
{
	struct kv_fixture *fixture = *state;
	struct raft_pos pos;
	struct other o;

	GIVEN_PAIR(fixture, &o);
	other_operation(&o, "x");
	other_snapshot(&o);
	pos = o.pos;
	pos.index++;
	assert_int_equal(fakenode_load(fixture->node, o.directory, pos),
			 STATUS_CORRUPT);
	pos = o.pos;
	pos.term++;
	assert_int_equal(fakenode_load(fixture->node, o.directory, pos),
			 STATUS_CORRUPT);
	assert_int_equal(fakenode_load(fixture->node, "/nowhere/at/all", o.pos),
			 STATUS_CORRUPT);

	assert_true(kv_fixture_has(fixture, "incoming-1"));
	assert_false(kv_fixture_has(fixture, "state-2"));
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	other_deinit(&o);
}

/* A directory has the name under which the state file is written. */
KV_FIXTURE_TEST(a_snapshot_that_cannot_be_recorded_leaves_the_old_state)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	char path[128];

	GIVEN_PAIR(fixture, &o);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	other_operation(&o, "x");
	other_snapshot(&o);
	snprintf(path, sizeof path, "%s/state.new", fixture->directory);
	assert_int_equal(directory_make(path), 0);

	assert_int_equal(fakenode_load(fixture->node, o.directory, o.pos),
			 STATUS_IO);

	assert_int_equal(rmdir(path), 0);
	assert_log(fixture, "a;");
	kv_fixture_close(fixture);
	GIVEN_OPEN(fixture);
	assert_log(fixture, "a;");
	assert_false(kv_fixture_has(fixture, "state-2"));
	other_deinit(&o);
}

/* --- Several threads ------------------------------------------------------ */

enum { LOADS = 30, READERS = 3 };

struct readers {
	struct kv *kv;
	atomic_bool stop;
};

/* The test machine's text only grows, and is the same twice in one view. */
static void *read_on(void *context)
{
	struct readers *r = context;
	struct buffer text = {};
	struct buffer again = {};
	size_t longest = 0;

	while (!atomic_load(&r->stop)) {
		struct kv_view *view = kv_view_open(r->kv);

		(void)test_machine_log(&view->reader, &text);
		(void)test_machine_log(kv_newest(r->kv), &again);
		assert_true(text.size >= longest);
		assert_true(again.size >= text.size);
		longest = again.size;
		(void)test_machine_log(&view->reader, &again);
		assert_int_equal(again.size, text.size);
		kv_view_close(r->kv, view);
	}
	buffer_deinit(&text);
	buffer_deinit(&again);
	return nullptr;
}

KV_FIXTURE_TEST_ON_BOTH_STORES(readers_live_through_many_installs)
{
	struct kv_fixture *fixture = *state;
	struct readers r = {.stop = false};
	pthread_t threads[READERS];
	struct other o;

	GIVEN_PAIR(fixture, &o);
	r.kv = fixture->kv;
	for (int i = 0; i < READERS; i++) {
		assert_int_equal(
			pthread_create(&threads[i], nullptr, read_on, &r), 0);
	}
	for (int i = 0; i < LOADS; i++) {
		struct entry *e = entry_new(ENTRY_NOOP, "", 0);

		other_operation(&o, "x");
		other_load(&o);
		fakenode_commit_entry(fixture->node, e);
		other_skip(&o, 1);
		(void)swappable_sweep(fixture->kv->store);
	}
	atomic_store(&r.stop, true);
	for (int i = 0; i < READERS; i++) {
		pthread_join(threads[i], nullptr);
	}
	assert_int_equal(swappable_sweep(fixture->kv->store), 0);
	other_deinit(&o);
}
