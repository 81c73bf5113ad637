/* SPDX-License-Identifier: Apache-2.0 */
/* configuration.h - checks a cluster's configuration and finds its members.
 *
 * These functions are pure and only read the configuration.
 * configuration_steps.h has those that change it. */
#ifndef RAFT_MEMBERSHIP_CONFIGURATION_H
#define RAFT_MEMBERSHIP_CONFIGURATION_H

#include "raft/transport/wire.h"

/* Does c hold what struct wire_config promises? */
bool config_valid(const struct wire_config *c);

/* The member with that incarnation; NULL: there is none, or id is 0. */
const struct wire_member *config_of(const struct wire_config *c, raft_id id);
/* The newest member of that name; NULL: there is none. */
const struct wire_member *config_named(const struct wire_config *c,
				       const char *name);
/* The invited member of that name; NULL: there is none. */
const struct wire_member *config_invited(const struct wire_config *c,
					 const char *name);
/* The member that is invited to replace the member of the same name; NULL:
 * there is none. */
const struct wire_member *config_successor(const struct wire_config *c,
					   const char *name);
/* Is m a voter? Of a joint configuration, only the new half counts. */
bool config_votes_new(const struct wire_member *m);
/* The number of members for which config_votes_new() is true. */
size_t config_voter_count(const struct wire_config *c);
/* Convert c to the form that the core uses. */
void config_members(const struct wire_config *c, struct raft_members *members);

/* "voter", "learner", "incoming", "outgoing", "invited". */
const char *config_standing_text(enum wire_standing standing);
/* What an invited member or a learner will become: "voter", or "learner" if it
 * stays one. "" for other members. */
const char *config_becomes(const struct wire_member *m);

#endif
