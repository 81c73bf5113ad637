/* SPDX-License-Identifier: Apache-2.0 */
/* network.h - what init and join find out about the network before they start a node.
 * All calls block. Each returns 0, or STATUS_INVALID with a line in problem. */
#ifndef FS_CLI_SETUP_NETWORK_H
#define FS_CLI_SETUP_NETWORK_H

#include "base/bytes.h"
#include "base/check.h"

#define NETWORK_PORT "7000"

/* Append the text as HOST:PORT. It may lack the port, and then also the brackets of an
 * IPv6 address. The result may be invalid. Pure. */
void network_add_port(const char *text, const char *port, struct buffer *out);
/* Append the IP address of the default route, or else the machine's only one. */
[[nodiscard]] int network_own_host(struct buffer *host, struct buffer *problem);
/* Could a node listen at this valid HOST:PORT? */
[[nodiscard]] int network_try_listen(const char *address,
				     struct buffer *problem);
/* Does something accept connections at this valid HOST:PORT within a few seconds? */
[[nodiscard]] int network_try_connect(const char *address,
				      struct buffer *problem);

#endif
