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
 *   undo_client.h        that edits are whole, and that tags do not change
 *   verdict_safety.h     that a healthy majority is never overwritten
 *   marked_leader.h      that a marked leader hands over, and never in vain
 *   slow_lines.h         that slow lines cause no failure and no election
 *   final_checks.h       the recovery phase */
#ifndef TESTS_SIM_ORACLE_H
#define TESTS_SIM_ORACLE_H

#include "tests/sim/sim.h"

/* Return these checks, or those of rollback_client.h. */
const struct sim_oracle *oracle_of(const struct sim_plan *plan);

/* A report's callback for every event. It may be nullptr. */
typedef void (*oracle_watch)(const struct sim_event *event);
/* A report's callback for every change of a node's role, term or leader. */
typedef void (*oracle_role)(int node, const struct raft_action *action);
void oracle_set_watch(oracle_watch watch, oracle_role role);
/* Call those callbacks. */
void oracle_report_event(const struct sim_event *event);
void oracle_report_roles(int node, const struct raft_out *out);

#endif
