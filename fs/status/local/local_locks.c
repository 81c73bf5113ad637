/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/local_locks.h"

#include <pthread.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static local_locks_source source;
static struct locker *locker;

void local_locks_set_source(local_locks_source list, struct locker *l)
{
	pthread_mutex_lock(&mutex);
	source = list;
	locker = l;
	pthread_mutex_unlock(&mutex);
}

void local_locks_list(uint64_t ino, const struct fs_lock *node_lock,
		      fs_lock_visit visit, void *context)
{
	pthread_mutex_lock(&mutex);
	if (locker != nullptr) {
		source(locker, ino, node_lock, visit, context);
	}
	pthread_mutex_unlock(&mutex);
}
