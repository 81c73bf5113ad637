/* SPDX-License-Identifier: Apache-2.0 */
/* gathered_call.h - takes the rest of an append from its caller's memory (split_append.h, SA1). */
#ifndef FS_MOUNT_APPEND_GATHERED_CALL_H
#define FS_MOUNT_APPEND_GATHERED_CALL_H

#include "fs/mount/request/stages.h"

/* A stage, which does nothing without r->write.searches_call. Set r->write.found_bytes to the
 * number of bytes that follow r in its call, or to -1 if r is not known to be the first piece. If
 * r->write.may_gather is set and the whole call fits into one entry, that becomes r->op.data. */
int gathered_call_take(struct request *r);

#endif
