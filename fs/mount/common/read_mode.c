/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/common/read_mode.h"

#include "fs/tree/read_keys.h"

enum kv_reads read_mode_of(const struct mount_common *c, uint64_t ino)
{
	return ino == FS_ROOT && (c->config->reads != KV_READS_LOCAL ||
				  kv_has_diverged(c->kv))
		       ? KV_READS_TRIED
		       : c->config->reads;
}

/* A read of the root does not make the node ask for a read lease, because a
 * program that only polls `.raftfs` passes through the root, too. */
bool read_mode_is_covered(const struct mount_common *c, uint64_t ino)
{
	struct kv_cache_keys cache_keys = fs_cache_keys_of_inode(ino);
	uint64_t since = kv_applied(c->kv);

	return c->config->reads == KV_READS_FRESH &&
	       (ino == FS_ROOT ? kv_read_lease(c->kv, &cache_keys, since) != 0
			       : kv_is_fresh(c->kv, &cache_keys, since));
}

bool read_mode_is_unchanged(const struct mount_common *c, uint64_t ino,
			    struct bytes name)
{
	uint64_t since = kv_applied(c->kv);
	struct kv_view *view = kv_view_open(c->kv);
	struct kv_cache_keys cache_keys;
	bool is_known = fs_read_keys(&view->reader, ino, name, &cache_keys);

	kv_view_close(c->kv, view);
	return is_known && kv_is_unchanged(c->kv, &cache_keys, since);
}
