/* SPDX-License-Identifier: Apache-2.0 */
/* sizes.h - the payload sizes of the last entries of the log.
 *
 * The table is a ring by log index. It knows the sizes of the entries
 * (low, last], where `last` is the log's last. An older entry counts as
 * LIMIT_ENTRY_BYTES, so only a few of those can be in flight. To prevent that,
 * the driver lends a larger ring when the log outgrows the present one. */
#ifndef RAFT_CORE_SIZES_H
#define RAFT_CORE_SIZES_H

#include "raft/core/raft.h"

enum { SIZES_MAX = RAFT_OWN_SIZES };

struct sizes {
	raft_index low;
	struct raft_size_ring lent; /* if there is one, it replaces `size` */
	uint32_t size[SIZES_MAX];
};

/* The sizes of the entries up to low are unknown. */
void sizes_init(struct sizes *z, raft_index low);
/* Continue in that ring (raft_lend_size_ring()). */
void sizes_move(struct sizes *z, struct raft_size_ring ring);
/* The entry at index was appended to the log. */
void sizes_append(struct sizes *z, raft_index index, uint32_t size);
uint32_t sizes_at(const struct sizes *z, raft_index index);
/* The sum for all entries in (after, last]. */
uint64_t sizes_sum(const struct sizes *z, raft_index after, raft_index last);

#endif
