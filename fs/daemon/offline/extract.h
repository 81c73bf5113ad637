/* SPDX-License-Identifier: Apache-2.0 */
/* extract.h - copies a file or a directory of a tree to this machine.
 *
 *   EX1  The copy is built in a private directory beside the destination. Nobody else
 *        can reach a part of it before that has its final mode and owner.
 *   EX2  One rename gives it its name, unless that name exists. So the destination
 *        appears finished or not at all, and nothing is replaced or followed.
 *   EX3  Each file is created exclusively, by a plain name in an open directory. So
 *        nothing is written elsewhere, whatever the tree contains.
 *   EX4  What the system refuses of one entry is left out and reported. A failure that
 *        concerns all entries, such as a full disk, ends the copy.
 *
 * On failure the functions return a status, and problem receives one line. */
#ifndef FS_DAEMON_OFFLINE_EXTRACT_H
#define FS_DAEMON_OFFLINE_EXTRACT_H

#include "fs/daemon/offline/scratch.h"
#include "fs/daemon/offline/tree_walk.h"

struct extract {
	/* The caller sets these three; the functions are called during the copy. */
	void (*progress)(void *context, uint64_t done_bytes);
	/* The system has refused a file or an attribute, which is left out. */
	void (*omitted)(void *context, const char *line);
	void *context;

	uint64_t omitted_count;
	uint64_t disowned_count; /* files whose owner or group was refused */

	/* The other fields are private. */
	char *destination;
	bool needs_directory; /* it was given with a slash at its end */
	struct scratch staging;
	struct kv_reader *r;
	struct buffer *problem;
	int directory; /* in which the next entry is made */
	int links; /* has a name for each file with hard links: its inode number */
	int top;	      /* the copy, if it is a directory; else -1 */
	size_t omitted_depth; /* of the walk, within a directory that is left out */
	struct buffer data;
	uint64_t done_bytes;
};

/* Prepare the copy. The rules of scratch_open() apply.
 * STATUS_EXISTS: the destination exists. */
[[nodiscard]] int extract_open(struct extract *x, const char *destination,
			       struct buffer *problem);
/* Make the copy; at most once. Errors as for tree_walk() and extract_open(), and those
 * of the disk. */
[[nodiscard]] int extract_run(struct extract *x, struct kv_reader *r,
			      const char *path, struct buffer *problem);
void extract_close(struct extract *x);

#endif
