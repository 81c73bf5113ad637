/* SPDX-License-Identifier: Apache-2.0 */
/* revision.h - opens the tree of a version or time that a user has named. */
#ifndef FS_STATUS_HISTORY_REVISION_H
#define FS_STATUS_HISTORY_REVISION_H

#include "fs/control/revision_parse.h"
#include "fs/tree/history/revision_reader.h"

/* Open the tree of a version or time in the view r. -EINVAL: the text is
 * neither; -ERANGE: the history does not have it. */
[[nodiscard]] int revision_open(struct kv_reader *r, const char *text,
				struct fs_revision_reader *reader);
/* The same for PATH@VERSION-or-TIME, which is cut down to PATH. After -EINVAL
 * and -ERANGE, problem has one line for the user. After 0 it may have a
 * warning: that the time is in doubt, or that of revision_gap.h. */
[[nodiscard]] int revision_open_path(struct kv_reader *r, char *path,
				     struct fs_revision_reader *reader,
				     struct buffer *problem);

#endif
