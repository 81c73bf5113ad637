/* SPDX-License-Identifier: Apache-2.0 */
/* configuration_steps.h - each step from one configuration to the next.
 *
 * A new member is first invited by name. When a node connects under that name,
 * the leader binds the name to the node's incarnation, as a learner. When the
 * learner has caught up, it becomes a voter through a joint configuration. A
 * voter that is removed or replaced leaves through a joint configuration, too:
 *
 *   -ADD, REPLACE-> INVITED -bind-> LEARNER -promote-> INCOMING -leave-> VOTER
 *                                                  VOTER -REMOVE, promote of
 *                                  its replacement-> OUTGOING -leave-> gone
 *                          VOTER -DEMOTE-> OUTGOING and stay -leave-> LEARNER
 *
 * A mark belongs to a member in any standing, and passes to its replacement.
 *
 * A member that is to be replaced under its own name appears twice until its
 * successor connects. UNINVITE removes only the invitation, and REMOVE is
 * refused while the invitation exists. So a repeated UNINVITE cannot remove the
 * member, and a repeated REMOVE cannot withdraw the invitation.
 *
 * Pure. A step that is refused leaves the configuration unchanged. Several
 * steps may make a draft joint before it is proposed. */
#ifndef RAFT_MEMBERSHIP_CONFIGURATION_STEPS_H
#define RAFT_MEMBERSHIP_CONFIGURATION_STEPS_H

#include "raft/transport/wire.h"

/* Carry out a member command, any but TRANSFER and those of levels. If it is
 * refused, problem receives one line. STATUS_NOT_FOUND, STATUS_EXISTS,
 * STATUS_FULL, STATUS_INVALID. STATUS_PENDING: the configuration is joint, so
 * the command has to wait. */
[[nodiscard]] int config_change(struct wire_config *c,
				const struct wire_change *change,
				struct buffer *problem);
/* Does c already show the result of the command? */
bool config_shows(const struct wire_config *c,
		  const struct wire_change *change);

/* Bind the invited name to this incarnation. STATUS_NOT_FOUND: the name is not
 * invited. STATUS_EXISTS: the incarnation already has a name. */
[[nodiscard]] int config_bind(struct wire_config *c, const char *name,
			      raft_id id);
/* Begin to make a learner a voter, and to remove the member that it replaces.
 * STATUS_NOT_FOUND: there is no such learner, or it is to stay one.
 * STATUS_FULL: there would be too many voters. */
[[nodiscard]] int config_promote(struct wire_config *c, raft_id id);
/* Leave the joint configuration. */
void config_leave(struct wire_config *c);

#endif
