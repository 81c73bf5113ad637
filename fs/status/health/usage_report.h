/* SPDX-License-Identifier: Apache-2.0 */
/* usage_report.h - what `raftfsctl health` says of where the space has gone: the
 * limited directories that are nearly full, and who has most of a full tree.
 *
 * This names paths and may read many inodes, so it is not part of .raftfs/health,
 * which every user can read. Pure. */
#ifndef FS_STATUS_HEALTH_USAGE_REPORT_H
#define FS_STATUS_HEALTH_USAGE_REPORT_H

#include "fs/control/health.h"
#include "fs/tree/census.h"

/* Call this after tree_report_health(). It adds a note, and continues the problems of
 * a full tree. r must not change. The caller keeps the census from call to call. */
void usage_report_health(struct kv_reader *r, struct fs_census *census,
			 struct health *h);
/* Append the path of ino, and escape the characters that health.h keeps out of notes. A
 * long path loses its beginning. False: ino is not in the tree any more. */
bool usage_report_path(struct kv_reader *r, uint64_t ino, struct buffer *out);

#endif
