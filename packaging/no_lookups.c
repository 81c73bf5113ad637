/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces glibc's look-ups of names in raftfsctl-static.
 *
 * Even a statically linked glibc loads the modules that /etc/nsswitch.conf names. Those of a
 * container image belong to another C library, and could crash the program. So hosts must be
 * IP addresses here, and users have no names. */
#include <arpa/inet.h>
#include <netdb.h>
#include <pwd.h>
#include <stdlib.h>

struct result {
	struct addrinfo info; /* first, for freeaddrinfo() */
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

/* All callers give a host, a decimal port and hints. */
int getaddrinfo(const char *host, const char *port,
		const struct addrinfo *hints, struct addrinfo **list)
{
	struct result *r = calloc(1, sizeof *r);

	if (r == nullptr) {
		return EAI_MEMORY;
	}
	r->v4.sin_family = AF_INET;
	r->v6.sin6_family = AF_INET6;
	r->v4.sin_port = r->v6.sin6_port =
		htons((uint16_t)strtoul(port, nullptr, 10));
	if (inet_pton(AF_INET, host, &r->v4.sin_addr) == 1) {
		r->info.ai_addr = (struct sockaddr *)&r->v4;
		r->info.ai_addrlen = sizeof r->v4;
	} else if (inet_pton(AF_INET6, host, &r->v6.sin6_addr) == 1) {
		r->info.ai_addr = (struct sockaddr *)&r->v6;
		r->info.ai_addrlen = sizeof r->v6;
	} else {
		free(r);
		return EAI_NONAME;
	}
	r->info.ai_family = r->info.ai_addr->sa_family;
	r->info.ai_socktype = hints->ai_socktype;
	*list = &r->info;
	return 0;
}

void freeaddrinfo(struct addrinfo *list)
{
	free(list);
}

const char *gai_strerror(int error)
{
	return error == EAI_NONAME
		       ? "raftfsctl-static looks up no names, unlike raftfsctl"
		       : "out of memory";
}

struct passwd *getpwuid(uid_t)
{
	return nullptr;
}
