/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/lock_text.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text/escape.h"
#include "base/text/format.h"
#include "fs/tree/origin.h"

#define COLUMNS "%-5s %-8s %-15s %7s %-6s %-9s %-12s %-20s "

enum {
	FIELD_BYTES = 48, /* enough for two numbers */
	/* The result is one column, in ASCII. */
	COLUMN_ESCAPES = ESCAPE_LETTERS | ESCAPE_SPACES | ESCAPE_NON_ASCII,
};

static const char *state_of(const struct lock_row *row)
{
	if (fs_lock_is_lost(&row->lock)) {
		return "lost";
	}
	return row->is_waiting ? "waits" : "holds";
}

static const char *kind_of(const struct fs_lock *lock)
{
	return lock->flags & FS_LOCK_FLOCK ? "flock" : "fcntl";
}

static const char *mode_of(const struct fs_lock *lock)
{
	return lock->type == FS_SHARED ? "shared" : "exclusive";
}

static const char *since_of(const struct fs_lock *lock,
			    char text[FORMAT_TIME_BYTES])
{
	return format_time(text, (int64_t)(lock->since_ns / 1000000000));
}

static const char *range_of(const struct fs_lock *lock, char text[FIELD_BYTES])
{
	if (lock->last == FS_LOCK_END) {
		snprintf(text, FIELD_BYTES, "%" PRIu64 "-end", lock->first);
	} else {
		snprintf(text, FIELD_BYTES, "%" PRIu64 "-%" PRIu64, lock->first,
			 lock->last);
	}
	return text;
}

/* The result is kept in out. */
static const char *column_of(const char *text, struct buffer *out)
{
	escape_append(out, bytes_of_text(text[0] != '\0' ? text : "?"),
		      COLUMN_ESCAPES);
	return buffer_text(out);
}

static bool has_user(const struct fs_lock *lock)
{
	return lock->has_account && lock->uid != FS_UID_UNKNOWN;
}

static void append_run(const struct lock_row *row, struct buffer *out)
{
	if (has_user(&row->lock) && row->lock.uid != 0) {
		buffer_printf(out, " (uid %" PRIu32 ")", row->lock.uid);
	}
	if (fs_lock_is_lost(&row->lock)) {
		buffer_printf(out, " (delay %.1f s)",
			      (double)fs_run_wait_ms(row->run->delay_ms) /
				      1000);
	}
	buffer_printf(out, " -- ");
	escape_append(out, bytes_of_text(row->run->command), ESCAPE_LETTERS);
}

static void put_run(const struct fs_run *run, struct json_writer *w)
{
	if (run == nullptr) {
		json_put_null(w, "command");
		json_put_null(w, "fence");
		json_put_null(w, "delay_ms");
		return;
	}
	json_put_name(w, "command", bytes_of_text(run->command),
		      ESCAPE_LETTERS);
	json_put_uint(w, "fence", run->fence);
	json_put_uint(w, "delay_ms", fs_run_wait_ms(run->delay_ms));
}

void lock_text_heading(struct buffer *out)
{
	buffer_printf(out, COLUMNS "PATH\n", "STATE", "NODE", "PROCESS", "PID",
		      "KIND", "MODE", "RANGE", "SINCE");
}

void lock_text_line(const struct lock_row *row, const char *path,
		    struct buffer *out)
{
	const struct fs_lock *lock = &row->lock;
	CLEANUP(buffer_deinit) struct buffer node = {};
	CLEANUP(buffer_deinit) struct buffer process = {};
	char pid[FIELD_BYTES];
	char range[FIELD_BYTES];
	char since[FORMAT_TIME_BYTES];

	snprintf(pid, sizeof pid, "%" PRIu32, lock->pid);
	buffer_printf(out, COLUMNS, state_of(row), column_of(lock->node, &node),
		      column_of(lock->process, &process), pid, kind_of(lock),
		      mode_of(lock), range_of(lock, range),
		      since_of(lock, since));
	if (path != nullptr) {
		escape_append(out, bytes_of_text(path), ESCAPE_LETTERS);
	} else {
		buffer_printf(out, "(%sinode %" PRIu64 ")",
			      row->is_deleted ? "deleted, " : "", row->ino);
	}
	if (row->run != nullptr) {
		append_run(row, out);
	}
	buffer_printf(out, "\n");
}

void lock_text_json(const struct lock_row *row, const char *path,
		    struct json_writer *w)
{
	const struct fs_lock *lock = &row->lock;
	struct bytes name =
		path != nullptr ? bytes_of_text(path) : bytes_of(nullptr, 0);
	char since[FORMAT_TIME_BYTES];

	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_text(w, "state", state_of(row));
	json_put_name(w, "node", bytes_of_text(lock->node), COLUMN_ESCAPES);
	json_put_name(w, "process", bytes_of_text(lock->process),
		      COLUMN_ESCAPES);
	json_put_uint(w, "pid", lock->pid);
	if (has_user(lock)) {
		json_put_uint(w, "uid", lock->uid);
	} else {
		json_put_null(w, "uid");
	}
	json_put_text(w, "kind", kind_of(lock));
	json_put_text(w, "mode", mode_of(lock));
	json_put_uint(w, "first", lock->first);
	if (lock->last == FS_LOCK_END) {
		json_put_null(w, "last");
	} else {
		json_put_uint(w, "last", lock->last);
	}
	json_put_text(w, "since", since_of(lock, since));
	json_put_uint(w, "inode", row->ino);
	json_put_name(w, "path", name, COLUMN_ESCAPES);
	json_put_name_hex(w, "path_hex", name);
	put_run(row->run, w);
	json_end(w);
}
