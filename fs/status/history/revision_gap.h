/* SPDX-License-Identifier: Apache-2.0 */
/* revision_gap.h - finds changes between a version and the time that led to it.
 *
 * A time within an interval of the history (fs/tree/history/revision_reader.h) leads to the tree
 * before that interval. The journal tells whether a path has changed in between.
 * In that case the user gets an older content than the path had at that time. */
#ifndef FS_STATUS_HISTORY_REVISION_GAP_H
#define FS_STATUS_HISTORY_REVISION_GAP_H

#include "fs/tree/history/revision_reader.h"

/* Append one line for the user if the revision lacks a change at or below the
 * absolute path that was made before the second time_s, or if the journal no
 * longer reaches back far enough to tell. 0, or a negative errno. */
[[nodiscard]] int revision_gap_describe(const struct fs_revision_reader *reader,
					const char *path, int64_t time_s,
					struct buffer *out);

#endif
