/* SPDX-License-Identifier: Apache-2.0 */
/* The command reloads, which shows the reports of named watches, asks them a question, or forgets
 * one (fs/control/reload_protocol.h). */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/text/format.h"
#include "fs/control/json_writer.h"
#include "fs/control/names.h"
#include "fs/control/reload_protocol.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/server/copy/path_list.h"
#include "fs/status/health/reload_report.h"

enum { NODES_BYTES = 300 };

struct reloads_state {
	struct kv_status *status;
	uint64_t question; /* 0: none */
	/* Of the reports that the caller sees. */
	size_t count, unasked_count;
	int name_columns, node_columns;
	struct json_writer json;
	struct buffer text;
	struct path_list failed, silent; /* their nodes */
	size_t sent_bytes;
};

static const char *arg(const struct command_call *call, enum reloads_arg i)
{
	return call->request.args[i];
}

static bool is_shown(struct command_call *call, const struct fs_reload *report)
{
	const struct reloads_state *s = call->state;

	return reload_report_is_of_member(s->status, report) &&
	       scope_reaches(call->scope, &call->view->reader, report->path,
			     &(struct fs_attr){});
}

/* --- The list ------------------------------------------------------------- */

static void count_report(void *context, const struct fs_reload *report)
{
	struct command_call *call = context;
	struct reloads_state *s = call->state;
	bool has_answered = report->answered >= s->question;

	if (is_shown(call, report)) {
		s->count++;
		if (!has_answered || report->status != 0) {
			path_list_add(has_answered ? &s->failed : &s->silent,
				      report->node, NODES_BYTES);
		}
		s->unasked_count += report->asked < s->question;
		s->name_columns =
			MAX(s->name_columns, (int)strlen(report->name));
		s->node_columns =
			MAX(s->node_columns, (int)strlen(report->node));
	}
}

/* A later question of somebody else does not make a watch that has answered ours wait. */
static const char *state_of(const struct reloads_state *s,
			    const struct fs_reload *report)
{
	bool has_answered = report->answered >=
			    (s->question != 0 ? s->question : report->asked);

	return report->status != 0				     ? "failed"
	       : report->phase == FS_RELOAD_RUNNING		     ? "running"
	       : report->phase == FS_RELOAD_STARTED || !has_answered ? "pending"
								     : "ok";
}

static void print_json(struct reloads_state *s, const struct fs_reload *report,
		       const char *time, const char *failure, const char *path)
{
	struct json_writer *w = &s->json;

	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_text(w, "name", report->name);
	json_put_text(w, "node", report->node);
	json_put_text(w, "state", state_of(s, report));
	json_put_text(w, "failure", report->status != 0 ? failure : nullptr);
	json_put_uint(w, "index", report->index);
	json_put_text(w, "time", time);
	json_put_name(w, "path", bytes_of_text(path), 0);
	json_put_name_hex(w, "path_hex", bytes_of_text(path));
	json_end(w);
}

static void print_report(void *context, const struct fs_reload *report)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	CLEANUP(buffer_deinit) struct buffer failure = {};
	struct command_call *call = context;
	struct reloads_state *s = call->state;
	char time[FORMAT_TIME_BYTES];

	if (!is_shown(call, report)) {
		return;
	}
	format_time(time, (int64_t)(report->time_ns / 1'000'000'000));
	scope_show(call->scope, report->path, &path);
	reload_status_text(report->status, &failure);
	if (call->request.json) {
		print_json(s, report, time, buffer_text(&failure),
			   buffer_text(&path));
		return;
	}
	buffer_printf(&s->text, "%-*s  %-*s  %-7s  %9" PRIu64 "  %s  ",
		      s->name_columns, report->name, s->node_columns,
		      report->node, state_of(s, report), report->index, time);
	names_escape(buffer_text(&path), &s->text);
	buffer_printf(&s->text, report->status != 0 ? " (%s)\n" : "\n",
		      buffer_text(&failure));
}

/* Unless all have reloaded, the warning says who has not. */
static enum reloads_outcome judge(struct command_call *call)
{
	struct reloads_state *s = call->state;

	if (s->failed.count > 0) {
		answer_warn(call, "the command has failed on %s",
			    buffer_text(&s->failed.text));
		return RELOADS_FAILED;
	}
	if (s->silent.count > 0) {
		answer_warn(call, "not reloaded in time on %s",
			    buffer_text(&s->silent.text));
	} else if (s->count <
		   strtoull(arg(call, RELOADS_ARG_NODES), nullptr, 10)) {
		answer_warn(call, "not enough nodes have that watch");
	} else {
		return RELOADS_DONE;
	}
	return RELOADS_PENDING;
}

static enum call_progress send_text(struct command_call *call)
{
	struct reloads_state *s = call->state;
	size_t size = MIN(s->text.size - s->sent_bytes, MESSAGE_CHUNK_BYTES);

	buffer_append(&call->out, s->text.data + s->sent_bytes, size);
	s->sent_bytes += size;
	call->response.exit_code =
		(int)(s->question != 0 ? judge(call) : RELOADS_DONE);
	return answer_part(call,
			   s->sent_bytes < s->text.size ? send_text : nullptr);
}

static int print_list(struct command_call *call)
{
	struct reloads_state *s = call->state;
	int rc;

	buffer_printf(&s->text, "%" PRIu64 "\n", s->question);
	s->json.out = &s->text;
	if (call->request.json) {
		json_begin_array(&s->json, nullptr, JSON_INDENTED);
	} else if (s->count > 0) {
		buffer_printf(&s->text, "%-*s  %-*s  %-7s  %9s  %-20s  PATH\n",
			      s->name_columns, "NAME", s->node_columns, "NODE",
			      "STATE", "INDEX", "TIME");
	}
	rc = fs_reload_each(&call->view->reader, arg(call, RELOADS_ARG_NAME),
			    print_report, call);
	if (call->request.json) {
		json_end(&s->json);
	}
	return rc;
}

/* --- Steps ---------------------------------------------------------------- */

static enum call_progress look(struct command_call *call);

static enum call_progress propose(struct command_call *call,
				  enum fs_reload_action action,
				  const char *node, call_step next)
{
	struct fs_op op = {.kind = FS_OP_RELOAD,
			   .mode = action,
			   .name = bytes_of_text(arg(call, RELOADS_ARG_NAME)),
			   .new_name = bytes_of_text(node)};

	call_close_view(call);
	return call_propose(call, &op, next);
}

static enum call_progress on_asked(struct command_call *call)
{
	struct reloads_state *s = call->state;

	s->question = call->result.offset;
	return call->status != 0 || call->result.error != 0
		       ? answer_result(call)
		       : look(call);
}

/* A watch that has started since the question has not heard it, so it is asked again. */
static enum call_progress look(struct command_call *call)
{
	struct reloads_state *s = call->state;
	bool waits = arg(call, RELOADS_ARG_QUESTION)[0] != '\0';
	int rc;

	buffer_deinit(&s->failed.text);
	buffer_deinit(&s->silent.text);
	*s = (struct reloads_state){s->status, s->question, .name_columns = 4,
				    .node_columns = 4};
	rc = fs_reload_each(call_open_view(call), arg(call, RELOADS_ARG_NAME),
			    count_report, call);
	if (rc == 0 && waits && s->count == 0) {
		return answer_refuse(call, ENOENT, "no watch has that name");
	}
	if (rc == 0 && waits && (s->question == 0 || s->unasked_count > 0)) {
		return propose(call, FS_RELOAD_ASK, s->status->name, on_asked);
	}
	if (rc == 0) {
		rc = print_list(call);
	}
	return rc != 0 ? answer_errno(call, -rc)
		       : answer_mark_stale(call, send_text(call));
}

static enum call_progress forget(struct command_call *call, const char *node)
{
	struct scope *scope = call->scope;
	struct kv_reader *r = call_open_view(call);
	struct fs_reload report;

	if (strlen(node) >= sizeof report.node ||
	    fs_reload_get(r, arg(call, RELOADS_ARG_NAME), node, &report) != 0 ||
	    !scope_reaches(scope, r, report.path, &(struct fs_attr){})) {
		return answer_refuse(call, ENOENT,
				     "that node has no watch of that name");
	}
	if (scope != nullptr &&
	    (scope_require(scope, scope->visitor->top,
			   VISITOR_HAS_WRITABLE_MOUNT) != 0 ||
	     !(scope_is_admin(scope) || scope_is_user(scope, report.uid)))) {
		return answer_refuse(
			call, EPERM,
			"only root and the user of a watch may forget it");
	}
	return propose(call, FS_RELOAD_FORGET, node, answer_result);
}

static enum call_progress start_reloads(struct command_call *call)
{
	struct reloads_state *s = call->state;
	const char *name = arg(call, RELOADS_ARG_NAME),
		   *node = arg(call, RELOADS_ARG_FORGET);
	bool lists =
		node[0] == '\0' && arg(call, RELOADS_ARG_QUESTION)[0] == '\0';

	if ((name[0] != '\0' || !lists) &&
	    reload_name_problem(name) != nullptr) {
		return answer_refuse(call, EINVAL, "%s",
				     reload_name_problem(name));
	}
	if (!answer_unless_root(call) ||
	    !answer_unless_level(call, FS_LEVEL_UNDO)) {
		return CALL_ANSWERS;
	}
	s->status = call_node_status(call);
	s->question = strtoull(arg(call, RELOADS_ARG_QUESTION), nullptr, 10);
	return node[0] != '\0' ? forget(call, node) : look(call);
}

static void deinit_reloads(struct command_call *call)
{
	struct reloads_state *s = call->state;

	mem_free(s->status);
	buffer_deinit(&s->text);
	buffer_deinit(&s->failed.text);
	buffer_deinit(&s->silent.text);
}

const struct server_command server_reloads = {
	.name = "reloads",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_SCOPE,
	.start = start_reloads,
	.state_bytes = sizeof(struct reloads_state),
	.deinit = deinit_reloads,
};
