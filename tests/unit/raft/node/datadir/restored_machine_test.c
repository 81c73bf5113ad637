/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: if a node and a copy of its machine both run, exactly one takes
 * part. The order in which the other members meet them does not matter.
 * An old disk counts as old for as long as its node waits for other voters. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "raft/log/acked_index_file.h"
#include "raft/node/node_internal.h"
#include "tests/lib/fakes/scaled_clock.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* The cluster is n1 to n4, all stopped; the fifth is a copy of n4. */
static void GIVEN_COPY(struct fixture *fixture)
{
	const struct fixture_node *original = &fixture->nodes[3];
	struct fixture_node *copy = &fixture->nodes[4];
	char *command;

	fixture->count = 4;
	fixture_start_all(fixture);
	(void)fixture_leader(fixture);
	for (size_t i = 0; i < fixture->count; i++) {
		fixture_stop(&fixture->nodes[i]);
	}
	command = mem_printf("rm -rf %s && cp -a %s %s", copy->directory,
			     original->directory, copy->directory);
	assert_int_equal(system(command), 0);
	mem_free(command);
	strcpy(copy->name, original->name);
	copy->listen = copy->address;
}

struct pair {
	struct fixture_node *original, *copy, *ended;
};

static bool is_a_copy(struct fixture_node *k)
{
	bool is;

	pthread_mutex_lock(&k->mutex);
	is = strstr(k->failed, "is a copy") != nullptr;
	pthread_mutex_unlock(&k->mutex);
	return is;
}

static bool has_ended(void *context)
{
	struct pair *p = context;

	if (is_a_copy(p->copy)) {
		p->ended = p->copy;
	} else if (is_a_copy(p->original)) {
		p->ended = p->original;
	}
	return p->ended != nullptr;
}

/* Some members meet the original first, and others the copy. That must not end
 * both. */
NODES_TEST(one_of_two_copies_goes_on, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct pair p = {.original = &fixture->nodes[3],
			 .copy = &fixture->nodes[4]};

	GIVEN_COPY(fixture);
	fixture_start(p.copy);
	fixture_start(&fixture->nodes[0]);
	assert_true(fixture_await_status(p.copy, has_links, 1));
	fixture_start(p.original);
	fixture_start(&fixture->nodes[1]);
	fixture_start(&fixture->nodes[2]);

	assert_true(fixture_await_until(has_ended, &p));
	fixture_stop(p.ended);

	if (p.ended == p.copy) {
		(void)fixture_leader(fixture);
		fixture_propose(p.original, 0, 10, 8);
		assert_true(fixture_await(p.original, 10));
		assert_false(is_a_copy(p.original));
	}
	fixture_stop(p.copy);
}

static void ignore_failure(void *, const char *)
{
}

/* The other process may have ended since the last refusal. */
TEST(only_a_late_refusal_ends_a_copy)
{
	static const struct node_client client = {.failed = ignore_failure};
	static char path[] = "data";
	static struct node n = {.client = &client, .files.path = path};

	restored_refused(&n, 0, "refused");
	n.restored.copy -= COPY_MS;
	n.restored.refused -= 1;

	restored_iterate(&n);
	assert_false(n.ending.failed);
	assert_true(restored_is_mute(&n));

	restored_refused(&n, 0, "refused");
	restored_iterate(&n);
	assert_non_null(strstr(n.ending.failure, "is a copy"));
}

/* Node 2 has followed this leader, and has then gone on with its clone. */
TEST(a_suspect_sends_no_leader_into_a_repair)
{
	static struct single_core s;
	static struct node n;
	static struct peer p = {.member.id = 2};
	const struct raft_event ev = {.kind = RAFT_EV_LINK, .link.peer = 2};

	single_core_init_leader(&s);
	n.core = s.core;
	n.raft = single_core_status(&s);
	n.links.peers[n.links.peer_count++] = &p;
	n.repair.has_other_voters = true;
	n.raft.suspect = 3;
	assert_int_equal(restored_lead(&n, &ev), RESTORED_LEADS);

	n.raft.suspect = 2;
	assert_int_equal(restored_lead(&n, &ev), RESTORED_LEADS_OTHERS);
	single_core_deinit(&s);
}

/* RS8. RESTORED_LEADS makes the node exit for a repair if that member names a loss. */
TEST(a_resigned_leader_gives_up_its_own_entries)
{
	static struct single_core s;
	static struct node n;
	static struct peer p = {.member.id = 2};
	const struct raft_event ev = {.kind = RAFT_EV_LINK, .link.peer = 2};

	single_core_init_leader(&s);
	single_core_propose(&s);
	single_core_save_newest(&s);
	for (int i = 0; i < 3; i++) {
		single_core_clock(&s, s.config.election_ms);
	}
	n.core = s.core;
	n.raft = single_core_status(&s);
	n.links.peers[n.links.peer_count++] = &p;
	assert_int_not_equal(n.raft.role, RAFT_LEADER);
	assert_int_equal(restored_lead(&n, &ev), RESTORED_FOLLOWS);

	p.greeted.followed = 2;
	assert_int_equal(restored_lead(&n, &ev), RESTORED_LEADS);
	single_core_deinit(&s);
}

enum { LONG_AGO_S = 1000 };

/* Return the time in the file `notes` of k. Set it first, unless set_s is 0. */
static uint64_t stamp_of(const struct fixture_node *k, uint64_t set_s)
{
	struct acked_index_file file;
	const struct raft_acked_index none = {};
	struct disk *disk;
	uint64_t written_s;

	assert_int_equal(disk_system(k->directory, &disk), 0);
	assert_int_equal(acked_index_file_open(&file, disk), 0);
	if (set_s != 0) {
		acked_index_file_write(&file, &none, 0, set_s);
	}
	written_s = file.written_s;
	acked_index_file_close(&file);
	disk->ops->free(disk);
	return written_s;
}

/* New entries change the acked indexes, so the file is written every second. */
static bool is_stamped_after_a_write(void *context)
{
	static uint32_t calls;

	if (calls++ % 50 == 0) {
		fixture_propose(context, calls, 1, 8);
	}
	return stamp_of(context, 0) > LONG_AGO_S;
}

/* Jump over the rest of the wait once the node has followed for three writes of
 * the file. */
static bool is_stamped_after_a_jump(void *context)
{
	static uint64_t jump_ms;

	if (jump_ms == 0 && fixture_applied(context) > 1) {
		jump_ms = clock_ms() + 3 * (uint64_t)ACKED_INDEX_SAVE_MS;
	} else if (jump_ms != 0 && clock_ms() >= jump_ms) {
		jump_ms = UINT64_MAX;
		scaled_clock_advance(60000);
	}
	return is_stamped_after_a_write(context);
}

/* n4 follows a leader, but never meets n5. */
NODES_TEST(a_disk_stays_old_while_its_node_waits, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *old = &fixture->nodes[3];
	uint64_t started_ms;

	(void)GIVEN_CLUSTER(fixture);
	fixture_propose(old, 0, 1, 8);
	assert_all_have(fixture, 1);
	fixture_stop(&fixture->nodes[4]);
	fixture_stop(old);
	(void)stamp_of(old, LONG_AGO_S);

	started_ms = clock_ms();
	fixture_start(old);

	assert_true(fixture_await_until(is_stamped_after_a_jump, old));
	assert_true(clock_ms() - started_ms >= 60000);
}

static bool may_stand(const struct node_status *status, uint64_t)
{
	return status->raft.leader != 0 && !status->raft.repairing &&
	       !status->raft.awaits_voters;
}

/* They connect while it has no log, and so knows no members. */
NODES_TEST(a_repaired_node_has_met_the_connected_voters, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *old = other_than(fixture, GIVEN_CLUSTER(fixture));
	char *command = mem_printf("rm -r %s/log", old->directory);
	uint64_t started_ms;

	fixture_propose(old, 0, 1, 8);
	assert_all_have(fixture, 1);
	fixture_stop(old);
	(void)stamp_of(old, LONG_AGO_S);
	assert_int_equal(system(command), 0);
	mem_free(command);

	started_ms = clock_ms();
	fixture_start(old);

	assert_true(fixture_await_status(old, may_stand, 0));
	assert_true(clock_ms() - started_ms < 60000);
}

static bool names_the_wait(const struct node_status *status, uint64_t)
{
	return strstr(status->waiting,
		      "as a precaution after its start, this node waits up to "
		      "60 s for the missing voters; n4: ") != nullptr;
}

static void GIVEN_ALL_STOPPED(struct fixture *fixture)
{
	(void)GIVEN_CLUSTER(fixture);
	fixture_propose(&fixture->nodes[0], 0, 1, 8);
	assert_all_have(fixture, 1);
	for (size_t i = 0; i < 5; i++) {
		fixture_stop(&fixture->nodes[i]);
	}
}

NODES_TEST(a_node_says_that_it_waits_for_voters, GIVEN_FIVE)
{
	struct fixture *fixture = *state;

	GIVEN_ALL_STOPPED(fixture);
	(void)stamp_of(&fixture->nodes[2], LONG_AGO_S);
	for (size_t i = 0; i < 3; i++) {
		fixture_start(&fixture->nodes[i]);
	}
	assert_true(
		fixture_await_status(&fixture->nodes[2], names_the_wait, 0));
}

/* As in an image that was made before the node had known a leader. */
static void GIVEN_OLD_WITHOUT_A_DATE(const struct fixture_node *k)
{
	char *notes = mem_printf("%s/notes", k->directory);
	struct buffer problem = {};
	struct identity id;
	struct disk *disk;

	assert_int_equal(remove(notes), 0);
	mem_free(notes);
	assert_int_equal(disk_system(k->directory, &disk), 0);
	assert_int_equal(identity_load(disk, LEVEL_NEWEST, &id, &problem), 0);
	id.boot = (uint64_t)LONG_AGO_S * 1000;
	assert_int_equal(identity_save(disk, &id, &problem), 0);
	disk->ops->free(disk);
}

NODES_TEST(a_disk_without_a_date_is_as_old_as_its_last_start, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *old = &fixture->nodes[2];

	GIVEN_ALL_STOPPED(fixture);
	GIVEN_OLD_WITHOUT_A_DATE(old);
	fixture_start(old);
	fixture_stop(old);
	assert_int_equal(stamp_of(old, 0), LONG_AGO_S);

	for (size_t i = 0; i < 3; i++) {
		fixture_start(&fixture->nodes[i]);
	}
	assert_true(fixture_await_status(old, names_the_wait, 0));
}

static bool is_stamp_recent(void *context)
{
	return stamp_of(context, 0) + 100 > clock_wall_ns() / 1000000000;
}

NODES_TEST(a_disk_does_not_grow_old_in_an_outage, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *alone = &fixture->nodes[0];

	GIVEN_ALL_STOPPED(fixture);
	(void)stamp_of(alone, clock_wall_ns() / 1000000000 - 160);
	fixture_start(alone);
	assert_true(fixture_await_until(is_stamp_recent, alone));
}
