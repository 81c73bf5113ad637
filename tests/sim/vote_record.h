/* SPDX-License-Identifier: Apache-2.0 */
/* vote_record.h - what the nodes have told each other about terms and votes.
 *
 * The record outlives a crash of the sender. It begins anew when a node comes
 * back with an empty disk, because it is another member then. A node is given
 * by its number in the simulator, a candidate by its id in Raft. */
#ifndef TESTS_SIM_VOTE_RECORD_H
#define TESTS_SIM_VOTE_RECORD_H

#include "raft/core/raft.h"

void votes_reset(void);
void votes_new_member(int node);
/* The disk of the node is an older one: it may have forgotten what it told. */
void votes_disk_restored(int node);

/* A message leaves the node. */
void votes_sent(int node, const struct raft_msg *m);
/* A granted vote arrives. Fails the run if the voter has voted for another
 * candidate in that term (raft_properties.h, RP2). */
void votes_granted(int voter, raft_term term, raft_id candidate);
bool votes_has(int voter, raft_term term, raft_id candidate);

/* Fails the run if the node boots with an older term, or another vote, than it
 * has told others (raft_invariants.h, RI6). */
void votes_check_boot(int node, const struct raft_boot *boot);

#endif
