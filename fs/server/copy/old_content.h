/* SPDX-License-Identifier: Apache-2.0 */
/* old_content.h - visits everything below a directory whose content is replaced, and
 * tells what the history cannot bring back. Pure. */
#ifndef FS_SERVER_COPY_OLD_CONTENT_H
#define FS_SERVER_COPY_OLD_CONTENT_H

#include "fs/tree/tree.h"

/* After so many steps, the caller lets other calls run. */
enum { OLD_CONTENT_STEPS = 256 };

/* It begins as all zeros. */
struct old_content {
	/* What was found last. A directory comes before its content. */
	struct fs_attr attr;
	struct buffer path; /* "" for the top, "/a/b" below it */
	/* The file is too large, or the directory's content lies too deep and is skipped. */
	bool is_unkept;
	/* What was found so far may not fit into the history. */
	bool overflows;
	uint64_t room_bytes; /* that is left there (history_room.h) */

	struct kv_reader *r;
	uint32_t depth;
	struct old_content_level {
		uint64_t dir;
		uint64_t cookie;
		uint64_t end;
		size_t path_size;
	} levels[LIMIT_REPLACE_DEPTH];
};

/* Find the top, which may also be a file. r must not change, and is lent until the
 * end. Both functions return 0 or a negative errno; -ENOENT: nothing is left. */
[[nodiscard]] int old_content_begin(struct old_content *w, struct kv_reader *r,
				    uint64_t top, uint64_t room_bytes);
[[nodiscard]] int old_content_next(struct old_content *w);
void old_content_deinit(struct old_content *w);

#endif
