/* SPDX-License-Identifier: Apache-2.0 */
/* sockets.h - blocking TCP over loopback, without Nagle's algorithm. */
#ifndef TESTS_BENCH_SOCKETS_H
#define TESTS_BENCH_SOCKETS_H

#include <netinet/in.h>
#include <stddef.h>

/* These three end the program if they fail. If the port in *address is 0,
 * socket_listen() chooses one and stores it there. */
int socket_listen(struct sockaddr_in *address);
int socket_accept(int listener);
void socket_pair(int ends[2]);
/* Return -1 if nobody listens there. */
int socket_connect(const struct sockaddr_in *address);

/* Transfer all bytes. False: the other side has gone. */
bool socket_send(int fd, const void *data, size_t size);
bool socket_receive(int fd, void *data, size_t size);

#endif
