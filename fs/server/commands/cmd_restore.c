/* SPDX-License-Identifier: Apache-2.0 */
/* The command restore (copy_call.h), whose steps come from an old tree. That stays frozen, also
 * if the present is compared again. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/server/answer.h"
#include "fs/server/commands/old_tree.h"
#include "fs/server/commands/table.h"
#include "fs/server/copy/copy_call.h"
#include "fs/server/copy/database_state.h"
#include "fs/server/copy/tree_walk.h"

struct restore_state {
	struct copy_call copy;
	struct old_tree old;
	struct buffer omitted; /* the excepted paths, below that of the call */
	struct tree_walk *walk;
	uint64_t inos[LIMIT_REPLACE_DEPTH +
		      1]; /* the last one of the walk at each depth */
};

/* The result is lent until the answer. */
static const char *shown(struct command_call *call, const char *path)
{
	scope_show(call->scope, path[0] != '\0' ? path : "/", &call->out);
	return buffer_text(&call->out);
}

/* --- The source ----------------------------------------------------------- */

static enum call_progress rewind_walk(struct command_call *call)
{
	struct restore_state *s = call->state;

	tree_walk_free(s->walk);
	s->walk = tree_walk_new(s->old.reader, &s->old.top,
				buffer_bytes(&s->omitted));
	s->copy.plan->ignores_content = false;
	return copy_call_continue(call);
}

/* A name of the old tree that cannot be found has been lost. */
static bool take_from_walk(struct command_call *call, struct copy_step *step)
{
	struct restore_state *s = call->state;
	int rc;

	if (s->copy.plan->ignores_content) {
		tree_walk_skip_content(s->walk);
	}
	rc = tree_walk_next(s->walk, step);
	if (rc == 0 && step->kind == COPY_MAKE) {
		rc = old_scope_open(&s->old.scope, s->inos[step->depth - 1],
				    bytes_of_text(step->name), step->source);
	}
	if (rc == 0 && (step->kind == COPY_BEGIN || step->kind == COPY_MAKE)) {
		s->inos[step->depth] = step->source->ino;
	}
	if (rc != 0) {
		copy_report_error(
			call, rc == -ENOENT || rc == -ESTALE ? ENODATA : -rc,
			tree_walk_path(s->walk));
	}
	return rc == 0;
}

/* --- Databases ------------------------------------------------------------ */

static int find_old(void *context, const char *path, struct fs_version *then)
{
	return old_tree_find(context, path, then);
}

/* A single file is refused even if it has not changed itself, because its database would not
 * become the old one. False: the refusal is filled in. */
static bool keeps_database_whole(struct command_call *call, const char *path)
{
	struct restore_state *s = call->state;
	struct database_scope scope = {.present = &call->view->reader,
				       .old = s->old.reader,
				       .find_old = find_old,
				       .context = &s->old,
				       .path = buffer_text(&s->copy.path),
				       .excepted = s->copy.excepted};
	unsigned state;
	int rc = database_state_after(&scope, path, &state);

	if (rc != 0) {
		answer_errno(call, -rc);
	} else if (!S_ISDIR(s->old.top.mode) && (state & DATABASE_STATE_LEFT)) {
		answer_refuse(call, EINVAL,
			      "a database and its WAL or journal can only be "
			      "restored together; stop its programs, and "
			      "restore their directory");
	} else if (state == DATABASE_STATE_MIXED) {
		answer_refuse(
			call, EINVAL,
			"a database and its WAL or journal can only be "
			"restored together; except all of them or none: %s",
			shown(call, path));
	} else {
		return true;
	}
	return false;
}

/* --- Excepted paths ------------------------------------------------------- */

/* A mistyped path would let the restore overwrite what it was meant to spare. False: the
 * refusal is filled in. */
static bool names_something(struct command_call *call, const char *path)
{
	struct restore_state *s = call->state;
	struct fs_version then = {.state = FS_VERSION_KEPT};
	struct fs_attr now;
	int rc = scope_reaches(call->scope, &call->view->reader, path, &now)
			 ? fs_resolve(&call->view->reader, path, &now)
			 : -EACCES;

	if (rc == -ENOENT || rc == -ENOTDIR) {
		rc = old_tree_find(&s->old, path, &then);
	}
	if (rc == 0 && then.state != FS_VERSION_ABSENT) {
		return true;
	}
	answer_refuse(call, rc == 0 || rc == -ELOOP ? EINVAL : -rc,
		      "--except %s: %s", shown(call, path),
		      rc == -ELOOP ? ANSWER_LINK_HINT
		      : rc == -EACCES
			      ? "you may not look it up"
			      : "it exists neither now nor in that version");
	return false;
}

static bool accepts_paths(struct command_call *call)
{
	struct restore_state *s = call->state;
	const char *all = (const char *)s->old.excepted.data;
	bool accepts = S_ISDIR(s->old.top.mode) ||
		       keeps_database_whole(call, buffer_text(&s->copy.path));

	for (size_t pos = 0; accepts && pos < s->old.excepted.size;
	     pos += strlen(all + pos) + 1) {
		accepts = names_something(call, all + pos) &&
			  keeps_database_whole(call, all + pos);
	}
	return accepts;
}

/* --- The request ---------------------------------------------------------- */

/* False: they are malformed. */
static bool take_excepted(struct scope *scope, struct bytes paths,
			  struct buffer *excepted)
{
	const char *all = (const char *)paths.data;

	if (paths.size > 0 && all[paths.size - 1] != '\0') {
		return false;
	}
	for (size_t pos = 0; pos < paths.size; pos += strlen(all + pos) + 1) {
		if (all[pos] != '/' ||
		    !scope_join(scope, all + pos, excepted)) {
			return false;
		}
		buffer_append(excepted, "", 1);
	}
	return true;
}

/* False: the refusal is filled in. */
static bool find_omitted(struct command_call *call)
{
	struct restore_state *s = call->state;
	const char *all = (const char *)s->old.excepted.data;
	struct bytes top = buffer_bytes(&s->copy.path);

	for (size_t pos = 0; pos < s->old.excepted.size;
	     pos += strlen(all + pos) + 1) {
		const char *path = all + pos;

		if (!bytes_starts_with(bytes_of_text(path), top) ||
		    path[top.size] != '/') {
			answer_refuse(
				call, EINVAL,
				"--except needs a path below the one that is "
				"restored, not %s",
				shown(call, path));
			return false;
		}
		buffer_append(&s->omitted, path + top.size,
			      strlen(path + top.size) + 1);
	}
	return true;
}

static enum call_progress search(struct command_call *call)
{
	static const struct copy_source source = {rewind_walk, take_from_walk};
	struct restore_state *s = call->state;
	enum old_tree_progress progress = old_tree_search(call, &s->old);

	if (progress == OLD_TREE_GOES_ON) {
		return call_yield(call, search);
	}
	s->copy.source = &source;
	s->copy.excepted = buffer_bytes(&s->old.excepted);
	s->copy.title = buffer_text(&s->old.title);
	s->copy.warning = buffer_bytes(&s->old.warning);
	return progress == OLD_TREE_FOUND && accepts_paths(call)
		       ? copy_call_start(call)
		       : CALL_ANSWERS;
}

static enum call_progress start_restore(struct command_call *call)
{
	struct restore_state *s = call->state;

	if (!take_excepted(call->scope, call->request.data, &s->old.excepted)) {
		return answer_refuse(
			call, EINVAL,
			"give --except an absolute path without . and ..");
	}
	if (!answer_unless_root(call) || !old_tree_open(call, &s->old)) {
		return CALL_ANSWERS;
	}
	if (s->old.warning.size > 0) { /* the time is in doubt */
		return answer_refuse(call, ENODATA,
				     "%s; give the number of a version",
				     buffer_text(&s->old.warning));
	}
	if (!copy_call_add_path(call->request.path, &s->copy.path)) {
		return old_tree_refuse_path(call, -EINVAL);
	}
	return find_omitted(call) ? search(call) : CALL_ANSWERS;
}

static void deinit_restore(struct command_call *call)
{
	struct restore_state *s = call->state;

	copy_call_deinit(call);
	tree_walk_free(s->walk);
	old_tree_deinit(&s->old);
	buffer_deinit(&s->omitted);
}

const struct server_command server_restore = {
	.name = COPY_RESTORE_COMMAND,
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_OLD_SCOPE,
	.has_version = true,
	.needs_path = true,
	.hangup = CALL_GOES_ON,
	.start = start_restore,
	.state_bytes = sizeof(struct restore_state),
	.deinit = deinit_restore,
};
