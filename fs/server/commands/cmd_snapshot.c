/* SPDX-License-Identifier: Apache-2.0 */
/* The command `snapshot save`, which writes a backup to the path of the request.
 * With --stdout it is called snapshot-stream, and the backup is its answer.
 *
 * The backup has everything that was acknowledged before. If the barrier fell back, it
 * is refused, because old backups would replace good ones. With --local, and on a node
 * that has diverged, it is made with a warning.
 *
 * Only a backup without a warning is recorded as the node's last one. A stream counts
 * when its client confirms it with a further request, because the client's disk may be
 * full although every byte was sent. */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/log_limit.h"
#include "base/mem.h"
#include "base/text/format.h"
#include "fs/control/backup_args.h"
#include "fs/server/answer.h"
#include "fs/server/commands/backup_relay.h"
#include "fs/server/commands/table.h"
#include "kv/backup/backup.h"
#include "kv/backup/last_backup.h"
#include "kv/erasure/erasure.h"
#include "kv/status/status.h"

#define TOO_OLD                                                                \
	"this node has no quorum, so its copy may be old and nothing was "     \
	"saved; use another node, or give " BACKUP_ARGS_LOCAL                  \
	" to save this copy"

static bool asks_for_own_copy(const struct message_request *request)
{
	return request->arg_count > 0 &&
	       strcmp(request->args[request->arg_count - 1],
		      BACKUP_ARGS_LOCAL) == 0;
}

/* A node without a tree is refused later, with a better reason. */
static bool is_too_old(struct command_call *call)
{
	return call->fell_back && !asks_for_own_copy(&call->request) &&
	       !kv_has_diverged(call->kv) && call_has_root(call);
}

static enum call_progress refuse_old(struct command_call *call,
				     const char *destination)
{
	static struct log_limit limit;

	(void)log_limit_warn(&limit, clock_ms(),
			     "refused a backup to %s for process %d: " TOO_OLD,
			     destination, (int)call->pid);
	return answer_refuse(call, ETIMEDOUT, TOO_OLD);
}

static void warn_of_age(struct command_call *call)
{
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	char heard[FORMAT_TIME_BYTES];
	CLEANUP(buffer_deinit) struct buffer text = {};

	if (status->quorum) {
		buffer_printf(&text, "lags behind its cluster");
	} else {
		buffer_printf(&text, "is cut off from its cluster (%s)",
			      status->why);
	}
	buffer_printf(&text, ": what is saved may be older than the cluster's "
			     "state; a leader was last heard ");
	if (status->node.led == 0) {
		buffer_printf(&text, "before this daemon was started");
	} else {
		int64_t ago_s =
			(int64_t)(kv_status_ms_since(status, status->node.led) /
				  1000);

		buffer_printf(&text, "at %s",
			      format_time(heard, time(nullptr) - ago_s));
	}
	answer_warn(call, "warning: this node %s", buffer_text(&text));
}

static void add_warnings(struct command_call *call)
{
	const char *forgotten = kv_erasure_backup_warning(call->kv);
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	char *age;

	if (kv_has_diverged(call->kv)) {
		answer_warn(call, "warning: this node has diverged: what is "
				  "saved is its own tree, not the cluster's");
	} else if (status->verification.is_suspect) {
		answer_warn(call, "warning: the trees of the members differ: "
				  "what is saved is the tree of this node");
	} else if (call->fell_back) {
		warn_of_age(call);
	}
	if (forgotten != nullptr) {
		age = mem_strdup(call->response.reason);
		answer_warn(call, "warning: the backup %s%s%s", forgotten,
			    age[0] != '\0' ? "; " : "", age);
		mem_free(age);
	}
}

/* The node may exit for a repair. That waits for the end of the call, so that the
 * user learns why. */
static void report_damage(struct command_call *call)
{
	if (call->status == STATUS_CORRUPT) {
		kv_backup_damaged(call->kv);
	}
}

/* --- To a file ------------------------------------------------------------ */

static enum call_progress on_saved(struct command_call *call)
{
	if (call->status == 0) {
		add_warnings(call);
		if (call->response.reason[0] == '\0') {
			kv_last_backup_record(call->kv);
		}
	}
	return answer_text(call);
}

static void interrupt_file(struct command_call *call)
{
	kv_backup_interrupt(call->kv, call);
}

static enum call_progress start_snapshot(struct command_call *call)
{
	if (is_too_old(call)) {
		return refuse_old(call, call->request.path);
	}
	kv_backup(call->kv, call->request.path, call_wake_with_text, call);
	return call_wait(call, on_saved, interrupt_file);
}

const struct server_command server_snapshot = {
	.name = "snapshot",
	.barrier = CALL_BACKUP_BARRIER,
	.needs_path = true,
	.hangup = CALL_CANCELS,
	.start = start_snapshot,
	.deinit = report_damage,
};

/* --- To the client -------------------------------------------------------- */

struct stream {
	struct backup_relay *relay; /* nullptr: the backup has not begun */
};

static void interrupt_stream(struct command_call *call)
{
	const struct stream *stream = call->state;

	kv_backup_interrupt(call->kv, stream->relay);
}

static enum call_progress on_confirmed(struct command_call *call)
{
	if (strcmp(call->request.command, BACKUP_ARGS_CONFIRM) != 0) {
		return answer_errno(call, EINVAL);
	}
	kv_last_backup_record(call->kv);
	return answer_done(call);
}

static enum call_progress send_part(struct command_call *call)
{
	struct stream *stream = call->state;
	enum backup_relay_state state = backup_relay_take(stream->relay);

	if (state == BACKUP_RELAY_EMPTY) {
		return call_wait(call, send_part, interrupt_stream);
	}
	if (state == BACKUP_RELAY_PART) {
		return answer_part(call, send_part);
	}
	if (call->status != 0) {
		return answer_text(call);
	}
	add_warnings(call);
	return call->response.reason[0] == '\0'
		       ? answer_and_listen(call, on_confirmed)
		       : answer_done(call);
}

static enum call_progress start_stream(struct command_call *call)
{
	struct stream *stream = call->state;

	if (is_too_old(call)) {
		return refuse_old(call, "stdout");
	}
	stream->relay = backup_relay_start(call);
	return send_part(call);
}

static void deinit_stream(struct command_call *call)
{
	struct stream *stream = call->state;

	if (stream->relay != nullptr) {
		backup_relay_stop(stream->relay);
	}
	report_damage(call);
}

const struct server_command server_snapshot_stream = {
	.name = "snapshot-stream",
	.barrier = CALL_BACKUP_BARRIER,
	.start = start_stream,
	.state_bytes = sizeof(struct stream),
	.deinit = deinit_stream,
};
