/* SPDX-License-Identifier: Apache-2.0 */
/* undo_gaps.h - finds what an apply has removed or changed for good, because the
 * history does not keep it. Pure. */
#ifndef FS_SERVER_COPY_UNDO_GAPS_H
#define FS_SERVER_COPY_UNDO_GAPS_H

#include "fs/server/copy/copy.h"
#include "fs/server/copy/history_room.h"
#include "fs/server/copy/path_list.h"

/* It begins as all zeros. */
struct undo_gaps {
	const struct copy *copy;
	struct history_room room;
	bool is_measured;
	struct old_content old;
	int rc;		 /* of the last step in `old` */
	uint64_t twin;	 /* the new file that is being compared, or 0 */
	uint64_t offset; /* in that */
	struct buffer path;
	struct path_list files;
};

/* r has the state after the commit. It and the copy are lent until the end. */
void undo_gaps_begin(struct undo_gaps *g, struct kv_reader *r,
		     const struct copy *copy);
void undo_gaps_deinit(struct undo_gaps *g);
/* Do a bounded part of the search. Return whether it has ended. */
bool undo_gaps_search(struct undo_gaps *g);
/* Continue a warning with what was found, if anything. */
void undo_gaps_describe(struct undo_gaps *g, struct buffer *out);

#endif
