/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/refusal.h"

#include <errno.h>
#include <linux/fuse.h>

#include "fs/mount/maps/lost_stores.h"
#include "fs/mount/saved/kernel_request.h"

void request_refuse(struct mount *m, struct pending pending,
		    struct bytes request, int error)
{
	request_record_failure(m, request);
	if (!mount_has_left(&m->common)) {
		(void)kernel_request_reply(mount_device(m), pending.unique,
					   error);
	}
	pending_end(m->config.takeover_state, &pending);
}

void request_record_failure(struct mount *m, struct bytes request)
{
	struct fuse_write_in in;

	if (kernel_request_is_direct_write(request, &in)) {
		handles_refuse_write(&m->handles, in.fh, in.offset + in.size);
	} else if (kernel_request_is_write_back(request, &in)) {
		lost_stores_record(m, kernel_request_header(request).nodeid,
				   handles_get(&m->handles, in.fh), EIO);
	}
}
