/* SPDX-License-Identifier: Apache-2.0 */
/* raft_properties.h - what Raft promises of a cluster as a whole.
 *
 * No node can check these properties alone. Three kinds of tests check them
 * after every step of any node: the simulator (tests/sim/raft_invariants.h),
 * the worlds of cores that random tests and scenarios use
 * (tests/lib/models/core_cluster.h), and the exploration
 * (tests/explore/oracle.h).
 *
 *   RP1  Election safety: a term has at most one leader, and a majority of the
 *        voters voted for it (Raft paper, section 5.2).
 *   RP2  A voter votes for at most one candidate in a term, also if it restarts
 *        (Raft paper, section 5.2).
 *   RP3  Log matching: if two logs have an entry of the same index and term,
 *        they are equal up to there (Raft paper, section 5.3).
 *   RP4  Leader completeness: a leader has every entry that was committed in an
 *        earlier term (Raft paper, section 5.4).
 *   RP5  State machine safety: no two nodes commit different entries at the
 *        same index (Raft paper, section 5.4.3).
 *   RP6  A committed entry was durable on a majority of the voters when it was
 *        committed.
 *   RP7  What a leader counts as matched by a peer is durable there.
 *   RP8  A read index is committed, and not older than what any node had
 *        committed when the read was requested (Raft thesis, section 6.4). The
 *        same holds for the commit index of a leader that may answer reads
 *        without a message.
 *   RP9  Whichever node commits an entry first commits up to an entry of its
 *        own term (Raft paper, section 5.4.2). If it is not the leader, it has
 *        saved that entry, and the newest committed configuration stays the
 *        same and is not joint.
 *   RP10 While a start of a node may rely on a read lease, every entry that any
 *        node has committed is one that this start has revoked
 *        (raft/core/extensions/read_lease.h). That holds even after the process has ended.
 *
 * "A majority of the voters" is one of the configuration in force at the node
 * that decides. While that is a joint one, it means a majority of the old
 * voters and one of the new ones. For a follower that commits an entry first,
 * it is one of the newest committed configuration.
 *
 * The functions below check what can be checked in the same way everywhere. An
 * entry counts as committed as soon as one core reports it. */
#ifndef TESTS_LIB_MODELS_RAFT_PROPERTIES_H
#define TESTS_LIB_MODELS_RAFT_PROPERTIES_H

#include "raft/core/raft.h"

struct committed_entry {
	raft_term term;
	raft_term committed_in; /* the term of the node that committed it */
};

/* The history of a cluster, including what its nodes have forgotten since. A
 * zeroed record is empty. */
struct cluster_record {
	raft_id *leaders; /* by term; 0: none is known */
	size_t leader_capacity;
	struct committed_entry *entries; /* by index */
	size_t entry_capacity;
	raft_index committed; /* the highest committed index */
};

void record_free(struct cluster_record *r);

/* Return the array with space for place `at`; new places are zero. For arrays
 * that begin as nullptr with a capacity of 0. */
void *record_space(void *array, size_t *capacity, size_t size, uint64_t at);

/* A node leads in this term. Return false if another one did (RP1). */
bool record_leader(struct cluster_record *r, raft_term term, raft_id leader);

/* A node in the term committed_in has committed this entry; it reports them in
 * order. Return false if another entry is committed there (RP5). */
bool record_commit(struct cluster_record *r, raft_index index, raft_term term,
		   raft_term committed_in);

/* The term of a committed entry; 0: none is committed there. */
raft_term record_term(const struct cluster_record *r, raft_index index);

/* Return the lowest index, from `first` on, of an entry that a leader of this
 * term must have but lacks (RP4). Return 0 if there is none. */
raft_index record_missing(const struct cluster_record *r, raft_term term,
			  raft_index first,
			  bool (*has)(const void *context, raft_index index,
				      raft_term term),
			  const void *context);

/* Return whether has() holds for a majority of the voters, as defined above. If
 * not, it holds for *yes of the *of voters in one half of the configuration.
 * Both pointers may be nullptr. */
bool has_majority(const struct raft_members *members,
		  bool (*has)(const void *context, raft_id voter),
		  const void *context, uint32_t *yes, uint32_t *of);

#endif
