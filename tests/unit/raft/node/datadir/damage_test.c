/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a member with a damaged log or state starts empty and is repaired
 * from its peers automatically. It does not vote until the repair is complete.
 * A node that has no peers, or has lost its term and vote, begins no repair. */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/frame.h"
#include "base/mem.h"
#include "raft/log/segment.h"
#include "raft/node/datadir/damage.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"
#include "tests/unit/raft/node/later_frame.h"

enum { MIB = 1 << 20, NUMBERS = 100 };

/* Run a shell command in which $D is the data directory of k. */
static bool shell(struct fixture_node *k, const char *command)
{
	char *line = mem_printf("D=%s; %s", k->directory, command);
	int rc = system(line);

	mem_free(line);
	return rc == 0;
}

/* Corrupt the oldest segment after its first record, where the damage cannot be
 * mistaken for a torn tail. */
static void damage_log(struct fixture_node *k)
{
	assert_true(shell(k, "f=$(ls $D/log/log-0* | head -n 1) && "
			     "printf '\\377\\377' | dd of=$f bs=1 seek=4200 "
			     "conv=notrunc 2>/dev/null"));
}

static bool is_whole(const struct node_status *status, uint64_t)
{
	return status->raft.leader != 0 && !status->raft.repairing;
}

static bool is_repairing(const struct node_status *status, uint64_t)
{
	return status->raft.repairing;
}

static bool has_refused(const struct node_status *status, uint64_t count)
{
	return status->raft.counters.prevotes_refused >= count;
}

/* The node has also begun an election that it does not win. */
static bool has_no_leader(const struct node_status *status, uint64_t)
{
	return status->raft.role == RAFT_PRECANDIDATE;
}

static bool has_leader(const struct node_status *status, uint64_t)
{
	return status->raft.leader != 0;
}

/* Return a stopped follower. All nodes have applied NUMBERS numbers. */
static struct fixture_node *GIVEN_STOPPED(struct fixture *fixture,
					  struct fixture_node **leader)
{
	struct fixture_node *follower;

	*leader = GIVEN_CLUSTER(fixture);
	follower = other_than(fixture, *leader);
	fixture_propose(*leader, 0, NUMBERS, 8);
	assert_all_have(fixture, NUMBERS);
	fixture_stop(follower);
	return follower;
}

static void assert_repaired(struct fixture *fixture, struct fixture_node *k)
{
	assert_true(fixture_await_status(k, is_whole, 0));
	assert_true(fixture_await(k, NUMBERS));
	for (size_t i = 0; i < fixture->count; i++) {
		assert_true(fixture->nodes[i].node == nullptr ||
			    fixture_agree(k, &fixture->nodes[i]));
	}
	assert_true(shell(k, "for i in $(seq 100); do "
			     "test -e $D/repair || exit 0; sleep 0.1; done; "
			     "exit 1"));
}

#define THREE(name) NODES_TEST(name, GIVEN_THREE)

THREE(a_damaged_log_is_repaired)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);

	damage_log(k);
	fixture_start(k);
	assert_repaired(fixture, k);
	assert_true(shell(k, "test -e $D/damaged/log/log-0000000000000001"));

	/* The repaired node votes: a leader is elected without one of the
	 * others. */
	fixture_stop(leader);
	assert_true(fixture_await_status(k, has_leader, 0));
	fixture_propose(k, NUMBERS, 10, 8);
	assert_all_have(fixture, NUMBERS + 10);
}

THREE(a_log_that_is_gone_is_repaired)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);

	assert_true(shell(k, "rm -r $D/log"));
	fixture_start(k);
	assert_repaired(fixture, k);

	fixture_stop(k);
	assert_true(shell(k, "rm $D/log/log-0*"));
	fixture_start(k);
	assert_repaired(fixture, k);
}

THREE(a_rolled_back_log_is_repaired)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k;

	k = GIVEN_STOPPED(fixture, &leader);
	assert_true(shell(k, "cp -r $D/log $D/old"));
	fixture_start(k);
	fixture_stop(leader); /* k votes or stands in a later term */
	assert_true(fixture_await_status(k, has_leader, 0));
	fixture_start(leader);
	(void)fixture_leader(fixture);
	fixture_stop(k);
	assert_true(shell(k, "rm -r $D/log && mv $D/old $D/log"));
	fixture_start(k);
	assert_repaired(fixture, k);
	assert_true(shell(k, "test -e $D/damaged/log"));
}

THREE(a_damaged_state_is_repaired_by_a_snapshot)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k;
	struct buffer problem = {};

	fixture->log_bytes = FIXTURE_SHORT_LOG_BYTES;
	k = GIVEN_STOPPED(fixture, &leader);
	/* Write so much that the others drop the old entries from their
	 * logs. */
	fixture_propose(leader, NUMBERS, FIXTURE_BEYOND_SHORT_LOG, MIB);
	assert_all_have(fixture, NUMBERS + FIXTURE_BEYOND_SHORT_LOG);
	for (size_t i = 0; i < fixture->count; i++) {
		struct fixture_node *other = &fixture->nodes[i];

		if (other != k) {
			node_flushed(other->node, fixture_index(other));
			assert_true(
				fixture_await_status(other, begins_after, 1));
		}
	}
	assert_int_equal(fixture_open(k, &problem), 0);
	assert_int_equal(
		node_want_repair(k->node, "the state is rotten", &problem), 0);
	node_close(k->node);
	k->node = nullptr;
	fixture_start(k);
	assert_repaired(fixture, k);
	assert_true(fixture_await(k, NUMBERS + FIXTURE_BEYOND_SHORT_LOG));
	assert_true(k->loaded > 0);
	buffer_deinit(&problem);
}

/* Stop the leader and return the last running node of the three. */
static struct fixture_node *stop_leader(struct fixture *fixture,
					struct fixture_node *leader,
					struct fixture_node *stopped)
{
	size_t other = 3 - (size_t)(leader - fixture->nodes) -
		       (size_t)(stopped - fixture->nodes);

	fixture_stop(leader); /* hands over */
	assert_true(
		fixture_await_status(&fixture->nodes[other], has_no_leader, 0));
	return &fixture->nodes[other];
}

/* Two nodes had an entry, and one of them has lost it. That one must not help
 * to elect the third node. */
THREE(damaged_nodes_do_not_vote)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k, *other;
	struct node_status status;

	k = GIVEN_STOPPED(fixture, &leader);
	other = stop_leader(fixture, leader, k);
	damage_log(k);
	fixture_start(k);
	assert_true(fixture_await_status(k, has_refused, 5));
	node_status(k->node, &status);
	assert_true(status.raft.repairing && status.raft.leader == 0);
	assert_non_null(strstr(status.damage, "damaged at offset"));
	assert_true(fixture_await_waiting(other, "damaged, and not voting"));
	assert_true(fixture_await_waiting(other, k->name));
	node_status(other->node, &status);
	assert_int_equal(status.raft.leader, 0);

	/* The node is still under repair after a restart. */
	fixture_stop(k);
	fixture_start(k);
	assert_true(fixture_await_status(k, is_repairing, 0));

	fixture_start(leader);
	assert_repaired(fixture, k);
}

THREE(too_many_damaged_stay_without_a_leader)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);

	(void)stop_leader(fixture, leader, k);
	damage_log(k);
	damage_log(leader);
	fixture_start(k);
	fixture_start(leader);
	for (size_t i = 0; i < fixture->count; i++) {
		assert_true(fixture_await_waiting(
			&fixture->nodes[i], "too many: raftfsctl recover"));
	}
}

THREE(a_crash_before_the_directory_is_cleared_restarts_repair)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);
	struct buffer problem = {};

	damage_log(k);
	assert_true(shell(k, "cp -r $D/log $D/copy"));
	for (int i = 0; i < 3; i++) {
		char *aside;

		assert_int_equal(fixture_open(k, &problem), 0);
		aside = node_aside(k->node);
		assert_non_null(aside);
		mem_free(aside);
		node_close(k->node);
		k->node = nullptr;
		assert_true(shell(k, "diff -r $D/copy $D/damaged/log"));
	}
	fixture_start(k);
	assert_repaired(fixture, k);
	assert_true(shell(k, "diff -r $D/copy $D/damaged/log"));
	buffer_deinit(&problem);
}

THREE(only_one_set_of_damaged_files_is_kept)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);

	for (int i = 0; i < 2; i++) {
		damage_log(k);
		assert_true(shell(k, "rm -fr $D/copy && cp -r $D/log $D/copy"));
		fixture_start(k);
		assert_repaired(fixture, k);
		fixture_stop(k);
		assert_true(shell(k, "diff -r $D/copy $D/damaged/log"));
		assert_true(shell(k, "test $(ls -d $D/damaged* | wc -l) = 1"));
	}
}

/* n1 founded the cluster alone, so its identity names no peers. The other
 * members connect to it. */
THREE(the_founder_of_a_cluster_that_grew_is_repaired)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);

	for (size_t i = 1; i < fixture->count; i++) {
		fixture_add(first, &fixture->nodes[i], false);
		fixture_join(&fixture->nodes[i], first);
	}
	assert_true(fixture_await_members(first, "n1:voter n2:voter n3:voter"));
	fixture_propose(first, 0, NUMBERS, 8);
	assert_all_have(fixture, NUMBERS);
	fixture_stop(first);
	damage_log(first);
	fixture_start(first);
	assert_repaired(fixture, first);
}

/* --- No repair ------------------------------------------------------------ */

static void refuses_for(struct fixture_node *k, int status, const char *line)
{
	struct buffer problem = {};

	assert_true(shell(k, "rm -fr $D.copy && cp -r $D $D.copy"));
	assert_int_equal(fixture_open(k, &problem), status);
	if (strstr(buffer_text(&problem), line) == nullptr) {
		fail_msg("%s", buffer_text(&problem));
	}
	assert_true(shell(k, "diff -r $D $D.copy"));
	buffer_deinit(&problem);
}

static void refuses(struct fixture_node *k, const char *line)
{
	refuses_for(k, STATUS_CORRUPT, line);
}

THREE(a_damaged_single_node_does_not_start)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = GIVEN_FOUNDER(fixture);

	fixture_propose(k, 0, NUMBERS, 8);
	assert_true(fixture_await(k, NUMBERS));
	fixture_stop(k);
	damage_log(k);
	refuses(k, "damaged at offset");
}

/* The cluster once had three nodes. */
THREE(a_damaged_last_member_does_not_start)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_CLUSTER(fixture);

	fixture_propose(leader, 0, NUMBERS, 8);
	assert_all_have(fixture, NUMBERS);
	for (size_t i = 0; i < fixture->count; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		if (k != leader) {
			assert_int_equal(fixture_change(leader, MEMBER_REMOVE,
							k->name, nullptr,
							nullptr, false),
					 0);
			fixture_stop(k);
		}
	}
	fixture_stop(leader);
	damage_log(leader);
	refuses(leader, "damaged at offset");
}

THREE(a_lost_term_and_vote_are_not_guessed)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);

	damage_log(k);
	assert_true(shell(k, "printf xxx | dd of=$D/promise bs=1 seek=3 "
			     "conv=notrunc 2>/dev/null"));
	refuses(k, "must be replaced, see raftfsctl member replace");
}

/* Append a record with an entry of an unknown kind to a segment. */
static void write_newer(uint8_t *bytes, size_t size)
{
	struct entry *e = entry_new(ENTRY_COMMAND + 1, "x", 1);
	struct log_record next = {.entries = &e, .count = 1};
	struct record_place place;
	struct segment_header h;
	struct record r = {.size = 0};
	const char *reason;
	size_t at = SEGMENT_HEADER_BYTES;

	assert_int_equal(segment_decode(bytes, &h), 0);
	place = (struct record_place){h.seed, h.number, h.record, h.chain};
	while (record_decode(bytes_of(bytes, size), at, &place, &r, &reason) ==
	       RECORD_VALID) {
		at += r.size;
		place.number++;
		place.chain = r.chain;
		next.hard = r.hard;
	}
	e->term = next.hard.term;
	record_encode(&place, &next, (struct raft_pos){}, 0, bytes + at);
	entry_unref(e);
}

/* This is not damage. The node ends, although its peers could repair it. */
THREE(what_a_newer_release_wrote_is_left_alone)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);
	char *path = mem_printf("%s/log", k->directory);
	struct disk_file *file;
	struct disk *disk;
	uint64_t size;
	uint8_t *bytes;

	assert_int_equal(disk_system(path, &disk), 0);
	assert_int_equal(
		disk->ops->open(disk, "log-0000000000000001", false, &file), 0);
	assert_int_equal(disk->ops->size(file, &size), 0);
	bytes = mem_alloc(size);
	assert_int_equal(disk->ops->read(file, 0, bytes, size), 0);
	write_newer(bytes, size);
	assert_int_equal(disk->ops->write(file, 0, bytes, size), 0);
	disk->ops->close(file);
	disk->ops->free(disk);

	refuses_for(k, STATUS_VERSION, "was written by a newer raftfs");
	mem_free(bytes);
	mem_free(path);
}

/* Log and state stay where they are. */
THREE(a_repair_that_a_newer_release_began_is_left_to_it)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k = GIVEN_STOPPED(fixture, &leader);
	struct buffer file = {};
	struct disk *disk;

	assert_int_equal(disk_system(k->directory, &disk), 0);
	later_frame(&file, 0);
	assert_int_equal(
		disk_replace(disk, "repair", "new", buffer_bytes(&file)), 0);
	disk->ops->free(disk);

	refuses_for(k, STATUS_VERSION,
		    "/repair was written by a newer raftfs than this, ");
	buffer_deinit(&file);
}

/* --- The file ------------------------------------------------------------- */

TEST(the_file_says_what_was_saved)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct damage m = {.phase = REPAIR_WANTED, .what = "log-1: rot"}, got;

	assert_int_equal(damage_load(disk, &got), 0);
	assert_int_equal(got.phase, REPAIR_NONE);
	assert_int_equal(damage_save(disk, &m), 0);
	assert_int_equal(damage_load(disk, &got), 0);
	assert_int_equal(got.phase, REPAIR_WANTED);
	assert_string_equal(got.what, m.what);
	m.phase = REPAIR_BEGUN;
	assert_int_equal(damage_save(disk, &m), 0);
	faultdisk_crash(f, 1);
	assert_int_equal(damage_load(disk, &got), 0);
	assert_int_equal(got.phase, REPAIR_BEGUN);
	faultdisk_flip(f, "repair", 20, 1);
	assert_int_equal(damage_load(disk, &got), 0);
	assert_int_equal(got.phase, REPAIR_WANTED);
	m.phase = REPAIR_NONE;
	assert_int_equal(damage_save(disk, &m), 0);
	assert_int_equal(damage_save(disk, &m), 0);
	assert_false(faultdisk_has(f, "repair"));
	faultdisk_free(f);
}

/* The frame has the current version, but an unknown kind or content. */
TEST(a_file_that_checks_and_is_not_understood_is_newer)
{
	static const uint8_t content[1000] = {1 << 3 |
					      5}; /* `begun` as 4 bytes */
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct damage got;

	for (uint8_t kind = 1; kind <= 2; kind++) {
		struct buffer data = {};
		size_t start = frame_begin(&data);

		buffer_append(&data, content, sizeof content);
		frame_seal(&data, start, kind, 0);
		assert_int_equal(disk_replace(disk, "repair", "new",
					      buffer_bytes(&data)),
				 0);
		assert_int_equal(damage_load(disk, &got), STATUS_VERSION);
		assert_int_equal(got.phase, REPAIR_NONE);
		buffer_deinit(&data);
	}
	faultdisk_free(f);
}

TEST(a_file_that_names_nothing_is_damaged)
{
	static const uint8_t not_begun[] = {1 << 3, 0};
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct buffer data = {};
	struct damage got;
	size_t start = frame_begin(&data);

	buffer_append(&data, not_begun, sizeof not_begun);
	frame_seal(&data, start, 1, 0);
	assert_int_equal(
		disk_replace(disk, "repair", "new", buffer_bytes(&data)), 0);

	assert_int_equal(damage_load(disk, &got), 0);
	assert_int_equal(got.phase, REPAIR_WANTED);
	assert_string_equal(got.what, "the file repair is damaged");
	assert_int_equal(damage_save(disk, &got), 0);
	buffer_deinit(&data);
	faultdisk_free(f);
}
