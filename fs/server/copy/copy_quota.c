/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/copy_quota.h"

#include <errno.h>

#include "fs/tree/records/quota.h"

static int measure(const struct copy *c, struct kv_reader *r,
		   uint64_t links_dir, struct fs_quota *quota,
		   struct usage_part *freed)
{
	int rc = fs_quota_of(r, c->target, quota);

	return rc != 0 ? rc
		       : fs_quota_freed(r, quota, c->target,
					bytes_of_text(c->name), links_dir,
					freed);
}

int copy_quota_begin(struct copy *c, struct kv_reader *r)
{
	return measure(c, r, 0, &(struct fs_quota){0}, &c->queue.allowance);
}

int copy_quota_check(const struct copy *c, struct kv_reader *r,
		     uint64_t links_dir)
{
	struct usage_part freed;
	struct fs_quota quota;
	int rc;

	if (c->sets_limits) {
		return 0; /* old content comes back with its own limits */
	}
	rc = measure(c, r, links_dir, &quota, &freed);
	if (rc != 0) {
		return rc;
	}
	return fs_quota_refuses(&(struct fs_quota){.max = quota.max},
				quota.used, freed)
		       ? -ENOSPC
		       : 0;
}
