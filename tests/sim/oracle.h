/* SPDX-License-Identifier: Apache-2.0 */
/* oracle.h - combines all checks of a run in one sim_oracle.
 *
 *   raft_invariants.h    all cores together, after every step
 *   durable_log.h        what a boot finds on the disk
 *   replica_agreement.h  what each node applies
 *   history.h            the results that clients get, checked with linear.h
 *   leader_contact.h     when a read may fall back
 *   client.h             each call of the clients that workload.h drives
 *   lease_safety.h       that no commit overtakes a read lease
 *   stat_client.h        what a model of the kernel's cache answers
 *   lock_history.h       what the holders of locks were promised
 *   lock_client.h        that waiters are served and no lock is left
 *   hard_history.h       that locks come back, or else fence their process
 *   hard_client.h        that every call on a hard mount is answered
 *   takeover_history.h   the same byte by byte, with local locks and takeovers
 *   takeover_client.h    that every call is answered after a takeover
 *   run_client.h         that two commands never run at the same time
 *   registration_history.h  which registered files exist, and who sees them
 *   registration_client.h   that holders are told, and no such file is left
 *   quota_client.h       that the limits of directories are exact
 *   verdict_safety.h     that a healthy majority is never overwritten
 *   marked_leader.h      that a marked leader hands over, and never in vain
 *   slow_lines.h         that slow lines cause no failure and no election
 *   final_checks.h       the recovery phase */
#ifndef TESTS_SIM_ORACLE_H
#define TESTS_SIM_ORACLE_H

#include "tests/sim/sim.h"

enum oracle_count {
	ORACLE_CHANGES, /* acknowledged */
	ORACLE_CHANGES_REFUSED,
	ORACLE_CHANGES_UNKNOWN,
	ORACLE_INTERRUPTS,
	ORACLE_FRESH, /* fresh reads that did not fall back */
	ORACLE_STRICT,
	ORACLE_LOCAL,
	ORACLE_FELL_BACK,
	ORACLE_READS_REFUSED,
	ORACLE_STATES,	  /* compared with another node's */
	ORACLE_AUDITS,	  /* final checks of a node's whole state */
	ORACLE_HISTORIES, /* checked for linearizability */
	ORACLE_UNDECIDED, /* those of them without a verdict */
	ORACLE_LOCKS_SHARED,
	ORACLE_LOCKS_EXCLUSIVE,
	ORACLE_LOCKS_REFUSED,
	ORACLE_LOCKS_INTERRUPTED,
	ORACLE_LOCKS_TIMED_OUT,
	ORACLE_LOCKS_LOST,
	ORACLE_DEADLOCKS,
	ORACLE_WAITS,
	ORACLE_WAITS_ELECTION,
	ORACLE_WAITS_SNAPSHOT,
	ORACLE_WAITS_RENEWED,
	ORACLE_UNLOCKS,
	ORACLE_RELEASES,
	ORACLE_LOCKED_WRITES,
	ORACLE_FENCED_WRITES,
	ORACLE_HARD_CHANGES,
	ORACLE_HARD_CHANGES_LATE,
	ORACLE_HARD_CHANGES_RENEWED,
	ORACLE_HARD_CHANGES_SNAPSHOT,
	ORACLE_HARD_CHANGES_FENCED,
	ORACLE_LOCKS_BACK,
	ORACLE_LOCKS_BACK_TOGETHER,
	ORACLE_LOCKS_BACK_TWICE,
	ORACLE_LOCKS_BACK_ONE_NODE,
	ORACLE_LOCKS_LOCAL,
	ORACLE_LOCKS_BACK_LOCAL,
	ORACLE_TAKEOVERS,
	ORACLE_RUNS,
	ORACLE_RUNS_AFTER_LOSS,
	ORACLE_REGISTRATIONS,
	ORACLE_REGISTRATIONS_REFUSED,
	ORACLE_REGISTRATIONS_LATE,
	ORACLE_REGISTRATIONS_LOST,
	ORACLE_REGISTRATIONS_ELECTION,
	ORACLE_REGISTRATIONS_SNAPSHOT,
	ORACLE_REGISTRATION_WAITS,
	ORACLE_REGISTRY_READS,
	ORACLE_EARLY_COMMITS, /* by a follower, before its leader */
	ORACLE_LEASES,
	ORACLE_LEASES_OF_DEAD,
	ORACLE_LEASED_COMMITS,
	ORACLE_LEASED_READS,
	ORACLE_LEASED_READS_BEHIND,
	ORACLE_STATS,
	ORACLE_STATS_CACHED,
	ORACLE_STATS_PAUSED,
	ORACLE_STATS_DEAD,
	ORACLE_REVOCATIONS,
	ORACLE_REVOCATIONS_MISSED,
	ORACLE_DISCARDS,
	ORACLE_FORGETS,
	ORACLE_CLOSED_DIRECTORY_WAITS,
	ORACLE_ROUNDS, /* of verification */
	ORACLE_ROUNDS_INCOMPLETE,
	ORACLE_ROUNDS_DIFFERENT,
	ORACLE_ROUNDS_UNDECIDED,
	ORACLE_MARKED_WINS,
	ORACLE_MARKED_ATTEMPTS,
	ORACLE_MARKED_IN_TIME,
	ORACLE_QUOTA_LIMITS,
	ORACLE_QUOTA_REFUSALS,
	ORACLE_QUOTA_CROSSINGS,
	ORACLE_ROLLBACKS,
	ORACLE_ROLLBACKS_UNKNOWN,
	ORACLE_ROLLBACKS_OF_LEADERS,
	ORACLE_CONDITIONAL_SETS,
	ORACLE_LARGE_WRITES,
	ORACLE_LARGE_WRITES_LATE,
	ORACLE_REFERENCES,
	ORACLE_REFERENCES_MISSED,
	ORACLE_EXCUSED, /* answers of a node with a state fault */
	ORACLE_COUNTS,
};
const char *oracle_count_name(enum oracle_count count);

/* Return these checks, or those of rollback_client.h. */
const struct sim_oracle *oracle_of(uint64_t seed);

void oracle_reset_counts(void);
void oracle_count(enum oracle_count count);
/* Return a counter of the last run. It is valid once that run has ended. */
uint64_t oracle_counted(enum oracle_count count);

/* A report's callback for every event. It may be NULL. */
typedef void (*oracle_watch)(const struct sim_event *event);
/* A report's callback for every change of a node's role, term or leader. */
typedef void (*oracle_role)(int node, const struct raft_action *action);
void oracle_set_watch(oracle_watch watch, oracle_role role);
/* Call those callbacks. */
void oracle_report_event(const struct sim_event *event);
void oracle_report_roles(int node, const struct raft_out *out);

#endif
