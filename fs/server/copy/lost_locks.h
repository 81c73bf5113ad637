/* SPDX-License-Identifier: Apache-2.0 */
/* lost_locks.h - warns of the locked files that the commit of a copy (copy.h) has
 * replaced or removed. It reads the state after the commit, so it also finds a
 * lock that was taken at the last moment. */
#ifndef FS_SERVER_COPY_LOST_LOCKS_H
#define FS_SERVER_COPY_LOST_LOCKS_H

#include "fs/server/copy/copy.h"
#include "fs/server/copy/locked_walk.h"
#include "fs/server/copy/path_list.h"

/* It begins as all zeros. */
struct lost_locks {
	const struct copy *copy;
	struct locked_walk walk;
	struct path_list files;
};

/* r must not change. It and the copy are lent until the search has ended. */
void lost_locks_begin(struct lost_locks *l, struct kv_reader *r,
		      const struct copy *copy);
void lost_locks_deinit(struct lost_locks *l);
/* Search a bounded part. Return whether the search has ended. */
bool lost_locks_search(struct lost_locks *l);
/* Put the warning, if there is one, into the empty buffer. It fits into the reason
 * of a response. */
void lost_locks_describe(struct lost_locks *l, struct buffer *out);

#endif
