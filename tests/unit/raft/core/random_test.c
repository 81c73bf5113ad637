/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: random clusters keep every invariant of
 * tests/lib/models/core_cluster.h, and make progress once the faults end. The
 * runs mix network faults, crashes, membership changes, leadership transfers,
 * snapshots, read leases, and disk losses of a minority.
 *
 * RANDOM_SEED=n runs one seed, and RANDOM_COUNT=n that many seeds from there.
 * By default a fixed set runs for a few seconds. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft/core/random.h"
#include "tests/lib/models/core_cluster.h"
#include "tests/lib/unit.h"

enum { SEEDS = 1000, ACTIONS = 8000 };

struct run {
	struct core_cluster *w;
	uint64_t random;
	/* These rates are per thousand, and are drawn for each run. */
	uint64_t speed, loss, copy, disorder, crash, stall, cut, compact;
	uint64_t hurry; /* of snapshots */
	uint64_t change, leave, transfer;
	uint64_t lease; /* that a node wants one */
	uint64_t lose;	/* disk losses; a quorum always stays intact */
	uint64_t back;	/* restarts of nodes that are down */
	bool paused[CORE_CLUSTER_NODES + 1];
};

static struct {
	uint64_t losses, repairs, early_commits;
} totals;

static uint64_t below(struct run *run, uint64_t range)
{
	return random_from(&run->random, 0, range);
}

static bool happens(struct run *run, uint64_t of_thousand)
{
	return below(run, 1000) < of_thousand;
}

static raft_id some_node(struct run *run)
{
	return 1 + below(run, run->w->node_count);
}

/* The oldest message arrives. */
static void deliver_oldest(struct run *run)
{
	struct core_cluster_message *m = run->w->messages;

	if (m == nullptr) {
		return;
	}
	core_cluster_take(run->w, &run->w->messages);
	if (run->paused[m->msg.to]) {
		core_cluster_message_free(m);
	} else {
		core_cluster_deliver(run->w, m);
	}
}

/* Deliver, drop or duplicate a random message. */
static void deliver_some(struct run *run)
{
	struct core_cluster *w = run->w;
	struct core_cluster_message **at = &w->messages;
	struct core_cluster_message *m;
	uint64_t skip = 0;

	if (w->message_count == 0) {
		return;
	}
	if (happens(run, run->disorder)) {
		skip = below(run, w->message_count);
	}
	while (skip-- > 0) {
		at = &(*at)->next;
	}
	m = *at;
	if (run->paused[m->msg.to]) {
		return;
	}
	if (happens(run, run->copy)) {
		core_cluster_copy(w, m);
	}
	core_cluster_take(w, at);
	if (happens(run, run->loss)) {
		core_cluster_message_free(m);
	} else {
		core_cluster_deliver(w, m);
	}
}

static void pass(struct run *run, raft_ms ms)
{
	struct raft_event clock = {.kind = RAFT_EV_CLOCK};
	raft_id id;

	for (id = 1; id <= run->w->node_count; id++) {
		run->w->node[id].now += ms;
	}
	for (id = 1; id <= run->w->node_count; id++) {
		struct core_cluster_node *n = &run->w->node[id];

		if (!n->up || run->paused[id] ||
		    n->now < raft_deadline(n->core)) {
			continue;
		}
		core_cluster_step(run->w, id, clock);
		CHECK(raft_deadline(n->core) > n->now);
	}
}

static bool leads(struct run *run, raft_id id)
{
	struct raft_status s;

	if (!run->w->node[id].up) {
		return false;
	}
	raft_status(run->w->node[id].core, &s);
	return s.role == RAFT_LEADER;
}

/* Choose one of these: heal all links, cut random links in one or both
 * directions, isolate the nodes that believe they lead, or split the
 * cluster. */
static void cut_some(struct run *run)
{
	raft_id a, b, nodes = run->w->node_count;
	uint64_t how = below(run, 8), side = below(run, 1000000);

	for (a = 1; a <= nodes; a++) {
		for (b = 1; b <= nodes; b++) {
			bool *cut = &run->w->cut[a][b];

			*cut = false;
			if (how < 3) {
				*cut = happens(run, 350) && (how > 0 || a < b);
			}
			if (how == 3) {
				*cut = leads(run, a) || leads(run, b);
			}
			if (how == 4) {
				*cut = ((side >> a ^ side >> b) & 1) != 0;
			}
		}
	}
}

static void crash_or_start(struct run *run, raft_id id)
{
	if (!run->w->node[id].up) {
		core_cluster_start(run->w, id, false);
		return;
	}
	while (happens(run, 500) && core_cluster_save(run->w, id)) {
		continue;
	}
	core_cluster_crash(run->w, id);
	if (happens(run, 600)) { /* restart at once */
		core_cluster_start(run->w, id, false);
	}
}

static void compact_some(struct run *run, raft_id id)
{
	struct core_cluster_node *n = &run->w->node[id];
	struct raft_status s;

	raft_status(n->core, &s);
	if (s.applied >= s.first && s.applied <= s.saved && !s.loading) {
		core_cluster_compact(run->w, id,
				     s.first + below(run,
						     s.applied - s.first + 1));
	}
}

/* Deliver, drop and load snapshots with random delays and in any order. */
static void snapshots_move(struct run *run)
{
	struct core_cluster *w = run->w;
	struct core_cluster_snapshot **at = &w->snapshots;
	raft_id id = some_node(run);

	while (*at != nullptr && happens(run, 300)) {
		at = &(*at)->next;
	}
	if (*at != nullptr && happens(run, run->hurry)) {
		if (happens(run, run->copy)) {
			core_cluster_snap_copy(w, *at);
		}
		if (happens(run, run->loss) || run->paused[(*at)->to]) {
			core_cluster_snap_drop(w, at);
		} else {
			core_cluster_snap_deliver(w, at);
		}
	}
	if (w->node[id].load_due && happens(run, run->hurry)) {
		core_cluster_load(w, id, happens(run, run->crash * 10));
	}
}

static bool has(const raft_id *list, uint32_t count, raft_id id)
{
	uint32_t i;

	for (i = 0; i < count; i++) {
		if (list[i] == id) {
			return true;
		}
	}
	return false;
}

/* Draw a new set of voters. Usually one voter is added, removed or replaced. */
static void draw_voters(struct run *run, const struct raft_members *now,
			struct raft_members *next)
{
	uint64_t flips = happens(run, 300) ? (size_t)2 * run->w->node_count
					   : 1 + below(run, 2);
	bool votes[CORE_CLUSTER_NODES + 1] = {};
	raft_id id;

	for (id = 1; id <= run->w->node_count; id++) {
		votes[id] = has(now->voters, now->voter_count, id);
	}
	while (flips-- > 0) {
		id = some_node(run);
		votes[id] = !votes[id];
	}
	for (id = 1; id <= run->w->node_count; id++) {
		if (votes[id]) {
			next->voters[next->voter_count++] = id;
		}
	}
	if (next->voter_count == 0) {
		next->voters[next->voter_count++] = some_node(run);
	}
}

static void draw_learners(struct run *run, struct raft_members *next)
{
	uint64_t rate = below(run, 700);
	raft_id id;

	for (id = 1; id <= run->w->node_count; id++) {
		if (!has(next->voters, next->voter_count, id) &&
		    !has(next->outgoing, next->outgoing_count, id) &&
		    happens(run, rate)) {
			next->learners[next->learner_count++] = id;
		}
	}
}

/* Propose a random membership change, as a driver might for any reason. */
static void change_some(struct run *run, raft_id id)
{
	const struct raft_members *now = raft_members(run->w->node[id].core);
	struct raft_members next = {};
	bool plain = now->outgoing_count > 0 || happens(run, 300);

	if (plain) {
		next.voter_count = now->voter_count;
		memcpy(next.voters, now->voters, sizeof(next.voters));
	} else {
		next.outgoing_count = now->voter_count;
		memcpy(next.outgoing, now->voters, sizeof(next.outgoing));
		draw_voters(run, now, &next);
	}
	draw_learners(run, &next);
	if (core_cluster_change(run->w, id, &next) == 0) {
		run->w->changed++;
	}
}

static void leave_some(struct run *run, raft_id id)
{
	struct raft_status s;

	raft_status(run->w->node[id].core, &s);
	if (s.leave_due) {
		change_some(run, id);
	}
}

static void propose_some(struct run *run, raft_id id)
{
	raft_id origin = some_node(run);
	size_t count = 1 + below(run, 5);

	core_cluster_forward(run->w, id, origin != id ? origin : 0, count,
			     (uint32_t)below(run, 100));
}

static void local_some(struct run *run, raft_id id)
{
	struct core_cluster *w = run->w;
	struct raft_event link = {.kind = RAFT_EV_LINK};
	uint64_t ticket;

	if (happens(run, run->change)) {
		change_some(run, id);
	}
	if (happens(run, run->leave)) {
		leave_some(run, id);
	}
	if (happens(run, run->transfer)) {
		core_cluster_transfer(w, id, below(run, 2) * some_node(run));
	}
	switch (below(run, 5)) {
	case 0:
		propose_some(run, id);
		break;
	case 1:
	case 2:
		core_cluster_read(w, id, happens(run, 500), &ticket);
		break;
	case 3:
		link.link.peer = some_node(run);
		link.link.up = happens(run, 500);
		core_cluster_step(w, id, link);
		break;
	case 4:
		core_cluster_apply_report(w, id);
		if (happens(run, run->compact)) {
			compact_some(run, id);
		}
		break;
	}
}

static void lose_some(struct run *run, raft_id id)
{
	uint32_t voters = run->w->founding.voter_count, lost = 0;
	raft_id other;

	for (other = 1; other <= voters; other++) {
		lost += other != id && run->w->node[other].lost != 0;
	}
	if (id <= voters && 2 * (lost + 1) < voters) {
		core_cluster_lose(run->w, id);
	}
}

static void action_once(struct run *run)
{
	raft_id id = some_node(run);
	struct core_cluster_node *n = &run->w->node[id];
	uint64_t i;

	if (happens(run, n->up ? run->crash : run->back)) {
		crash_or_start(run, id);
	}
	if (happens(run, run->lose)) {
		lose_some(run, id);
	}
	if (happens(run, run->cut)) {
		cut_some(run);
	}
	if (happens(run, run->paused[id] ? 30 : 1)) {
		run->paused[id] = !run->paused[id];
	}
	if (n->up && !run->paused[id] && happens(run, 150)) {
		local_some(run, id);
	}
	if (n->up && !run->paused[id] && run->lease > 0 && happens(run, 500)) {
		core_cluster_lease(run->w, id, happens(run, run->lease), true);
	}
	if (!happens(run, run->stall) ||
	    n->save_count > CORE_CLUSTER_SAVES / 2) {
		core_cluster_save(run->w, id);
	}
	snapshots_move(run);
	if (happens(run, 300)) {
		pass(run, 1 + below(run, happens(run, 8) ? 700 : 15));
	}
	for (i = below(run, run->speed); i > 0; i--) {
		deliver_some(run);
	}
}

static void heal(struct run *run)
{
	struct raft_event link = {.kind = RAFT_EV_LINK};
	raft_id a, b;

	for (a = 1; a <= run->w->node_count; a++) {
		run->paused[a] = false;
		if (!run->w->node[a].up) {
			core_cluster_start(run->w, a, false);
		}
		core_cluster_lease(run->w, a, false, true);
		for (b = 1; b <= run->w->node_count; b++) {
			run->w->cut[a][b] = false;
		}
	}
	for (a = 1; a <= run->w->node_count; a++) {
		for (b = 1; b <= run->w->node_count; b++) {
			link.link.peer = b;
			link.link.up = true;
			core_cluster_step(run->w, a, link);
		}
	}
}

/* Run without faults for ms: messages arrive and saves complete. */
static void calm(struct run *run, raft_ms ms)
{
	raft_ms end = run->w->node[1].now + ms;
	raft_id id;

	while (run->w->node[1].now < end) {
		bool busy = true;

		pass(run, 5);
		for (id = 1; id <= run->w->node_count; id++) {
			leave_some(run, id);
		}
		while (busy) {
			busy = run->w->message_count > 0;
			deliver_oldest(run);
			while (run->w->snapshots != nullptr) {
				core_cluster_snap_deliver(run->w,
							  &run->w->snapshots);
			}
			for (id = 1; id <= run->w->node_count; id++) {
				busy |= core_cluster_save(run->w, id);
				if (run->w->node[id].load_due) {
					core_cluster_load(run->w, id, false);
				}
			}
		}
	}
}

/* Return the leader with the highest term. */
static raft_id leader_of(struct run *run, struct raft_status *s)
{
	raft_term term = 0;
	raft_id id, leader = 0;

	for (id = 1; id <= run->w->node_count; id++) {
		raft_status(run->w->node[id].core, s);
		if (s->role == RAFT_LEADER && s->term > term) {
			leader = id;
			term = s->term;
		}
	}
	CHECK(leader != 0);
	raft_status(run->w->node[leader].core, s);
	return leader;
}

static void gets_on(struct run *run)
{
	struct core_cluster *w = run->w;
	struct raft_peer_status peer;
	struct raft_status s;
	uint64_t ticket, done, i;
	raft_index before;
	raft_id id, leader;

	calm(run, 8000);
	leader = leader_of(run, &s);
	CHECK(s.members_committed && !s.joint && s.transfer_target == 0);
	before = w->record.committed;
	CHECK(core_cluster_propose(w, leader, 3, 10) == 0);
	calm(run, 500);
	CHECK(w->record.committed >= before + 3);
	done = w->reads_done;
	for (id = 1; id <= w->node_count; id++) {
		if (raft_peer(w->node[leader].core, id, &peer) != 0) {
			continue;
		}
		CHECK(core_cluster_read(w, id, id % 2 == 0, &ticket) == 0);
		CHECK(w->node[id].applied == w->record.committed);
		done++;
	}
	calm(run, 500);
	CHECK(w->reads_done == done);
	for (i = 1; i <= w->tickets; i++) {
		CHECK(w->ticket[i].node ==
		      0); /* every read was answered (W2) */
	}
	core_cluster_check_logs(w);
}

/* Draw the rates of the events for this run. */
static void GIVEN_CHANCES(struct run *run)
{
	random_next(&run->random);
	run->speed = 2 + below(run, 8);
	run->loss = below(run, 3) * below(run, 100);
	run->copy = below(run, 3) * below(run, 100);
	run->disorder = below(run, 3) * below(run, 300);
	run->crash = below(run, 3) * below(run, 8);
	run->stall = below(run, 3) * below(run, 450);
	run->cut = below(run, 3) * below(run, 8);
	run->compact = below(run, 3) * below(run, 500);
	run->hurry = 10 + below(run, 300);
	run->change = below(run, 2) * below(run, 150);
	run->leave = 10 + below(run, 2) * below(run, 400);
	run->transfer = below(run, 2) * below(run, 60);
	run->back = 1 + below(run, 40);
	run->lease = below(run, 2) * below(run, 300);
	if (run->change == 0) {
		run->lose = below(run, 3) * below(run, 10);
	}
}

static void one_run(uint64_t seed)
{
	struct raft_config config = {
		.heartbeat_ms = 50,
		.election_ms = 300,
		.lease_ms = 250,
		.disk_stall_ms = 1000,
		.message_entries = 8,
		.message_bytes = 300,
		.inflight_messages = 4,
		.inflight_bytes = 1000,
		.uncommitted_bytes = 5000,
	};
	struct run run = {.random = seed};
	struct raft_members members = {};
	raft_id id, founders;
	uint32_t i, hurry;

	GIVEN_CHANCES(&run);
	/* Some clusters can hardly elect anyone before the next timeout. */
	hurry = 1 + (uint32_t)below(&run, 8);
	config.heartbeat_ms /= hurry;
	config.election_ms /= hurry;
	config.lease_ms /= hurry;
	config.message_entries = 1 + (uint32_t)below(&run, 8);
	founders = 1 + below(&run, 5);
	run.w = core_cluster_new((uint32_t)(founders + below(&run, 4)), &config,
				 seed);
	for (id = 1; id <= founders; id++) {
		members.voters[members.voter_count++] = id;
	}
	core_cluster_found(run.w, &members);
	for (i = 0; i < ACTIONS; i++) {
		action_once(&run);
		if (i % 64 == 0) {
			core_cluster_check_logs(run.w);
		}
		if (run.w->message_count > 400) {
			pass(&run, 1);
		}
		while (run.w->message_count > 400) {
			deliver_oldest(&run);
		}
	}
	heal(&run);
	gets_on(&run);
	if (getenv("RANDOM_VERBOSE") != nullptr) {
		printf("seed %llu: %u nodes, committed %llu, loads %llu, "
		       "changes %llu, losses %llu, repairs %llu, reads %llu "
		       "ok %llu failed\n",
		       (unsigned long long)seed, run.w->node_count,
		       (unsigned long long)run.w->record.committed,
		       (unsigned long long)run.w->loads,
		       (unsigned long long)run.w->changed,
		       (unsigned long long)run.w->losses,
		       (unsigned long long)run.w->repairs,
		       (unsigned long long)run.w->reads_done,
		       (unsigned long long)run.w->reads_failed);
	}
	totals.losses += run.w->losses;
	totals.repairs += run.w->repairs;
	totals.early_commits += run.w->early_commits;
	core_cluster_free(run.w);
}

TEST(random_clusters_keep_every_promise)
{
	const char *seed = getenv("RANDOM_SEED");
	const char *count = getenv("RANDOM_COUNT");
	uint64_t first = seed ? strtoull(seed, nullptr, 10) : 1;
	uint64_t runs = count ? strtoull(count, nullptr, 10) : seed ? 1 : SEEDS;
	uint64_t i;

	for (i = first; i < first + runs; i++) {
		if (count != nullptr) {
			fprintf(stderr, "\rseed %llu", (unsigned long long)i);
		}
		one_run(i);
	}
	/* The runs prove nothing about these unless enough of them happen. */
	printf("%llu disks lost, %llu repaired, %llu early commits\n",
	       (unsigned long long)totals.losses,
	       (unsigned long long)totals.repairs,
	       (unsigned long long)totals.early_commits);
	assert_true(runs < SEEDS || totals.repairs > SEEDS);
	assert_true(runs < SEEDS || totals.early_commits / 2 > SEEDS);
}
