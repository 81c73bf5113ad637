/* SPDX-License-Identifier: Apache-2.0 */
/* configuration_entry.h - what the client of a node may ask about the payload
 * of an ENTRY_MEMBERS, without knowing its format. Pure. */
#ifndef RAFT_MEMBERSHIP_CONFIGURATION_ENTRY_H
#define RAFT_MEMBERSHIP_CONFIGURATION_ENTRY_H

#include "base/bytes.h"
#include "raft/core/raft.h"

/* Return the level in force according to a payload of ENTRY_MEMBERS; 0: it is
 * not one. */
uint32_t config_entry_level(struct bytes members);
/* Does such a payload name this node? */
bool config_entry_has_member(struct bytes members, raft_id id);

#endif
