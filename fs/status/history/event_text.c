/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/history/event_text.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text/escape.h"
#include "base/text/format.h"
#include "fs/control/json_writer.h"
#include "fs/control/watch_protocol.h"

static const char *const kinds[] = {
	[FS_EVENT_CREATE] = "create",	[FS_EVENT_WRITE] = "write",
	[FS_EVENT_ATTRIB] = "attrib",	[FS_EVENT_DELETE] = "delete",
	[FS_EVENT_RENAME] = "rename",	[FS_EVENT_EXCHANGE] = "exchange",
	[FS_EVENT_REPLACE] = "replace",
};

static bool is_within(struct bytes path, struct bytes top)
{
	return path.size >= top.size &&
	       memcmp(path.data, top.data, top.size) == 0 &&
	       (path.size == top.size || top.size == 1 ||
		path.data[top.size] == '/');
}

bool event_text_moves_subtree(const struct fs_event *e)
{
	return e->old_dir != 0 || e->kind == FS_EVENT_REPLACE ||
	       (S_ISLNK(e->type) && e->kind != FS_EVENT_ATTRIB);
}

/* An unknown path matches every wanted one. */
static bool concerns(const struct fs_event *e, struct bytes path,
		     struct bytes wanted)
{
	return path.size == 0 || is_within(path, wanted) ||
	       (event_text_moves_subtree(e) && is_within(wanted, path));
}

bool event_text_concerns(const struct fs_event *e, const char *path)
{
	struct bytes wanted = bytes_of_text(path);

	return concerns(e, e->path, wanted) ||
	       (e->old_dir != 0 && concerns(e, e->old_path, wanted));
}

/* Append a space and one field. An empty text is not known. */
static void print_field(struct bytes text, struct buffer *out)
{
	buffer_printf(out, text.size > 0 ? " " : " ?");
	escape_append(out, text, ESCAPE_SPACES);
}

static void print_line(const struct fs_event *e, struct fs_position position,
		       struct buffer *out)
{
	char time[FORMAT_TIME_BYTES];

	watch_position_print(position, out);
	buffer_printf(out, " %s", format_time_ns(time, e->time_ns));
	print_field(bytes_of_text(e->origin.node), out);
	if (e->origin.uid != FS_UID_UNKNOWN) {
		buffer_printf(out, " %" PRIu32, e->origin.uid);
	} else {
		buffer_printf(out, " ?");
	}
	print_field(bytes_of_text(e->origin.process), out);
	print_field(bytes_of_text(kinds[e->kind]), out);
	print_field(e->path, out);
	if (e->old_dir != 0) {
		print_field(e->old_path, out);
	}
	buffer_printf(out, "\n");
}

/* An empty name is not known. */
static void put_name(struct json_writer *w, const char *key, struct bytes name)
{
	json_put_name(w, key, name.size > 0 ? name : (struct bytes){},
		      ESCAPE_SPACES);
}

const char *event_text_type(uint32_t mode)
{
	return S_ISREG(mode)   ? "file"
	       : S_ISDIR(mode) ? "directory"
	       : S_ISLNK(mode) ? "symlink"
			       : "other";
}

static void print_json(const struct fs_event *e, struct fs_position position,
		       struct buffer *out)
{
	struct json_writer w = {.out = out};
	CLEANUP(buffer_deinit) struct buffer position_text = {};
	char time[FORMAT_TIME_BYTES];

	watch_position_print(position, &position_text);
	json_begin_object(&w, nullptr, JSON_ONE_LINE);
	json_put_uint(&w, "index", e->index);
	json_put_text(&w, "position", buffer_text(&position_text));
	json_put_text(&w, "time", format_time_ns(time, e->time_ns));
	put_name(&w, "node", bytes_of_text(e->origin.node));
	if (e->origin.uid != FS_UID_UNKNOWN) {
		json_put_uint(&w, "uid", e->origin.uid);
	} else {
		json_put_null(&w, "uid");
	}
	put_name(&w, "process", bytes_of_text(e->origin.process));
	json_put_text(&w, "kind", kinds[e->kind]);
	json_put_text(&w, "type", event_text_type(e->type));
	json_put_uint(&w, "inode", e->ino);
	put_name(&w, "path", e->path);
	put_name(&w, "old_path", e->old_path);
	json_put_name_hex(&w, "path_hex", e->path);
	json_put_name_hex(&w, "old_path_hex", e->old_path);
	json_end(&w);
}

int event_text(struct kv_reader *r, const struct fs_event *e, bool is_json,
	       struct buffer *out)
{
	struct fs_position position;
	int rc = fs_journal_position(r, e->number, &position);

	if (rc == 0) {
		(is_json ? print_json : print_line)(e, position, out);
	}
	return rc;
}
