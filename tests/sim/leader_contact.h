/* SPDX-License-Identifier: Apache-2.0 */
/* leader_contact.h - tracks when each core last heard from a leader that has a
 * quorum.
 *
 *   H6  A fresh read falls back only if its node has not heard from such a
 *       leader for about a second, or for half of the timeout if that is
 *       shorter. A fresh read fails only after its whole timeout, unless the
 *       node cannot fall back.
 *
 * So no read shows old content just because the node is still catching up. */
#ifndef TESTS_SIM_LEADER_CONTACT_H
#define TESTS_SIM_LEADER_CONTACT_H

#include "tests/sim/sim.h"

void leader_contact_begin(void);
/* Call this after invariants_stepped(). */
void leader_contact_stepped(int node);
void leader_contact_died(int node);

/* A life begins; the host still has the id of the last one. */
void leader_contact_booted(int node, raft_id id, const struct raft_boot *boot);
void leader_contact_served(int node);  /* a read */
void leader_contact_changed(int node); /* one of its proposals was applied */
/* May the node be unable to fall back to local reads at once? That is so if this
 * life began with a repair, or may never have had the state. It is also so until
 * the node has reapplied everything that an earlier life may have shown. */
bool leader_contact_is_unproven(int node);

/* Does H6 let a read fall back now? */
bool leader_contact_is_lost(int node);
/* Check H6 for a fresh read that is answered now. unproven is what
 * leader_contact_is_unproven() returned when the read began. */
void leader_contact_fell_back(int node);
void leader_contact_failed(int node, uint64_t began_ms, bool unproven);

#endif
