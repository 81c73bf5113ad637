/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/takeover/kernel_request.h"

#include <errno.h>
#include <linux/fuse.h>
#include <unistd.h>

#include "fs/mount/mount_internal.h"

enum { INTERRUPT_BIT = 1 };

bool kernel_request_arguments(struct bytes request, void *arguments,
			      size_t size)
{
	if (request.size < sizeof(struct fuse_in_header) + size) {
		return false;
	}
	memcpy(arguments, request.data + sizeof(struct fuse_in_header), size);
	return true;
}

/* Return 0 or an errno. */
static int reply(struct mount *m, uint64_t unique, int error)
{
	struct fuse_out_header header = {sizeof header, -error, unique};

	return write(mount_device(m), &header, sizeof header) < 0 ? errno : 0;
}

/* This answers an interrupt of the request with EAGAIN. The kernel refuses that
 * with ENOENT if it does not know the request. */
bool kernel_request_is_awaited(struct mount *m, uint64_t unique)
{
	return reply(m, unique | INTERRUPT_BIT, EAGAIN) != ENOENT;
}

void kernel_request_fail(struct mount *m, struct pending p,
			 struct bytes request, int error)
{
	struct fuse_in_header header;
	struct fuse_write_in in;

	memcpy(&header, request.data, sizeof header);
	if (header.opcode == FUSE_WRITE &&
	    kernel_request_arguments(request, &in, sizeof in) &&
	    !(in.write_flags & FUSE_WRITE_CACHE)) {
		struct handle *handle = handles_get(&m->handles, in.fh);

		if (handle != NULL) {
			handle_expect_undo(&m->handles, handle,
					   in.offset + in.size);
		}
	}
	(void)reply(m, p.unique, error);
	pending_end(m->config.takeover_state, &p);
}
