/* SPDX-License-Identifier: Apache-2.0 */
/* trust.h - is the other side of a TLS session who its HELLO says it is? Pure.
 *
 * Both sides ask this before they use anything in the HELLO. founding.h and
 * admission.h then decide as they do without encryption.
 *
 *   TR1  A node of a cluster trusts a key that is pinned for that incarnation,
 *        in the newest committed configuration or in a later one.
 *   TR2  It trusts a key that was endorsed after that (endorsement.h).
 *   TR3  It trusts a node that proves the invitation of its name in time. The
 *        configuration that pins the node's key erases the invitation.
 *   TR4  A node without a cluster trusts whoever proves its --secret or its
 *        invitation. This ends when it has pins, so an old secret is harmless.
 */
#ifndef RAFT_MEMBERSHIP_TRUST_H
#define RAFT_MEMBERSHIP_TRUST_H

#include "raft/transport/wire.h"

struct trust_self {
	/* identity.h has it. nullptr: the node is in no encrypted cluster. */
	const struct wire_config *pinned;
	/* The configuration in force if it is newer, or else `pinned`. */
	const struct wire_config *newest;
	struct bytes secret;	 /* of --secret; may be empty */
	struct bytes invitation; /* secret of this node's own; may be empty */
	struct invitation_time now;
};

/* Add the proofs and endorsements to a HELLO whose target is set. */
void trust_prove(const struct trust_self *self, const struct tls *tls,
		 struct wire_hello *hello);
/* Has the sender proved that it has the same --secret? */
bool trust_shares_secret(const struct trust_self *self, const struct tls *tls,
			 const struct wire_hello *hello);
/* Check only TR1. */
bool trust_is_pinned(const struct trust_self *self, raft_id id, struct pin pin);
[[nodiscard]] bool trust_check(const struct trust_self *self,
			       const struct tls *tls,
			       const struct wire_hello *hello);
/* Return what a leader tells a caller that trust_check() has refused. */
enum wire_denial trust_denial(const struct trust_self *self,
			      const struct tls *tls,
			      const struct wire_hello *hello);

#endif
