/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/running_members.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/frame.h"
#include "base/os/descriptors.h"
#include "base/status.h"
#include "fs/control/message.h"

enum { READ_BYTES = 4096 };

static bool send_request(int fd, const char *data)
{
	static const struct message_request request = {.command = "member"};
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	CLEANUP(buffer_deinit) struct buffer out = {};

	snprintf(address.sun_path, sizeof address.sun_path, "%s/control", data);
	message_encode_request(&request, 0, &out);
	return connect(fd, (struct sockaddr *)&address, sizeof address) == 0 &&
	       send(fd, out.data, out.size, MSG_NOSIGNAL) == (ssize_t)out.size;
}

/* The data of the response points into `in`. */
static bool receive_response(int fd, struct buffer *in,
			     struct message_response *response)
{
	struct frame frame;
	size_t used;
	int rc;

	do {
		ssize_t size =
			read(fd, buffer_reserve(in, READ_BYTES), READ_BYTES);

		if (size <= 0) {
			return false;
		}
		buffer_grow(in, (size_t)size);
		rc = frame_parse(buffer_bytes(in), 0, &frame, &used);
	} while (rc == STATUS_SHORT);
	return rc == 0 && message_decode_response(frame.body, response) == 0;
}

size_t running_members_count(const char *data)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct message_response response;
	CLEANUP(buffer_deinit) struct buffer in = {};
	size_t count = 0;

	if (send_request(fd, data) && receive_response(fd, &in, &response)) {
		for (size_t i = 0; i < response.data.size; i++) {
			count += response.data.data[i] == '\n' ? 1 : 0;
		}
	}
	descriptors_close_one(&fd);
	return count;
}
