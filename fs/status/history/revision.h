/* SPDX-License-Identifier: Apache-2.0 */
/* revision.h - opens the tree of a version or time that a user has named. */
#ifndef FS_STATUS_HISTORY_REVISION_H
#define FS_STATUS_HISTORY_REVISION_H

#include "fs/control/revision_parse.h"
#include "fs/tree/history/revision_reader.h"

/* Open the tree of a version or time in the view r. A vague time, such as "2h", selects
 * the newest revision within its unit from which no busy file is missing. -EINVAL: the text
 * is neither; -ERANGE: the history does not have it. */
[[nodiscard]] int revision_open(struct kv_reader *r, const char *text,
				struct fs_revision_reader *reader);

/* What a version or time stands for. */
struct revision_range {
	struct fs_revision_reader reader; /* of exactly that time */
	uint64_t earliest;		  /* that is within its unit */
};
/* Open PATH@VERSION-or-TIME, which is cut down to PATH. After -EINVAL and -ERANGE, problem
 * has one line for the user. After 0 it may have a warning that the time is in doubt. */
[[nodiscard]] int revision_open_path(struct kv_reader *r, char *path,
				     struct revision_range *range,
				     struct buffer *problem);

#endif
