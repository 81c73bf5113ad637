/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/invalidate.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "fs/mount/cache/invalidate_process.h"
#include "fs/mount/maps/mapped_files.h"
#include "fs/mount/mountpoint/fuse_connection.h"

static_assert((int)INVALIDATE_THREADS == (int)INVALIDATE_PROCESSES,
	      "each has its own");

static void check(struct mount *m, uint64_t ino, int rc)
{
	if (rc != 0 && rc != -ENOENT && !atomic_load(&m->stopping)) {
		/* ENOENT: the kernel has forgotten it. */
		log_debug("telling the kernel of a change failed ino=%llu "
			  "error=%s",
			  (unsigned long long)ino, strerror(-rc));
	}
}

void invalidate_inode(struct mount *m, uint64_t ino, uint64_t version)
{
	struct fs_attr attr;
	uint64_t index = kv_applied(m->kv);
	uint32_t connection = fuse_connection_of(&m->watch.mount);
	uint64_t fills;

	if (handles_dropping(&m->handles, ino, &fills)) {
		check(m, ino,
		      invalidate_process_drop(mount_device(m), connection,
					      ino));
	}
	if (fs_getattr(kv_newest(m->kv), ino, &attr) == 0 &&
	    S_ISREG(attr.mode) &&
	    kernel_inodes_begin_growth(&m->inodes, ino, attr.size)) {
		check(m, ino,
		      invalidate_process_grow(mount_device(m), connection, ino,
					      attr.size));
		kernel_inodes_end_growth(&m->inodes, ino);
	}
	mapped_files_dropped(m, ino, index > version ? index : version);
	handles_dropped(&m->handles, ino, version, fills, clock_ms());
}

bool invalidate_is_needed(struct mount *m, const struct fs_attr *attr)
{
	return S_ISREG(attr->mode) &&
	       (handles_must_drop(&m->handles, attr->ino, attr->version) ||
		(kernel_inodes_lags(&m->inodes, attr->ino, attr->size) &&
		 handles_is_open(&m->handles, attr->ino)));
}

void invalidate_record_size(struct mount *m, uint64_t ino, uint64_t size)
{
	handles_sized(&m->handles, ino, size);
	kernel_inodes_lower_size(&m->inodes, ino, size);
}
