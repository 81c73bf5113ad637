/* SPDX-License-Identifier: Apache-2.0 */
/* reply_cache.h - the replies that the kernel may cache.
 *
 * This connects attr_cache.h and dentry_cache.h with FUSE. Only `--reads fresh`
 * gives timeouts. Replies to changes never have one, because the kernel accepts
 * them even after a revocation. Content is not cached (open.c). */
#ifndef FS_MOUNT_REQUEST_REPLY_CACHE_H
#define FS_MOUNT_REQUEST_REPLY_CACHE_H

#include "fs/mount/request/request.h"

void reply_cache_start(struct mount *m);
void reply_cache_stop(struct mount *m); /* when no request is served any more */

/* These answer with r->attr, which was read after r->since. For a LOOKUP,
 * r->ino and r->text are the directory and the name. */
void reply_cache_reply_attr(struct request *r);
void reply_cache_reply_found(struct request *r);
void reply_cache_reply_absent(struct request *r);

/* One reply to READDIRPLUS. It begins as all zeros. */
struct reply_cache_listing {
	struct dentry_reply names;
	uint32_t timeout_ms; /* of the names; 0: add no attributes */
	uint64_t began_ms;
	unsigned entries;     /* that have got attributes */
	struct buffer cached; /* inode numbers */
};

/* Add the attributes to an entry, if the kernel may cache it. The entry was
 * read after r->since, and is certain to fit into the reply. */
void reply_cache_add(struct request *r, struct reply_cache_listing *l,
		     struct bytes name, struct fuse_entry_param *e);
/* Should the reply end here, although it has space left? */
bool reply_cache_is_full(const struct reply_cache_listing *l);
/* The reply has been written. */
void reply_cache_end_listing(struct mount *m, struct reply_cache_listing *l);

#endif
