/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/preview/same_content.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/mem.h"

/* Move past `size` bytes of the file, and return whether they are all zeros. Holes are
 * not read. `scratch` has room for a chunk. */
static bool skip_zeros(int fd, off_t size, uint8_t *scratch)
{
	off_t at = lseek(fd, 0, SEEK_CUR);
	const off_t end = at + size;

	while (at < end) {
		off_t data = lseek(fd, at, SEEK_DATA);
		ssize_t count;

		if (data >= end || (data < 0 && errno == ENXIO)) {
			break;
		}
		at = MAX(at, data);
		count = pread(fd, scratch,
			      (size_t)MIN(end - at, MESSAGE_CHUNK_BYTES), at);
		if (count <= 0 || scratch[0] != 0 ||
		    memcmp(scratch, scratch + 1, (size_t)count - 1) != 0) {
			return false;
		}
		at += count;
	}
	return lseek(fd, 0, SEEK_END) >= end && lseek(fd, end, SEEK_SET) == end;
}

static bool receives_same(struct client *client, int fd)
{
	uint8_t *own = mem_alloc(MESSAGE_RESPONSE_BYTES);
	struct message_response part = {.more = true};
	bool is_same = true;

	while (is_same && part.more) {
		is_same = client_receive(client, &part) == 0 &&
			  part.error == 0 &&
			  skip_zeros(fd, (off_t)part.hole_bytes, own) &&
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
	struct message_request request = {.command = "get",
					  .skips_holes = true};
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
