/* SPDX-License-Identifier: Apache-2.0 */
/* The commands apply and restore propose the operations of copy.h, one at a time.
 * The steps of apply are requests, and those of restore come from the history.
 *
 * The job holds the hidden folder, and discards it if it ends before the commit.
 * If the daemon ends instead, so does the hold, and the leader discards it. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "fs/control/copy.h"
#include "fs/control/job_internal.h"
#include "fs/control/moment.h"
#include "fs/control/names.h"
#include "fs/control/past_walk.h"

struct job_copy {
	struct copy copy;
	uint64_t held;		  /* the hidden folder, or 0 */
	struct past_walk *walk;	  /* NULL: the command is apply */
	struct fs_moments before; /* the commit; zeros: not known */
};

static const char *reason_of(int error)
{
	switch (error) {
	case ECANCELED:
		return "this node was cut off for too long";
	case EEXIST:
		return "the path was created meanwhile";
	case EBUSY:
		return "the folder was moved or removed meanwhile";
	case ENOSPC:
		return "the old and the new content must both fit; see "
		       "raftfsctl limits";
	case EFBIG:
		return "see raftfsctl limits";
	case ENODATA:
		return "the history lacks that version of a subfolder; move "
		       "that away, or restore single files";
	case ELOOP:
		return JOB_LINK_HINT;
	case EPERM:
		return "the name .raftfs is reserved in the root";
	default:
		return "";
	}
}

static enum job_turn fail(struct message_response *response, int error)
{
	job_answer(response, error == ESTALE ? ENOENT : error);
	job_explain(response, reason_of(error));
	if (error == E2BIG) {
		response->error = EFBIG;
		snprintf(response->reason, sizeof response->reason,
			 "the old and the new folder may each have %d names; "
			 "use subfolders for more",
			 LIMIT_REPLACE_NAMES);
	}
	return JOB_ANSWERS;
}

/* --timeout applies to each operation, not to all of them together. */
static enum job_turn propose(struct job *job, const struct fs_op *op)
{
	job->deadline_ms = kv_now_ms() + job->env->timeout_ms;
	(void)job_propose(job, op);
	job->phase = JOB_COPY;
	return JOB_WAITS;
}

static enum job_turn take(struct job *job, const struct copy_step *step,
			  struct message_response *response)
{
	struct fs_op op;
	int rc = copy_take(&job->copy->copy, kv_newest(job->env->kv), step);

	if (rc == -ENOENT || rc == -ESTALE) {
		job_answer(response, ENOENT);
		job_explain(response, "the folder above it must exist");
		return JOB_ANSWERS;
	}
	if (rc != 0) {
		return fail(response, -rc);
	}
	if (step->kind == COPY_COMMIT &&
	    fs_moments(kv_newest(job->env->kv), &job->copy->before) != 0) {
		job->copy->before = (struct fs_moments){0};
	}
	CHECK(copy_next(&job->copy->copy, &op));
	return propose(job, &op);
}

/* Return false after filling in the refusal. */
static bool begin(struct job *job, struct message_response *response)
{
	struct fs_attr root;

	if (fs_getattr(kv_newest(job->env->kv), FS_ROOT, &root) != 0) {
		job_answer_path(job, response, -ENOENT);
	} else if (kv_level(job->env->kv) < FS_LEVEL_HISTORY) {
		job_answer(response, EOPNOTSUPP);
		job_explain(response, "the cluster must be at level 4; see "
				      "raftfsctl level");
	} else {
		job->copy = mem_zalloc(sizeof *job->copy);
	}
	return job->copy != NULL;
}

enum job_turn job_apply(struct job *job, struct message_response *response)
{
	struct copy_step step;

	job->phase = JOB_COPY;
	if (job->words == NULL || copy_step_decode(job->words, &step) != 0) {
		return fail(response, EINVAL);
	}
	if (job->copy == NULL && !begin(job, response)) {
		return JOB_ANSWERS;
	}
	step.data = buffer_bytes(&job->data);
	return take(job, &step, response);
}

static enum job_turn take_from_past(struct job *job,
				    struct message_response *response)
{
	struct copy_step step;
	int rc = past_walk_next(job->copy->walk, &step);

	if (rc == -ENOENT) {
		return job_refuse_absent(
			job, response,
			"it did not exist then, or was not kept");
	}
	return rc != 0 ? fail(response, -rc) : take(job, &step, response);
}

enum job_turn job_restore(struct job *job, struct message_response *response)
{
	if (!begin(job, response)) {
		return JOB_ANSWERS;
	}
	job->view = kv_view_open(job->env->kv);
	if (!job_open_past(job, response)) {
		return JOB_ANSWERS;
	}
	job->copy->copy.sets_rights = true;
	job->copy->walk = past_walk_new(&job->past, job->path);
	return take_from_past(job, response);
}

static void report_restored(struct job *job)
{
	char since[MOMENT_TEXT_BYTES];
	int64_t since_s;

	buffer_printf(&job->data, "Restored ");
	names_escape(job->path, &job->data);
	buffer_printf(&job->data, " from version %" PRIu64, job->past.moment);
	if (fs_moment_time(job->past.present, job->past.moment, &since_s) ==
	    0) {
		moment_format(since_s, since);
		buffer_printf(&job->data, " of %s", since);
	}
	buffer_printf(&job->data, ".\n");
}

static enum job_turn end_restore(struct job *job,
				 struct message_response *response)
{
	past_walk_describe_lost(job->copy->walk, &job->warning);
	buffer_reset(&job->data);
	report_restored(job);
	job_answer(response, 0);
	job_warn(job, response);
	response->data = buffer_bytes(&job->data);
	return JOB_ANSWERS;
}

/* The commit has begun an interval, so the moment that was the present just before
 * it has the old content, unless the history is off or too small. */
static void report_undo(struct job *job)
{
	uint64_t moment = job->copy->before.present;
	struct fs_moments now;

	if (fs_moments(kv_newest(job->env->kv), &now) != 0 ||
	    moment < now.oldest || moment >= now.present) {
		buffer_printf(&job->data,
			      "The history does not have the old content.\n");
		return;
	}
	buffer_printf(
		&job->data,
		"To undo, except for files above 1 MiB: raftfsctl restore ");
	names_quote(job->copy->copy.path, &job->data);
	buffer_printf(&job->data, "@%" PRIu64 "\n", moment);
}

static enum job_turn end_apply(struct job *job,
			       struct message_response *response)
{
	const struct copy *c = &job->copy->copy;
	bool is_new = c->name[0] != '\0';

	buffer_reset(&job->data);
	buffer_printf(&job->data, is_new ? "Created " : "Replaced ");
	names_escape(c->path, &job->data);
	if (is_new) {
		names_escape(c->name, &job->data);
		buffer_printf(&job->data, ".\n");
	} else {
		buffer_printf(&job->data,
			      ", which had %" PRIu64
			      " name%s and now has %zu. ",
			      c->old_count, c->old_count == 1 ? "" : "s",
			      c->top_count);
		report_undo(job);
	}
	job_answer(response, 0);
	response->data = buffer_bytes(&job->data);
	return JOB_ANSWERS;
}

/* Before the commit, an operation with an unknown outcome is invisible, and an
 * inode can only be missing because the hidden folder was discarded. */
static enum job_turn refuse(struct job *job, struct message_response *response)
{
	const struct copy_step *step = &job->copy->copy.step;
	int error = job->result.error;

	if (step->kind != COPY_COMMIT) {
		if (job->status == STATUS_UNKNOWN) {
			job->status = STATUS_TIMED_OUT;
		}
		if ((error == ENOENT || error == ESTALE) && step->linked == 0) {
			error = ECANCELED;
		}
	}
	return job->status != 0 ? job_refuse(job, response)
				: fail(response, error);
}

enum job_turn job_on_copied(struct job *job, struct message_response *response)
{
	struct job_copy *j = job->copy;
	struct fs_op op;

	if (job->status != 0 || job->result.error != 0) {
		return refuse(job, response);
	}
	copy_applied(&j->copy, &job->result.attr);
	if (j->held == 0) {
		j->held = j->copy.hidden;
		kv_hold(job->env->kv, j->held);
	}
	if (copy_next(&j->copy, &op)) {
		return propose(job, &op);
	}
	if (j->walk != NULL) {
		return j->copy.is_committed ? end_restore(job, response)
					    : take_from_past(job, response);
	}
	if (j->copy.is_committed) {
		return end_apply(job, response);
	}
	job->phase = JOB_COPY_PAUSE;
	return job_answer(response, 0);
}

bool job_wants_request(const struct job *job)
{
	return job->phase == JOB_COPY_PAUSE;
}

void job_take_request(struct job *job, const struct message_request *request)
{
	*job->words = *request;
	job->words->data = bytes_of("", 0);
	buffer_reset(&job->data);
	buffer_append_bytes(&job->data, request->data);
}

static void nobody_waits(void *context, int status, struct bytes result)
{
	(void)context;
	(void)status;
	(void)result;
}

static void discard(const struct job_env *env, uint64_t hidden)
{
	struct fs_op op = {.kind = FS_OP_DISCARD, .source = hidden};
	struct buffer encoded = {0};

	fs_op_encode(&op, &encoded);
	(void)kv_propose(env->kv, buffer_bytes(&encoded),
			 kv_now_ms() + env->timeout_ms, nobody_waits, NULL);
	buffer_deinit(&encoded);
}

void job_free_copy(struct job *job)
{
	struct job_copy *j = job->copy;

	if (j->held != 0) {
		if (!j->copy.is_committed) {
			discard(job->env, j->held);
		}
		kv_release(job->env->kv, j->held);
	}
	if (j->walk != NULL) {
		past_walk_free(j->walk);
	}
	mem_free(j);
}
