/* SPDX-License-Identifier: Apache-2.0 */
/* authenticate.c - lets a HELLO pass only if its sender is trusted
 * (raft/membership/trust.h), and tells the others why not. */
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "raft/membership/trust.h"
#include "raft/node/node_internal.h"

/* A node that has joined finds its invitation in the configuration that it was
 * sent, so it may be restarted without --join before its key is pinned. */
static struct bytes own_invitation(const struct node *n)
{
	const struct wire_member *m =
		config_invited(&n->identity.pinned, n->identity.name);

	if (n->encryption.invitation.size == 0 && m != nullptr) {
		return bytes_of(m->invitation.secret, INVITATION_SECRET_BYTES);
	}
	return buffer_bytes(&n->encryption.invitation);
}

static struct trust_self self_of(const struct node *n)
{
	const struct wire_config *pinned = &n->identity.pinned;
	const struct wire_config *now = &n->configs.now;
	struct trust_self self = {
		.secret = buffer_bytes(&n->encryption.secret),
		.invitation = own_invitation(n),
		.now = member_request_time(n),
	};

	if (pinned->serial > 0) {
		self.pinned = pinned;
		self.newest = now->serial >= pinned->serial ? now : pinned;
	}
	return self;
}

void authenticate_self(struct node *n, const struct conn *c,
		       struct wire_hello *hello)
{
	struct trust_self self;

	hello->encryption = encryption_mode(n);
	if (c->tls == nullptr) {
		return;
	}
	self = self_of(n);
	/* An unauthenticated caller gets no proof, because it could test
	 * guesses of the secret against it. */
	if (c->in_number > 0 && !c->trust.knows_secret) {
		self.secret.size = 0;
	}
	trust_prove(&self, c->tls, hello);
}

bool authenticate_hello(struct node *n, struct conn *c,
			const struct wire_hello *hello)
{
	bool is_trusted = encryption_mode(n) != WIRE_TLS_REQUIRED;

	if (c->tls != nullptr) {
		struct trust_self self = self_of(n);

		c->trust.knows_secret =
			trust_shares_secret(&self, c->tls, hello);
		is_trusted = is_trusted || trust_check(&self, c->tls, hello);
	}
	if (is_trusted) {
		c->trust.id = hello->id;
		c->trust.serial = n->identity.pinned.serial;
	}
	return is_trusted;
}

/* The connection of an invited or endorsed node is closed as well. That node
 * calls again and is checked against the new pins. */
bool authenticate_again(struct node *n, struct conn *c)
{
	struct trust_self self;

	if (c->trust.id == 0 || c->trust.serial == n->identity.pinned.serial) {
		return true;
	}
	self = self_of(n);
	if (c->tls != nullptr &&
	    trust_is_pinned(&self, c->trust.id, tls_peer(c->tls))) {
		c->trust.serial = n->identity.pinned.serial;
		return true;
	}
	conn_close(c, STATUS_DENIED, "the members have changed");
	return false;
}

void authenticate_links(struct node *n)
{
	for (size_t i = n->links.accepted_count; i > 0; i--) {
		(void)authenticate_again(n, n->links.accepted[i - 1]);
	}
	for (size_t i = 0; i < n->links.peer_count; i++) {
		if (n->links.peers[i]->out != nullptr) {
			(void)authenticate_again(n, n->links.peers[i]->out);
		}
	}
}

static const char *distrust_text(const struct node *n, const struct conn *c)
{
	if (c->tls == nullptr) {
		return "it does not encrypt";
	}
	return n->identity.founded ? "its key is not that of a member"
				   : "it has another secret";
}

/* --- Callers -------------------------------------------------------------- */

static void count_refusal(struct node *n, const struct conn *c,
			  const struct wire_hello *hello)
{
	struct encryption *e = &n->encryption;
	raft_ms now = clock_ms();
	char who[128];

	e->refused++;
	if (e->refused_logged_at == 0 ||
	    now - e->refused_logged_at >= LOG_AGAIN_MS) {
		e->refused_logged_at = now;
		refuse_caller_text(c, who, sizeof who);
		log_info("refused %s, which calls itself %s: %s; "
			 "untrusted_callers=%llu",
			 who, hello->name, distrust_text(n, c),
			 (unsigned long long)e->refused);
	}
}

/* A former member still trusts this node, so it gets a HELLO and then the
 * denial. An empty node could not verify the HELLO and gets only the denial. */
static void explain_refusal(struct node *n, struct conn *c,
			    const struct wire_hello *hello)
{
	struct trust_self self = self_of(n);
	bool denies = c->tls != nullptr && n->identity.founded &&
		      !founding_is_foreign(&n->identity, hello);

	if (!denies || hello->founded) {
		hello_send(n, c, hello->name, hello->id);
		conn_flush(c);
	}
	if (denies) {
		refuse_send_denial(n, c, hello,
				   refuse_may_be_final(n)
					   ? trust_denial(&self, c->tls, hello)
					   : WIRE_DENIED_LATER);
	}
}

bool authenticate_caller(struct node *n, struct conn *c,
			 const struct wire_hello *hello)
{
	if (authenticate_hello(n, c, hello)) {
		return true;
	}
	count_refusal(n, c, hello);
	explain_refusal(n, c, hello);
	conn_close(c, STATUS_DENIED, distrust_text(n, c));
	return false;
}

/* --- Dialing -------------------------------------------------------------- */

/* An offer counts for one call, because the peer may go back to a build without
 * TLS. */
struct tls_context *authenticate_dial(struct peer *p)
{
	bool uses_tls =
		p->offers_tls || encryption_mode(p->node) == WIRE_TLS_REQUIRED;

	p->offers_tls = false;
	return uses_tls ? p->node->encryption.tls : nullptr;
}

/* The peer requires TLS, and this node has no key. */
static void lack_credentials(struct peer *p)
{
	struct node *n = p->node;
	struct buffer line = {};

	if (p->seed && !n->identity.founded) {
		buffer_printf(
			&line,
			"the cluster at %s is encrypted, so this node needs an "
			"invitation; run on a member: raftfsctl invite %s",
			p->dialed, n->identity.name);
		n->ending.denied = true;
		fail_node(n, buffer_text(&line));
		buffer_deinit(&line);
	}
	conn_close(p->out, STATUS_DENIED,
		   "it requires encryption; start this node with --secret");
}

/* A node that was once started without --join has founded a cluster of its own.
 * It must not go on as if it had joined. The answer is not authenticated, so it
 * never makes an encrypted node with other voters exit. Return whether the
 * connection is closed. */
static bool refuse_foreign_seed(struct peer *p, const uint8_t *cluster)
{
	const struct identity *id = &p->node->identity;

	if (!p->seed || !id->founded ||
	    memcmp(cluster, id->founding.cluster, WIRE_CLUSTER_BYTES) == 0) {
		return false;
	}
	if (id->pinned.serial == 0 ||
	    (id->founding.count == 1 && config_voter_count(&id->pinned) == 1)) {
		fail_foreign_cluster(p->node, p->member.address, cluster);
	}
	conn_close(p->out, STATUS_FOREIGN,
		   "it says that it belongs to another cluster");
	return true;
}

/* Anybody could have sent the denial, so only an empty node believes the
 * reason. */
void authenticate_denial(struct peer *p, struct bytes body)
{
	struct node *n = p->node;

	if (wire_decode(body, WIRE_DENIED, &n->scratch.message) != 0) {
		conn_close(p->out, STATUS_MALFORMED,
			   "not an answer to a HELLO");
	} else if (!n->identity.founded) {
		start_on_denied(n, p->out, p);
	} else if (!refuse_foreign_seed(p, n->scratch.message.denied.cluster)) {
		conn_close(p->out, STATUS_DENIED, "it does not know this node");
	}
}

bool authenticate_answer(struct peer *p, const struct wire_hello *hello)
{
	struct node *n = p->node;
	struct conn *c = p->out;

	if (hello->founded && hello->encryption == WIRE_TLS_REQUIRED &&
	    refuse_foreign_seed(p, hello->cluster)) {
		return false;
	}
	if (c->tls == nullptr && n->encryption.tls != nullptr &&
	    hello->encryption != WIRE_PLAIN) {
		p->offers_tls = true;
		p->backoff_ms = BACKOFF_MIN_MS;
		conn_close(c, STATUS_ENDED, "changing to TLS");
	} else if (c->tls == nullptr &&
		   hello->encryption == WIRE_TLS_REQUIRED) {
		lack_credentials(p);
	} else if (!authenticate_hello(n, c, hello)) {
		conn_close(c, STATUS_DENIED, distrust_text(n, c));
	}
	return !c->closing;
}
