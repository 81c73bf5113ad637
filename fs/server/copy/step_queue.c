/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/step_queue.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"

struct queued_step {
	struct copy_step step; /* its name, data and path are in `memory` */
	enum { STEP_WAITS, STEP_IN_FLIGHT, STEP_DONE } state;
	/* What it has made, or 0. If it is not done despite that, its second
	 * operation undoes what the inode has inherited. */
	uint64_t ino;
	uint8_t memory[];
};

static struct queued_step *step_at(const struct step_queue *q, uint64_t number)
{
	CHECK(q->first <= number && number < q->end);
	return q->steps[number % STEP_QUEUE_COUNT_MAX];
}

static void restart_search(struct step_queue *q)
{
	q->cursor = q->first;
	for (size_t i = 0; i < COUNT_OF(q->inodes); i++) {
		q->inodes[i] = (struct inode_state){.ino = q->made[i].ino};
	}
}

void step_queue_begin(struct step_queue *q, uint64_t staging)
{
	q->staging = staging;
	q->made[0].ino = staging;
	restart_search(q);
}

void step_queue_deinit(struct step_queue *q)
{
	for (; q->first < q->end; q->first++) {
		mem_free(step_at(q, q->first));
	}
	buffer_deinit(&q->path);
}

size_t step_queue_count(const struct step_queue *q)
{
	return q->end - q->first;
}

void step_queue_add(struct step_queue *q, const struct copy_step *step)
{
	const char *name = step->name != nullptr ? step->name : "";
	size_t name_size = strlen(name) + 1;
	const char *path = step->path != nullptr ? step->path : "";
	size_t path_size = strlen(path) + 1;
	size_t size = step->data.size;
	struct queued_step *s =
		mem_alloc(sizeof *s + name_size + size + path_size);

	CHECK(step_queue_count(q) < STEP_QUEUE_COUNT_MAX);
	*s = (struct queued_step){.step = *step};
	s->step.name = memcpy(s->memory, name, name_size);
	if (size > 0) {
		memcpy(s->memory + name_size, step->data.data, size);
	}
	s->step.data = bytes_of(s->memory + name_size, size);
	s->step.path = memcpy(s->memory + name_size + size, path, path_size);
	q->steps[q->end++ % STEP_QUEUE_COUNT_MAX] = s;
	q->data_bytes += size;
}

/* --- Operations ----------------------------------------------------------- */

static void describe_make(const struct step_queue *q, const struct copy_step *s,
			  struct fs_op *op)
{
	op->dir = s->depth > 0	? q->inodes[s->depth - 1].ino
		  : s->dir != 0 ? s->dir
				: q->staging;
	op->name = bytes_of_text(s->name);
	op->data = s->data;
	op->ino = s->linked;
	op->rdev = s->rdev;
	op->kind = s->linked != 0     ? FS_OP_LINK
		   : S_ISDIR(s->mode) ? FS_OP_MKDIR
		   : S_ISLNK(s->mode) ? FS_OP_SYMLINK
		   : S_ISREG(s->mode) ? FS_OP_SET
				      : FS_OP_MKNOD;
}

static void describe(const struct step_queue *q,
		     const struct queued_step *queued, struct fs_op *op)
{
	const struct copy_step *s = &queued->step;

	*op = (struct fs_op){.kind = FS_OP_SETATTR,
			     .ino = q->inodes[s->depth].ino,
			     .mode = s->mode,
			     .uid = s->uid,
			     .gid = s->gid,
			     .allowance = q->allowance};
	if (queued->ino != 0) {
		op->ino = queued->ino;
		op->valid = FS_SET_MODE | FS_SET_GID;
	} else if (s->kind == COPY_MAKE) {
		describe_make(q, s, op);
	} else if (s->kind == COPY_WRITE) {
		op->kind = FS_OP_WRITE;
		op->offset = s->offset;
		op->data = s->data;
	} else if (s->kind == COPY_EXTEND) {
		op->valid = FS_SET_SIZE;
		op->size = s->offset;
	} else if (s->kind == COPY_RIGHTS) {
		op->valid = FS_SET_MODE | FS_SET_UID | FS_SET_GID;
	} else if (s->kind == COPY_LIMITS) {
		*op = (struct fs_op){.kind = FS_OP_QUOTA,
				     .ino = op->ino,
				     .limits = s->limits};
	} else {
		CHECK(s->kind == COPY_XATTR);
		op->kind = FS_OP_SETXATTR;
		op->name = bytes_of_text(s->name);
		op->data = s->data;
	}
}

/* --- The search ----------------------------------------------------------- */

/* s is the step at the cursor. */
static bool is_ready(const struct step_queue *q, const struct queued_step *s)
{
	const struct inode_state *inode = &q->inodes[s->step.depth];

	if (s->state != STEP_WAITS ||
	    (s->step.twin != nullptr && s->step.linked == 0)) {
		return false;
	}
	/* It does not wait for other new names (SQ1). */
	if (s->step.kind == COPY_MAKE) {
		return s->step.depth == 0 || !inode[-1].has_own_steps;
	}
	/* Any other step waits for all earlier ones (SQ2). */
	return !inode->has_own_steps && !inode->has_new_names;
}

static void move_cursor(struct step_queue *q, const struct queued_step *s)
{
	struct inode_state *inode = &q->inodes[s->step.depth];

	if (s->step.kind == COPY_MAKE) {
		*inode = (struct inode_state){.ino = s->ino};
		if (s->step.depth > 0 && s->state != STEP_DONE) {
			inode[-1].has_new_names = true;
		}
	}
	inode->has_own_steps |= s->state != STEP_DONE;
	q->cursor++;
}

bool step_queue_peek(struct step_queue *q, struct fs_op *op, uint64_t *number)
{
	while (q->cursor < q->end) {
		struct queued_step *s = step_at(q, q->cursor);

		if (s->step.twin != nullptr) {
			s->step.linked = *s->step.twin;
		}
		if (is_ready(q, s)) {
			describe(q, s, op);
			op->flags |= q->flags;
			*number = q->cursor;
			return true;
		}
		move_cursor(q, s);
	}
	return false;
}

void step_queue_proposed(struct step_queue *q, uint64_t number)
{
	step_at(q, number)->state = STEP_IN_FLIGHT;
}

/* --- Results -------------------------------------------------------------- */

static void note_made(struct step_queue *q, const struct queued_step *s)
{
	uint32_t depth = s->step.depth;

	if (s->step.kind != COPY_MAKE) {
		return;
	}
	if (depth > 0) {
		q->path.size = q->made[depth - 1].path_size;
		buffer_printf(&q->path, "/%s", s->step.name);
	} else {
		buffer_reset(&q->path);
		buffer_printf(&q->path, "%s", s->step.path);
	}
	q->made[depth] = (struct made_inode){s->ino, q->path.size};
}

static void drop_done_steps(struct step_queue *q)
{
	while (q->first < q->end && step_at(q, q->first)->state == STEP_DONE) {
		struct queued_step *s = step_at(q, q->first);

		note_made(q, s);
		q->data_bytes -= s->step.data.size;
		q->first++;
		mem_free(s);
	}
}

/* An inode of the copy can only be missing because the staging directory was
 * discarded. A SET succeeds for a name that exists, but the steps of two files would
 * then write to one inode. */
static int error_of(const struct queued_step *s, const struct fs_result *result)
{
	bool is_new = s->step.kind == COPY_MAKE && s->ino == 0;
	int error = result->error;

	if (s->step.linked != 0) {
		return -error;
	}
	if (error == ENOENT || error == ESTALE) {
		return -ECANCELED;
	}
	return is_new && (error == 0 ? !result->created : error == EEXIST)
		       ? -ENOTUNIQ
		       : -error;
}

int step_queue_applied(struct step_queue *q, uint64_t number,
		       const struct fs_result *result)
{
	struct queued_step *s = step_at(q, number);
	const struct fs_attr *attr = &result->attr;
	int rc = error_of(s, result);

	CHECK(s->state == STEP_IN_FLIGHT);
	if (rc != 0) {
		return rc;
	}
	s->state = STEP_DONE;
	if (s->step.kind == COPY_MAKE && s->ino == 0) {
		s->ino = attr->ino;
		if (s->step.made != nullptr) {
			*s->step.made = attr->ino;
		}
		if (q->on_made != nullptr) {
			q->on_made(q, number, s->ino);
		}
		/* It may have inherited from a set-group-ID directory. */
		if (s->step.linked == 0 &&
		    (attr->gid != s->step.gid || attr->mode != s->step.mode)) {
			s->state = STEP_WAITS;
		}
	}
	drop_done_steps(q);
	restart_search(q);
	return 0;
}

void step_queue_blame(struct step_queue *q, uint64_t number,
		      struct buffer *path)
{
	for (uint64_t n = q->first; n <= number; n++) {
		note_made(q, step_at(q, n));
	}
	q->path.size = q->made[step_at(q, number)->step.depth].path_size;
	buffer_printf(path, "%s",
		      q->path.size > 0 ? buffer_text(&q->path) : "/");
}
