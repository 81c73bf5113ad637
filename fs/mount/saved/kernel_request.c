/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/saved/kernel_request.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { INTERRUPT_BIT = 1 };

struct fuse_in_header kernel_request_header(struct bytes request)
{
	struct fuse_in_header header;

	CHECK(request.size >= sizeof header);
	memcpy(&header, request.data, sizeof header);
	return header;
}

bool kernel_request_arguments(struct bytes request, void *arguments,
			      size_t size)
{
	if (request.size < sizeof(struct fuse_in_header) + size) {
		return false;
	}
	memcpy(arguments, request.data + sizeof(struct fuse_in_header), size);
	return true;
}

bool kernel_request_is_direct_write(struct bytes request,
				    struct fuse_write_in *in)
{
	return kernel_request_header(request).opcode == FUSE_WRITE &&
	       kernel_request_arguments(request, in, sizeof *in) &&
	       !(in->write_flags & FUSE_WRITE_CACHE);
}

bool kernel_request_is_write_back(struct bytes request,
				  struct fuse_write_in *in)
{
	return kernel_request_header(request).opcode == FUSE_WRITE &&
	       kernel_request_arguments(request, in, sizeof *in) &&
	       (in->write_flags & FUSE_WRITE_CACHE);
}

bool kernel_request_is_unlock(struct bytes request)
{
	uint32_t opcode = kernel_request_header(request).opcode;
	struct fuse_lk_in in;

	return (opcode == FUSE_SETLK || opcode == FUSE_SETLKW) &&
	       kernel_request_arguments(request, &in, sizeof in) &&
	       in.lk.type == F_UNLCK;
}

int kernel_request_reply(int device, uint64_t unique, int error)
{
	struct fuse_out_header header = {sizeof header, -error, unique};

	return write(device, &header, sizeof header) < 0 ? errno : 0;
}

int kernel_request_reply_written(int device, uint64_t unique, uint32_t size)
{
	struct {
		struct fuse_out_header header;
		struct fuse_write_out out;
	} reply = {{sizeof reply, 0, unique}, {.size = size}};

	return write(device, &reply, sizeof reply) < 0 ? errno : 0;
}

/* This answers an interrupt of the request with EAGAIN. The kernel refuses that
 * with ENOENT if it does not know the request. */
bool kernel_request_is_awaited(int device, uint64_t unique)
{
	return kernel_request_reply(device, unique | INTERRUPT_BIT, EAGAIN) !=
	       ENOENT;
}

static bool is_recorded(const struct takeover_state *state, uint64_t unique)
{
	const struct pending_record *record;
	uint32_t slot = 0;

	do {
		record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					     &slot);
	} while (record != nullptr && record->unique != unique);
	return record != nullptr;
}

void kernel_requests_reconcile(struct takeover_state *state, int device)
{
	struct pending p = {};

	for (size_t i = 0; i < TAKEOVER_STATE_INBOXES; i++) {
		const struct fuse_in_header *request =
			takeover_state_inbox(state, i);

		if (request->len > 0 && !is_recorded(state, request->unique) &&
		    kernel_request_is_awaited(device, request->unique)) {
			(void)pending_begin(state,
					    bytes_of(request, request->len));
		}
	}
	while ((p.record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					       &p.slot)) != nullptr) {
		if (pending_needs_reply(p.record) &&
		    !kernel_request_is_awaited(device, p.record->unique)) {
			pending_end(state, &p);
		}
	}
}
