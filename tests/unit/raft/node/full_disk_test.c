/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node with a full disk never treats an entry as committed unless
 * its cluster has committed it, and does not hold up the reads of others. */
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "raft/log/log_internal.h"
#include "raft/node/node_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

enum {
	COMMITTED = 10,	  /* numbers that all nodes have applied first */
	FORGOTTEN = 100,  /* the first one that only the third node has */
	OTHERS = 200,	  /* the first one that the other two commit */
	LEFT_BYTES = 8192 /* of the third node's segment: no space for OTHERS */
};

/* --- A disk without space for another segment ----------------------------- */

static atomic_bool is_full;
static struct disk_ops full_ops;
static int (*real_open)(struct disk *d, const char *name, bool create,
			struct disk_file **file);

static int open_unless_full(struct disk *d, const char *name, bool create,
			    struct disk_file **file)
{
	return create && atomic_load(&is_full)
		       ? STATUS_NO_SPACE
		       : real_open(d, name, create, file);
}

static void give_full_disk(struct fixture_node *k)
{
	struct disk *disk = k->node->files.log_disk;

	real_open = disk->ops->open;
	full_ops = *disk->ops;
	full_ops.open = open_unless_full;
	disk->ops = &full_ops;
}

static void remove_spare(const struct fixture_node *k)
{
	char *path = mem_printf("%s/log/%s", k->directory, SPARE_NAME);

	(void)unlink(path);
	mem_free(path);
}

/* --- A log that says that the third node has led -------------------------- */

static struct log *open_log_of(const struct fixture_node *k, struct disk **disk)
{
	struct log_config config = {.segment_bytes = LIMIT_SEGMENT_BYTES};
	char *path = mem_printf("%s/log", k->directory);
	struct buffer problem = {};
	struct log *log;

	assert_int_equal(disk_system(path, disk), 0);
	config.disk = *disk;
	assert_int_equal(log_open(&config, &log, &problem), 0);
	buffer_deinit(&problem);
	mem_free(path);
	return log;
}

static void close_log(struct log *log, struct disk *disk)
{
	log_close(log);
	disk->ops->free(disk);
}

/* Record a vote for the third node, in a later term than any that really
 * ran. */
static void vote(const struct fixture_node *k, struct raft_hard hard)
{
	struct disk *disk;
	struct log *log = open_log_of(k, &disk);
	struct log_state state;
	struct log_record record = {.hard = hard};

	log_state(log, &state);
	record.keep = state.last;
	assert_int_equal(log_save(log, &record), 0);
	close_log(log, disk);
}

/* Append an entry with a number that is proposed nowhere else. */
static void lead(struct log *log, struct raft_hard hard, uint32_t number,
		 size_t size)
{
	struct entry *e = entry_new(ENTRY_COMMAND, nullptr, size);
	struct log_record record = {.hard = hard, .entries = &e, .count = 1};
	struct log_state state;

	log_state(log, &state);
	memset(e->data, 0, e->size);
	put_le32(e->data, number);
	e->index = state.last + 1;
	e->term = hard.term;
	e->time_ns = 1;
	record.keep = state.last;
	assert_int_equal(log_save(log, &record), 0);
	entry_unref(e);
}

/* The entries fill the node's segment, so replacing them needs a new
 * segment. */
static raft_index GIVEN_ENTRIES_THAT_ONLY_IT_HAS(const struct fixture_node *k,
						 struct raft_hard hard)
{
	struct disk *disk;
	struct log *log = open_log_of(k, &disk);
	struct log_state state;
	uint32_t number = FORGOTTEN;

	while (LIMIT_SEGMENT_BYTES - log->end > LEFT_BYTES + 1024) {
		size_t space = LIMIT_SEGMENT_BYTES - log->end - LEFT_BYTES;

		lead(log, hard, number++,
		     space < LIMIT_WRITE_BYTES ? space - 512
					       : LIMIT_WRITE_BYTES);
	}
	log_state(log, &state);
	close_log(log, disk);
	return state.last;
}

static bool has_commit(const struct node_status *status, uint64_t index)
{
	return status->raft.commit >= index;
}

static bool waits_to_save(const struct node_status *status, uint64_t index)
{
	return has_commit(status, index) && status->raft.saved < index;
}

NODES_TEST(what_was_replaced_on_a_full_disk_is_not_committed, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *third = &fixture->nodes[2];
	struct raft_hard hard;
	raft_index last;

	GIVEN_CLUSTER(fixture);
	fixture_propose(third, 0, COMMITTED, 8);
	assert_all_have(fixture, COMMITTED);
	hard.vote = third->id;
	hard.term = status_of(third).raft.term + 10;
	for (size_t i = 0; i < 3; i++) {
		fixture_stop(&fixture->nodes[i]);
		vote(&fixture->nodes[i], hard);
	}
	last = GIVEN_ENTRIES_THAT_ONLY_IT_HAS(third, hard);
	fixture_start(&fixture->nodes[0]);
	fixture_start(&fixture->nodes[1]);
	fixture_propose(&fixture->nodes[0], OTHERS, 100, LEFT_BYTES);
	assert_true(fixture_await(&fixture->nodes[0], COMMITTED + 100));

	/* The node learns that its log conflicts, but has no space to correct
	 * it. */
	remove_spare(third);
	atomic_store(&is_full, true);
	third->opened = give_full_disk;
	fixture_start(third);
	assert_true(fixture_await_status(third, waits_to_save, last));
	fixture_stop(third);
	atomic_store(&is_full, false);
	fixture_start(third);

	assert_all_have(fixture, COMMITTED + 100);
}

/* --- A disk that is nearly full, and then completes no save --------------- */

static int (*real_sync)(struct disk_file *file);

static int sync_once_there_is_space(struct disk_file *file)
{
	while (atomic_load(&is_full)) {
		(void)poll(nullptr, 0, 1);
	}
	return real_sync(file);
}

static void give_waiting_disk(struct fixture_node *k)
{
	struct disk *disk = k->node->files.log_disk;

	real_sync = disk->ops->sync;
	full_ops = *disk->ops;
	full_ops.sync = sync_once_there_is_space;
	disk->ops = &full_ops;
}

static bool has_saved(const struct node_status *status, uint64_t index)
{
	return status->raft.saved >= index;
}

/* An offer that the follower never takes would keep all reads waiting
 * (raft/core/extensions/early_commit.c, EC5). */
NODES_TEST(a_change_on_a_full_follower_holds_up_no_read, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *follower = other_than(fixture, leader);
	struct raft_status seen;

	fixture_stop(follower);
	follower->opened = give_waiting_disk;
	fixture_start(follower);
	atomic_store(&follower->node->files.reserve.low, true);
	fixture_propose(leader, 0, 1, 8);
	assert_all_have(fixture, 1);
	for (size_t i = 0; i < 3; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		if (k != leader && k != follower) {
			fixture_stop(k);
		}
	}
	fixture_propose(leader, 1, 1, 8); /* now the follower has answered */
	assert_all_have(fixture, 2);

	atomic_store(&is_full, true);
	fixture_propose(follower, 2, 1, 8);
	assert_true(fixture_await_status(leader, has_saved,
					 fixture_index(leader) + 1));
	seen = status_of(leader).raft;
	atomic_store(&is_full, false);
	assert_int_equal(seen.read_at_commit_until, seen.leader_lease_until);
	assert_all_have(fixture, 3);
}
