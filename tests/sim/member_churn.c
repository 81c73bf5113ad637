/* SPDX-License-Identifier: Apache-2.0 */
/* member_churn.c - acts as an administrator. It adds, promotes and removes
 * members, replaces those that have lost their data, and transfers the
 * leadership. In runs with marks, a second one marks, unmarks, demotes and
 * promotes members.
 *
 * Like a person, it asks any node and relies on the answer. An answer may be
 * lost although the change takes effect. */
#include <stdio.h>
#include <string.h>

#include "kv/members.h"
#include "tests/sim/marked_leader.h"
#include "tests/sim/old_disks.h"
#include "tests/sim/quorums.h"

enum { ANSWER_MS = 15000 };

struct ask {
	struct member_change change;
	int node;      /* the node that is asked */
	bool answered; /* a second answer fails the run */
	int status;
	struct sim_wait wait;
};

static struct sim_random churn_random;
/* Promotions of each node that were requested, and those of them that are known
 * to be over. */
static struct {
	unsigned begun, ended;
} promotions[SIM_NODES_MAX];
static unsigned demotions[SIM_NODES_MAX]; /* that were requested */

static int draw(int count)
{
	return (int)sim_below(&churn_random, (uint64_t)count);
}

/* --- Asking --------------------------------------------------------------- */

static void on_changed(void *context, int status, const char *text,
		       const struct member_invited *)
{
	struct ask *ask = context;
	int was = sim_enter(SIM_WORLD);

	if (ask->answered) {
		sim_fail("%s answers a change twice", sim_name(ask->node));
	}
	report(SIM_EV_LIFE, ask->node, "answers: %s%s%s", status_text(status),
	       text[0] != 0 ? ", " : "", text);
	ask->answered = true;
	ask->status = status;
	sim_wake(&ask->wait);
	sim_leave(was);
}

static void ask_now(void *context)
{
	struct ask *ask = context;

	(void)kv_change(sim_kv(ask->node), &ask->change, on_changed, ask);
}

static const char *kind_text(enum member_change_kind kind)
{
	static const char *const words[] = {
		[MEMBER_ADD] = "add",	      [MEMBER_PROMOTE] = "promote",
		[MEMBER_REMOVE] = "remove",   [MEMBER_REPLACE] = "replace",
		[MEMBER_ADDRESS] = "address", [MEMBER_TRANSFER] = "transfer",
		[MEMBER_DEMOTE] = "demote",   [MEMBER_MARK] = "mark",
		[MEMBER_UNMARK] = "unmark",
	};

	return words[kind];
}

/* Check the contract of kv.h: a node answers exactly once, within about ten
 * seconds, unless it is paused or its disk stalls. */
static void await_answer(struct ask *a, unsigned life)
{
	uint64_t due = sim.now + ANSWER_MS * SIM_MS;

	while (!a->answered && life_is(a->node, life)) {
		(void)sim_wait(&a->wait, 100 * SIM_MS);
		if (sim_state(a->node) == SIM_PAUSED ||
		    sim_stalled_until(a->node) > sim.now) {
			due = sim.now + ANSWER_MS * SIM_MS;
		}
		if (!a->answered && sim.now > due) {
			sim_fail("%s does not answer who asks it to %s",
				 sim_name(a->node), kind_text(a->change.kind));
		}
	}
}

/* Ask a drawn node and return its status. Return STATUS_UNKNOWN if the node
 * dies without an answer. */
static int ask(const struct member_change *change)
{
	struct ask *a = arena_alloc(SIM_WORLD, sizeof *a);
	unsigned life;

	*a = (struct ask){.change = *change, .status = STATUS_UNKNOWN};
	a->node = draw((int)sim_nodes());
	if (sim_state(a->node) != SIM_UP) {
		return STATUS_NOT_READY;
	}
	report(SIM_EV_LIFE, a->node, "is asked to %s %s",
	       kind_text(change->kind),
	       change->name != nullptr ? change->name : "");
	life = sim_life(a->node);
	(void)sim_call(a->node, ask_now, a);
	await_answer(a, life);
	return a->status;
}

static bool may_be_done(int status)
{
	return status == 0 || status == STATUS_UNKNOWN;
}

/* --- Members -------------------------------------------------------------- */

static void wipe(int node)
{
	struct host *h = &sim.hosts[node];

	life_end(node, SIM_KILLED, "");
	disk_wipe(node);
	state_wipe(node);
	h->id = 0;
	h->is_damaged = h->is_refused = false;
	/* Do not restart a sole founder. It has no peers, so it would found a
	 * second cluster. */
	h->back_at = sim.plan.nodes > 1 || h->joins ? h->back_at : 0;
	report(SIM_EV_LIFE, node, "wiped: its data are gone");
}

/* A node that joins in the recovery is not healed. It could become the leader
 * without reaching the nodes that are. */
static void start_joining(int node)
{
	struct host *h = &sim.hosts[node];

	if (sim.phase == SIM_RECOVERY) {
		return;
	}
	h->in_use = true;
	h->joins = true;
	if (h->state == SIM_DOWN) {
		h->back_at = sim.now + 1;
	}
}

static void add(void)
{
	int node = draw((int)sim_nodes());
	struct host *h = &sim.hosts[node];
	struct member_change change = {
		.kind = MEMBER_ADD,
		.name = h->name,
		.address = h->address,
		.stay = draw(5) == 0,
	};
	int status;

	if (h->in_use || h->state != SIM_DOWN) {
		return;
	}
	if (h->life > 0) {
		wipe(node);
	}
	h->may_leave = true;
	status = ask(&change);
	if (status == 0) {
		mark_hit(MARK_MEMBERSHIP_CHANGES);
	}
	/* Some nodes try to join before they are invited. */
	if (may_be_done(status) || draw(4) == 0) {
		start_joining(node);
	}
}

static void take_away(void)
{
	int node = draw((int)sim_nodes());
	struct host *h = &sim.hosts[node];
	struct member_change change = {.kind = MEMBER_REMOVE, .name = h->name};
	unsigned demotions_before = demotions[node];
	bool is_open;
	int status;

	if (!quorums_is_member(node) || !quorums_can_remove(node)) {
		return;
	}
	h->may_leave = true;
	is_open = quorums_leaves(node);
	status = ask(&change);
	is_open = is_open || demotions[node] != demotions_before;
	if (status == 0) {
		mark_hit(MARK_MEMBERSHIP_CHANGES);
	}
	if (status == 0 || (status != STATUS_UNKNOWN && !is_open)) {
		quorums_answered(node, status != 0);
	}
}

static void promote(void)
{
	int node = draw((int)sim_nodes());
	struct host *h = &sim.hosts[node];
	struct member_change change = {.kind = MEMBER_PROMOTE, .name = h->name};
	int status;

	if (!h->in_use) {
		return;
	}
	marked_leader_promoting(node);
	promotions[node].begun++;
	status = ask(&change);
	promotions[node].ended += status != STATUS_UNKNOWN;
	if (status == 0) {
		mark_hit(MARK_MEMBERSHIP_CHANGES);
	}
}

static void hand_over(void)
{
	struct host *h = &sim.hosts[draw((int)sim_nodes())];
	struct member_change change = {
		.kind = MEMBER_TRANSFER,
		.name = draw(2) == 0 ? h->name : nullptr,
	};

	if (ask(&change) == 0) {
		mark_hit(MARK_TRANSFERS);
	}
}

/* --- Marks and demotions -------------------------------------------------- */

/* Return a leader, or else any node. */
static int draw_leader(void)
{
	struct raft_status s;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (sim_core(i) != nullptr) {
			raft_status(sim_core(i), &s);
			if (s.role == RAFT_LEADER) {
				return i;
			}
		}
	}
	return draw((int)sim_nodes());
}

static void change_mark(int node, enum member_change_kind kind)
{
	struct member_change change = {.kind = kind, .name = sim_name(node)};

	if (ask(&change) == 0) {
		mark_hit(MARK_MEMBERS_MARKED);
	}
}

/* For the quorum, a demotion is a removal. */
static void demote(int node)
{
	struct member_change change = {.kind = MEMBER_DEMOTE,
				       .name = sim_name(node)};
	unsigned ended = promotions[node].ended;
	raft_id id = sim_id(node);

	if (!quorums_is_member(node) || !quorums_can_remove(node)) {
		return;
	}
	(void)quorums_leaves(node);
	demotions[node]++;
	if (ask(&change) != 0) {
		return;
	}
	mark_hit(MARK_DEMOTIONS);
	if (promotions[node].begun == ended && sim_id(node) == id) {
		marked_leader_demoted(node);
	}
}

static void change_roles(void)
{
	int node = draw(2) == 0 ? draw_leader() : draw((int)sim_nodes());
	int what = draw(100);

	if (what < 45) {
		change_mark(node, MEMBER_MARK);
	} else if (what < 75) {
		change_mark(draw((int)sim_nodes()), MEMBER_UNMARK);
	} else if (what < 80) {
		sim.hosts[node].avoids_leading ^= true;
	} else if (what < 88) {
		demote(node);
	} else {
		promote();
	}
}

static bool is_time_for_changes(void)
{
	return sim.phase == SIM_FAULTS && !old_disks_is_late();
}

/* The last mark comes when the healed quorum can show the hand-over. */
static void run_marks(void *)
{
	uint64_t most_ns = (1000 * SIM_MS) << draw(3);

	while (sim.phase != SIM_RECOVERY) {
		sim_sleep(1 + sim_below(&churn_random, most_ns));
		if (is_time_for_changes()) {
			change_roles();
		}
	}
	change_mark(draw_leader(), MEMBER_MARK);
}

/* --- Losses --------------------------------------------------------------- */

static void lose(void)
{
	int node = draw((int)sim_nodes());
	struct host *h = &sim.hosts[node];

	if (!h->in_use || h->id == 0 || !quorums_is_voter(node) ||
	    !quorums_can_lose(node)) {
		return;
	}
	h->may_leave = true;
	h->is_lost = true;
	wipe(node);
	mark_hit(MARK_WIPES);
	if (h->back_at != 0) {
		h->back_at = sim.now + 1 + sim_below(&churn_random, SIM_S);
	}
}

/* Replace a member that has lost its data or cannot be repaired. */
static void replace(int node)
{
	struct host *h = &sim.hosts[node];
	struct member_change change = {
		.kind = MEMBER_REPLACE,
		.name = h->name,
		.old = h->name,
		.address = h->address,
	};

	h->may_leave = true;
	/* This overrides an earlier refusal to remove the member. */
	quorums_answered(node, false);
	if (h->is_refused) {
		wipe(node);
		h->is_lost = true;
	}
	if (may_be_done(ask(&change))) {
		mark_hit(MARK_MEMBERSHIP_CHANGES);
		h->is_lost = false;
		start_joining(node);
	}
}

static bool replace_someone(void)
{
	int first = draw((int)sim_nodes());

	for (int i = 0; i < (int)sim_nodes(); i++) {
		int node = (first + i) % (int)sim_nodes();
		const struct host *h = &sim.hosts[node];

		if (h->is_lost || (h->is_refused && h->state == SIM_DOWN)) {
			replace(node);
			return true;
		}
	}
	return false;
}

/* --- The task ------------------------------------------------------------- */

static void change_something(void)
{
	int what = draw(100);

	if (what < 30 && replace_someone()) {
		return;
	}
	if (what < 50) {
		add();
	} else if (what < 70) {
		take_away();
	} else if (what < 78) {
		promote();
	} else if (what < 86) {
		lose();
	} else {
		hand_over();
	}
}

static void run(void *)
{
	uint64_t mean_ns = sim.rates.churn_ms * SIM_MS;

	while (sim.phase != SIM_RECOVERY) {
		sim_sleep(1 + sim_below(&churn_random, 2 * mean_ns));
		if (is_time_for_changes() && sim.plan.spares > 0) {
			change_something();
		} else if (is_time_for_changes()) {
			hand_over();
		}
	}
}

void churn_begin(void)
{
	churn_random = sim_stream();
	memset(promotions, 0, sizeof promotions);
	memset(demotions, 0, sizeof demotions);
	if (sim_has_feature(FEATURE_MARKED_MEMBERS)) {
		sim_spawn(SIM_WORLD, "marks", run_marks, nullptr);
	}
	if (sim.rates.churn_ms != 0) {
		sim_spawn(SIM_WORLD, "churn", run, nullptr);
	}
}
