/* SPDX-License-Identifier: Apache-2.0 */
/* mount_internal.h - what the files of the mount share.
 *
 * Threads: FUSE_THREADS threads take requests from /dev/fuse and never wait for
 * another node. They also send their own proposals (kv_drive()). The threads of
 * kv answer proposals. Two workers continue reads after their barrier. Two
 * invalidation threads make the kernel drop pages. One timer sends truncations
 * that no write has carried in time. One thread follows the journal for
 * inotify(7). Two loaders read ahead, and one thread frees what they have loaded.
 *
 * Lock order: the lock of a request, libfuse's own, the locker's or the registrar's, that of the
 * handles. No lock is held while calling the kernel, or a function of kv that
 * calls back. The exception is the revocation of attributes, which does not
 * block (attr_cache.h). See also event_file.h, EF2. */
#ifndef FS_MOUNT_REQUEST_MOUNT_INTERNAL_H
#define FS_MOUNT_REQUEST_MOUNT_INTERNAL_H

#define FUSE_USE_VERSION 312
#include <fuse_lowlevel.h>
#include <stdatomic.h>
#include <string.h>

#include "base/os/mount_table.h"
#include "base/workers.h"
#include "fs/mount/cache/attr_cache.h"
#include "fs/mount/cache/dentry_cache.h"
#include "fs/mount/cache/invalidate_queue.h"
#include "fs/mount/cache/page_copies.h"
#include "fs/mount/database/wal_transaction.h"
#include "fs/mount/handle/handle.h"
#include "fs/mount/handle/handle_cache.h"
#include "fs/mount/handle/kernel_inodes.h"
#include "fs/mount/hard/hard.h"
#include "fs/mount/lock/locker.h"
#include "fs/mount/mount.h"
#include "fs/mount/registrar/registrar.h"
#include "fs/mount/request/kernel_user.h"
#include "fs/tree/tree.h"

enum {
	FUSE_THREADS = TAKEOVER_STATE_INBOXES,
	/* The kernel sends at most this many asynchronous requests at a
	 * time. */
	BACKGROUND_MAX = 64,
};

struct mount {
	struct mount_config config; /* the mount owns the strings */
	struct kv *kv;
	struct fuse_session *session;
	/* For work that must not run on a thread of kv or FUSE. A callback of kv
	 * must return soon, so a read continues here after its barrier.
	 * Interrupts are handled here too (request.h, Q4), and are examined
	 * again until the request is answered. */
	struct workers workers;
	struct invalidate_queue invalidations;
	atomic_uint writes_in_drops; /* WRITEs that wait for a drop */
	struct handles handles;
	struct kernel_inodes inodes;
	struct kernel_user user;
	struct page_copies *copies;
	struct attr_cache *attrs;
	struct dentry_cache *names;
	struct read_ahead *read_ahead;
	struct close_queue *closes;
	struct drafts *drafts;
	struct event_file *events;
	struct inotify *inotify;
	struct repair_wait *repair_wait; /* or NULL */
	/* The state may still be older than one that the kernel has seen. This
	 * changes under the lock of repair_wait. */
	atomic_bool awaits_repair;
	struct locker *locker;
	struct work locker_work; /* its next tick */
	struct hard hard;
	struct wal_transactions wal;
	struct registrar *registrar;
	struct work registrar_work; /* its next tick */
	char node_name[LIMIT_NODE_NAME_BYTES + 1];
	pthread_t fuse_threads[FUSE_THREADS];
	atomic_size_t inboxes_taken;
	/* When each FUSE thread took the request whose handler it runs; 0:
	 * none. */
	_Atomic uint64_t serving_ms[FUSE_THREADS];
	pthread_t timer;
	int wake_fd;			/* eventfd for mount_stop() */
	struct mount_table_watch watch; /* reports an unmount from outside */
	atomic_bool stopping;
	atomic_bool is_taking_over;
	atomic_bool has_root;		   /* the root exists */
	atomic_bool failed;		   /* the device failed */
	atomic_bool fuse_threads_stopping; /* they must exit */
	bool has_selinux;		   /* this machine runs it */
	uint64_t inherited_index; /* up to which the last daemon had applied */
	int64_t start_ns; /* timestamp of files that are not in the tree */

	/* From INIT; written before the first other request. */
	bool wants_parallel_dirops;
	bool maps_direct_io; /* the kernel supports that (init.c) */
	atomic_bool init_answered;

	/* A thread that takes a request sees everything that another thread did
	 * before it answered the previous one. The kernel guarantees that; this
	 * counter expresses it in the memory model of C. */
	atomic_uint answers;

	pthread_mutex_t lock;
	pthread_cond_t idle;
	/* Protected by lock. */
	size_t outstanding;		/* requests and truncations */
	LIST_HEAD(, request) in_flight; /* requests that wait for kv */
};

/* Begin or end something that mount_close() has to wait for. */
void mount_busy(struct mount *m);
void mount_done(struct mount *m);

/* Does this node have the first state of the cluster? Until then, the root is
 * empty here. The cluster may still have files, so a read first waits for a
 * barrier that does not fall back (kv/barrier.h, B4). */
bool mount_has_root(struct mount *m);

static inline bool hard_is_on(const struct mount *m)
{
	return atomic_load(&m->hard.is_on);
}

/* Does the mount belong to the next daemon by now (leave.h)? */
static inline bool mount_has_left(const struct mount *m)
{
	return takeover_state_is_frozen(m->config.takeover_state);
}

/* Was the change made through this mount, under any daemon? */
static inline bool mount_has_made(const struct mount *m,
				  const struct fs_notification *notification)
{
	return bytes_equal(notification->mount, bytes_of_text(m->node_name));
}

static inline bool mount_is_origin(const struct mount *m,
				   const struct fs_origin *origin)
{
	return origin->is_mount && strcmp(origin->node, m->node_name) == 0;
}

static inline struct mount *mount_of(fuse_req_t req)
{
	return fuse_req_userdata(req);
}

#endif
