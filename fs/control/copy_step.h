/* SPDX-License-Identifier: Apache-2.0 */
/* copy_step.h - the steps in which new content is described to the daemon. Pure.
 *
 * `raftfsctl apply` sends each step as one request, all over one connection:
 * BEGIN, then the files depth first, then COMMIT. A step names its file by its
 * depth: it is the last one that was made there. The directory itself has depth
 * 0.
 *
 * The daemon answers once it has queued the step. If the step fails, a later request
 * gets the error, and COMMIT at the latest. The data of that response is the path of
 * the step's file, in which "/" is the directory itself. While a request waits for
 * earlier steps, it gets responses with progress.
 * Requests set may_defer, because a daemon of 0.6.0 or 1.0.0 does this only then. */
#ifndef FS_CONTROL_COPY_STEP_H
#define FS_CONTROL_COPY_STEP_H

#include "fs/control/message.h"
#include "fs/tree/tree.h"

enum copy_kind {
	COPY_BEGIN = 1, /* name: the path; mode, uid, gid: if it is missing */
	COPY_MAKE,   /* name, mode, uid, gid; data: first content, or target */
	COPY_WRITE,  /* data at offset */
	COPY_EXTEND, /* the file ends at offset */
	COPY_XATTR,  /* the attribute `name` is data */
	COPY_COMMIT,
	COPY_RIGHTS, /* a directory gets mode, uid and gid; this is not sent */
	COPY_LIMITS, /* a new directory gets `limits`; this is not sent */
};

struct copy_step {
	enum copy_kind kind;
	uint32_t depth; /* at most LIMIT_REPLACE_DEPTH */
	uint32_t mode;	/* with the type */
	uint32_t uid;
	uint32_t gid;
	uint64_t offset;
	const char *name; /* nullptr: none; shorter than LIMIT_PATH_BYTES */
	struct bytes data;
	/* These are not sent. */
	uint32_t rdev;
	struct usage_part limits;
	uint64_t linked; /* the name is for this inode; 0: for a new one */
	const struct fs_attr
		*source; /* BEGIN, MAKE: what is copied; or nullptr */
};

/* The request borrows the data. */
void copy_step_encode(const struct copy_step *step,
		      struct message_request *request);
/* The step points into the request. STATUS_MALFORMED. */
[[nodiscard]] int copy_step_decode(const struct message_request *request,
				   struct copy_step *step);

#endif
