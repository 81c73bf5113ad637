/* SPDX-License-Identifier: Apache-2.0 */
/* encryption.h - the key of a node, and which of its connections it trusts.
 *
 *   PLAIN --a start with --secret--> OFFERED --pins are committed--> REQUIRED
 *
 * An empty node with a secret or an invitation begins at REQUIRED. With
 * --insecure it may still join a cluster at OFFERED. Once a node has pins, it
 * stays at REQUIRED (identity.h, I5). At OFFERED a node refuses nobody, and
 * dials again with TLS if a HELLO offers that. The leader pins all keys once
 * each member has proved the secret.
 *
 * encryption.c keeps the key and the pins, and authenticate.c applies
 * raft/membership/trust.h to connections. For raft/node/ only; the loop owns
 * all of it. */
#ifndef RAFT_NODE_PEERS_ENCRYPTION_H
#define RAFT_NODE_PEERS_ENCRYPTION_H

#include "raft/node/peers/links.h"

struct encryption {
	struct buffer secret;	  /* of --secret; may be empty */
	struct buffer invitation; /* the secret in --join; may be empty */
	bool replaces_lost_key;	  /* the node is opened for a recovery */
	bool joins_unencrypted;	  /* as in struct node_config */
	struct node_key key;
	struct tls_context *tls; /* nullptr: the node has no key */
	raft_ms save_due;	 /* of pins that are not saved yet; 0: none */
	raft_ms hand_over_until; /* for a removed leader; 0: none is awaited */
	uint64_t refused;	 /* callers that were not trusted */
	raft_ms refused_logged_at;
};

/* encryption.c */
void encryption_init(struct encryption *e, const struct node_config *config);
void encryption_deinit(struct encryption *e);
/* Load the key after the identity, or make one if it is needed for the first
 * time. STATUS_DENIED: the pinned key is lost, or OpenSSL offers no Ed25519.
 * Others come from the disk. */
[[nodiscard]] int encryption_open(struct node *n, struct buffer *problem);
[[nodiscard]] int encryption_save_key(struct node *n, struct buffer *problem);
enum wire_encryption encryption_mode(const struct node *n);
/* Put the pins into a founding record, if this node requires TLS. */
void encryption_found(struct node *n, struct wire_config *founding);
/* On the leader: can the cluster be encrypted now? If so, *draft does that. */
bool encryption_due(struct node *n, struct wire_config *draft);
/* On the leader: give the draft the next serial, and pin and endorse the
 * members that it binds. */
void encryption_complete(struct node *n, struct wire_config *draft);
/* Take over newly committed pins, and close the links that they do not
 * cover. */
void encryption_iterate(struct node *n);
void encryption_publish(struct node *n, struct node_status *s);

/* authenticate.c */

/* Add this node's credentials to a HELLO that it sends on c. */
void authenticate_self(struct node *n, const struct conn *c,
		       struct wire_hello *hello);
/* May the HELLO that has arrived on c be believed? */
[[nodiscard]] bool authenticate_hello(struct node *n, struct conn *c,
				      const struct wire_hello *hello);
/* The same for a caller, and for the answer of a peer. If they return false,
 * they have reported the reason and closed the connection. */
[[nodiscard]] bool authenticate_caller(struct node *n, struct conn *c,
				       const struct wire_hello *hello);
[[nodiscard]] bool authenticate_answer(struct peer *p,
				       const struct wire_hello *hello);
/* The peer has answered over TLS with a DENIED instead of a HELLO. This closes
 * the connection. */
void authenticate_denial(struct peer *p, struct bytes body);
/* If the pins have changed since the HELLO on c and do not have its key, close
 * c and return false. */
bool authenticate_again(struct node *n, struct conn *c);
/* Do that with all links. Transfers of snapshots do it at each frame. */
void authenticate_links(struct node *n);
/* Return the context with which to dial the peer now; nullptr: without TLS. */
struct tls_context *authenticate_dial(struct peer *p);

#endif
