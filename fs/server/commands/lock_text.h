/* SPDX-License-Identifier: Apache-2.0 */
/* lock_text.h - prints one lock for `raftfsctl locks`. Pure. */
#ifndef FS_SERVER_COMMANDS_LOCK_TEXT_H
#define FS_SERVER_COMMANDS_LOCK_TEXT_H

#include "fs/control/json_writer.h"
#include "fs/tree/lock/run.h"

struct lock_row {
	uint64_t ino;
	struct fs_lock lock;
	bool is_waiting;
	bool is_deleted;	  /* the file is known to have no name */
	const struct fs_run *run; /* of a lock with FS_LOCK_RUN, else nullptr */
};

/* Append the line with the names of the columns. */
void lock_text_heading(struct buffer *out);
/* Append one line, in which only the last column can contain spaces. That is the
 * path, which is nullptr if none is known, followed by the command of a run. */
void lock_text_line(const struct lock_row *row, const char *path,
		    struct buffer *out);
/* Write the same as an element of a JSON array. */
void lock_text_json(const struct lock_row *row, const char *path,
		    struct json_writer *w);

#endif
