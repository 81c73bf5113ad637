/* SPDX-License-Identifier: Apache-2.0 */
/* mapped_files.h - tells page_copies.h about the files that may be mapped for
 * writing: when they are opened and closed, when they change, and when their
 * pages are dropped. The takeover state records which changes the pages are
 * known to contain.
 *
 * Any thread. */
#ifndef FS_MOUNT_MAPS_MAPPED_FILES_H
#define FS_MOUNT_MAPS_MAPPED_FILES_H

#include "fs/mount/request/request.h"

/* r->handle is new, and r->attr is of its file. */
void mapped_files_open(struct request *r);
void mapped_files_close(struct mount *m, const struct handle *handle);
/* Continue with the handles that handles_restore() has made. */
void mapped_files_resume(struct mount *m);
/* This request of the kernel is about to be served (page_copies.h, PC5). INIT must
 * have been served. */
void mapped_files_on_request(struct mount *m, struct bytes request);

/* The callback for kv_watch(); context: the mount. */
void mapped_files_on_notification(void *context, uint64_t index,
				  struct bytes notification);

#endif
