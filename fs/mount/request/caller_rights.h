/* SPDX-License-Identifier: Apache-2.0 */
/* caller_rights.h - what the caller of a request may do with a file, where the kernel has
 * not judged that. A caller that /proc hides has no supplementary groups and no capabilities. */
#ifndef FS_MOUNT_REQUEST_CALLER_RIGHTS_H
#define FS_MOUNT_REQUEST_CALLER_RIGHTS_H

#include "fs/mount/request/mount_internal.h"
#include "fs/tree/records/acl.h"

/* Return its user, or FS_UID_UNKNOWN if that number is foreign (foreign_owners.h). */
uint32_t caller_rights_uid(fuse_req_t req);
/* Append its groups that are not foreign, as gid_t. */
void caller_rights_list_groups(fuse_req_t req, struct buffer *out);
bool caller_rights_has_group(fuse_req_t req, gid_t gid);
/* Is it in the group of the file, or has it CAP_FSETID over that? */
bool caller_rights_may_keep_setgid(fuse_req_t req, const struct fs_attr *attr);
/* Has it a capability to read the file whatever its mode, as root of a user namespace has
 * for the files of that? */
bool caller_rights_overrides_mode(fuse_req_t req, const struct fs_attr *attr);
/* As acl_admits(), without its foreign numbers. */
bool caller_rights_is_admitted(fuse_req_t req, const struct acl_rights *rights);
/* By the mode and the ACL in the applied state. Root and the owner always may. */
bool caller_rights_may_write(fuse_req_t req, uint64_t ino);
/* The kernel discards new attributes if a write ends while they are in flight, and then judges by
 * the old ones. Has it thus admitted a caller who lacks one of the permissions (R_OK, W_OK, X_OK)
 * in the applied state? Only an open file whose rights may have changed is examined, and a hidden
 * caller is left to the kernel. */
bool caller_rights_are_revoked(fuse_req_t req, uint64_t ino, int permissions);

#endif
