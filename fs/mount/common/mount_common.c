/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/common/mount_common.h"

void mount_busy(struct mount_common *c)
{
	pthread_mutex_lock(&c->lock);
	c->outstanding++;
	pthread_mutex_unlock(&c->lock);
}

void mount_done(struct mount_common *c)
{
	pthread_mutex_lock(&c->lock);
	c->outstanding--;
	if (c->outstanding == 0) {
		pthread_cond_signal(&c->idle);
	}
	pthread_mutex_unlock(&c->lock);
}

size_t mount_busy_count(struct mount_common *c)
{
	size_t count;

	pthread_mutex_lock(&c->lock);
	count = c->outstanding;
	pthread_mutex_unlock(&c->lock);
	return count;
}
