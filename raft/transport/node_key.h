/* SPDX-License-Identifier: Apache-2.0 */
/* node_key.h - the Ed25519 key of a node, its pin and its signatures.
 *
 * Nothing here does I/O or keeps state. */
#ifndef RAFT_TRANSPORT_NODE_KEY_H
#define RAFT_TRANSPORT_NODE_KEY_H

#include "base/bytes.h"
#include "base/check.h"
#include "raft/configuration/pin.h"

struct node_key {
	uint8_t private_key[KEY_BYTES];
	uint8_t public_key[KEY_BYTES];
	struct pin pin;
};

/* False if OpenSSL offers no Ed25519, as in some builds and in the FIPS mode of
 * some systems. No key can be made or used then. */
[[nodiscard]] bool node_key_is_supported(void);
/* Any KEY_BYTES random bytes are a private key. */
void node_key_init(struct node_key *key, const uint8_t *private_key);
void node_key_sign(const struct node_key *key, struct bytes message,
		   uint8_t signature[KEY_SIGNATURE_BYTES]);
[[nodiscard]] bool node_key_verify(const uint8_t *public_key,
				   struct bytes message,
				   const uint8_t *signature);

struct pin pin_of(const uint8_t *public_key);
bool pin_equal(struct pin a, struct pin b);

#endif
