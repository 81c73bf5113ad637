/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reference_replica.h"

#include <string.h>

#include "base/mem.h"
#include "fs/tree/tree.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/sim/sim_internal.h"

struct right_state {
	uint64_t hash;
	struct digest digest; /* only at the index of a round */
};

static struct {
	struct kv_machine tree, machine;
	struct feed feed;
	struct applier applier;
	struct kv_batch *batch;
	struct right_state *at; /* by index */
	size_t capacity;
} reference;

int __real_applier_apply(struct applier *a, struct entry *const *entries,
			 size_t count);
int __wrap_applier_apply(struct applier *a, struct entry *const *entries,
			 size_t count);

/* --- Applying ------------------------------------------------------------- */

static uint64_t hash_of(struct kv_reader *r)
{
	struct record_key applied = record_applied();

	return memstore_hash(r, record_bytes(&applied));
}

static bool add_key(void *context, struct bytes key, struct bytes value)
{
	state_hash_add(context, key, value, 1);
	return true;
}

static struct digest digest_of(struct kv_reader *r, raft_index round)
{
	struct state_hash hash = {.seed = round};
	struct bytes all = bytes_of("", 0);

	CHECK(kv_scan(r, all, all, add_key, &hash) == 0);
	return hash.digest;
}

static void note_state(void)
{
	const struct applier *a = &reference.applier;
	raft_index index = a->applied.index;

	reference.at = mem_grow(reference.at, &reference.capacity, index + 1,
				sizeof reference.at[0]);
	reference.at[index] =
		(struct right_state){.hash = hash_of(&a->store->reader)};
	if (a->event_count > 0 && a->events[0].kind == APPLY_VERIFY) {
		reference.at[index].digest =
			digest_of(&a->store->reader, index);
	}
}

static int on_apply(void *context, struct kv_batch *b, const struct kv_at *at,
		    struct bytes operation, struct buffer *result)
{
	const struct sim_oracle *oracle = sim.oracle;
	int rc = reference.tree.apply(context, b, at, operation, result);

	reference.batch = b;
	if (rc == 0 && oracle->applied != nullptr) {
		oracle->applied(SIM_WORLD, at, operation, buffer_bytes(result));
	}
	return rc;
}

static int on_end_session(void *context, struct kv_batch *b,
			  const struct kv_at *at)
{
	const struct sim_oracle *oracle = sim.oracle;

	if (oracle->session_ended != nullptr) {
		oracle->session_ended(at);
	}
	return reference.tree.end_session(context, b, at);
}

static void follow(struct entry *e)
{
	if (e->index <= reference.applier.applied.index) {
		return;
	}
	if (__real_applier_apply(&reference.applier, &e, 1) != 0) {
		sim_fail("entry %lu does not apply to the right state",
			 (unsigned long)e->index);
	}
	note_state();
}

int __wrap_applier_apply(struct applier *a, struct entry *const *entries,
			 size_t count)
{
	int was = sim_enter(SIM_WORLD);

	for (size_t i = 0; sim_has_feature(FEATURE_STATE_FAULTS) && i < count;
	     i++) {
		follow(entries[i]);
	}
	sim_leave(was);
	return __real_applier_apply(a, entries, count);
}

void reference_begin(void)
{
	memset(&reference, 0, sizeof reference);
	if (!sim_has_feature(FEATURE_STATE_FAULTS)) {
		return;
	}
	fs_machine(0, 0, &reference.tree);
	reference.machine = reference.tree;
	reference.machine.apply = on_apply;
	reference.machine.end_session = on_end_session;
	feed_init(&reference.feed);
	CHECK(applier_init(&reference.applier, memstore_open(nullptr),
			   &reference.machine, &reference.feed) == 0);
	note_state();
}

/* --- Queries -------------------------------------------------------------- */

struct kv_reader *reference_batch(void)
{
	return &reference.batch->reader;
}

bool reference_agrees(struct kv_reader *r)
{
	struct applied applied;

	CHECK(applied_load(r, &applied) == 0);
	CHECK(applied.index <= reference.applier.applied.index);
	return hash_of(r) == reference.at[applied.index].hash;
}

struct digest reference_digest(raft_index round)
{
	CHECK(round <= reference.applier.applied.index);
	return reference.at[round].digest;
}
