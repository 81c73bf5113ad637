/* SPDX-License-Identifier: Apache-2.0 */
/* copy_step.h - the steps in which new content is described to the daemon, and what else
 * raftfsctl and the daemon exchange for an apply or a restore. Pure.
 *
 * A pass has BEGIN, then the files depth first, then COMMIT. A step names its file by its
 * depth: it is the last one that was made there. The directory itself has depth 0.
 *
 * The first request has the path, and the options as its arguments. For a restore, its data
 * has the excepted paths, each with a NUL. For an apply, the data of each request is a batch
 * of steps, and COMMIT is a batch of its own. The daemon may ask for any number of passes,
 * which must have the same batches.
 *
 * The exit code of each response is an enum copy_signal. If an apply is refused because of a
 * file, the data of that response is its path below the directory. */
#ifndef FS_CONTROL_COPY_STEP_H
#define FS_CONTROL_COPY_STEP_H

#include "fs/control/message.h"
#include "fs/tree/tree.h"

/* A daemon of 1.0.0 would ignore the options of "apply" and "restore", even --dry-run. */
#define COPY_APPLY_COMMAND "apply-edits"
#define COPY_RESTORE_COMMAND "restore-edits"

#define COPY_DRY_RUN "--dry-run"
#define COPY_YES "--yes"
#define COPY_MAY_ASK "--may-ask" /* COPY_ASKS may take the place of a refusal */

enum copy_signal {
	COPY_DONE,	  /* the data is the report */
	COPY_WANTS_BATCH, /* send the next one */
	COPY_WANTS_PASS,  /* send the first one again */
	/* Nothing was changed. The data says what the user must confirm, after which the
	 * command is repeated with COPY_YES. */
	COPY_ASKS,
	/* More responses follow these. The data has a part of the lines of a dry run. */
	COPY_LISTS,
	/* These have progress. */
	COPY_COMPARES,
	COPY_STAGES_FILES,
	COPY_STAGES_BYTES,
};

/* --- Steps ---------------------------------------------------------------- */

enum copy_kind {
	COPY_BEGIN = 1, /* as MAKE, without a name */
	COPY_MAKE,   /* name, mode, uid, gid; data: first content, or target */
	COPY_WRITE,  /* data at offset */
	COPY_EXTEND, /* the file ends at offset */
	COPY_XATTR,  /* the attribute `name` is data */
	COPY_COMMIT,
	COPY_RIGHTS, /* a directory gets mode, uid and gid; this is not sent */
	COPY_LIMITS, /* a new directory gets `limits`; this is not sent */
};

enum {
	COPY_BATCH_BYTES = LIMIT_WRITE_BYTES,
	/* The data of a step that is sent. A whole number of blocks leaves room for the rest. */
	COPY_DATA_BYTES = COPY_BATCH_BYTES - LIMIT_BLOCK_BYTES,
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
	const struct fs_attr
		*source; /* BEGIN, MAKE: what is copied; or nullptr */
	/* These are for a MAKE in a step_queue, and may be 0. */
	uint64_t linked; /* the name is for this inode, not for a new one */
	const uint64_t
		*twin; /* the same, once an earlier step has set it as `made` */
	uint64_t *made;	  /* gets the number of the new inode */
	uint64_t dir;	  /* at depth 0: the staging directory */
	const char *path; /* at depth 0: for step_queue_blame() */
};

/* Append the step. False: it would make the batch larger than COPY_BATCH_BYTES. */
bool copy_step_encode(const struct copy_step *step, struct buffer *batch);
/* Take the first step of a batch, into which it points. STATUS_MALFORMED. */
[[nodiscard]] int copy_step_decode(struct bytes *batch, struct copy_step *step);

/* --- The lines of a dry run ----------------------------------------------- */

enum copy_effect { COPY_ADDS, COPY_CHANGES, COPY_REMOVES, COPY_EFFECTS };

struct copy_line {
	enum copy_effect effect;
	bool is_dir;
	bool is_loss;	  /* the history cannot bring it back */
	const char *path; /* the root is "" */
};

void copy_line_encode(const struct copy_line *line, struct buffer *out);
/* Take the first line, which points into the bytes. False: no whole one is left. */
bool copy_line_decode(struct bytes *lines, struct copy_line *line);

#endif
