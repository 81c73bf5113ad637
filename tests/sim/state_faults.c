/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/state_faults.h"

#include <string.h>

#include "base/mem.h"
#include "tests/sim/quorums.h"
#include "tests/sim/state.h"
#include "tests/tools/mutation.h"

static struct {
	struct sim_random random;
	/* The change that each node's next commit gets; nullptr: none. */
	const struct mutation *due[SIM_NODES_MAX];
	/* The node has closed a rotten state, and waits for its turn to discard it. */
	bool has_closed_rot[SIM_NODES_MAX];
	raft_id *struck;
	size_t struck_count, struck_capacity;
} faults;

static uint64_t below(uint64_t bound)
{
	return sim_below(&faults.random, bound);
}

void state_faults_begin(void)
{
	memset(&faults, 0, sizeof faults);
	faults.random = sim_stream();
}

/* Only a cluster that verifies can find these faults. */
static bool may_strike(int node)
{
	return sim_state(node) == SIM_UP && !sim.hosts[node].is_damaged &&
	       kv_level(sim_kv(node)) >= LEVEL_SERVED && sim_kv(node)->has_root;
}

static void count(int node, enum mark kind, enum mark on_leader)
{
	mark_hit(kind);
	if (sim.hosts[node].kv != nullptr && sim.hosts[node].kv->leading) {
		mark_hit(on_leader);
	}
}

/* Return nullptr if the drawn key is to be spared. */
static const struct mutation *draw(int node, enum mutation_kind kind)
{
	struct mutation *m = arena_alloc(SIM_WORLD, sizeof *m);

	mutation_draw(m, state_newest(node), kind, sim_draw(&faults.random));
	return m->key.data[0] != 'm' ? m : nullptr;
}

/* --- Silent changes ------------------------------------------------------- */

static void make_due(int node, const struct mutation *m)
{
	faults.due[node] = m;
	sim.hosts[node].is_change_due = m != nullptr;
}

/* A third of the changes have a second one, and most of those are the same. */
void state_faults_change(int node)
{
	int second = (int)below(sim_nodes());

	if (!may_strike(node) || !quorums_can_lose(node)) {
		return;
	}
	make_due(node, draw(node, (enum mutation_kind)below(MUTATION_KINDS)));
	if (below(3) != 0 || second == node || !may_strike(second)) {
		return;
	}
	make_due(second, below(3) != 0 ? faults.due[node]
				       : draw(second, MUTATION_CHANGE));
}

bool state_faults_strike(int node, struct kv_batch *b)
{
	const struct mutation *m = faults.due[node];
	struct buffer text = {};

	make_due(node, nullptr);
	if (m == nullptr || sim.phase != SIM_FAULTS) {
		return false;
	}
	mutation_stage(m, b);
	faults.struck =
		mem_grow(faults.struck, &faults.struck_capacity,
			 faults.struck_count + 1, sizeof faults.struck[0]);
	faults.struck[faults.struck_count++] = sim_id(node);
	mutation_describe(m, &text);
	report(SIM_EV_DISK, node, "a silent change: %.200s",
	       buffer_text(&text));
	count(node, MARK_SILENT_CHANGES, MARK_SILENT_CHANGES_OF_LEADERS);
	buffer_deinit(&text);
	return true;
}

bool state_faults_has_struck(raft_id id)
{
	return sim_has(faults.struck, (uint32_t)faults.struck_count, id);
}

/* --- Rot ------------------------------------------------------------------ */

void state_faults_rot(int node)
{
	const struct mutation *m;

	if (!may_strike(node) || !quorums_can_lose(node)) {
		return;
	}
	m = below(2) == 0 ? draw(node, MUTATION_REMOVE) : nullptr;
	state_rot(node, m != nullptr ? buffer_bytes(&m->key) : bytes_of("", 0));
	report(SIM_EV_DISK, node, "a block rots%s",
	       m != nullptr ? " that holds a key" : "");
	count(node, MARK_ROTS, MARK_ROTS_OF_LEADERS);
}

/* --- Discarding a state --------------------------------------------------- */

int __real_node_want_repair(struct node *n, const char *what,
			    struct buffer *problem);
int __wrap_node_want_repair(struct node *n, const char *what,
			    struct buffer *problem);

static void note_discard(int node, bool by_verdict)
{
	const struct sim_oracle *oracle = sim.oracle;
	struct host *h = &sim.hosts[node];
	bool has_rot = h->is_rotten || faults.has_closed_rot[node];

	if (oracle->discards != nullptr) {
		oracle->discards(node, by_verdict);
	}
	if (!quorums_can_lose_now(node)) {
		fault_give_up();
	}
	h->is_damaged = true;
	h->damaged_life = h->life;
	faults.has_closed_rot[node] = false;
	mark_hit(by_verdict ? MARK_DISCARDS_BY_VERDICT
		 : has_rot  ? MARK_DISCARDS_OF_ROT
			    : MARK_DISCARDS_OF_WRONG);
}

/* The node counts as damaged before the call, because it may die in it. */
int __wrap_node_want_repair(struct node *n, const char *what,
			    struct buffer *problem)
{
	int node = task_current()->node;
	bool by_verdict = strstr(what, "that of the majority") != nullptr;
	int was = sim_enter(SIM_WORLD);

	if (by_verdict || sim_is_faulty(node) || disk_has_damaged_state(node) ||
	    sim_now() < sim.hosts[node].turn_until) {
		note_discard(node, by_verdict);
	}
	sim_leave(was);
	return __real_node_want_repair(n, what, problem);
}

void __real_repair_turn_on_replaced(struct kv *kv);
void __wrap_repair_turn_on_replaced(struct kv *kv);

/* If the node's turn comes at the same moment, it takes that turn although it needs none. */
void __wrap_repair_turn_on_replaced(struct kv *kv)
{
	mark_hit(MARK_REPAIRS_SPARED);
	sim.hosts[task_current()->node].turn_until = sim_now() + SIM_S;
	__real_repair_turn_on_replaced(kv);
}

bool __real_repair_turn_mark(struct kv *kv, const char *what);
bool __wrap_repair_turn_mark(struct kv *kv, const char *what);

/* The node exits after this, but keeps its log and its vote. If the sound voters are no
 * quorum, a repair may need an administrator, so the run ends with its faults. */
bool __wrap_repair_turn_mark(struct kv *kv, const char *what)
{
	int node = task_current()->node;
	int was = sim_enter(SIM_WORLD);

	mark_hit(MARK_REPAIRS_AWAITED);
	faults.has_closed_rot[node] = sim_has_rot(node);
	if (sim_is_faulty(node)) {
		if (!quorums_can_lose_now(node)) {
			sim.has_damaged_quorum = true;
			if (sim.phase == SIM_RECOVERY) {
				fault_give_up();
			}
		}
		sim.hosts[node].is_damaged = true;
		sim.hosts[node].damaged_life = sim.hosts[node].life;
	}
	sim_leave(was);
	return __real_repair_turn_mark(kv, what);
}
