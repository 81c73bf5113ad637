/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/kernel_user.h"

#include <errno.h>

#include "fs/mount/inotify/inotify.h"
#include "fs/mount/request/deleted_files.h"
#include "fs/mount/request/mount_internal.h"

atomic_uint *kernel_user_begin(struct kernel_user *u, enum metric_op kind)
{
	atomic_uint *counter = &u->requests[u->epoch % 2];

	if (kind != METRIC_LOOKUP && kind != METRIC_CREATE &&
	    kind != METRIC_READDIR) {
		return nullptr;
	}
	++*counter;
	return counter;
}

void kernel_user_end(atomic_uint *counter)
{
	if (counter != nullptr) {
		--*counter;
	}
}

static uint64_t settled(void *context)
{
	struct mount *m = context;
	struct kernel_user *u = &m->user;

	if (u->requests[(u->epoch + 1) % 2] == 0) {
		u->settled_index = u->epoch_index;
		u->epoch_index = kv_applied(m->kv);
		u->epoch++;
	}
	return u->settled_index;
}

static bool uses(void *context, uint64_t ino)
{
	struct mount *m = context;
	struct kernel_name name;
	bool has = invalidate_finds_inode(&m->invalidator, ino);

	if (kernel_inodes_name(&m->inodes, ino, 0, &name)) {
		inotify_drop_names(m->inotify, ino);
	} else if (has && !handles_is_open(&m->handles, ino) &&
		   !kernel_inodes_is_unlinked(&m->inodes, ino)) {
		inotify_end_watches(m->inotify, ino);
	}
	return has;
}

void kernel_user_start(struct mount *m)
{
	m->user.callbacks = (struct kv_user){m, settled, uses};
	kv_set_user(m->kv, &m->user.callbacks);
	m->user.deleted = deleted_files_start(m);
}

void kernel_user_stop(struct mount *m)
{
	deleted_files_stop(m->user.deleted);
	kv_set_user(m->kv, nullptr);
}
