/* SPDX-License-Identifier: Apache-2.0 */
/* mount_search.h - looks for mounts inside the tree, in the mount namespaces of
 * all processes that this one can see. */
#ifndef FS_MOUNT_INOTIFY_MOUNT_SEARCH_H
#define FS_MOUNT_INOTIFY_MOUNT_SEARCH_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/types.h>

#include "base/bytes.h"

/* May something be mounted on or below this name, in the filesystem with this
 * device ("major:minor")? The name counts in any directory, because the kernel
 * may have outdated paths. If a table cannot be read: yes. The time grows with
 * the number of processes. Any thread. */
bool mount_search_name(const char *device, const char *name);

/* Each event of a backlog may need a search, so a complete one serves for a short
 * time. A further mount needs a look-up of its place. So the only tables that are
 * read again are those that had a mount inside the tree, and those of the processes
 * that have looked a name up since. As in a complete search, a mount is missed if
 * its place was looked up before the search and it is attached afterwards. */
struct mount_search_cache {
	_Atomic uint64_t until_ms; /* 0: the next search is a complete one */
	struct buffer tables;
	pthread_mutex_t lock; /* protects `callers`, and changes of until_ms */
	struct buffer callers;
};

void mount_search_cache_init(struct mount_search_cache *c);
void mount_search_cache_deinit(struct mount_search_cache *c);
/* This thread waits for the answer to a LOOKUP. Any thread. */
void mount_search_on_lookup(struct mount_search_cache *c, pid_t caller);
/* As mount_search_name(), but only one thread at a time. */
bool mount_search_cached(struct mount_search_cache *c, const char *device,
			 const char *name);

#endif
