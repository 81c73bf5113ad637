/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/mount_internal.h"

#include <unistd.h>

void mount_busy(struct mount *m)
{
	pthread_mutex_lock(&m->lock);
	m->outstanding++;
	pthread_mutex_unlock(&m->lock);
}

void mount_done(struct mount *m)
{
	pthread_mutex_lock(&m->lock);
	m->outstanding--;
	if (m->outstanding == 0) {
		pthread_cond_signal(&m->idle);
	}
	pthread_mutex_unlock(&m->lock);
}

void mount_stop(struct mount *m)
{
	uint64_t one = 1;

	if (write(m->wake_fd, &one, sizeof one) < 0) {
		return; /* EAGAIN: it will wake up anyway */
	}
}

int mount_device(const struct mount *m)
{
	return fuse_session_fd(m->session);
}

bool mount_has_root(struct mount *m)
{
	struct fs_attr attr;

	if (atomic_load_explicit(&m->has_root, memory_order_relaxed)) {
		return true;
	}
	if (fs_getattr(kv_newest(m->kv), FS_ROOT, &attr) != 0) {
		return false;
	}
	atomic_store(&m->has_root, true);
	return true;
}
