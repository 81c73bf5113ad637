/* SPDX-License-Identifier: Apache-2.0 */
/* visitors.h - finds out who opens a tunnel, and takes that caller's proofs
 * (fs/control/tunnel.h). Any thread, without a mutex. */
#ifndef FS_MOUNT_TUNNEL_VISITORS_H
#define FS_MOUNT_TUNNEL_VISITORS_H

#include "fs/control/visitor.h"
#include "fs/mount/request/request.h"

/* The handlers of TUNNEL_OPEN and TUNNEL_PROVE (fs/mount/ioctl/dispatch.h). */
void visitors_open(struct request *r, const void *argument);
void visitors_prove_handle(struct request *r, const void *argument);

/* If the name in this request makes it a proof, answer it and return true. */
bool visitors_take_xattr(fuse_req_t req, uint64_t ino, const char *name,
			 bool sets);
bool visitors_take_lookup(fuse_req_t req, uint64_t dir, const char *name);
bool visitors_take_mknod(fuse_req_t req, uint64_t dir, const char *name);

#endif
