/* SPDX-License-Identifier: Apache-2.0 */
/* kernel_format.h - converts attributes and directory entries for a reply. */
#ifndef FS_MOUNT_KERNEL_KERNEL_FORMAT_H
#define FS_MOUNT_KERNEL_KERNEL_FORMAT_H

#include "fs/mount/request/mount_internal.h"

void kernel_format_stat(const struct fs_attr *attr, struct stat *st);
/* Write one entry of a listing if it fits, and return its size. If e->ino is 0,
 * the kernel takes only the inode number and the type from e->attr. */
size_t kernel_format_dirent(fuse_req_t req, bool is_plus, char *into,
			    size_t space, const char *name,
			    const struct fuse_entry_param *e, uint64_t offset);

#endif
