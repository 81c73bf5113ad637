/* SPDX-License-Identifier: Apache-2.0 */
/* oracle.h - the invariants of every explored state.
 *
 * They are RP1 to RP9 of tests/lib/models/raft_properties.h, for the logs in
 * memory and on disk. No node reads, so RP8 is checked for the read index that
 * the newest leader would choose. One more invariant detects a violation of RP4
 * earlier, and two stand in for reads and for time:
 *
 *   E1  Any node that could win an election has all committed entries. This
 *       holds for the current logs, and for those that a crash of all nodes
 *       would leave. If a node has lost entries, its core is asked for which logs
 *       it would vote, and only the current logs are checked.
 *   E2  Once a later leader is elected, no majority would confirm a read round of an
 *       earlier one.
 *   E3  Only a member that confirms rounds keeps a leader in office. So by E2, a replaced
 *       leader steps down.
 *
 * Each step also checks the invariants of its own node. raft_check() must pass.
 * The term, the durable vote and the commit index never go back. An entry is
 * durable on the node before the node applies it. */
#ifndef TESTS_EXPLORE_ORACLE_H
#define TESTS_EXPLORE_ORACLE_H

#include "tests/explore/model.h"

/* The history of the cluster, which no single node knows. */
struct global_state {
	uint64_t log;	/* the committed entries' terms ... */
	uint64_t in;	/* ... and in which term each was committed */
	uint16_t count; /* of committed entries */
	uint16_t crashes, proposals; /* so far */
	uint8_t copies, repairs;
};

/* Counts of states which show that a search with losses is not vacuous. */
struct witnesses {
	/* By Raft's own rules, a node without a committed entry could win. */
	uint32_t at_risk;
	/* Each node that had a loss has all committed entries, and would vote. */
	uint32_t recovered;
};

/* Node `slot` of these sites has taken a step. Add what it has committed to
 * *global. Return nullptr, or a static text that says what does not hold. */
const char *oracle_check(const struct model *m, const uint32_t *sites,
			 uint32_t slot, struct global_state *global);
void oracle_count(const struct model *m, const uint32_t *sites,
		  const struct global_state *global,
		  struct witnesses *witnesses);

#endif
