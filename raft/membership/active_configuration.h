/* SPDX-License-Identifier: Apache-2.0 */
/* active_configuration.h - the configurations that a node uses.
 *
 * These are the newest configuration in its log, which is in force, and the one
 * before it, which applies again if the newest is truncated. The earlier one is
 * committed, because a leader proposes no other configuration before that
 * (raft/core/raft.h). So two are enough. Plain memory; event loop only. */
#ifndef RAFT_MEMBERSHIP_ACTIVE_CONFIGURATION_H
#define RAFT_MEMBERSHIP_ACTIVE_CONFIGURATION_H

#include "raft/configuration/configuration.h"

struct configs {
	raft_index index; /* log index of `now`; 0: there is none */
	raft_index before_index;
	struct wire_config now;
	struct wire_config before;
};

/* Start with the configuration at index and none before it. index 0: with none
 * at all. */
void configs_reset(struct configs *c, raft_index index,
		   const struct wire_config *config);
/* Add the newest configuration. index must be above that of the one before. */
void configs_append(struct configs *c, raft_index index,
		    const struct wire_config *config);
/* The log now ends at keep: forget the configurations after it. */
void configs_truncate(struct configs *c, raft_index keep);
/* The configuration in force; nullptr: there is none. */
const struct wire_config *configs_now(const struct configs *c);

#endif
