/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/transport/local_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/address.h"
#include "base/os/descriptors.h"

static struct addrinfo *find(const char *text)
{
	struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *list = nullptr;
	struct address address;

	CHECK(address_parse(text, &address) == 0);
	return getaddrinfo(address.host, "0", &hints, &list) == 0 ? list
								  : nullptr;
}

bool local_address_is_loopback(const struct sockaddr *at)
{
	const struct sockaddr_in6 *six = (const void *)at;
	const struct sockaddr_in *four = (const void *)at;

	return at->sa_family == AF_INET
		       ? ntohl(four->sin_addr.s_addr) >> 24 == 127
		       : at->sa_family == AF_INET6 &&
				 IN6_IS_ADDR_LOOPBACK(&six->sin6_addr);
}

/* Can a socket be bound to the address? On any port, because the given one may
 * be in use. */
static bool can_bind(const struct addrinfo *at)
{
	int fd = socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC,
			at->ai_protocol);
	bool can = fd >= 0 && bind(fd, at->ai_addr, at->ai_addrlen) == 0;

	descriptors_close_one(&fd);
	return can;
}

bool local_address_is_here(const char *address)
{
	struct addrinfo *list = find(address);
	bool is = false;

	for (struct addrinfo *at = list; at != nullptr && !is;
	     at = at->ai_next) {
		is = can_bind(at);
	}
	if (list != nullptr) {
		freeaddrinfo(list);
	}
	return is;
}

/* Can other machines call the address? Link-local ones do not count, because
 * they exist as soon as the device does, before there is a network. */
static bool is_for_others(const struct sockaddr *at)
{
	const struct sockaddr_in6 *six = (const void *)at;
	const struct sockaddr_in *four = (const void *)at;

	return ((at->sa_family == AF_INET &&
		 ntohl(four->sin_addr.s_addr) >> 16 != (169 << 8 | 254)) ||
		(at->sa_family == AF_INET6 &&
		 !IN6_IS_ADDR_LINKLOCAL(&six->sin6_addr))) &&
	       !local_address_is_loopback(at);
}

bool local_address_has_network(void)
{
	struct ifaddrs *list = nullptr;
	bool has = false;

	if (getifaddrs(&list) != 0) {
		return true; /* unknown, so do not wait for one */
	}
	for (struct ifaddrs *at = list; at != nullptr && !has;
	     at = at->ifa_next) {
		has = at->ifa_addr != nullptr && is_for_others(at->ifa_addr);
	}
	freeifaddrs(list);
	return has;
}

void local_address_of_socket(int fd, const char *port, char *text, size_t size)
{
	struct sockaddr_storage own = {};
	socklen_t own_size = sizeof own;
	char host[INET6_ADDRSTRLEN];

	text[0] = 0;
	if (getsockname(fd, (struct sockaddr *)&own, &own_size) != 0 ||
	    getnameinfo((struct sockaddr *)&own, own_size, host, sizeof host,
			nullptr, 0, NI_NUMERICHOST) != 0) {
		return;
	}
	(void)snprintf(text, size,
		       own.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host,
		       port);
	if (!address_valid(text)) {
		text[0] = 0;
	}
}
