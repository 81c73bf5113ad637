/* SPDX-License-Identifier: Apache-2.0 */
/* tunnel.h - a connection to the daemon's commands that runs through a mount.
 *
 * A tunnel belongs to an open file or directory, which is called its top. It carries the frames
 * of one command, as the control socket does. The command sees nothing outside the top.
 *
 * The kernel checks no permission for an ioctl. So before the first byte, the caller presents
 * proofs: calls with the tunnel's token, which reach the daemon only if the kernel allows them.
 *
 *   call                                    proves that the caller
 *   getxattr(2) of TUNNEL_XATTR + token     reaches the inode, past all modes and mounts
 *   setxattr(2) of the same                 also has it in a writable mount
 *   a look-up of the token as a name        may search the directory
 *   mknod(2) with the token as the name     may add and remove names in the directory
 *   TUNNEL_PROVE                            has opened the file for reading or for writing
 *
 * They change nothing. The look-up fails with ENOENT, and each of the others with EINPROGRESS if
 * it has counted. The path of the request begins at the inode of the first proof. Its first name,
 * if that exists, needs a proof too. If the tree has changed so that a proof is missing, the
 * command changes nothing and fails with ERESTART. Other paths of a request begin at the top.
 *
 * Unlike ioctl.h, this is only for raftfs's own programs, and may change. ECONNRESET from any call
 * means that the tunnel is gone, as after a takeover. */
#ifndef FS_CONTROL_TUNNEL_H
#define FS_CONTROL_TUNNEL_H

#include "fs/control/ioctl.h"

#define TUNNEL_TOKEN_PREFIX ".raftfs-tunnel-"
#define TUNNEL_XATTR "system."

enum { TUNNEL_TOKEN_BYTES = 64, TUNNEL_PART_BYTES = 16128 };

struct tunnel_token {
	char text[TUNNEL_TOKEN_BYTES];
};

struct tunnel_part {
	uint32_t
		size; /* the answer sets it to what was moved, which may be 0 */
	uint8_t data[TUNNEL_PART_BYTES];
};

struct tunnel_wait {
	int32_t timeout_ms; /* -1: none */
	uint32_t sends;	    /* 1: wait for room; 0: for an answer */
};

/* EAGAIN: the user has too many tunnels. */
#define TUNNEL_OPEN _IOR(RAFTFS_IOCTL_TYPE, 128, struct tunnel_token)
#define TUNNEL_PROVE _IOW(RAFTFS_IOCTL_TYPE, 129, struct tunnel_token)
/* These two never wait. ENOBUFS: the daemon has no memory for a large request now. */
#define TUNNEL_SEND _IOWR(RAFTFS_IOCTL_TYPE, 130, struct tunnel_part)
#define TUNNEL_RECEIVE _IOR(RAFTFS_IOCTL_TYPE, 131, struct tunnel_part)
/* EAGAIN: the time is over. EINTR: a signal has come. */
#define TUNNEL_WAIT _IOW(RAFTFS_IOCTL_TYPE, 132, struct tunnel_wait)

#endif
