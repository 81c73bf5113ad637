/* SPDX-License-Identifier: Apache-2.0 */
/* The request inventory (fs/control/inventory.h). It changes nothing. */
#include <errno.h>
#include <libgen.h>
#include <sys/stat.h>

#include "fs/control/inventory.h"
#include "fs/server/answer.h"
#include "fs/server/commands/old_tree.h"
#include "fs/server/commands/table.h"
#include "fs/server/copy/history_room.h"

struct inventory {
	uint64_t top;
	struct history_room room;
	struct old_content content;
	bool is_for_restore;
	struct old_tree old;
	struct buffer scratch;
};

/* A restore also leaves a file alone whose version is known to be lost (revision_walk.h). */
static bool stays(struct command_call *call)
{
	struct inventory *s = call->state;
	const struct fs_attr *now = &s->content.attr;
	struct fs_version then;

	buffer_reset(&s->scratch);
	buffer_printf(&s->scratch, "%s%s", call->request.path,
		      buffer_text(&s->content.path));
	if (fs_version_at(s->content.r, buffer_text(&s->scratch),
			  s->old.revision.revision, &then) != 0) {
		return false;
	}
	return (then.state == FS_VERSION_LOST && !then.may_be_absent) ||
	       (then.state == FS_VERSION_KEPT && then.attr.ino == now->ino &&
		then.attr.version == now->version);
}

static int add_entry(struct command_call *call)
{
	struct inventory *s = call->state;
	struct old_content *w = &s->content;
	struct inventory_entry entry = {.mode = w->attr.mode,
					.uid = w->attr.uid,
					.gid = w->attr.gid,
					.size = w->attr.size};
	int rc = 0;

	entry.flags |= w->attr.ino == FS_ROOT ? INVENTORY_ROOT : 0;
	entry.flags |= w->attr.is_quota_top ? INVENTORY_LIMITED : 0;
	entry.flags |= w->is_unkept ? INVENTORY_UNKEPT : 0;
	entry.flags |= w->overflows ? INVENTORY_OVERFLOWS : 0;
	entry.flags |= s->is_for_restore && stays(call) ? INVENTORY_STAYS : 0;
	buffer_reset(&s->scratch);
	if (S_ISLNK(entry.mode)) {
		rc = fs_readlink(w->r, w->attr.ino, &s->scratch);
	}
	entry.path = buffer_text(&w->path);
	entry.target = buffer_text(&s->scratch);
	inventory_encode(&entry, &call->out);
	return rc;
}

static enum call_progress send_entries(struct command_call *call)
{
	struct inventory *s = call->state;
	int rc = 0;

	for (int i = 0; rc == 0 && i < OLD_CONTENT_STEPS &&
			call->out.size < MESSAGE_CHUNK_BYTES;
	     i++) {
		rc = add_entry(call);
		if (rc == 0) {
			rc = old_content_next(&s->content);
		}
	}
	if (rc == -ENOENT) {
		return answer_done(call);
	}
	return rc != 0 ? answer_errno(call, -rc)
		       : answer_part(call, send_entries);
}

static enum call_progress measure(struct command_call *call)
{
	struct inventory *s = call->state;
	int rc;

	if (!history_room_measure(&s->room)) {
		call->response.progress.is_present = true;
		return answer_part(call, measure);
	}
	rc = old_content_begin(&s->content, &call->view->reader, s->top,
			       s->room.bytes);
	return rc != 0 ? answer_errno(call, -rc) : send_entries(call);
}

static enum call_progress answer_missing(struct command_call *call)
{
	struct fs_attr parent;

	return fs_resolve(&call->view->reader, dirname(call->request.path),
			  &parent) == 0
		       ? answer_done(call)
		       : answer_refuse(call, ENOENT,
				       "the directory above it must exist");
}

static enum call_progress start_inventory(struct command_call *call)
{
	struct inventory *s = call->state;
	struct fs_attr top;
	int rc;

	s->is_for_restore = call->request.arg_count > 0;
	if (!answer_unless_root(call) ||
	    (s->is_for_restore && !old_tree_open(call, &s->old))) {
		return CALL_ANSWERS;
	}
	rc = fs_resolve(s->is_for_restore ? &call->view->reader
					  : call_open_view(call),
			call->request.path, &top);
	if (rc == -ENOENT) {
		return answer_missing(call);
	}
	if (rc != 0) {
		return answer_lookup(call, rc);
	}
	s->top = top.ino;
	history_room_begin(&s->room, &call->view->reader, 0);
	return measure(call);
}

static void deinit_inventory(struct command_call *call)
{
	struct inventory *s = call->state;

	history_room_deinit(&s->room);
	old_content_deinit(&s->content);
	buffer_deinit(&s->old.warning);
	buffer_deinit(&s->scratch);
}

const struct server_command server_inventory = {
	.name = "inventory",
	.barrier = CALL_CHANGE_BARRIER,
	.needs_path = true,
	.start = start_inventory,
	.state_bytes = sizeof(struct inventory),
	.deinit = deinit_inventory,
};
