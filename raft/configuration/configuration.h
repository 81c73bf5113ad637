/* SPDX-License-Identifier: Apache-2.0 */
/* configuration.h - a cluster's configuration: its members, level and keys.
 *
 * These functions are pure and only read the configuration.
 * raft/membership/configuration_steps.h has those that change it, and
 * raft/transport/wire.h those that encode and decode it. */
#ifndef RAFT_CONFIGURATION_CONFIGURATION_H
#define RAFT_CONFIGURATION_CONFIGURATION_H

#include "base/age.h"
#include "base/invitation.h"
#include "raft/configuration/level.h"
#include "raft/configuration/pin.h"
#include "raft/core/raft.h"

enum { WIRE_CLUSTER_BYTES = 16 };

/* The role of a member in a configuration (Raft thesis, sections 4.2
 * and 4.3). */
enum wire_standing {
	WIRE_VOTER,
	WIRE_LEARNER,
	WIRE_INCOMING, /* joint: votes in C_new alone */
	WIRE_OUTGOING, /* joint: votes in C_old alone */
	/* Its incarnation is not known yet, so the core does not see it as a
	 * member. */
	WIRE_INVITED,
};

struct wire_invitation {
	uint8_t secret[INVITATION_SECRET_BYTES];
	uint64_t expires_s;	  /* wall clock; 0: there is no invitation */
	uint64_t made_ns;	  /* cluster clock; 0: before its start */
	bool takes_shared_secret; /* that of --secret will do as well */
};

/* The two clocks by which an invitation expires. */
struct invitation_time {
	uint64_t wall_s;
	uint64_t cluster_ns; /* 0: that clock has not started */
};

/* The wall clock can only shorten an invitation. It counts the time in which all
 * nodes were off. */
static inline bool config_has_expired(const struct wire_invitation *invitation,
				      struct invitation_time now)
{
	return now.wall_s >= invitation->expires_s ||
	       (now.cluster_ns != 0 &&
		age_of_ms(now.cluster_ns, invitation->made_ns) / 1000 >=
			LIMIT_INVITATION_S);
}

/* A leader's signature on the key of a node that it has let in. */
struct wire_endorsement {
	uint64_t serial; /* of the configuration that pinned the key */
	struct pin pin;
	uint8_t signer[KEY_BYTES];
	uint8_t signature[KEY_SIGNATURE_BYTES];
};

struct wire_endorsements {
	size_t count;
	struct wire_endorsement at[LIMIT_ENDORSEMENTS]; /* oldest first */
};

struct wire_member {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	raft_id id; /* 0: not known */
	char address[LIMIT_ADDRESS_BYTES + 1];
	enum wire_standing standing;
	raft_id replaces; /* the member that it replaces; 0: none */
	/* It stays a learner. An outgoing voter becomes one instead of being
	 * removed. */
	bool stay;
	bool avoids_leading; /* it is marked as one that should not lead */
	/* In an encrypted cluster, a member has one of these two. */
	struct pin pin;
	struct wire_invitation invitation;
};

/* The members are sorted by name. Two may have the same name only if the second
 * one replaces the first. Ids are distinct; only invited members have id 0.
 * Each half of the configuration has 1 to LIMIT_VOTERS voters. */
struct wire_config {
	uint8_t cluster[WIRE_CLUSTER_BYTES];
	uint32_t level; /* in force */
	bool held;	/* the level must not rise */
	bool joint;
	size_t count;
	struct wire_member members[LIMIT_PEERS];
	/* Counts the configurations that have pins; 0: not encrypted. */
	uint64_t serial;
	struct wire_endorsements endorsements;
};

/* Does c meet the conditions in the comment on struct wire_config? */
bool config_valid(const struct wire_config *c);

/* The member with that incarnation; nullptr: there is none, or id is 0. */
const struct wire_member *config_of(const struct wire_config *c, raft_id id);
/* The newest member of that name; nullptr: there is none. */
const struct wire_member *config_named(const struct wire_config *c,
				       const char *name);
/* The invited member of that name; nullptr: there is none. */
const struct wire_member *config_invited(const struct wire_config *c,
					 const char *name);
/* The member that is invited to replace the member of the same name; nullptr:
 * there is none. */
const struct wire_member *config_successor(const struct wire_config *c,
					   const char *name);
/* Is m a voter? Of a joint configuration, only the new half counts. */
bool config_votes_new(const struct wire_member *m);
/* The number of members for which config_votes_new() is true. */
size_t config_voter_count(const struct wire_config *c);
/* Is any member marked? */
bool config_has_marks(const struct wire_config *c);
/* Convert c to the form that the core uses. */
void config_members(const struct wire_config *c, struct raft_members *members);

/* "voter", "learner", "incoming", "outgoing", "invited". */
const char *config_standing_text(enum wire_standing standing);
/* What an invited member, a learner or a voter that is being demoted will
 * become: "voter" or "learner". "" for other members. */
const char *config_becomes(const struct wire_member *m);

#endif
