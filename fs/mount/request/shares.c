/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/shares.h"

#include "fs/mount/saved/kernel_request.h"
#include "fs/status/local/holdings.h"

static_assert(LIMIT_USER_WAITING_BYTES / LIMIT_WAITING_BYTES_MIN +
			      LIMIT_USER_WAITING_READS + LIMIT_USER_LOCK_WAITS <
		      TAKEOVER_STATE_REQUESTS_MAX,
	      "one user's waiting requests leave room in the takeover state");

/* *held: what r holds of this kind already. */
static bool admit(struct request *r, enum holding kind, uint32_t amount,
		  uint32_t *held)
{
	if (*held != 0 || r->fi.writepage) {
		return true;
	}
	r->share.uid = fuse_req_ctx(r->req)->uid;
	if (pending_is_replayed(&r->pending)) {
		holding_add(kind, r->share.uid, amount);
	} else if (!holding_take(kind, r->share.uid, amount)) {
		return false;
	}
	*held = amount;
	return true;
}

bool shares_admit_read(struct request *r)
{
	return admit(r, HOLDING_WAITING_READS, 1, &r->share.read_count);
}

bool shares_admit_change(struct request *r, const struct fs_op *op)
{
	return admit(r, HOLDING_WAITING_BYTES,
		     (uint32_t)op->data.size + LIMIT_WAITING_BYTES_MIN,
		     &r->share.change_bytes);
}

bool shares_admit_open(struct bytes request, const struct pending *pending)
{
	struct fuse_in_header header = kernel_request_header(request);

	return (header.opcode != FUSE_OPEN && header.opcode != FUSE_OPENDIR &&
		header.opcode != FUSE_CREATE) ||
	       pending_is_replayed(pending) ||
	       holding_has_room(HOLDING_OPEN_FILES, header.uid, 1);
}

void shares_release(struct request *r)
{
	if (r->share.read_count != 0) {
		holding_release(HOLDING_WAITING_READS, r->share.uid, 1);
	}
	if (r->share.change_bytes != 0) {
		holding_release(HOLDING_WAITING_BYTES, r->share.uid,
				r->share.change_bytes);
	}
}
