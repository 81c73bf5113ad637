/* SPDX-License-Identifier: Apache-2.0 */
/* options.h - checks and stores the options of node_open(), and opens the port
 * and the directory. */
#ifndef RAFT_NODE_OPTIONS_H
#define RAFT_NODE_OPTIONS_H

#include "raft/node/node_internal.h"

/* Check config and copy it into n. STATUS_INVALID: problem says why. */
[[nodiscard]] int options_take(struct node *n, const struct node_config *config,
			       struct buffer *problem);

/* Can the founders reach each other at the addresses of --peers? This is for a
 * node without a cluster, because the founding would record them.
 * STATUS_INVALID: problem says why. */
[[nodiscard]] int options_check_founders(const struct node *n,
					 struct buffer *problem);

/* Listen on HOST:PORT, which resolves to `list`, and return the socket in *fd. On
 * failure problem receives one line.
 * STATUS_INVALID: this machine does not have the address.
 * STATUS_BUSY, STATUS_DENIED, STATUS_IO: the port cannot be used. */
[[nodiscard]] int options_listen(const char *address, int *fd,
				 struct buffer *problem,
				 const struct addrinfo *list);

/* Create the directory with mode 0700 if it is missing, and make its name
 * durable. *made is set if it was created. */
[[nodiscard]] int options_directory(const char *path, bool *made,
				    struct buffer *problem);

#endif
