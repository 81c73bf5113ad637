/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/copy_quota.h"

#include <errno.h>
#include <sys/param.h>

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

static uint64_t excess(uint64_t used, uint64_t max)
{
	return max != 0 && used > max ? used - max : 0;
}

int copy_quota_begin(struct copy *c, struct kv_reader *r)
{
	struct usage_part *allowance = &c->queue.allowance;
	struct fs_quota q = {};
	int rc = measure(c, r, 0, &q, allowance);

	allowance->bytes += excess(q.used.bytes, q.max.bytes);
	allowance->inodes += excess(q.used.inodes, q.max.inodes);
	return rc;
}

/* The directory will be above a limit. That is allowed if the copy does not add to it. */
static int require_no_growth(const struct copy *c, struct kv_reader *r,
			     struct usage_part above)
{
	struct usage_part old, new;
	struct fs_quota q;
	int rc = measure(c, r, 0, &q, &old);

	if (rc == 0) {
		rc = fs_quota_freed(r, &q, c->staging, bytes_of("", 0), 0,
				    &new);
	}
	if (rc != 0) {
		return rc;
	}
	return (above.bytes > 0 && new.bytes > old.bytes) ||
			       (above.inodes > 0 && new.inodes > old.inodes)
		       ? -ENOSPC
		       : 0;
}

int copy_quota_check(const struct copy *c, struct kv_reader *r,
		     uint64_t links_dir)
{
	struct usage_part freed, above;
	struct fs_quota q;
	int rc;

	if (c->sets_limits) {
		return 0; /* old content comes back with its own limits */
	}
	rc = measure(c, r, links_dir, &q, &freed);
	if (rc != 0) {
		return rc;
	}
	above.bytes = excess(q.used.bytes - MIN(freed.bytes, q.used.bytes),
			     q.max.bytes);
	above.inodes = excess(q.used.inodes - MIN(freed.inodes, q.used.inodes),
			      q.max.inodes);
	return above.bytes > 0 || above.inodes > 0
		       ? require_no_growth(c, r, above)
		       : 0;
}
