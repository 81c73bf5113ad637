/* SPDX-License-Identifier: Apache-2.0 */
/* The command that makes a tag (raftfsctl-tag(8)). It stages the top, freezes a view, measures
 * the source, copies it, marks the copies, and finally gives the top its name.
 *
 * The top is staged before the view is frozen, because `forget` must see that a copy is under
 * way before a file that it forgets can be in one. */
#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/text/format.h"
#include "fs/control/names.h"
#include "fs/control/tag_name.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/server/proposal_set.h"
#include "fs/server/tags/tag_copy.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/tags/tag.h"
#include "fs/tree/tags/tag_walk.h"
#include "kv/status/status.h"

struct tag_state {
	struct fs_attr source;
	struct buffer path; /* of the source */
	uint64_t top;
	int64_t time_ns;
	struct fs_tag_walk walk;
	struct tag_copy copy;
	struct buffer marks;
};

static enum call_progress copy_more(struct command_call *call);

static const char *reason_of(int error)
{
	switch (error) {
	case EEXIST:
		return "a tag has that name; choose another, or remove it with "
		       "raftfsctl tag remove";
	case ENOTDIR:
		return "only a directory can be tagged";
	case ELOOP:
		return ANSWER_LINK_HINT;
	case ECANCELED:
		return "this node was cut off for too long, so no tag was made";
	case EBUSY:
		return "the directory was replaced meanwhile; run the command "
		       "again";
	case EACCES:
		return "you must own the directory, and be able to read all "
		       "that is in it";
	case ENOSPC:
	case EFBIG:
		return "no tag was made; see raftfsctl limits";
	default:
		return "";
	}
}

static enum call_progress fail(struct command_call *call, int error)
{
	if (error == EMLINK) {
		return answer_refuse(call, ENOSPC,
				     "there may be %d tags; remove one",
				     LIMIT_TAGS);
	}
	if (error == ENAMETOOLONG) {
		return answer_refuse(call, error,
				     "a tag may be %d directories deep",
				     LIMIT_REPLACE_DEPTH);
	}
	return answer_refuse(call, error, "%s", reason_of(error));
}

static enum call_progress fail_in_feed(struct command_call *call)
{
	const struct tag_state *s = call->state;
	const struct step_feed *f = &s->copy.feed;

	return f->status != 0 ? step_feed_refuse_status(call, f)
			      : fail(call, f->error);
}

/* The call ends here if the user has killed the command. */
static enum call_progress report_progress(struct command_call *call,
					  call_step next)
{
	const struct tag_state *s = call->state;
	uint64_t total = s->walk.size.bytes, done = s->copy.copied_bytes;

	call->response.progress =
		(struct message_progress){.is_present = true,
					  .done = done < total ? done : total,
					  .total = total};
	return answer_part(call, next);
}

/* --- Completing ----------------------------------------------------------- */

static enum call_progress on_tagged(struct command_call *call)
{
	struct tag_state *s = call->state;
	const char *name = call->request.args[0];
	CLEANUP(buffer_deinit) struct buffer shown = {};

	if (call->status != 0 || call->result.error != 0) {
		return call->status != 0 ? answer_result(call)
					 : fail(call, call->result.error);
	}
	s->copy.feed.is_used = true;
	buffer_printf(&call->out, "Tagged ");
	scope_show(call->scope, buffer_text(&s->path), &shown);
	names_escape(buffer_text(&shown), &call->out);
	buffer_printf(&call->out, " as %s, which takes ", name);
	format_size(&call->out, s->walk.size.bytes, FORMAT_SIZE_SHORT);
	buffer_printf(&call->out, ".\nTo go back to it: raftfsctl restore ");
	scope_quote(call->scope, buffer_text(&s->path), &call->out);
	buffer_printf(&call->out, "@%s\n", name);
	return answer_done(call);
}

static enum call_progress give_name(struct command_call *call)
{
	struct tag_state *s = call->state;
	struct fs_op op = {
		.kind = FS_OP_TAG,
		.flags = s->source.is_quota_top ? FS_QUOTA : 0,
		.name = bytes_of_text(call->request.args[0]),
		.staging_dir = s->top,
		.data = buffer_bytes(&s->path),
		.mtime_ns = s->time_ns,
		.size = s->walk.size.bytes,
		.inode_count = s->walk.size.inodes,
		.limits = s->copy.limits,
	};

	if (!scope_is_admin(call->scope)) {
		op.flags |= FS_IF_OWNER;
		op.uid = call->uid;
	}
	call_renew_deadline(call);
	return call_propose(call, &op, on_tagged);
}

static enum call_progress mark_more(struct command_call *call);

static enum call_progress on_marked(struct command_call *call)
{
	struct tag_state *s = call->state;
	struct step_feed *f = &s->copy.feed;

	f->status = call->status;
	f->error = call->result.error;
	if (f->status != 0 || f->error != 0) {
		return fail_in_feed(call);
	}
	return report_progress(
		call, fs_tag_walk_has_ended(&s->walk) ? give_name : mark_more);
}

static enum call_progress mark_more(struct command_call *call)
{
	struct tag_state *s = call->state;
	int rc = fs_tag_walk_mark(&s->walk, kv_newest(call->kv), &s->marks);
	struct fs_op op = {.kind = FS_OP_MARK_COPIES,
			   .flags = FS_IN_TAG,
			   .staging_dir = s->top,
			   .data = buffer_bytes(&s->marks)};

	call_renew_deadline(call);
	return rc != 0 ? fail(call, -rc) : call_propose(call, &op, on_marked);
}

/* --- Copying -------------------------------------------------------------- */

static enum call_progress await_answer(struct command_call *call)
{
	return proposal_set_wait(call, copy_more);
}

static enum call_progress copy_more(struct command_call *call)
{
	struct tag_state *s = call->state;

	switch (tag_copy_advance(call, &s->copy)) {
	case TAG_COPY_GOES_ON:
		return report_progress(call, copy_more);
	case TAG_COPY_WAITS:
		return report_progress(call, await_answer);
	case TAG_COPY_ENDS:
		fs_tag_walk_begin(&s->walk, &call->view->reader, s->source.ino,
				  s->top);
		return mark_more(call);
	default:
		return fail_in_feed(call);
	}
}

/* --- Measuring ------------------------------------------------------------ */

static uint64_t rest(uint64_t max, uint64_t used)
{
	return used < max ? max - used : 0;
}

/* The top has been counted already. False: the refusal is filled in. */
static bool fits(struct command_call *call, const struct fs_usage *u,
		 const char *where, const char *advice)
{
	const struct tag_state *s = call->state;
	struct usage_part size = s->walk.size;
	uint64_t inodes = rest(u->inodes_max, u->inodes_used) + 1;
	uint64_t bytes = rest(u->bytes_max, u->bytes_used);

	if (size.bytes > bytes) {
		format_size(&call->out, size.bytes, FORMAT_SIZE_SHORT);
		buffer_printf(&call->out, ", but %s has room for ", where);
		format_size(&call->out, bytes, FORMAT_SIZE_SHORT);
	} else if (size.inodes > inodes) {
		buffer_printf(&call->out,
			      "%" PRIu64
			      " inodes, but %s has room for %" PRIu64,
			      size.inodes, where, inodes);
	} else {
		return true;
	}
	answer_refuse(call, ENOSPC, "the tag needs %s; %s",
		      buffer_text(&call->out), advice);
	return false;
}

/* As for statfs(2), the database may need twice the size of its content. */
static bool fits_on_disk(struct command_call *call)
{
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	struct fs_usage disk = {.bytes_max = status->disk_bytes > 0
						     ? status->disk_free / 2
						     : UINT64_MAX,
				.inodes_max = INT64_MAX};

	return fits(call, &disk, "the data disk of this node",
		    "free some space there");
}

static enum call_progress measure_more(struct command_call *call)
{
	struct tag_state *s = call->state;
	struct fs_usage tree, here;
	int rc = fs_tag_walk_measure(&s->walk);

	if (rc == 0 && !fs_tag_walk_has_ended(&s->walk)) {
		return report_progress(call, measure_more);
	}
	if (rc == 0) {
		rc = fs_usage_at(kv_newest(call->kv), s->top, &tree, &here);
	}
	if (rc != 0) {
		return fail(call, -rc);
	}
	if (!fits(call, &tree, "the tree", "see raftfsctl limits") ||
	    !fits(call, &here, "the limited directory",
		  "see raftfsctl limits PATH") ||
	    !fits_on_disk(call)) {
		return CALL_ANSWERS;
	}
	s->copy.walk = tree_walk_new(&call->view->reader, &s->source,
				     bytes_of(nullptr, 0));
	return copy_more(call);
}

/* --- Beginning and end ---------------------------------------------------- */

/* Find the source in a new view. */
static int freeze(struct command_call *call, struct fs_attr *source)
{
	int rc = call_resolve(call, call_open_view(call), source);

	if (rc == 0 && !S_ISDIR(source->mode)) {
		return S_ISLNK(source->mode) ? -ELOOP : -ENOTDIR;
	}
	if (rc == 0 && !scope_owns(call->scope, source)) {
		return -EACCES;
	}
	return rc != 0 ? rc
		       : scope_require(call->scope, source->ino,
				       VISITOR_HAS_WRITABLE_MOUNT);
}

static bool count_owned(void *count, const struct fs_tag *tag)
{
	*(size_t *)count += tag->has_owner;
	return true;
}

/* Half of the names are kept for root. False: the refusal is filled in. */
static bool is_in_scope(struct command_call *call)
{
	int rc = scope_require_uncovered(call->scope, call->request.path);
	size_t count = 0;

	if (rc != 0) {
		answer_refuse(call, rc == -EBUSY ? EBUSY : EPERM,
			      rc == -EBUSY ? SCOPE_COVERED
					   : SCOPE_COVERS_HIDDEN);
		return false;
	}
	if (!scope_is_admin(call->scope) &&
	    fs_tag_each(&call->view->reader, count_owned, &count) == 0 &&
	    count >= LIMIT_TAGS / 2) {
		answer_refuse(call, ENOSPC,
			      "users may have %d tags; remove one",
			      LIMIT_TAGS / 2);
		return false;
	}
	return true;
}

static enum call_progress on_staged(struct command_call *call)
{
	struct tag_state *s = call->state;
	struct fs_attr top;
	int rc;

	s->top = step_feed_staged(call, &s->copy.feed);
	if (s->top == 0) {
		return fail_in_feed(call);
	}
	s->time_ns = (int64_t)clock_wall_ns();
	rc = freeze(call, &s->source);
	if (rc == 0) {
		rc = fs_getattr(&call->view->reader, s->top, &top);
	}
	if (rc == 0) {
		rc = top.quota != s->source.quota
			     ? -EBUSY
			     : fs_path(&call->view->reader, s->source.ino,
				       bytes_of("", 0), &s->path);
	}
	if (rc != 0) {
		return fail(call, -rc);
	}
	fs_tag_walk_begin(&s->walk, &call->view->reader, s->source.ino, 0);
	return measure_more(call);
}

/* Limited directories inside the source get their copy even if they are above their limits. */
static enum call_progress start_tag(struct command_call *call)
{
	struct tag_state *s = call->state;
	struct step_feed *f = &s->copy.feed;
	const char *name =
		call->request.arg_count == 1 ? call->request.args[0] : "";
	int rc;

	if (tag_name_problem(name) != nullptr) {
		return answer_refuse(call, EINVAL, "bad tag name: %s",
				     tag_name_problem(name));
	}
	if (!answer_unless_root(call) ||
	    !answer_unless_level(call, FS_LEVEL_UNDO)) {
		return CALL_ANSWERS;
	}
	rc = freeze(call, &s->source);
	if (rc == 0) {
		rc = fs_tag_require_free(&call->view->reader,
					 bytes_of_text(name));
	}
	if (rc != 0) {
		return fail(call, -rc);
	}
	if (!is_in_scope(call)) {
		return CALL_ANSWERS;
	}
	proposal_set_open(call);
	f->queue.flags = FS_IN_TAG;
	if (s->source.quota == 0) {
		f->queue.allowance = FS_ALLOWANCE_ANY;
	}
	return step_feed_stage(
		call, f, s->source.quota != 0 ? s->source.ino : 0, on_staged);
}

static void deinit_tag(struct command_call *call)
{
	struct tag_state *s = call->state;

	tag_copy_deinit(call, &s->copy);
	fs_tag_walk_deinit(&s->walk);
	buffer_deinit(&s->path);
	buffer_deinit(&s->marks);
}

const struct server_command server_tag = {
	.name = "tag",
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_OLD_SCOPE,
	.needs_path = true,
	.start = start_tag,
	.state_bytes = sizeof(struct tag_state),
	.deinit = deinit_tag,
};
