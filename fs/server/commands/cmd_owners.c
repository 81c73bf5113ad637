/* SPDX-License-Identifier: Apache-2.0 */
/* The command owners. It shows or changes the names that the cluster knows for user and group
 * numbers (fs/tree/records/owners.h). raftfsctl has checked the form of the arguments. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text/escape.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/status/owners/host_names.h"
#include "fs/status/owners/owner_survey.h"

static void print_name(const char *before, const char *name, struct buffer *out)
{
	buffer_printf(out, "%s", before);
	escape_append(out, bytes_of_text(name), ESCAPE_SPACES);
}

static enum call_progress show(struct command_call *call,
			       const struct fs_owners *known)
{
	CLEANUP(host_names_deinit) struct host_names host = {};
	struct fs_owner_span span;

	(void)host_names_refresh(&host);
	for (size_t i = 0; i < known->count; i += span.count) {
		fs_owner_id id = known->at[i].id;
		const struct fs_owner *local = host_names_find(&host, id);

		span = fs_owners_find(known, id);
		buffer_printf(&call->out, "%s %" PRIu32, fs_owner_kind(id),
			      (uint32_t)id);
		for (size_t k = 0; k < span.count; k++) {
			print_name(" ", span.at[k].name, &call->out);
		}
		if (local != nullptr && !fs_owners_has(known, local)) {
			print_name(" (conflict: here it is ", local->name,
				   &call->out);
			buffer_printf(&call->out, ")");
		} else if (fs_owners_is_disputed(span)) {
			buffer_printf(&call->out, " (conflict)");
		}
		buffer_printf(&call->out, "\n");
	}
	return answer_done(call);
}

static struct fs_owner owner_of(fs_owner_id id, const char *name)
{
	struct fs_owner owner = {.id = id};

	(void)snprintf(owner.name, sizeof owner.name, "%.*s",
		       LIMIT_OWNER_NAME_BYTES, name);
	return owner;
}

static void add_same(const struct message_request *request,
		     const struct fs_owners *known, fs_owner_id id,
		     struct fs_owners *list)
{
	struct fs_owner one = owner_of(id, request->args[1]);
	struct fs_owner other = owner_of(id, request->args[2]);

	if (fs_owners_has(known, &one) || fs_owners_has(known, &other)) {
		fs_owners_add(list, &one, FS_OWNER_SAME);
		fs_owners_add(list, &other, FS_OWNER_SAME);
	}
}

static void add_forgotten(const struct message_request *request,
			  const struct fs_owners *known, fs_owner_id id,
			  struct fs_owners *list)
{
	struct fs_owner owner = owner_of(id, request->args[1]);
	char number[sizeof "4294967295"];

	(void)snprintf(number, sizeof number, "%" PRIu32, (uint32_t)id);
	if (fs_owners_has(known, &owner) &&
	    (request->arg_count < 3 || strcmp(request->args[2], number) == 0)) {
		fs_owners_add(list, &owner, FS_OWNER_FORGET);
	}
}

static enum call_progress change(struct command_call *call,
				 const struct fs_owners *known)
{
	bool forgets = strcmp(call->request.args[0], "forget") == 0;
	struct fs_op op = {.kind = FS_OP_CLOSE};
	CLEANUP(fs_owners_deinit) struct fs_owners list = {};

	if (forgets && !answer_unless_level(call, FS_LEVEL_UNDO)) {
		return CALL_ANSWERS;
	}
	for (size_t i = 0; i < known->count; i++) {
		(forgets ? add_forgotten : add_same)(&call->request, known,
						     known->at[i].id, &list);
	}
	fs_owners_encode(&list, &call->out);
	if (call->out.size == 0) {
		return answer_refuse(call, ENOENT,
				     "the tree has no such name; raftfsctl "
				     "owners lists those that it has");
	}
	op.owners = buffer_bytes(&call->out);
	return call_propose(call, &op, answer_result);
}

static enum call_progress start_owners(struct command_call *call)
{
	CLEANUP(fs_owners_deinit) struct fs_owners known = {};
	enum call_progress progress;
	int rc;

	if (!answer_unless_root(call)) {
		return CALL_ANSWERS;
	}
	rc = owner_survey_names(call->kv, &known);
	if (rc != 0) {
		progress = answer_errno(call, -rc);
	} else if (call->request.arg_count < 2) {
		progress = answer_mark_stale(call, show(call, &known));
	} else {
		progress = change(call, &known);
	}
	return progress;
}

const struct server_command server_owners = {
	.name = "owners",
	.barrier = CALL_USUAL_BARRIER,
	.start = start_owners,
};
