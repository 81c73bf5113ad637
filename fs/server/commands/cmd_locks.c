/* SPDX-License-Identifier: Apache-2.0 */
/* The command locks. It collects at most LIMIT_LOCKS rows from one view
 * (command_call.h, J3), and sends them in chunks. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text/path_text.h"
#include "fs/server/answer.h"
#include "fs/server/commands/lock_text.h"
#include "fs/server/commands/table.h"
#include "fs/status/local/local_locks.h"

struct locks_state {
	struct lock_row *rows;
	size_t count;
	size_t capacity;
	size_t sent_count;
	uint64_t last_ino;
	bool is_last_listed;
	struct json_writer json;
};

static int find_path(struct command_call *call, uint64_t ino,
		     struct buffer *path)
{
	return scope_find_path(call->scope, &call->view->reader, ino,
			       call->request.path, path);
}

/* F_GETLK needs an open file, too. */
static bool is_listed(struct command_call *call, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	struct kv_reader *r = &call->view->reader;
	const char *under = call->request.path;
	struct fs_attr attr;

	return (scope_is_boundless(call->scope) &&
		under[strspn(under, "/")] == '\0') ||
	       (find_path(call, ino, &path) == 0 &&
		fs_getattr(r, ino, &attr) == 0 &&
		(scope_permits(call->scope, r, &attr, R_OK) ||
		 scope_permits(call->scope, r, &attr, W_OK)));
}

/* If the backlinks of the file are not filled in yet, it has no path but is not
 * deleted either. */
static int print_row(struct command_call *call, struct lock_row *row)
{
	struct locks_state *s = call->state;
	CLEANUP(buffer_deinit) struct buffer found = {};
	int rc = find_path(call, row->ino, &found);
	const char *path = rc == 0 ? buffer_text(&found) : nullptr;

	row->is_deleted = rc == -ENOENT;
	if (call->request.json) {
		lock_text_json(row, path, &s->json);
	} else {
		lock_text_line(row, path, &call->out);
	}
	return rc == -ENOENT || rc == -EAGAIN ? 0 : rc;
}

static int print_with_run(struct command_call *call, struct lock_row row)
{
	struct fs_run run;
	int rc = 0;

	if (!scope_reads_all(call->scope) &&
	    !(row.lock.has_account &&
	      scope_is_user(call->scope, row.lock.uid))) {
		row.lock.has_account = false;
		row.lock.pid = 0;
		row.lock.process[0] = '\0';
	} else if (row.lock.flags & FS_LOCK_RUN) {
		rc = fs_run_get(&call->view->reader, row.ino, &run);
		row.run = &run;
	}
	return rc == 0 ? print_row(call, &row) : rc;
}

static enum call_progress send_chunk(struct command_call *call)
{
	struct locks_state *s = call->state;

	while (s->sent_count < s->count) {
		int rc;

		if (call->out.size >= MESSAGE_CHUNK_BYTES) {
			return answer_part(call, send_chunk);
		}
		rc = print_with_run(call, s->rows[s->sent_count++]);
		if (rc != 0) {
			return answer_errno(call, -rc);
		}
	}
	if (call->request.json) {
		json_end(&s->json);
		json_end(&s->json);
	}
	return answer_done(call);
}

static void add_row(void *context, uint64_t ino, const struct fs_lock *lock,
		    bool is_waiting)
{
	struct command_call *call = context;
	struct locks_state *s = call->state;

	if (ino != s->last_ino) {
		s->last_ino = ino;
		s->is_last_listed = is_listed(call, ino);
	}
	if (!s->is_last_listed) {
		return;
	}
	s->rows =
		mem_grow(s->rows, &s->capacity, s->count + 1, sizeof *s->rows);
	s->rows[s->count++] = (struct lock_row){
		.ino = ino, .lock = *lock, .is_waiting = is_waiting};
	if (fs_lock_is_node_lock(lock) && !is_waiting) {
		local_locks_list(ino, lock, add_row, call);
	}
}

static enum call_progress start_locks(struct command_call *call)
{
	struct locks_state *s = call->state;
	struct kv_reader *r = call_open_view(call);
	CLEANUP(buffer_deinit) struct buffer plain = {};
	struct fs_attr top;
	int rc;

	path_text_append(call->request.path, &plain);
	strcpy(call->request.path, plain.size > 0 ? buffer_text(&plain) : "/");
	rc = call_resolve(call, r, &top);
	if (rc == 0) {
		rc = fs_locks(r, add_row, call);
	}
	if (rc != 0) {
		return answer_lookup(call, rc);
	}
	if (call->request.json) {
		s->json.out = &call->out;
		json_begin_object(&s->json, nullptr, JSON_ONE_LINE);
		json_begin_array(&s->json, "locks", JSON_INDENTED);
	} else if (s->count > 0) {
		lock_text_heading(&call->out);
	}
	return send_chunk(call);
}

static void deinit_locks(struct command_call *call)
{
	struct locks_state *s = call->state;

	mem_free(s->rows);
}

const struct server_command server_locks = {
	.name = "locks",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_SCOPE,
	.start = start_locks,
	.state_bytes = sizeof(struct locks_state),
	.deinit = deinit_locks,
};
