/* SPDX-License-Identifier: Apache-2.0 */
/* step_queue.h - the steps of a copy that fill its staging directories (step_feed.h), from
 * their arrival until they are applied. It tells which operations may be in flight
 * together. Pure.
 *
 * An operation names its directory by the inode number, which is known only when
 * that directory has been made. The queue looks past the steps that wait for such a
 * number. So a copy waits once for each level of its tree, not for each directory.
 * An operation that makes many files would need a new level of the cluster.
 *
 *   SQ1  A step that makes a name waits for the earlier steps of its directory,
 *        but not for those that make other names in it.
 *   SQ2  Any other step waits for all earlier steps of its inode, and for those that
 *        make names in it. So no name inherits a default ACL that comes later,
 *        and no write removes the capabilities that follow it.
 *   SQ3  Hence the operations in flight give the same files in any order. That is
 *        needed, because proposals can overtake each other or fail alone. */
#ifndef FS_SERVER_COPY_STEP_QUEUE_H
#define FS_SERVER_COPY_STEP_QUEUE_H

#include "fs/control/copy_step.h"
#include "fs/tree/tree.h"

enum {
	STEP_QUEUE_COUNT_MAX = 2048,
	/* A caller adds no step to a queue that has this much data. */
	STEP_QUEUE_BYTES_MAX = 4 << 20,
};

struct queued_step;

/* It begins as all zeros. Steps are numbered in the order of their arrival, and
 * leave in that order. */
struct step_queue {
	struct queued_step *steps[STEP_QUEUE_COUNT_MAX]; /* number % size */
	uint64_t first, end;
	size_t data_bytes;

	uint64_t staging;
	struct usage_part allowance; /* of each operation (staging.h, SD4) */
	uint32_t flags;		     /* of each operation */
	/* The step with this number has made an inode; may be nullptr. */
	void (*on_made)(struct step_queue *q, uint64_t number, uint64_t ino);
	/* By depth: the last inode that a step before `first` has made, and where
	 * its path ends in `path`. */
	struct made_inode {
		uint64_t ino;
		size_t path_size;
	} made[LIMIT_REPLACE_DEPTH + 1];
	struct buffer path;

	/* The search for operations has reached this step. By depth: the last inode
	 * before it, and the unfinished steps of that inode. */
	uint64_t cursor;
	struct inode_state {
		uint64_t ino;
		bool has_own_steps;
		bool has_new_names;
	} inodes[LIMIT_REPLACE_DEPTH + 1];
};

/* The staging directory stands at depth 0, unless a step makes a name there. */
void step_queue_begin(struct step_queue *q, uint64_t staging);
void step_queue_deinit(struct step_queue *q);
size_t step_queue_count(const struct step_queue *q);

/* Copy a step other than BEGIN and COMMIT. It belongs to an inode that a step has made,
 * and the queue has fewer than STEP_QUEUE_COUNT_MAX steps. */
void step_queue_add(struct step_queue *q, const struct copy_step *step);
/* Get the next operation that may be proposed, and the number of its step. op is
 * lent until that is applied. False: there is none now. */
bool step_queue_peek(struct step_queue *q, struct fs_op *op, uint64_t *number);
void step_queue_proposed(struct step_queue *q, uint64_t number);
/* Return 0, or the negative errno with which the copy fails. -ECANCELED: the staging
 * directory was discarded; -ENOTUNIQ: an earlier step has made the same name. */
[[nodiscard]] int step_queue_applied(struct step_queue *q, uint64_t number,
				     const struct fs_result *result);
/* Append the path of a step that has failed. It begins with the `path` of depth 0, or
 * is "/". Only step_queue_deinit() may follow. */
void step_queue_blame(struct step_queue *q, uint64_t number,
		      struct buffer *path);

#endif
