/* SPDX-License-Identifier: Apache-2.0 */
/* The commands apply and restore propose the operations of copy.h, one at a time.
 * The steps of apply are requests, and those of restore come from the history.
 *
 * Before the commit, each locked file that is unchanged gets an extra link
 * (copy_keep.h). After it, the other locked files are reported (lost_locks.h).
 *
 * The call holds a reference to the staging directory, and discards the directory
 * if it ends before the commit. If the daemon exits instead, the reference is
 * dropped, and the leader discards the directory. */
#include <errno.h>
#include <inttypes.h>

#include "base/text/format.h"
#include "fs/control/names.h"
#include "fs/server/answer.h"
#include "fs/server/commands/old_tree.h"
#include "fs/server/commands/table.h"
#include "fs/server/copy/copy.h"
#include "fs/server/copy/copy_keep.h"
#include "fs/server/copy/lost_locks.h"
#include "fs/server/copy/revision_walk.h"

/* Files may be locked while a search for locked files waits, so it is repeated. */
enum { SEARCHES_MAX = 3 };

struct copy_state {
	struct copy copy;
	bool holds_staging;	    /* kv_ref() was called for copy.staging */
	struct old_tree old;	    /* of restore; it is in the call's view */
	struct revision_walk *walk; /* NULL: the command is apply */
	struct fs_revisions before; /* the commit; zeros: not known */
	uint32_t level;		    /* when the copy was complete */

	struct kv_view *view; /* of `keep` or `lost`; or NULL */
	struct copy_keep keep;
	unsigned search_count;
	bool has_waited; /* since the view was opened */
	struct lost_locks lost;
	struct buffer last_warning;
};

static enum call_progress on_applied(struct command_call *call);
static enum call_progress begin_search(struct command_call *call);
static enum call_progress search(struct command_call *call);

static const char *reason_of(int error)
{
	switch (error) {
	case ECANCELED:
		return "this node was cut off for too long";
	case EEXIST:
		return "the path was created meanwhile";
	case EBUSY:
		return "the directory was moved or removed meanwhile";
	case EAGAIN:
		return "a file that is kept, or the rights above it, changed "
		       "meanwhile; run the command again";
	case ENOSPC:
		return "the old and the new content must both fit; see "
		       "raftfsctl limits";
	case EFBIG:
		return "see raftfsctl limits";
	case ENODATA:
		return "the history lacks that version of a subdirectory; move "
		       "that away, or restore single files";
	case ELOOP:
		return ANSWER_LINK_HINT;
	case EPERM:
		return "the name .raftfs is reserved in the root";
	default:
		return "";
	}
}

static enum call_progress fail(struct command_call *call, int error)
{
	if (error == E2BIG) {
		return answer_refuse(
			call, EFBIG,
			"the old and the new directory may each have %d names; "
			"use subdirectories for more",
			LIMIT_REPLACE_NAMES);
	}
	return answer_refuse(call, error == ESTALE ? ENOENT : error, "%s",
			     reason_of(error));
}

/* A proposal before the commit has failed. Nobody can see its effect, so the user
 * is not told that it may still take effect. */
static enum call_progress fail_invisibly(struct command_call *call)
{
	return answer_status(call, call->status == STATUS_UNKNOWN
					   ? STATUS_TIMED_OUT
					   : call->status);
}

/* --timeout applies to each operation, not to all of them together. */
static enum call_progress propose(struct command_call *call,
				  const struct fs_op *op, call_step next)
{
	call_renew_deadline(call);
	return call_propose(call, op, next);
}

static void close_view(struct command_call *call)
{
	struct copy_state *s = call->state;

	if (s->view != NULL) {
		kv_view_close(call->kv, s->view);
		s->view = NULL;
	}
}

static struct kv_reader *open_view(struct command_call *call)
{
	struct copy_state *s = call->state;

	close_view(call);
	s->view = kv_view_open(call->kv);
	return &s->view->reader;
}

/* False: the refusal is filled in. */
static bool accept_step(struct command_call *call, const struct copy_step *step)
{
	struct copy_state *s = call->state;
	int rc = copy_take(&s->copy, kv_newest(call->kv), step);

	if (rc == -ENOENT || rc == -ESTALE) {
		answer_refuse(call, ENOENT,
			      "the directory above it must exist");
	} else if (rc != 0) {
		fail(call, -rc);
	}
	return rc == 0;
}

/* The step is taken again, because the directory may have moved meanwhile. */
static enum call_progress commit(struct command_call *call)
{
	struct copy_state *s = call->state;
	int rc = s->walk != NULL
			 ? revision_walk_check(s->walk, kv_newest(call->kv))
			 : 0;
	struct fs_op op;

	close_view(call);
	if (rc != 0) {
		return fail(call, -rc);
	}
	if (!accept_step(call, &(struct copy_step){.kind = COPY_COMMIT})) {
		return CALL_ANSWERS;
	}
	if (fs_revisions(kv_newest(call->kv), &s->before) != 0) {
		s->before = (struct fs_revisions){0};
	}
	CHECK(copy_next(&s->copy, &op));
	copy_keep_claim(&s->keep, &op);
	return propose(call, &op, on_applied);
}

/* --- Keeping locked files ------------------------------------------------- */

/* The barrier brings the locks that other nodes have granted. */
static enum call_progress prepare_search(struct command_call *call)
{
	return call_barrier(call, KV_READS_FRESH, begin_search);
}

/* If the barrier has failed, the commit fails too, or else warns of any lock that
 * the search has missed. */
static enum call_progress begin_search(struct command_call *call)
{
	struct copy_state *s = call->state;

	s->search_count++;
	s->has_waited = false;
	copy_keep_begin(&s->keep, open_view(call), s->copy.target,
			s->copy.staging);
	return search(call);
}

static enum call_progress on_linked(struct command_call *call)
{
	struct copy_state *s = call->state;
	uint64_t held = s->keep.links_dir;

	if (call->status != 0) {
		return fail_invisibly(call);
	}
	copy_keep_applied(&s->keep, &call->result);
	if (s->keep.links_dir != held) {
		kv_ref(call->kv, s->keep.links_dir);
	}
	return search(call);
}

static enum call_progress search(struct command_call *call)
{
	struct copy_state *s = call->state;
	struct fs_op op;
	enum copy_keep_progress progress = copy_keep_next(&s->keep, &op);

	if (progress == COPY_KEEP_ENDS) {
		return s->has_waited && s->search_count < SEARCHES_MAX
			       ? prepare_search(call)
			       : commit(call);
	}
	s->has_waited = true;
	return progress == COPY_KEEP_PAUSES ? call_yield(call, search)
					    : propose(call, &op, on_linked);
}

/* --- Reporting ------------------------------------------------------------ */

static void report_restored(struct command_call *call)
{
	struct copy_state *s = call->state;
	const struct fs_revision_reader *old = &s->old.revision;
	char since[FORMAT_TIME_BYTES];
	int64_t since_s;

	buffer_printf(&call->out, "Restored ");
	names_escape(call->request.path, &call->out);
	buffer_printf(&call->out, " from version %" PRIu64, old->revision);
	if (fs_revision_time(old->present, old->revision, &since_s) == 0) {
		buffer_printf(&call->out, " of %s",
			      format_time(since, since_s));
	}
	buffer_printf(&call->out, ".\n");
	revision_walk_review(s->walk, &s->view->reader, s->copy.staging);
	revision_walk_describe_lost(s->walk, &s->old.warning);
	revision_walk_describe_closed(s->walk, &s->last_warning);
	old_tree_warn(call, &s->old);
}

/* The commit has begun a new revision. So the one that was the present just before
 * it has the old content, unless the history is off or too small. */
static void report_undo(struct command_call *call)
{
	const struct copy_state *s = call->state;
	uint64_t revision = s->before.present;
	struct fs_revisions now;

	if (fs_revisions(kv_newest(call->kv), &now) != 0 ||
	    revision < now.oldest || revision >= now.present) {
		buffer_printf(&call->out,
			      "The history does not have the old content.\n");
		return;
	}
	buffer_printf(
		&call->out,
		"To undo, except for files above 1 MiB: raftfsctl restore ");
	names_quote(s->copy.path, &call->out);
	buffer_printf(&call->out, "@%" PRIu64 "\n", revision);
}

static void report_applied(struct command_call *call)
{
	const struct copy_state *s = call->state;
	const struct copy *c = &s->copy;
	bool is_new = c->name[0] != '\0';

	buffer_printf(&call->out, is_new ? "Created " : "Replaced ");
	names_escape(c->path, &call->out);
	if (is_new) {
		names_escape(c->name, &call->out);
		buffer_printf(&call->out, ".\n");
		return;
	}
	buffer_printf(&call->out,
		      ", which had %" PRIu64 " name%s and now has %zu. ",
		      c->old_count, c->old_count == 1 ? "" : "s", c->top_count);
	report_undo(call);
}

static enum call_progress warn_last(struct command_call *call)
{
	struct copy_state *s = call->state;

	answer_warn(call, "warning: %s", buffer_text(&s->last_warning));
	return answer_done(call);
}

/* A response holds one warning. If a restore has one of its own, that about rights
 * and locks follows in a second response. */
static enum call_progress report(struct command_call *call)
{
	struct copy_state *s = call->state;

	if (!lost_locks_search(&s->lost)) {
		return call_yield(call, report);
	}
	if (s->walk != NULL) {
		report_restored(call);
	} else {
		report_applied(call);
	}
	lost_locks_describe(&s->lost, s->level, &s->last_warning);
	if (s->last_warning.size == 0) {
		return answer_done(call);
	}
	return s->old.warning.size > 0 ? answer_part(call, warn_last)
				       : warn_last(call);
}

/* --- Steps ---------------------------------------------------------------- */

static enum call_progress take(struct command_call *call,
			       const struct copy_step *step)
{
	struct copy_state *s = call->state;
	struct fs_op op;

	if (!accept_step(call, step)) {
		return CALL_ANSWERS;
	}
	if (step->kind == COPY_COMMIT) {
		s->level = kv_level(call->kv);
		return s->level >= FS_LEVEL_CONDITIONS ? prepare_search(call)
						       : commit(call);
	}
	CHECK(copy_next(&s->copy, &op));
	return propose(call, &op, on_applied);
}

static enum call_progress take_from_request(struct command_call *call)
{
	struct copy_step step;

	return copy_step_decode(&call->request, &step) != 0 ? fail(call, EINVAL)
							    : take(call, &step);
}

static enum call_progress take_from_history(struct command_call *call)
{
	struct copy_state *s = call->state;
	struct copy_step step;
	int rc = revision_walk_next(s->walk, &step);

	if (rc == -ENOENT) {
		return old_tree_refuse_absent(
			call, &s->old,
			"it did not exist then, or was not kept");
	}
	return rc != 0 ? fail(call, -rc) : take(call, &step);
}

/* Before the commit, an inode can only be missing because the staging directory
 * was discarded. */
static enum call_progress on_refused(struct command_call *call)
{
	const struct copy_state *s = call->state;
	const struct copy_step *step = &s->copy.step;
	bool is_commit = step->kind == COPY_COMMIT;
	int error = call->result.error;

	if (call->status != 0) {
		return is_commit ? answer_status(call, call->status)
				 : fail_invisibly(call);
	}
	if (!is_commit && (error == ENOENT || error == ESTALE) &&
	    step->linked == 0) {
		error = ECANCELED;
	}
	return fail(call, error);
}

static enum call_progress on_applied(struct command_call *call)
{
	struct copy_state *s = call->state;
	struct fs_op op;

	if (call->status != 0 || call->result.error != 0) {
		return on_refused(call);
	}
	copy_applied(&s->copy, &call->result.attr);
	if (!s->holds_staging) {
		s->holds_staging = true;
		kv_ref(call->kv, s->copy.staging);
	}
	if (copy_next(&s->copy, &op)) {
		return propose(call, &op, on_applied);
	}
	if (s->copy.is_committed) {
		lost_locks_begin(&s->lost, open_view(call), &s->copy);
		return report(call);
	}
	return s->walk != NULL ? take_from_history(call)
			       : answer_and_listen(call, take_from_request);
}

/* --- Beginning and end ---------------------------------------------------- */

/* False: the refusal is filled in. */
static bool can_copy(struct command_call *call)
{
	return answer_unless_history(call, "the cluster must be at level 4");
}

static enum call_progress start_apply(struct command_call *call)
{
	return can_copy(call) ? take_from_request(call) : CALL_ANSWERS;
}

static enum call_progress start_restore(struct command_call *call)
{
	struct copy_state *s = call->state;

	if (!can_copy(call) || !old_tree_open(call, &s->old)) {
		return CALL_ANSWERS;
	}
	s->copy.sets_rights = true;
	s->walk = revision_walk_new(&s->old.revision, call->request.path);
	return take_from_history(call);
}

static void ignore_result(void *context, int status, struct bytes result)
{
	(void)context;
	(void)status;
	(void)result;
}

static void discard(struct command_call *call, uint64_t staging)
{
	struct fs_op op = {.kind = FS_OP_DISCARD, .staging_dir = staging};
	struct buffer encoded = {0};

	fs_op_encode(&op, &encoded);
	call_renew_deadline(call);
	(void)kv_propose(call->kv, buffer_bytes(&encoded), call->deadline_ms,
			 ignore_result, NULL);
	buffer_deinit(&encoded);
}

static void deinit_copy(struct command_call *call)
{
	struct copy_state *s = call->state;

	if (s->holds_staging) {
		if (!s->copy.is_committed) {
			discard(call, s->copy.staging);
		}
		kv_unref(call->kv, s->copy.staging);
	}
	if (s->keep.links_dir != 0) {
		discard(call, s->keep.links_dir);
		kv_unref(call->kv, s->keep.links_dir);
	}
	close_view(call);
	copy_keep_deinit(&s->keep);
	lost_locks_deinit(&s->lost);
	if (s->walk != NULL) {
		revision_walk_free(s->walk);
	}
	buffer_deinit(&s->old.warning);
	buffer_deinit(&s->last_warning);
}

const struct server_command server_apply = {
	.name = "apply",
	.barrier = CALL_USUAL_BARRIER,
	.needs_path = true,
	.start = start_apply,
	.state_bytes = sizeof(struct copy_state),
	.deinit = deinit_copy,
};

const struct server_command server_restore = {
	.name = "restore",
	.barrier = CALL_USUAL_BARRIER,
	.needs_path = true,
	.start = start_restore,
	.state_bytes = sizeof(struct copy_state),
	.deinit = deinit_copy,
};
