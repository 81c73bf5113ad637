/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/rollback_history.h"

#include <inttypes.h>
#include <string.h>
#include <xxhash.h>

#include "fs/tree/tree.h"
#include "tests/sim/oracle.h"
#include "tests/sim/replica_agreement.h"

enum { CALLS_MAX = 1 << 16, INDEX_MAX = 1 << 17 };

struct call {
	int node;
	bool is_locked;
	bool has_failed; /* so it may land after its unlock */
	bool may_lack_lock; /* its lock may have been freed in the forgotten time */
	uint32_t previous;
	raft_index index; /* 0: it is not applied */
	uint64_t result;  /* a hash */
};

/* What is excused on a node. */
struct excuse {
	/* It must apply this index to be sure of a loss that its peers do not know. */
	raft_index until;
	uint32_t last_call; /* the last that began before that */
	bool has_snapshot;
};

static struct {
	struct call calls[CALLS_MAX];
	uint32_t count;
	uint64_t entries[INDEX_MAX]; /* hashes of operation and result */
	raft_index highest;
	uint32_t last_locked;
	struct excuse excuses[SIM_NODES_MAX];
	bool may_be_unaware[SIM_NODES_MAX];
} past;

void rollback_history_begin(void)
{
	memset(&past, 0, sizeof past);
}

void rollback_history_restored(int node, bool is_known)
{
	past.excuses[node] =
		is_known ? (struct excuse){}
			 : (struct excuse){past.highest, past.count, false};
}

void rollback_history_loads_snapshot(int node)
{
	past.excuses[node].has_snapshot |= past.excuses[node].until != 0;
	past.may_be_unaware[node] |= past.excuses[node].has_snapshot;
}

bool rollback_history_may_be_unaware(int node)
{
	return past.may_be_unaware[node];
}

static bool is_excused(uint32_t number, bool needs_snapshot)
{
	const struct excuse *e = &past.excuses[past.calls[number].node];

	return number <= e->last_call && (e->has_snapshot || !needs_snapshot);
}

uint32_t rollback_history_call(int node, bool is_locked, uint32_t previous)
{
	CHECK(past.count + 1 < CALLS_MAX);
	past.calls[++past.count] = (struct call){
		.node = node, .is_locked = is_locked, .previous = previous};
	past.calls[past.count].may_lack_lock =
		previous != 0 && (past.calls[previous].may_lack_lock ||
				  is_excused(previous, true));
	if (past.excuses[node].until != 0) {
		past.excuses[node].last_call = past.count;
	}
	sim_note(node, "call %u begins", past.count);
	return past.count;
}

void rollback_history_answered(uint32_t number, int status, struct bytes result)
{
	struct call *c = &past.calls[number];

	sim_note(c->node, "call %u ends: %s", number, status_text(status));
	mark_hit(status == 0		    ? MARK_CHANGES
		 : status == STATUS_UNKNOWN ? MARK_CHANGES_UNKNOWN
					    : MARK_CHANGES_REFUSED);
	c->has_failed |= status != 0;
	if (status == 0 && c->result != XXH3_64bits(result.data, result.size) &&
	    !is_excused(number, true)) {
		sim_fail("RH3 call %u on %s gets the result of another call",
			 number, sim_name(c->node));
	}
}

static void check_lock(uint32_t number)
{
	const struct call *c = &past.calls[number];

	/* The previous write is missing only if it was excused from RH3. */
	if (past.calls[c->previous].index != 0 &&
	    past.calls[c->previous].index <
		    past.calls[past.last_locked].index) {
		if (is_excused(number, false) || c->may_lack_lock ||
		    past.calls[past.last_locked].may_lack_lock) {
			return;
		}
		sim_fail("RH4 call %u on %s has the lock of call %u, but call "
			 "%u came between them",
			 number, sim_name(c->node), c->previous,
			 past.last_locked);
	}
	past.last_locked = number;
	mark_hit(MARK_LOCKED_WRITES);
}

static void take_effect(uint32_t number, raft_index index, struct bytes encoded)
{
	struct call *c = &past.calls[number];
	struct fs_result result;

	if (c->index != 0 && !is_excused(number, true)) {
		sim_fail("RH2 call %u on %s is applied at %" PRIu64
			 " and at %" PRIu64,
			 number, sim_name(c->node), c->index, index);
	}
	c->index = index;
	c->result = XXH3_64bits(encoded.data, encoded.size);
	CHECK(fs_result_decode(encoded, &result) == 0);
	if (c->is_locked && !c->has_failed && result.error == 0) {
		check_lock(number);
	}
}

void rollback_history_applied(int node, const struct kv_at *at,
			      struct bytes operation, struct bytes result)
{
	uint64_t number = agreement_number(operation);
	uint64_t hash = XXH3_64bits_withSeed(result.data, result.size, number);

	CHECK(at->index < INDEX_MAX && number <= past.count);
	if (at->index > past.excuses[node].until) {
		past.excuses[node].until = 0;
	}
	if (at->index > past.highest) {
		past.highest = at->index;
		past.entries[at->index] = hash;
		if (number != 0) {
			take_effect((uint32_t)number, at->index, result);
		}
	} else if (past.entries[at->index] != hash) {
		sim_fail("RH1 %s differs from the others at %" PRIu64,
			 sim_name(node), at->index);
	}
}
