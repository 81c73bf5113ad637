/* SPDX-License-Identifier: Apache-2.0 */
/* snap_info.h - what the client of a node reports about a snapshot that it has
 * made. */
#ifndef RAFT_SNAPSHOT_SNAP_INFO_H
#define RAFT_SNAPSHOT_SNAP_INFO_H

#include "base/bytes.h"
#include "raft/core/raft.h"

struct snap_info {
	struct raft_pos pos; /* the last entry applied in it */
	/* Payload of the newest ENTRY_MEMBERS in it; empty: none was applied
	 * yet. */
	struct buffer members;
	raft_index members_index; /* of that entry; 0: none */
};

#endif
