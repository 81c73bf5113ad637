/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that list tags and remove one (raftfsctl-tag(8)). */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/text/format.h"
#include "fs/control/json_writer.h"
#include "fs/control/names.h"
#include "fs/control/tag_name.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/server/scope/old_scope.h"

/* --- list ----------------------------------------------------------------- */

enum { PART_BYTES = 64 << 10 };

struct list_state {
	struct json_writer json;
	int name_columns;
	char last[LIMIT_TAG_NAME_BYTES + 1]; /* that was printed */
};

static void print_json(struct json_writer *w, const struct fs_tag *tag,
		       const char *path, const char *time)
{
	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_text(w, "name", tag->name);
	json_put_name(w, "path", bytes_of_text(path), 0);
	json_put_name_hex(w, "path_hex", bytes_of_text(path));
	json_put_text(w, "time", time);
	json_put_uint(w, "bytes", tag->size.bytes);
	json_put_uint(w, "inodes", tag->size.inodes);
	json_end(w);
}

static void print_text(const struct list_state *s, const struct fs_tag *tag,
		       const char *path, const char *time, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer size = {};

	if (s->last[0] == '\0') {
		buffer_printf(out, "%-*s  %-20s  %9s %7s  PATH\n",
			      s->name_columns, "NAME", "TIME", "SIZE",
			      "INODES");
	}
	format_size(&size, tag->size.bytes, FORMAT_SIZE_SHORT);
	buffer_printf(out, "%-*s  %s  %9s %7" PRIu64 "  ", s->name_columns,
		      tag->name, time, buffer_text(&size), tag->size.inodes);
	names_escape(path, out);
	buffer_printf(out, "\n");
}

static bool print_tag(void *context, const struct fs_tag *tag)
{
	struct command_call *call = context;
	struct list_state *s = call->state;
	CLEANUP(buffer_deinit) struct buffer path = {};
	char time[FORMAT_TIME_BYTES];

	if (strcmp(tag->name, s->last) <= 0 ||
	    !old_scope_sees_tag(call->scope, &call->view->reader, tag)) {
		return true;
	}
	scope_show(call->scope, tag->path, &path);
	format_time(time, tag->time_ns / 1000000000);
	if (call->request.json) {
		print_json(&s->json, tag, buffer_text(&path), time);
	} else {
		print_text(s, tag, buffer_text(&path), time, &call->out);
	}
	memcpy(s->last, tag->name, sizeof s->last);
	return call->out.size < PART_BYTES;
}

static enum call_progress send_tags(struct command_call *call)
{
	struct list_state *s = call->state;
	int rc = fs_tag_each(&call->view->reader, print_tag, call);

	if (rc != 0) {
		return answer_errno(call, -rc);
	}
	if (call->out.size >= PART_BYTES) {
		return answer_part(call, send_tags);
	}
	if (call->request.json) {
		json_end(&s->json);
	}
	return answer_done(call);
}

static bool widen(void *context, const struct fs_tag *tag)
{
	struct command_call *call = context;
	struct list_state *s = call->state;
	int size = (int)strlen(tag->name);

	if (size > s->name_columns &&
	    old_scope_sees_tag(call->scope, &call->view->reader, tag)) {
		s->name_columns = size;
	}
	return true;
}

static enum call_progress start_list(struct command_call *call)
{
	struct list_state *s = call->state;
	int rc;

	if (!answer_unless_root(call)) {
		return CALL_ANSWERS;
	}
	s->name_columns = (int)strlen("NAME");
	rc = fs_tag_each(call_open_view(call), widen, call);
	if (rc != 0) {
		return answer_errno(call, -rc);
	}
	s->json.out = &call->out;
	if (call->request.json) {
		json_begin_array(&s->json, nullptr, JSON_INDENTED);
	}
	return answer_mark_stale(call, send_tags(call));
}

const struct server_command server_tag_list = {
	.name = "tag_list",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_OLD_SCOPE,
	.start = start_list,
	.state_bytes = sizeof(struct list_state),
};

/* --- remove --------------------------------------------------------------- */

/* The leader empties the top. The command waits for that, so that a `tag` or a `forget` can
 * follow it in a script. */

enum { POLL_MS = 100 };

struct remove_state {
	uint64_t top;
};

static enum call_progress poll_top(struct command_call *call);

static enum call_progress pass_barrier(struct command_call *call)
{
	return call_barrier(call, KV_READS_STRICT, poll_top);
}

static enum call_progress sleep_once(struct command_call *call)
{
	return call_pause(call, POLL_MS, pass_barrier);
}

static enum call_progress poll_top(struct command_call *call)
{
	const struct remove_state *s = call->state;

	if (call->status != 0) {
		answer_warn(call, "warning: its space is freed when the "
				  "cluster has a quorum again");
	} else if (fs_tag_lingers(kv_newest(call->kv), s->top)) {
		call->response.progress.is_present = true;
		call_renew_deadline(call);
		return answer_part(call, sleep_once);
	}
	buffer_printf(&call->out, "Removed the tag %s.\n",
		      call->request.args[0]);
	return answer_done(call);
}

static enum call_progress refuse_name(struct command_call *call)
{
	return answer_refuse(call, ENOENT,
			     "there is no such tag; see raftfsctl tag list");
}

static enum call_progress on_removed(struct command_call *call)
{
	struct remove_state *s = call->state;

	if (call->status == 0 && call->result.error == ENOENT) {
		return refuse_name(call);
	}
	if (call->status != 0 || call->result.error != 0) {
		return answer_result(call);
	}
	s->top = call->result.attr.ino;
	return poll_top(call);
}

/* False: the refusal is filled in. */
static bool may_remove(struct command_call *call, const char *name)
{
	struct scope *scope = call->scope;
	struct kv_reader *r;
	struct fs_tag tag;
	bool may = false;

	if (scope == nullptr) {
		return true;
	}
	r = call_open_view(call);
	if (fs_tag_get(r, name, &tag) != 0 ||
	    !old_scope_sees_tag(scope, r, &tag)) {
		refuse_name(call);
	} else if (scope_require(scope, scope->visitor->top,
				 VISITOR_HAS_WRITABLE_MOUNT) != 0 ||
		   !(scope_is_admin(scope) ||
		     (tag.has_owner && scope_is_user(scope, tag.owner)))) {
		answer_refuse(call, EPERM,
			      "only root and the user who has made a tag may "
			      "remove it");
	} else {
		may = true;
	}
	call_close_view(call);
	return may;
}

static enum call_progress start_remove(struct command_call *call)
{
	const char *name =
		call->request.arg_count == 1 ? call->request.args[0] : "";
	struct fs_op op = {.kind = FS_OP_UNTAG, .name = bytes_of_text(name)};

	if (tag_name_problem(name) != nullptr) {
		return answer_refuse(call, EINVAL, "bad tag name: %s",
				     tag_name_problem(name));
	}
	return answer_unless_root(call) &&
			       answer_unless_level(call, FS_LEVEL_UNDO) &&
			       may_remove(call, name)
		       ? call_propose(call, &op, on_removed)
		       : CALL_ANSWERS;
}

const struct server_command server_tag_remove = {
	.name = "tag_remove",
	.barrier = CALL_WRITE_BARRIER,
	.access = CALL_IN_OLD_SCOPE,
	.start = start_remove,
	.state_bytes = sizeof(struct remove_state),
};
