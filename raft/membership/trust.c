/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/membership/trust.h"

#include <string.h>

#include "raft/configuration/configuration.h"
#include "raft/membership/endorsement.h"

#define FOR_SECRET "shared secret"
#define FOR_INVITED "invited"
#define FOR_INVITER "inviter"

/* nullptr: that name has no invitation. */
static const struct wire_invitation *
invitation_of(const struct trust_self *self, const char *name)
{
	const struct wire_member *m =
		self->newest != nullptr ? config_invited(self->newest, name)
					: nullptr;

	return m != nullptr && m->invitation.expires_s != 0 ? &m->invitation
							    : nullptr;
}

static struct bytes secret_of(const struct wire_invitation *invitation)
{
	return bytes_of(invitation->secret, sizeof invitation->secret);
}

void trust_prove(const struct trust_self *self, const struct tls *tls,
		 struct wire_hello *hello)
{
	const struct wire_invitation *theirs =
		invitation_of(self, hello->target);

	if (self->secret.size > 0) {
		hello->secret_proof = tls_prove(tls, FOR_SECRET, self->secret);
	}
	if (self->invitation.size > 0) {
		hello->invited_proof =
			tls_prove(tls, FOR_INVITED, self->invitation);
	}
	if (theirs != nullptr) {
		hello->inviter_proof =
			tls_prove(tls, FOR_INVITER, secret_of(theirs));
	}
	if (self->newest != nullptr) {
		hello->endorsements = self->newest->endorsements;
	}
}

bool trust_shares_secret(const struct trust_self *self, const struct tls *tls,
			 const struct wire_hello *hello)
{
	return self->secret.size > 0 &&
	       tls_verify(tls, FOR_SECRET, self->secret, &hello->secret_proof);
}

static bool has_pin(const struct wire_config *c, raft_id id, struct pin pin)
{
	const struct wire_member *m = c != nullptr ? config_of(c, id) : nullptr;

	return m != nullptr && pin_equal(m->pin, pin);
}

bool trust_is_pinned(const struct trust_self *self, raft_id id, struct pin pin)
{
	return has_pin(self->pinned, id, pin) || has_pin(self->newest, id, pin);
}

/* Return the invitation that the sender has proved, expired or not; or nullptr. */
static const struct wire_invitation *
proved_invitation(const struct trust_self *self, const struct tls *tls,
		  const struct wire_hello *hello)
{
	const struct wire_invitation *invitation =
		invitation_of(self, hello->name);

	if (invitation == nullptr ||
	    tls_verify(tls, FOR_INVITED, secret_of(invitation),
		       &hello->invited_proof)) {
		return invitation;
	}
	return invitation->takes_shared_secret &&
			       trust_shares_secret(self, tls, hello)
		       ? invitation
		       : nullptr;
}

/* `raftfsctl recover` gives a member another cluster and incarnation, but keeps
 * its key. The others believe that, so that they can tell their users. */
static bool has_left(const struct wire_config *pinned,
		     const struct wire_hello *hello, struct pin pin)
{
	const struct wire_member *m = config_named(pinned, hello->name);

	return m != nullptr && pin_equal(m->pin, pin) && hello->founded &&
	       memcmp(hello->cluster, pinned->cluster, WIRE_CLUSTER_BYTES) != 0;
}

bool trust_check(const struct trust_self *self, const struct tls *tls,
		 const struct wire_hello *hello)
{
	const struct wire_invitation *invitation;
	struct pin pin = tls_peer(tls);

	/* Until it has pins, a secret or an invitation counts (TR4). */
	if (self->pinned == nullptr) {
		return trust_shares_secret(self, tls, hello) ||
		       (self->invitation.size > 0 &&
			tls_verify(tls, FOR_INVITER, self->invitation,
				   &hello->inviter_proof));
	}
	if (config_of(self->newest, hello->id) != nullptr) {
		return trust_is_pinned(self, hello->id, pin);
	}
	invitation = proved_invitation(self, tls, hello);
	return trust_is_pinned(self, hello->id, pin) ||
	       (invitation != nullptr &&
		!config_has_expired(invitation, self->now)) ||
	       has_left(self->pinned, hello, pin) ||
	       endorsement_leads_to(self->pinned, &hello->endorsements, pin);
}

enum wire_denial trust_denial(const struct trust_self *self,
			      const struct tls *tls,
			      const struct wire_hello *hello)
{
	const struct wire_member *m = config_named(self->newest, hello->name);
	bool has_invitation = hello->invited_proof.is_given;

	if (config_of(self->newest, hello->id) != nullptr) {
		return WIRE_DENIED_REPLACED; /* it has another key */
	}
	if (m != nullptr && m->standing == WIRE_INVITED) {
		return proved_invitation(self, tls, hello) != nullptr
			       ? WIRE_DENIED_EXPIRED
			       : WIRE_DENIED_UNINVITED;
	}
	if (hello->founded) {
		return WIRE_DENIED_REMOVED;
	}
	if (m != nullptr) {
		return has_invitation ? WIRE_DENIED_USED : WIRE_DENIED_REPLACED;
	}
	return has_invitation ? WIRE_DENIED_UNINVITED : WIRE_DENIED_UNKNOWN;
}
