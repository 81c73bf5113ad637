/* SPDX-License-Identifier: Apache-2.0 */
/* closes.h - records that a writer has closed a file, from FS_LEVEL_CONDITIONS
 * on.
 *
 * The closes are events of the kind FS_EVENT_WRITE in a ring of their own
 * (journal.h, KEY_CLOSES), so they push nothing out of the journal. Their path
 * is only the last name.
 *
 *   CL1  Any operation that has no `inos` closes the files in `closed`,
 *        before anything else and whatever its result is. FS_OP_CLOSE does only
 *        that. So closes need no entry of their own while a node goes on
 *        writing, and they keep their order among its changes.
 *   CL2  With FS_UNCLOSED, an operation that has written or created a file
 *        marks it for the session. A close removes the mark. The end of the
 *        session closes all that it has marked. From FS_LEVEL_UNDO on, an
 *        FS_OP_CLOSE can mark `ino` without writing.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_JOURNAL_CLOSES_H
#define FS_TREE_JOURNAL_CLOSES_H

#include "fs/tree/tree.h"

struct change;

/* Append the numbers of the files that the session has marked, as uint64_t. The session 0
 * stands for all. */
[[nodiscard]] int fs_unclosed(struct kv_reader *r, uint64_t session,
			      struct buffer *inos);

/* These leave a failure of the store in c->failure. */
/* It closes the files in `closed`, whatever the result (CL1). */
void closes_before(struct change *c);
void closes_after(struct change *c); /* CL2; the operation has succeeded */
/* There is no c->op. */
[[nodiscard]] int closes_end_session(struct change *c);

#endif
