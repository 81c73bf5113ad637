/* SPDX-License-Identifier: Apache-2.0 */
/* whole_file.h - the ioctls that replace or create a whole file in one entry.
 *
 * The content is a draft (drafts.h). RAFTFS_REPLACE rests on the kernel's check of
 * an open(2) for writing, and RAFTFS_CREATE on the permit of the draft.
 *
 * After a takeover the draft is gone. A request that the earlier daemon has
 * proposed gets the saved result, and any other fails with ENODATA. */
#ifndef FS_MOUNT_IOCTL_WHOLE_FILE_H
#define FS_MOUNT_IOCTL_WHOLE_FILE_H

#include "fs/mount/ioctl/dispatch.h"

/* Each of these is an ioctl_handler. */
void whole_file_version(struct request *r, const void *argument);
void whole_file_draft(struct request *r, const void *argument);
void whole_file_replace(struct request *r, const void *argument);
void whole_file_create(struct request *r, const void *argument);

#endif
