/* SPDX-License-Identifier: Apache-2.0 */
/* client.h - a connection to the daemon, through its control socket or a tunnel. Blocks. */
#ifndef FS_CLI_CLIENT_H
#define FS_CLI_CLIENT_H

#include "fs/control/message.h"

struct client;

/* 0 or a negative errno: -ENAMETOOLONG, -ENOENT, -ECONNREFUSED, ... silence_s:
 * how long each later call waits without hearing from the daemon. */
[[nodiscard]] int client_open(const char *socket, unsigned silence_s,
			      struct client **client);
/* fd has a tunnel (fs/control/tunnel.h), and is given. */
struct client *client_of_tunnel(int fd, unsigned silence_s);
void client_close(struct client *client);

/* Send a request. 0 or a negative errno. */
[[nodiscard]] int client_send(struct client *client,
			      const struct message_request *request);
/* Wait for a response. Its data is lent until the next call. 0, or -ECONNRESET
 * (the daemon closed the connection), -ETIMEDOUT, -EPROTO (not this protocol),
 * or another negative errno. */
[[nodiscard]] int client_receive(struct client *client,
				 struct message_response *response);
/* Wait until the daemon sends something or closes. False: not within this time. */
bool client_wait(const struct client *client, int timeout_ms);
int client_fd(
	const struct client *client); /* for poll(2); -1: it is a tunnel */
const char *client_socket(const struct client *client); /* its path */

/* Send a request, and append the whole answer. With a nullptr
 * for out, only the first response is read. `response` begins as zeros, and ends as the
 * last one, whose data is gone. Return the errors of the connection. */
[[nodiscard]] int client_exchange(struct client *client,
				  const struct message_request *request,
				  struct message_response *response,
				  struct buffer *out);
/* The same over a connection of its own. */
[[nodiscard]] int client_ask(const char *socket, unsigned silence_s,
			     const struct message_request *request,
			     struct message_response *response,
			     struct buffer *out);
/* The same for a command without arguments. The
 * answer is JSON if the command has that. 0, or a negative errno of the
 * connection or of the daemon. */
int client_fetch(const char *socket, unsigned silence_s, const char *command,
		 struct buffer *out);

#endif
