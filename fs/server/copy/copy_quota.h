/* SPDX-License-Identifier: Apache-2.0 */
/* copy_quota.h - keeps a copy (copy.h) within the limits of its directory
 * (fs/tree/records/quota.h). Pure.
 *
 * In a limited directory, old and new content count together until the old one has
 * been freed. So the operations of the copy may exceed the limits by what it replaces,
 * and by the old content of earlier copies. Both may shrink meanwhile, so they are
 * measured again before the commit. In a directory that is above a limit, a copy may be
 * as large as what it replaces.
 *
 * r must not change. Functions return 0 or a negative errno. */
#ifndef FS_SERVER_COPY_COPY_QUOTA_H
#define FS_SERVER_COPY_COPY_QUOTA_H

#include "fs/server/copy/copy.h"

/* Call this after BEGIN, if c->quota is not 0. It sets the allowance. */
[[nodiscard]] int copy_quota_begin(struct copy *c, struct kv_reader *r);
/* Call this before the commit, if c->quota is not 0. links_dir is that of
 * copy_keep.h, or 0. -ENOSPC: the new content does not fit in place of the old. */
[[nodiscard]] int copy_quota_check(const struct copy *c, struct kv_reader *r,
				   uint64_t links_dir);

#endif
