/* SPDX-License-Identifier: Apache-2.0 */
/* sockets.c - see sockets.h. */
#include "tests/bench/sockets.h"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/bench/measure.h"

static int without_nagle(int fd)
{
	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1},
				 sizeof(int)) != 0) {
		die("socket");
	}
	return fd;
}

int socket_listen(struct sockaddr_in *address)
{
	int fd = without_nagle(socket(AF_INET, SOCK_STREAM, 0));
	socklen_t size = sizeof *address;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	if (bind(fd, (struct sockaddr *)address, size) != 0 ||
	    listen(fd, SOMAXCONN) != 0 ||
	    getsockname(fd, (struct sockaddr *)address, &size) != 0) {
		die("listen");
	}
	return fd;
}

int socket_accept(int listener)
{
	return without_nagle(accept(listener, nullptr, nullptr));
}

int socket_connect(const struct sockaddr_in *address)
{
	int fd = without_nagle(socket(AF_INET, SOCK_STREAM, 0));

	if (connect(fd, (const struct sockaddr *)address, sizeof *address) !=
	    0) {
		close(fd);
		return -1;
	}
	return fd;
}

void socket_pair(int ends[2])
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr =
					      htonl(INADDR_LOOPBACK)};
	int listener = socket_listen(&address);

	ends[0] = socket_connect(&address);
	if (ends[0] < 0) {
		die("connect");
	}
	ends[1] = socket_accept(listener);
	close(listener);
}

bool socket_send(int fd, const void *data, size_t size)
{
	for (size_t done = 0; done < size;) {
		ssize_t n = send(fd, (const char *)data + done, size - done,
				 MSG_NOSIGNAL);

		if (n <= 0) {
			return false;
		}
		done += (size_t)n;
	}
	return true;
}

bool socket_receive(int fd, void *data, size_t size)
{
	for (size_t done = 0; done < size;) {
		ssize_t n = read(fd, (char *)data + done, size - done);

		if (n <= 0) {
			return false;
		}
		done += (size_t)n;
	}
	return true;
}
