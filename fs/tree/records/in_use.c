/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/records/in_use.h"

#include <errno.h>

#include "fs/tree/ops/staging.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/orphan.h"

struct search {
	struct kv_usage_scan *usage_scan;
	bool has_staging;
	bool is_canceled;
};

static bool on_orphan(void *context, uint64_t ino, uint64_t index)
{
	struct search *s = context;

	s->is_canceled = !s->usage_scan->deleted(s->usage_scan, ino, index);
	return !s->is_canceled;
}

static bool on_staging(void *context, const struct staging *record)
{
	struct search *s = context;

	if (record->state == STAGING_TAGGED) {
		return true;
	}
	s->has_staging = true;
	s->usage_scan->staged(s->usage_scan, record->ino);
	if (record->state == STAGING_RETIRED) {
		s->usage_scan->staged(s->usage_scan, record->target);
	}
	return true;
}

/* Is the inode a directory in a staging directory? If that cannot be
 * determined, it counts as one. */
static enum kv_staging classify(struct kv_reader *r, uint64_t ino)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get(r, ino, &inode);
	bool is_dir = rc == 0 && inode_is_dir(&inode);
	uint64_t top = 0;

	if (rc == 0 && !is_dir) {
		return KV_NEVER_STAGED;
	}
	if (rc == 0) {
		rc = staging_find_top(r, ino, &top);
	}
	return rc == -ESTALE || rc == -ENOENT || (rc == 0 && top == FS_ROOT)
		       ? KV_NOT_STAGED
		       : KV_STAGED;
}

bool in_use_scan(void *, struct kv_usage_scan *c)
{
	struct search s = {.usage_scan = c};

	if (!orphan_each(c->reader, on_orphan, &s) || s.is_canceled ||
	    staging_each(c->reader, on_staging, &s) != 0) {
		return false;
	}
	if (s.has_staging) {
		c->staged_if(c, classify);
	}
	return true;
}
