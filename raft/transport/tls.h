/* SPDX-License-Identifier: Apache-2.0 */
/* tls.h - TLS 1.3 between two nodes, from buffer to buffer.
 *
 * Both sides show a self-signed certificate. It only carries the public key:
 * its names, dates and signature are ignored. A finished handshake proves that
 * the other side has the private key of tls_peer(), and nothing else.
 * raft/membership/trust.h decides what that key may do.
 *
 * There is one choice of algorithms (X25519, Ed25519, AES-128-GCM), and
 * sessions are never resumed. Nothing here does I/O. One thread at a time. */
#ifndef RAFT_TRANSPORT_TLS_H
#define RAFT_TRANSPORT_TLS_H

#include "raft/transport/node_key.h"

enum {
	TLS_RECOGNIZE_BYTES = 3,
	TLS_PROOF_BYTES = 32,
};

struct tls_context; /* what the sessions of one node share */
struct tls;	    /* one session */

/* Shows that one side of one session knows a secret. */
struct tls_proof {
	bool is_given;
	uint8_t bytes[TLS_PROOF_BYTES];
};

/* key is copied. Both free functions accept nullptr. */
struct tls_context *tls_context_new(const struct node_key *key);
void tls_context_free(struct tls_context *context);
/* A caller's first message is ready for tls_send() on return. */
struct tls *tls_new(struct tls_context *context, bool is_caller);
void tls_free(struct tls *t);

/* Do the first TLS_RECOGNIZE_BYTES of a connection begin a handshake? As a
 * frame, they would announce more than 64 KiB, which no HELLO has. */
bool tls_recognize(const uint8_t *first);

/* Take bytes from the network and append what they decrypt to. `in` may lie in
 * the unused capacity of `plain`. STATUS_MALFORMED: the session is over, and
 * *why is a static text. */
[[nodiscard]] int tls_receive(struct tls *t, struct bytes in,
			      struct buffer *plain, const char **why);
/* Append for the network what the handshake has to send, and then `plain`,
 * encrypted. plain must be empty until the session is established.
 * STATUS_IO: the session is over. */
[[nodiscard]] int tls_send(struct tls *t, struct bytes plain,
			   struct buffer *out);
bool tls_is_established(const struct tls *t);

/* The following need an established session. */

struct pin tls_peer(const struct tls *t);
/* Return HMAC-SHA256 of the purpose, this side's role, a value exported from
 * the session, and both pins. So a proof is useless in another session, in the
 * other direction, and for a man in the middle. The pins are needed because the
 * exported value does not cover the caller's certificate. */
struct tls_proof tls_prove(const struct tls *t, const char *purpose,
			   struct bytes secret);
/* Has the other side made this proof with the same purpose and secret? */
[[nodiscard]] bool tls_verify(const struct tls *t, const char *purpose,
			      struct bytes secret,
			      const struct tls_proof *proof);

#endif
