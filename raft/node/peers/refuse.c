/* SPDX-License-Identifier: Apache-2.0 */
/* refuse.c - tells another node that it is refused, and counts invalid frames.
 * Inbound and outbound connections and snapshot transfers all use this. */
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/log.h"
#include "raft/node/node_internal.h"

void refuse_bad_frame(struct node *n, const char *who, const char *why)
{
	raft_ms now = clock_ms();

	n->links.bad_frames++;
	n->loop.dirty = true;
	if (n->links.bad_frames_logged_at != 0 &&
	    now - n->links.bad_frames_logged_at < 1000) {
		return; /* the next line will have their number */
	}
	log_warn("closed a connection of %s: %s; bad_frames=%llu", who, why,
		 (unsigned long long)n->links.bad_frames);
	n->links.bad_frames_logged_at = now;
}

void refuse_caller_text(const struct conn *c, char *text, size_t size)
{
	const struct peer *p = c->peer;
	struct sockaddr_storage from;
	int from_size = sizeof from;
	char host[64], port[16];

	if (p != nullptr) {
		(void)snprintf(text, size, "%s", p->member.name);
	} else if (uv_tcp_getpeername(&c->tcp, (struct sockaddr *)&from,
				      &from_size) == 0 &&
		   getnameinfo((struct sockaddr *)&from, (socklen_t)from_size,
			       host, sizeof host, port, sizeof port,
			       NI_NUMERICHOST | NI_NUMERICSERV) == 0) {
		(void)snprintf(text, size, "%s port %s", host, port);
	} else {
		(void)snprintf(text, size, "an unknown caller");
	}
}

bool refuse_may_be_final(const struct node *n)
{
	return n->raft.role == RAFT_LEADER && n->raft.members_committed &&
	       n->raft.leader_lease_until > clock_ms();
}

void refuse_send_denial(struct node *n, struct conn *c,
			const struct wire_hello *hello, enum wire_denial reason)
{
	const struct wire_config *config = peers_config(n);
	const struct wire_member *m =
		reason == WIRE_DENIED_LATER ? config_of(config, n->raft.leader)
					    : config_named(config, hello->name);
	const struct peer *there =
		reason == WIRE_DENIED_COPY ? peers_by_hello(n, hello) : nullptr;
	struct wire_denied denied = {
		.reason = reason,
		.boot = there != nullptr ? there->boot : 0,
	};
	raft_ms now = clock_ms();
	size_t start;

	memcpy(denied.cluster, n->identity.founding.cluster,
	       sizeof denied.cluster);
	name_copy(denied.name, sizeof denied.name, hello->name);
	name_copy(denied.address, sizeof denied.address,
		  m != nullptr ? m->address : hello->address);
	wire_encode_denied(conn_frame(c, &start), &denied);
	conn_send(c, start, WIRE_DENIED);
	conn_flush(c);
	if (reason != WIRE_DENIED_LATER &&
	    (n->links.denied_logged_at == 0 ||
	     now - n->links.denied_logged_at >= LOG_AGAIN_MS)) {
		n->links.denied_logged_at = now;
		log_info("denied %s incarnation=%016llx: %s", hello->name,
			 (unsigned long long)hello->id,
			 reason == WIRE_DENIED_COPY
				 ? "it runs already, this is a copy"
				 : "no member");
	}
}
