/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/network.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/address.h"
#include "base/status.h"

enum { CONNECT_S = 5 };

void network_add_port(const char *text, const char *port, struct buffer *out)
{
	const char *colon = strrchr(text, ':');

	if (text[0] != '[' && colon != strchr(text, ':')) {
		buffer_printf(out, "[%s]:%s", text, port);
	} else if (colon == nullptr || strchr(colon, ']') != nullptr) {
		buffer_printf(out, "%s:%s", text, port);
	} else {
		buffer_printf(out, "%s", text);
	}
}

static int resolve(const char *text, struct addrinfo **list,
		   struct buffer *problem)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct address address;
	int rc;

	CHECK(address_parse(text, &address) == 0);
	rc = getaddrinfo(address.host, address.port, &hints, list);
	if (rc != 0) {
		return status_invalid(problem,
				      "cannot find the address of %s: %s",
				      address.host, gai_strerror(rc));
	}
	return 0;
}

/* --- The machine's address ------------------------------------------------ */

/* False: other machines cannot call this address, or not by its text alone. */
static bool append_host(const struct sockaddr *at, const char *before,
			struct buffer *out)
{
	char host[NI_MAXHOST];

	if (at == nullptr ||
	    getnameinfo(at, sizeof(struct sockaddr_in6), host, sizeof host,
			nullptr, 0, NI_NUMERICHOST) != 0 ||
	    strchr(host, '%') != nullptr || strcmp(host, "::1") == 0 ||
	    strncmp(host, "127.", 4) == 0 || strcmp(host, "0.0.0.0") == 0) {
		return false;
	}
	buffer_printf(out, "%s%s", before, host);
	return true;
}

/* Connecting a UDP socket sends nothing, but makes the kernel choose a source. */
static bool append_source(const char *target, struct buffer *host)
{
	/* IPV6_PREFER_SRC_PUBLIC, because a temporary address changes daily. */
	const int preference = 2;
	struct sockaddr_storage own;
	socklen_t size = sizeof own;
	struct buffer ignored = {};
	struct addrinfo *to;
	bool is_found = false;
	int fd;

	if (resolve(target, &to, &ignored) != 0) {
		buffer_deinit(&ignored);
		return false;
	}
	fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd >= 0) {
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES,
				 &preference, sizeof preference);
		is_found = connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
			   getsockname(fd, (void *)&own, &size) == 0 &&
			   append_host((void *)&own, "", host);
		close(fd);
	}
	freeaddrinfo(to);
	return is_found;
}

/* Return their number. */
static size_t append_all_hosts(struct buffer *hosts)
{
	struct ifaddrs *list;
	size_t count = 0;

	if (getifaddrs(&list) != 0) {
		return 0;
	}
	for (const struct ifaddrs *i = list; i != nullptr; i = i->ifa_next) {
		count += (i->ifa_flags & IFF_UP) != 0 &&
			 append_host(i->ifa_addr, count > 0 ? ", " : "", hosts);
	}
	freeifaddrs(list);
	return count;
}

int network_own_host(struct buffer *host, struct buffer *problem)
{
	size_t count;

	/* These are reserved, so only a default route leads there. */
	if (append_source("255.254.0.1:9", host) ||
	    append_source("[3fff:fff::1]:9", host)) {
		return 0;
	}
	count = append_all_hosts(host);
	if (count == 0) {
		return status_invalid(problem,
				      "this machine has no network address; "
				      "give it one, or for a trial type: "
				      "raftfsctl init 127.0.0.1");
	}
	if (count > 1) {
		return status_invalid(problem,
				      "this machine has several addresses (%s) "
				      "and no default route; give the one that "
				      "the other nodes reach: raftfsctl init "
				      "ADDRESS",
				      buffer_text(host));
	}
	return 0;
}

/* --- Trials --------------------------------------------------------------- */

/* Return 0 if the call works for one of the addresses, or else the last errno. */
static int try_each(const struct addrinfo *list, bool listens)
{
	const struct timeval limit = {.tv_sec = CONNECT_S};
	const int on = 1;
	int error = EADDRNOTAVAIL;

	for (const struct addrinfo *at = list; at != nullptr && error != 0;
	     at = at->ai_next) {
		int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		if (fd < 0) {
			error = errno;
			continue;
		}
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
		(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit,
				 sizeof limit);
		error = (listens ? bind(fd, at->ai_addr, at->ai_addrlen)
				 : connect(fd, at->ai_addr, at->ai_addrlen)) ==
					0
				? 0
				: errno;
		close(fd);
	}
	return error == EINPROGRESS ? ETIMEDOUT : error;
}

static const char *listen_obstacle(const char *address,
				   const struct addrinfo *list)
{
	CLEANUP(buffer_deinit) struct buffer host = {};
	bool is_callable = append_host(list->ai_addr, "", &host);
	int error = try_each(list, true);

	if (error == EADDRINUSE) {
		return "another program has that port; stop it, or give "
		       "another: raftfsctl init ADDRESS:PORT";
	}
	if (error == EADDRNOTAVAIL) {
		return "this machine does not have that address; give one that "
		       "`ip address` shows";
	}
	if (error == 0 && !is_callable && !address_is_loopback(address)) {
		return "that is a loopback or link-local address here, which "
		       "other nodes cannot call; give the machine's IP address";
	}
	return error != 0 ? strerror(error) : nullptr;
}

int network_try_listen(const char *address, struct buffer *problem)
{
	struct addrinfo *list;
	const char *obstacle;

	if (resolve(address, &list, problem) != 0) {
		return status_invalid(problem,
				      "; give this machine's IP address");
	}
	obstacle = listen_obstacle(address, list);
	freeaddrinfo(list);
	return obstacle == nullptr
		       ? 0
		       : status_invalid(problem, "cannot listen on %s: %s",
					address, obstacle);
}

int network_try_connect(const char *address, struct buffer *problem)
{
	struct addrinfo *list;
	int error;

	if (resolve(address, &list, problem) != 0) {
		return STATUS_INVALID;
	}
	error = try_each(list, false);
	freeaddrinfo(list);
	if (error == 0) {
		return 0;
	}
	return status_invalid(
		problem,
		"cannot reach the member at %s: %s; check %sthat no firewall "
		"closes TCP port %s, and repeat the command",
		address, strerror(error),
		error == ECONNREFUSED ? "that the invitation is complete, that "
					"raftfs runs there, and "
				      : "the network and ",
		strrchr(address, ':') + 1);
}
