/* SPDX-License-Identifier: Apache-2.0 */
/* local_address.h - which addresses belong to this machine. Each call that
 * takes a name blocks while the name is resolved. */
#ifndef RAFT_TRANSPORT_LOCAL_ADDRESS_H
#define RAFT_TRANSPORT_LOCAL_ADDRESS_H

#include <stddef.h>

/* Each refusal to start for want of an address contains this text. */
#define LOCAL_ADDRESS_MISSING "this machine does not have"

struct sockaddr;
bool local_address_is_loopback(const struct sockaddr *at);

/* Does a valid HOST:PORT resolve to at least one address of this machine? */
bool local_address_is_here(const char *address);

/* Does this machine have an address that other machines could call? While it
 * boots, it may not have one yet. */
bool local_address_has_network(void);
/* Write HOST:PORT with the socket's own IP address and the given port. The text
 * is "" if there is no such address. */
void local_address_of_socket(int fd, const char *port, char *text, size_t size);

#endif
