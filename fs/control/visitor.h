/* SPDX-License-Identifier: Apache-2.0 */
/* visitor.h - the caller of a command that comes through a tunnel (tunnel.h).
 *
 * The mount fills it in while the caller waits in a request, so that no execve(2) can change its
 * rights meanwhile. The server then judges by it (fs/server/scope/scope.h). */
#ifndef FS_CONTROL_VISITOR_H
#define FS_CONTROL_VISITOR_H

#include <sys/types.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "base/os/mount_table.h"

enum { VISITOR_PROOFS_MAX = 4 };

enum visitor_right : unsigned {
	VISITOR_REACHES = 1 << 0, /* each proof shows this */
	VISITOR_READS = 1 << 1,
	VISITOR_WRITES =
		1 << 2, /* the content of a file, or the names of a directory */
	VISITOR_HAS_WRITABLE_MOUNT = 1 << 3,
	VISITOR_SEARCHES = 1 << 4,
};

struct visitor_proof {
	uint64_t ino;
	unsigned rights;
};

struct visitor {
	pid_t process; /* 0: it has no ID here */
	uint32_t uid, gid, umask;
	/* The numbers from which it gets rights. A foreign user is FS_UID_UNKNOWN. */
	uint32_t rights_uid;
	struct buffer gids; /* uint32_t */
	uint64_t capabilities;
	bool maps_all_ids; /* its user namespace does, so its capabilities cover all files */
	bool is_admin; /* it is root of this machine, or the daemon's user */

	uint64_t top;
	char device[MOUNT_TABLE_DEVICE_BYTES]; /* of the mount */
	bool hides_history;
	struct visitor_proof proofs[VISITOR_PROOFS_MAX];

	/* For what it creates (fs/mount/owners/foreign_owners.h, FO1). */
	int claim_error;
	struct buffer claims;
	bool is_guest; /* it has users of its own, as in a container */
};

static inline void visitor_free(struct visitor *v)
{
	if (v != nullptr) {
		buffer_deinit(&v->gids);
		buffer_deinit(&v->claims);
		mem_free(v);
	}
}

#endif
