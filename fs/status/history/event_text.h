/* SPDX-License-Identifier: Apache-2.0 */
/* event_text.h - events of the journal as lines, as raftfsctl-watch(8) describes
 * them. */
#ifndef FS_STATUS_HISTORY_EVENT_TEXT_H
#define FS_STATUS_HISTORY_EVENT_TEXT_H

#include "fs/tree/journal/journal.h"

/* Can the event have changed what is at path or below it? The path has no
 * redundant slashes, so "" is the root. */
bool event_text_concerns(const struct fs_event *e, const char *path);
/* Can it have changed what is below its paths? */
bool event_text_moves_subtree(const struct fs_event *e);
/* Return "file", "directory", "symlink" or "other" for the type in a mode. */
const char *event_text_type(uint32_t mode);
/* Append the line of an event of r. Errors as for fs_journal_get(). */
[[nodiscard]] int event_text(struct kv_reader *r, const struct fs_event *e,
			     bool is_json, struct buffer *out);

#endif
