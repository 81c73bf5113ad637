/* SPDX-License-Identifier: Apache-2.0 */
/* plan_room.c - tells whether a plan (plan.h) fits.
 *
 * Old and new content count together until the old one has been freed. The tree must have
 * room for both. A limited directory need not, so the operations that stage the items may
 * exceed its limits, and are judged here instead. */
#include <errno.h>
#include <sys/param.h>

#include "fs/server/copy/plan.h"
#include "fs/tree/records/quota.h"

static bool exceeds(uint64_t used, uint64_t more, uint64_t max)
{
	return more > 0 && used + more > max;
}

int plan_check_tree_room(const struct plan *p, struct kv_reader *r)
{
	uint64_t staging_count = 0;
	struct fs_usage u;
	int rc = fs_usage(r, &u);

	if (rc != 0) {
		return rc;
	}
	for (size_t i = 0; i < plan_quota_count(p); i++) {
		staging_count += plan_quota_at(p, i)->dir != 0;
	}
	return exceeds(u.bytes_used, p->added.bytes, u.bytes_max) ||
			       exceeds(u.inodes_used,
				       p->added.inodes + MAX(staging_count, 1),
				       u.inodes_max)
		       ? -ENOSPC
		       : 0;
}

static bool is_above(uint64_t used, uint64_t leaving, uint64_t max)
{
	return max != 0 && used - MIN(leaving, used) > max;
}

static int check_quota(const struct plan_quota *q, struct kv_reader *r,
		       bool is_staged, uint64_t *top)
{
	struct usage_part leaving;
	struct fs_quota now;
	int rc = fs_quota_of(r, q->dir, &now);

	if (rc == 0) {
		rc = fs_quota_retired(r, now.number, &leaving);
	}
	if (rc != 0) {
		return rc;
	}
	*top = now.top;
	leaving.bytes += q->freed.bytes;
	leaving.inodes += q->freed.inodes + (is_staged ? 1 : 0);
	now.used.bytes += is_staged ? 0 : q->added.bytes;
	now.used.inodes += is_staged ? 0 : q->added.inodes;
	return (q->added.bytes > q->freed.bytes &&
		is_above(now.used.bytes, leaving.bytes, now.max.bytes)) ||
			       (q->added.inodes > q->freed.inodes &&
				is_above(now.used.inodes, leaving.inodes,
					 now.max.inodes))
		       ? -ENOSPC
		       : 0;
}

int plan_check_quotas(const struct plan *p, struct kv_reader *r, bool is_staged,
		      uint64_t *top)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < plan_quota_count(p); i++) {
		const struct plan_quota *q = plan_quota_at(p, i);

		if (q->number != 0 && q->dir != 0 && !q->is_exempt) {
			rc = check_quota(q, r, is_staged, top);
		}
	}
	return rc;
}
