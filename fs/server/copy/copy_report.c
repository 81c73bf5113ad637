/* SPDX-License-Identifier: Apache-2.0 */
/* copy_report.c - what an apply or a restore (copy_call.h) tells the user. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "fs/control/names.h"
#include "fs/server/answer.h"
#include "fs/server/copy/copy_call.h"
#include "fs/tree/records/backlink.h"

enum { BLAMED_BYTES = 300 };

static bool is_restore(const struct copy_call *c)
{
	return c->title != nullptr;
}

static const char *path_of(struct copy_call *c)
{
	return c->path.size > 0 ? buffer_text(&c->path) : "/";
}

/* --- Errors --------------------------------------------------------------- */

static const char *reason_of(int error)
{
	switch (error) {
	case ECANCELED:
		return "this node was cut off for too long";
	case ENOENT:
		return "the directory above it must exist";
	case ENOTUNIQ:
		return "it changed while it was read";
	case EAGAIN:
		return "others keep changing it; run the command again";
	case ENOSPC:
		return "the old content and what differs must both fit; see "
		       "raftfsctl limits";
	case EXDEV:
		return "it had limits, but is now in a limited directory, and "
		       "limits do not nest; see raftfsctl limits PATH";
	case EFBIG:
		return "see raftfsctl limits";
	case E2BIG:
		return "too many names differ directly in it, or in limited "
		       "directories below it; keep them in subdirectories";
	case ENOTEMPTY:
		return "it must be removed or replaced, but has an excepted "
		       "path below it; except this directory too";
	case EISDIR:
	case ENOTDIR:
		return "a file and a directory cannot replace each other here; "
		       "remove it first";
	case ELOOP:
		return ANSWER_LINK_HINT;
	case EPERM:
		return "the name .raftfs is reserved in the root";
	case EACCES:
		return "you could not make that change through the mount, or "
		       "may not read the old version";
	case EBUSY:
		return SCOPE_COVERED;
	case ESRCH:
		return SCOPE_COVERS_HIDDEN;
	default:
		return "";
	}
}

/* No single file is to blame if the tree is full. raftfsctl names the local file of an apply. */
enum call_progress copy_report_error(struct command_call *call, int error,
				     const char *below)
{
	const struct copy_call *c = call->state;
	bool has_file =
		strlen(below) > 1 && error != ENOSPC && error != ECANCELED;
	bool is_local = !is_restore(c) && error != EACCES;
	const char *reason;
	struct path_list blamed = {};

	if (error == ESTALE || (error == ENOENT && c->is_staging)) {
		error = EAGAIN; /* a file that is linked has been removed */
	}
	reason = error == ENAMETOOLONG && has_file
			 ? "directories nest too deeply"
			 : reason_of(error);
	if (has_file && !is_local) {
		path_list_add(&blamed, below + 1, BLAMED_BYTES);
		buffer_printf(&blamed.text, "%s",
			      reason[0] != '\0' ? ": " : "");
	}
	answer_refuse(call,
		      error == ENOTUNIQ ? EBUSY
		      : error == ESRCH	? EPERM
		      : error == E2BIG	? EFBIG
					: error,
		      "%s%s", buffer_text(&blamed.text), reason);
	if (has_file && is_local) {
		buffer_printf(&call->out, "%s", below);
		call->response.data = buffer_bytes(&call->out);
	}
	buffer_deinit(&blamed.text);
	return CALL_ANSWERS;
}

enum call_progress copy_report_full_quota(struct command_call *call,
					  struct kv_reader *r, uint64_t top)
{
	struct path_list blamed = {};

	if (fs_display_path(r, top, &call->out) == 0) {
		path_list_add_shown(&blamed, call->scope,
				    buffer_text(&call->out), BLAMED_BYTES);
	}
	answer_refuse(
		call, ENOSPC,
		"the new content must fit in the limited directory %s; see "
		"raftfsctl limits PATH",
		buffer_text(&blamed.text));
	buffer_deinit(&blamed.text);
	return CALL_ANSWERS;
}

/* --- What the user must confirm ------------------------------------------- */

static void describe_dangers(struct copy_call *c, const char *verb,
			     struct buffer *out)
{
	path_list_describe(&c->in_use, verb,
			   " in use (locked, or open for writing)", out);
	path_list_describe(&c->plan->losses, verb,
			   " that the history cannot bring back", out);
}

static void ask(struct command_call *call, struct buffer *dangers,
		bool replaces_root)
{
	const struct copy_call *c = call->state;

	if (replaces_root) {
		buffer_printf(&call->out,
			      "This replaces the whole tree, on all nodes.\n"
			      "Files and directories that would be removed: "
			      "%zu. --dry-run lists them.\n",
			      c->plan->counts[COPY_REMOVES]);
	}
	if (dangers->size > 0) {
		buffer_printf(&call->out, "Warning: ");
		names_escape(buffer_text(dangers), &call->out);
		buffer_printf(&call->out, ".\n");
	}
	call->response.exit_code = COPY_ASKS;
	answer_done(call);
}

bool copy_report_danger(struct command_call *call)
{
	struct copy_call *c = call->state;
	bool replaces_root = c->path.size == 0;
	struct buffer dangers = {};

	if (c->is_confirmed || c->is_dry_run) {
		return false;
	}
	describe_dangers(c, "it would replace or remove", &dangers);
	if (c->may_ask && (dangers.size > 0 || replaces_root)) {
		ask(call, &dangers, replaces_root);
	} else if (dangers.size > 0) {
		answer_refuse(call, c->in_use.count > 0 ? EBUSY : ECANCELED,
			      "%s; --yes confirms that", buffer_text(&dangers));
	} else {
		return false;
	}
	buffer_deinit(&dangers);
	return true;
}

/* --- Success -------------------------------------------------------------- */

static void describe_directories(struct path_list *l, const char *what,
				 struct buffer *out)
{
	if (l->count > 0) {
		buffer_printf(out, "%s%s: %s%s", out->size > 0 ? "; " : "",
			      what, buffer_text(&l->text),
			      l->listed_count < l->count ? ", ..." : "");
	}
}

static void warn(struct command_call *call)
{
	struct copy_call *c = call->state;
	CLEANUP(buffer_deinit) struct buffer text = {};

	buffer_append_bytes(&text, c->warning);
	if (plan_edit_count(c->plan) > 0) {
		describe_dangers(
			c,
			c->is_dry_run
				? "only with --yes would it replace or remove"
				: "replaced or removed",
			&text);
	}
	describe_directories(
		&c->plan->closed,
		"the present mode, owner and ACLs stay, because the "
		"old ones would let more users read an excepted file",
		&text);
	describe_directories(&c->plan->relimited,
			     "directories with other limits", &text);
	describe_directories(
		&c->plan->renewed,
		"directories with new inodes, which open descriptors "
		"and bind mounts do not follow",
		&text);
	if (text.size > 0) {
		answer_warn(call, "warning: %s", buffer_text(&text));
	}
}

/* The command is the end of the line. raftfsctl adds where the daemon is. */
static void print_undo(struct copy_call *c, struct buffer *out)
{
	struct scope *scope = c->plan->request.scope;
	const char *excepted = (const char *)c->plan->staying.data;

	if (!c->plan->top_exists) {
		buffer_printf(out, " To undo, remove it.");
		return;
	}
	if (c->undo_revision == 0 || c->plan->losses.count > 0) {
		buffer_printf(out,
			      " The history does not have %sthe old content.",
			      c->undo_revision != 0 ? "all of " : "");
		return;
	}
	buffer_printf(out, " To undo: raftfsctl restore ");
	for (size_t pos = 0; pos < c->plan->staying.size;
	     pos += strlen(excepted + pos) + 1) {
		buffer_printf(out, "--except ");
		scope_quote(scope, excepted + pos, out);
		buffer_printf(out, " ");
	}
	scope_quote(scope, path_of(c), out);
	buffer_printf(out, "@%" PRIu64, c->undo_revision);
}

static void print_outcome(struct copy_call *c, struct buffer *out)
{
	const size_t *counts = c->plan->counts;
	bool has_edits = plan_edit_count(c->plan) > 0;
	CLEANUP(buffer_deinit) struct buffer path = {};

	buffer_printf(out, !has_edits		 ? "Nothing to change in "
			   : is_restore(c)	 ? "Restored "
			   : c->plan->top_exists ? "Replaced "
						 : "Created ");
	scope_show(c->plan->request.scope, path_of(c), &path);
	names_escape(buffer_text(&path), out);
	if (is_restore(c)) {
		buffer_printf(out, has_edits ? " from %s" : ", which equals %s",
			      c->title);
	} else if (has_edits && c->plan->top_exists) {
		buffer_printf(out,
			      ", with %zu added, %zu changed and %zu removed",
			      counts[COPY_ADDS], counts[COPY_CHANGES],
			      counts[COPY_REMOVES]);
	}
	buffer_printf(out, ".");
	if (has_edits && (is_restore(c) || c->plan->top_exists)) {
		print_undo(c, out);
	}
	buffer_printf(out, "\n");
}

enum call_progress copy_report_success(struct command_call *call)
{
	struct copy_call *c = call->state;
	const size_t *counts = c->plan->counts;

	if (c->is_dry_run) {
		buffer_printf(
			&call->out,
			"Dry run: %zu to add, %zu to change, %zu to remove.\n",
			counts[COPY_ADDS], counts[COPY_CHANGES],
			counts[COPY_REMOVES]);
	} else {
		print_outcome(c, &call->out);
	}
	warn(call);
	return answer_done(call);
}
