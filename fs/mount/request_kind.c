/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request_kind.h"

#include <linux/fuse.h>
#include <string.h>

#include "base/check.h"

static const enum meter_op kinds[] = {
	[FUSE_LOOKUP] = METER_LOOKUP,
	[FUSE_GETATTR] = METER_GETATTR,
	[FUSE_SETATTR] = METER_SETATTR,
	[FUSE_OPEN] = METER_OPEN,
	[FUSE_OPENDIR] = METER_OPEN,
	[FUSE_CREATE] = METER_CREATE,
	[FUSE_MKNOD] = METER_CREATE,
	[FUSE_MKDIR] = METER_CREATE,
	[FUSE_SYMLINK] = METER_CREATE,
	[FUSE_LINK] = METER_CREATE,
	[FUSE_READ] = METER_READ,
	[FUSE_READLINK] = METER_READ,
	[FUSE_WRITE] = METER_WRITE,
	[FUSE_FALLOCATE] = METER_WRITE,
	[FUSE_COPY_FILE_RANGE] = METER_WRITE,
	[FUSE_UNLINK] = METER_REMOVE,
	[FUSE_RMDIR] = METER_REMOVE,
	[FUSE_RENAME] = METER_RENAME,
	[FUSE_RENAME2] = METER_RENAME,
	[FUSE_READDIR] = METER_READDIR,
	[FUSE_READDIRPLUS] = METER_READDIR,
	[FUSE_GETXATTR] = METER_XATTR,
	[FUSE_SETXATTR] = METER_XATTR,
	[FUSE_LISTXATTR] = METER_XATTR,
	[FUSE_REMOVEXATTR] = METER_XATTR,
	[FUSE_GETLK] = METER_LOCK,
	[FUSE_SETLK] = METER_LOCK,
	[FUSE_SETLKW] = METER_LOCK,
};

enum meter_op request_kind(const void *request)
{
	struct fuse_in_header header;

	memcpy(&header, request, sizeof header);
	return header.opcode < COUNT_OF(kinds) ? kinds[header.opcode]
					       : METER_OTHER;
}
