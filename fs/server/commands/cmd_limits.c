/* SPDX-License-Identifier: Apache-2.0 */
/* The command limits. It answers with the limits in force, also after it has
 * changed them. */
#include <errno.h>
#include <inttypes.h>

#include "base/text/format.h"
#include "fs/control/json_writer.h"
#include "fs/control/limit_args.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"

/* Append "NAME: SIZE (SIZE used)". */
static void print_use(const char *name, uint64_t bytes, uint64_t used_bytes,
		      struct buffer *out)
{
	buffer_printf(out, "%s: ", name);
	format_size(out, bytes, FORMAT_SIZE_SHORT);
	buffer_printf(out, " (");
	format_size(out, used_bytes, FORMAT_SIZE_SHORT);
	buffer_printf(out, " used)\n");
}

static void print_text(const struct fs_capacity *capacity,
		       const struct fs_usage *usage, struct buffer *out)
{
	const uint64_t *history = capacity->history;

	buffer_printf(out, "max-file: ");
	format_size(out, capacity->file_bytes, FORMAT_SIZE_SHORT);
	buffer_printf(out, "\n");
	print_use("bytes", capacity->bytes, usage->bytes_used, out);
	buffer_printf(out, "inodes: %" PRIu64 " (%" PRIu64 " used)\n",
		      capacity->inodes, usage->inodes_used);
	buffer_printf(out, "history-days: %" PRIu64 "\n",
		      history[FS_HISTORY_DAYS]);
	buffer_printf(out, "history-versions: %" PRIu64 "\n",
		      history[FS_HISTORY_VERSIONS]);
	print_use("history-bytes", history[FS_HISTORY_BYTES],
		  capacity->history_bytes_used, out);
	buffer_printf(out, "history-interval: %" PRIu64 " s\n",
		      history[FS_HISTORY_INTERVAL]);
}

static void print_json(const struct fs_capacity *capacity,
		       const struct fs_usage *usage, struct buffer *out)
{
	const uint64_t *history = capacity->history;
	struct json_writer w = {.out = out};

	json_begin_object(&w, nullptr, JSON_INDENTED);
	json_put_uint(&w, "max_file", capacity->file_bytes);
	json_put_uint(&w, "bytes", capacity->bytes);
	json_put_uint(&w, "bytes_used", usage->bytes_used);
	json_put_uint(&w, "inodes", capacity->inodes);
	json_put_uint(&w, "inodes_used", usage->inodes_used);
	json_put_uint(&w, "history_days", history[FS_HISTORY_DAYS]);
	json_put_uint(&w, "history_versions", history[FS_HISTORY_VERSIONS]);
	json_put_uint(&w, "history_bytes", history[FS_HISTORY_BYTES]);
	json_put_uint(&w, "history_bytes_used", capacity->history_bytes_used);
	json_put_uint(&w, "history_interval", history[FS_HISTORY_INTERVAL]);
	json_end(&w);
}

static enum call_progress show_limits(struct command_call *call)
{
	struct kv_reader *r = call_open_view(call);
	struct fs_capacity capacity;
	struct fs_usage usage;
	struct fs_attr root;
	int rc = fs_getattr(r, FS_ROOT, &root);

	if (rc == 0) {
		rc = fs_capacity(r, &capacity);
	}
	if (rc == 0) {
		rc = fs_usage(r, &usage);
	}
	if (rc != 0) {
		return answer_lookup(call, rc);
	}
	if (call->request.json) {
		print_json(&capacity, &usage, &call->out);
	} else {
		print_text(&capacity, &usage, &call->out);
	}
	if (usage.bytes_used > capacity.bytes ||
	    usage.inodes_used > capacity.inodes) {
		answer_warn(call,
			    "warning: the tree is above a limit and cannot "
			    "grow; remove files or raise the limit");
	}
	return answer_done(call);
}

static enum call_progress on_changed(struct command_call *call)
{
	return call->status == 0 && call->result.error == 0
		       ? show_limits(call)
		       : answer_result(call);
}

static enum call_progress start_limits(struct command_call *call)
{
	struct fs_op op = {.kind = FS_OP_LIMITS};
	struct buffer *scratch = &call->out;
	struct fs_capacity wanted;

	if (call->request.arg_count == 0) {
		return show_limits(call);
	}
	if (limit_args_parse(&call->request, &wanted, scratch) != 0) {
		return answer_refuse(call, EINVAL, "%s", buffer_text(scratch));
	}
	fs_capacity_encode(&wanted, scratch);
	op.data = buffer_bytes(scratch);
	return call_propose(call, &op, on_changed);
}

const struct server_command server_limits = {
	.name = "limits",
	.barrier = CALL_USUAL_BARRIER,
	.start = start_limits,
};
