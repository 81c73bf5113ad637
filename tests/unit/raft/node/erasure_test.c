/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node withholds entries from a new member whatever its saver is doing
 * to the log meanwhile. */
#include <poll.h>
#include <stdatomic.h>
#include <stddef.h>

#include "raft/log/log_internal.h"
#include "raft/node/node_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

enum { WITHHELD = 2 };

/* --- A disk that stalls when a segment is retired ------------------------- */

static atomic_bool is_stalled;
static struct node *stalled_node;
static struct disk_ops stalling_ops;
static int (*real_rename)(struct disk *d, const char *from, const char *to);
static int (*real_remove)(struct disk *d, const char *name);

static bool has_dropped_withheld(void *node)
{
	return log_term(((struct node *)node)->log, WITHHELD) == 0;
}

/* The disk works until the withheld entry is dropped. Which segment has it depends
 * on how the entries were batched, and the saver may have other work before. */
static void stall(void)
{
	while (atomic_load(&is_stalled) && has_dropped_withheld(stalled_node)) {
		(void)poll(nullptr, 0, 1);
	}
}

static int rename_late(struct disk *d, const char *from, const char *to)
{
	stall();
	return real_rename(d, from, to);
}

static int remove_late(struct disk *d, const char *name)
{
	stall();
	return real_remove(d, name);
}

/* A new member has asked for the log. The node acts on that as soon as it has applied
 * the withheld index, so the test chooses the moment by lowering that. */
static void give_newcomer(struct fixture_node *k)
{
	struct disk *disk = k->node->files.log_disk;

	stalled_node = k->node;
	real_rename = disk->ops->rename;
	real_remove = disk->ops->remove;
	stalling_ops = *disk->ops;
	stalling_ops.rename = rename_late;
	stalling_ops.remove = remove_late;
	disk->ops = &stalling_ops;
	k->node->erasure.has_newcomer = true;
	atomic_store(&k->node->erasure.withheld, UINT64_MAX);
}

/* --- Tests ---------------------------------------------------------------- */

NODES_TEST(a_newcomer_may_ask_while_the_log_is_being_cut, GIVEN_ONE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[0];

	fixture->log_bytes = FIXTURE_SHORT_LOG_BYTES;
	k->opened = give_newcomer;
	fixture_start(k);
	fixture_propose(k, 0, FIXTURE_BEYOND_SHORT_LOG, 1 << 20);
	assert_true(fixture_await(k, FIXTURE_BEYOND_SHORT_LOG));
	atomic_store(&is_stalled, true);
	node_flushed(k->node, fixture_index(k));
	assert_true(fixture_await_until(has_dropped_withheld, k->node));

	atomic_store(&k->node->erasure.withheld, WITHHELD);
	assert_true(fixture_await_status(k, begins_after, WITHHELD - 1));
	atomic_store(&is_stalled, false);

	fixture_propose(k, 100, 1, 8);
	assert_true(fixture_await(k, FIXTURE_BEYOND_SHORT_LOG + 1));
}
