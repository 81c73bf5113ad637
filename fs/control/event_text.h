/* SPDX-License-Identifier: Apache-2.0 */
/* event_text.h - events of the journal as lines, as raftfsctl-watch(8) describes
 * them. */
#ifndef FS_CONTROL_EVENT_TEXT_H
#define FS_CONTROL_EVENT_TEXT_H

#include "fs/tree/journal.h"

/* Append the line of the event with this number, unless the event does not
 * concern `path`. That has no slash at its end, so "" is the root. Errors as for
 * fs_journal_get(). */
MUST_USE int event_text(struct kv_reader *r, uint64_t number, const char *path,
			bool is_json, struct buffer *out);

#endif
