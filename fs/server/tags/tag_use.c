/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/tags/tag_use.h"

#include <errno.h>
#include <string.h>

#include "base/text/format.h"
#include "fs/control/names.h"
#include "fs/server/answer.h"
#include "fs/tree/history/erasure.h"
#include "fs/tree/undo/versioned_files.h"

static void refuse_path(struct command_call *call, const struct fs_tag *tag,
			int rc)
{
	CLEANUP(buffer_deinit) struct buffer path = {};

	names_escape(tag->path, &path);
	if (rc == -EXDEV && scope_is_boundless(call->scope)) {
		answer_refuse(call, ENOENT, "the tag %s has only what is in %s",
			      tag->name, buffer_text(&path));
	} else if (rc == -ENOENT || rc == -ENOTDIR || rc == -EXDEV) {
		answer_refuse(call, rc == -EXDEV ? ENOENT : -rc,
			      "the tag %s does not have that path", tag->name);
	} else if (rc == -ELOOP) {
		answer_refuse(call, ENOENT, ANSWER_LINK_HINT);
	} else if (rc == -EINVAL) {
		answer_refuse(call, EINVAL, "give the path without . and ..");
	} else {
		answer_errno(call, -rc);
	}
}

bool tag_use_open(struct command_call *call, struct fs_tag_reader *tag,
		  struct fs_attr *copy, struct buffer *title)
{
	char *at = strrchr(call->request.path, '@');
	char time[FORMAT_TIME_BYTES];
	int rc = fs_tag_reader_init(tag, &call->view->reader, at + 1);

	if (rc == -ENOENT) {
		answer_refuse(call, ENOENT,
			      "%s is no tag, version or time; see raftfsctl "
			      "tag list, or give a time such as 15m, 2h, 3d or "
			      "2026-03-01T14:05",
			      at + 1);
		return false;
	}
	*at = '\0';
	if (rc == 0) {
		rc = fs_tag_resolve(&tag->reader, &tag->tag, call->request.path,
				    copy);
	}
	if (rc != 0) {
		refuse_path(call, &tag->tag, rc);
		return false;
	}
	buffer_printf(title, "the tag %s of %s", tag->tag.name,
		      format_time(time, tag->tag.time_ns / 1000000000));
	return true;
}

static bool note_tag(void *has_tags, const struct fs_tag *)
{
	*(bool *)has_tags = true;
	return false;
}

/* A file without versions may still have a copy, under a name that it had earlier. */
static int find_holder(struct kv_reader *r, const char *path,
		       struct fs_tag *tag)
{
	CLEANUP(buffer_deinit) struct buffer inos = {};
	bool has_tags = false;
	int rc = fs_tag_each(r, note_tag, &has_tags);

	if (rc == 0 && has_tags) {
		rc = fs_named_files(r, path, &inos);
	}
	if (rc == 0 || rc == -ENOENT) {
		rc = fs_tag_find_holder(r, path, &inos, tag);
	}
	return rc;
}

bool tag_use_allows_forget(struct command_call *call)
{
	struct fs_tag tag;
	int rc = find_holder(&call->view->reader, call->request.path, &tag);

	if (rc == 0) {
		answer_refuse(call, EBUSY,
			      "the tag %s holds a copy, so nothing was "
			      "forgotten; first run raftfsctl tag remove %s",
			      tag.name, tag.name);
	} else if (rc == -EBUSY) {
		answer_refuse(call, EBUSY,
			      "a tag is being made or removed, and may hold a "
			      "copy; try again when that has ended");
	} else if (rc != -ENOENT) {
		answer_errno(call, -rc);
	}
	return rc == -ENOENT;
}

bool tag_use_has_left_content(struct command_call *call)
{
	struct kv_reader *r = &call->view->reader;
	struct kv_forgotten forgotten;
	uint64_t index;

	return fs_tag_last_removal(r, &index) != 0 ||
	       erasure_get(r, &forgotten) != 0 || index > forgotten.freed;
}
