/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/peers/unauthenticated.h"

#include <netinet/in.h>

/* The sum of the bytes, so that all hosts of a /24 network differ. */
static unsigned group_of(const void *address, size_t size)
{
	const uint8_t *bytes = address;
	unsigned sum = 0;

	for (size_t i = 0; i < size; i++) {
		sum += bytes[i];
	}
	return sum % UNAUTHENTICATED_GROUPS;
}

void unauthenticated_arrive(struct unauthenticated *s, struct conn *c)
{
	union {
		struct sockaddr_storage storage;
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} from = {};
	int size = sizeof from;

	c->arrival = s->arrivals++;
	if (uv_tcp_getpeername(&c->tcp, &from.any, &size) != 0) {
		return;
	}
	c->host_group =
		from.any.sa_family == AF_INET6
			? group_of(&from.v6.sin6_addr, sizeof from.v6.sin6_addr)
			: group_of(&from.v4.sin_addr, sizeof from.v4.sin_addr);
}

struct conn *unauthenticated_victim(struct conn *const *accepted, size_t count)
{
	unsigned sizes[UNAUTHENTICATED_GROUPS] = {};
	unsigned largest = 0;
	struct conn *victim = nullptr;

	for (size_t i = 0; i < count; i++) {
		if (accepted[i]->peer == nullptr &&
		    ++sizes[accepted[i]->host_group] > largest) {
			largest++;
		}
	}
	for (size_t i = 0; i < count; i++) {
		struct conn *c = accepted[i];

		if (c->peer == nullptr && sizes[c->host_group] == largest &&
		    (victim == nullptr || c->arrival < victim->arrival)) {
			victim = c;
		}
	}
	return victim;
}

bool unauthenticated_take_handshake(struct unauthenticated *s,
				    const struct conn *c)
{
	if (s->handshakes == LIMIT_HANDSHAKES ||
	    s->group_handshakes[c->host_group] == LIMIT_HOST_HANDSHAKES) {
		return false;
	}
	s->handshakes++;
	s->group_handshakes[c->host_group]++;
	return true;
}

void unauthenticated_sweep(struct unauthenticated *s)
{
	*s = (struct unauthenticated){.arrivals = s->arrivals};
}
