/* SPDX-License-Identifier: Apache-2.0 */
/* interference.h - tells from the journal what others have done to a path since a plan
 * (plan.h) has compared it. Pure. Functions return 0, -EIO or -EUCLEAN. */
#ifndef FS_SERVER_COPY_INTERFERENCE_H
#define FS_SERVER_COPY_INTERFERENCE_H

#include "fs/tree/tree.h"

/* If the journal has dropped events that were not read, all three are true. */
struct interference {
	uint64_t next_event;
	bool has_change; /* at the path, below it, or by a move above it */
	bool has_command; /* one of them came through no mount, as an edit does */
	bool has_directory_rights; /* one of them may have closed a directory */
};

/* r is the view of the plan. */
[[nodiscard]] int interference_begin(struct interference *i,
				     struct kv_reader *r);
/* Read the events up to the end of the view r. */
[[nodiscard]] int interference_update(struct interference *i,
				      struct kv_reader *r, const char *path);

#endif
