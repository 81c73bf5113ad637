/* SPDX-License-Identifier: Apache-2.0 */
/* mount_config.h - the options of a mount. */
#ifndef FS_MOUNT_COMMON_MOUNT_CONFIG_H
#define FS_MOUNT_COMMON_MOUNT_CONFIG_H

#include "kv/kv.h"

/* Which changes of other nodes raise events (inotify.h)? */
enum mount_inotify {
	MOUNT_INOTIFY_WATCHED,
	MOUNT_INOTIFY_ALL,
	MOUNT_INOTIFY_OFF
};

struct visitor;

struct mount_config {
	struct kv *kv;			 /* lent until mount_close() */
	struct enrollments *enrollments; /* lent in the same way */
	struct old_reads *old_reads;	 /* the same */
	const char *mountpoint;		 /* absolute */
	const char *source;		 /* first field of mtab; "raftfs" */
	const char *options; /* for FUSE, comma-separated; may be nullptr */
	enum kv_reads reads;
	enum mount_inotify inotify;
	bool hides_history; /* .raftfs lacks `history` and `tags` */
	/* The kernel names callers in another PID namespace than this one. So
	 * they all count as unknown (caller.h). */
	bool has_foreign_pids;
	bool is_hard; /* at first; see mount_set_hard() */
	uint32_t timeout_ms;
	uint32_t session_ms; /* only to tell programs */
	bool debug;	     /* libfuse's own request log */
	/* For the next daemon; lent until mount_close(). nullptr: none follows. */
	struct takeover_state *takeover_state;
	/* Continue the mount of this descriptor of /dev/fuse, which is given
	 * (takeover.h). 0: make a new mount. */
	int inherited_device;
	/* Give the server a connection (fs/control/visitor.h). It must not block. nullptr: the
	 * mount has no tunnels. */
	void (*serve_tunnel)(void *server, int fd, struct visitor *visitor);
	void *server;
};

#endif
