/* SPDX-License-Identifier: Apache-2.0 */
/* verifier_hooks.c - shows the oracle what a node's verifier decides. */
#include "raft/node/transfer/snap.h"
#include "tests/sim/sim_internal.h"

void __real_round_begin(struct round *r, uint64_t index, uint64_t now_ms);
void __wrap_round_begin(struct round *r, uint64_t index, uint64_t now_ms);
void __real_verdict_judge(const struct round *r, struct verdict *v);
void __wrap_verdict_judge(const struct round *r, struct verdict *v);
void __real_state_marks_save(const char *data, const struct state_file *state,
			     struct state_marks marks);
void __wrap_state_marks_save(const char *data, const struct state_file *state,
			     struct state_marks marks);
struct snap_copy *__real_snap_copy_get(struct snap *snap, raft_index withheld,
				       int *rc);
struct snap_copy *__wrap_snap_copy_get(struct snap *snap, raft_index withheld,
				       int *rc);

bool sim_is_leaving(int node)
{
	return sim.hosts[node].verifier != nullptr &&
	       sim.hosts[node].verifier->is_leaving;
}

void __wrap_round_begin(struct round *r, uint64_t index, uint64_t now_ms)
{
	int node = task_current()->node;

	sim.hosts[node].verifier = CONTAINER_OF(r, struct verifier, round);
	state_round_begins(node);
	__real_round_begin(r, index, now_ms);
}

void __wrap_verdict_judge(const struct round *r, struct verdict *v)
{
	int node = task_current()->node;
	int was;

	__real_verdict_judge(r, v);
	was = sim_enter(SIM_WORLD);
	if (life_oracle()->judged != nullptr) {
		life_oracle()->judged(node, r, v);
	}
	sim_leave(was);
}

/* Each failure is a log line. It leaves the mark in doubt. */
void __wrap_state_marks_save(const char *data, const struct state_file *state,
			     struct state_marks marks)
{
	int node = task_current()->node;
	uint64_t warnings = sim.hosts[node].warnings;
	int was;

	__real_state_marks_save(data, state, marks);
	was = sim_enter(SIM_WORLD);
	if (life_oracle()->marked != nullptr) {
		life_oracle()->marked(node, marks.is_suspect &&
						    sim.hosts[node].warnings ==
							    warnings);
	}
	sim_leave(was);
}

struct snap_copy *__wrap_snap_copy_get(struct snap *snap, raft_index withheld,
				       int *rc)
{
	struct snap_copy *copy = __real_snap_copy_get(snap, withheld, rc);
	int node = task_current()->node;
	int was = sim_enter(SIM_WORLD);

	if (copy != nullptr && life_oracle()->offers != nullptr) {
		life_oracle()->offers(node, state_has_rotten_copy(node));
	}
	sim_leave(was);
	return copy;
}
