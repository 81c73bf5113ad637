/* SPDX-License-Identifier: Apache-2.0 */
/* founding.h - which nodes belong together: checking a HELLO, and founding a
 * cluster.
 *
 * Pure: it is told what peers have sent, and returns what to do. A cluster is
 * founded only after the node whose name sorts first has reached every node of
 * --peers and found each of them empty and with the same peers:
 *
 *   EMPTY --founding_ready(), founding_make()--> FOUNDED    at the first name
 *   EMPTY --founding_accept() of a FOUND----> FOUNDED    at the others
 *
 *   F1  A node takes over at most one founding record, and only one that lists
 *       its name with its own incarnation.
 *   F2  A founded node sends the record to members that are still empty. So
 *       after a crash at any point, the next handshake completes the founding.
 *   F3  A node that comes back empty under the name of a member is refused
 *       (tests/PITFALLS.md, 31). The members do that: admission.h. */
#ifndef RAFT_MEMBERSHIP_FOUNDING_H
#define RAFT_MEMBERSHIP_FOUNDING_H

#include "raft/membership/identity.h"

/* One of the founding nodes, as given by --peers, and what this node knows of
 * it. */
struct founding_peer {
	struct wire_member member; /* its id is 0 until it is known */
	bool heard;		   /* connected, and empty */
	bool agrees;		   /* it has the same list of names */
	uint32_t newest;	   /* newest level that its build knows */
	/* Why it is missing, for the user; may be "". */
	char problem[128];
};

struct founding {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	struct levels levels; /* of this build */
	size_t count;	      /* sorted by name, with this node */
	struct founding_peer peers[LIMIT_VOTERS];
};

/* members are sorted by name and include this node. */
void founding_init(struct founding *f, const char *name, raft_id self,
		   struct levels levels, const struct wire_member *members,
		   size_t count);
/* Was the empty sender of the HELLO given the same list of names? */
bool founding_agrees(const struct founding *f, const struct wire_hello *hello);
/* A HELLO has arrived. It counts only if it is from an empty peer of
 * the list. */
void founding_heard(struct founding *f, const struct wire_hello *hello);
/* A peer cannot be reached, or no longer. */
void founding_lost(struct founding *f, const char *name, const char *why);
/* Must this node found the cluster now? */
bool founding_ready(const struct founding *f);
/* Make the founding record, at the highest level that all founders know. It has
 * the marks that they ask for, if that level has marks. */
void founding_make(const struct founding *f, const uint8_t *cluster,
		   struct wire_config *out);
/* May an empty node take over this record? STATUS_FOREIGN: no, because the
 * record has other names or another incarnation of this node (F1), or a level
 * that this build does not know. */
[[nodiscard]] int founding_accept(const struct founding *f,
				  const struct wire_config *founding);
/* Append what the founding waits for, for example "the cluster is not founded
 * yet, waiting for n2 (10.0.0.2:7000); n2: connection refused". */
void founding_waiting(const struct founding *f, struct buffer *out);

/* May this node and the sender of hello exchange messages? expected is the name
 * that was dialed. It is nullptr for a peer that has called, or if any node may
 * answer at the address. On failure, problem has one line for the user.
 *
 * 0: yes; a node of a cluster then asks admission_check().
 * STATUS_INVALID: the hello is not meant for this node, or its sender has the
 * name of this node.
 * STATUS_NOT_FOUND: the hello is meant for another incarnation of this node, or
 * this node has called itself; answer and close.
 * STATUS_VERSION: one of the two does not know the level of the other.
 * STATUS_FOREIGN: the sender is of another cluster, or not in --peers; answer
 * and close. */
struct founding_self {
	const struct identity *identity;
	struct levels levels;		   /* of this build */
	uint32_t level;			   /* in force, once founded */
	const struct wire_member *members; /* --peers, before founding */
	size_t count;
};
[[nodiscard]] int founding_check(const struct founding_self *self,
				 const struct wire_hello *hello,
				 const char *expected, struct buffer *problem);

/* Checks only level.h, LV3, for a caller that does not know which node will
 * answer at the address. STATUS_VERSION, with a line in problem. */
[[nodiscard]] int founding_check_level(const struct founding_self *self,
				       const struct wire_hello *hello,
				       struct buffer *problem);

/* Do both belong to a cluster, but not to the same one? */
bool founding_is_foreign(const struct identity *self,
			 const struct wire_hello *hello);

/* Write the cluster id as 32 hex digits and a NUL. */
void founding_cluster_text(const uint8_t *cluster, char text[33]);

#endif
