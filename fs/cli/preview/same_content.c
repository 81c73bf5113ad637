/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/preview/same_content.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

static bool receives_same(struct client *client, int fd)
{
	uint8_t *own = mem_alloc(MESSAGE_RESPONSE_BYTES);
	struct message_response part = {.more = true};
	bool is_same = true;

	while (is_same && part.more) {
		is_same = client_receive(client, &part) == 0 &&
			  part.error == 0 &&
			  read(fd, own, part.data.size) ==
				  (ssize_t)part.data.size &&
			  bytes_equal(part.data, bytes_of(own, part.data.size));
	}
	is_same = is_same && read(fd, own, 1) == 0;
	mem_free(own);
	return is_same;
}

bool same_content(const struct run *run, const char *path, const char *local)
{
	int fd = open(local, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct message_request request = {.command = "get"};
	struct client *client;
	bool is_same = false;

	if (fd < 0) {
		return false;
	}
	if (strlen(path) < sizeof request.path &&
	    client_open(run->socket, run->timeout_s, &client) == 0) {
		memcpy(request.path, path, strlen(path));
		is_same = client_send(client, &request) == 0 &&
			  receives_same(client, fd);
		client_close(client);
	}
	close(fd);
	return is_same;
}
