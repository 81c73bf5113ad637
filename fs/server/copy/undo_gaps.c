/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/undo_gaps.h"

#include <errno.h>
#include <sys/stat.h>

#include "fs/server/copy/file_compare.h"

/* The list shares one warning with that of lost_locks.h. */
enum { LIST_BYTES = 100 };

void undo_gaps_begin(struct undo_gaps *g, struct kv_reader *r,
		     const struct copy *copy)
{
	g->copy = copy;
	history_room_begin(&g->room, r, copy->staging);
}

void undo_gaps_deinit(struct undo_gaps *g)
{
	history_room_deinit(&g->room);
	old_content_deinit(&g->old);
	buffer_deinit(&g->path);
	buffer_deinit(&g->files.text);
}

/* A restore leaves the new file in place, so nothing is lost if that is equal. */
static void find_twin(struct undo_gaps *g)
{
	const char *top = g->copy->path;
	struct fs_attr now;

	buffer_reset(&g->path);
	buffer_printf(&g->path, "%s%s", top[1] != '\0' ? top : "",
		      buffer_text(&g->old.path));
	if (fs_resolve(g->old.r, buffer_text(&g->path), &now) == 0 &&
	    S_ISREG(now.mode) && now.size == g->old.attr.size) {
		g->twin = now.ino;
		g->offset = 0;
	} else {
		path_list_add(&g->files, buffer_text(&g->path), LIST_BYTES);
	}
}

static void compare_piece(struct undo_gaps *g)
{
	const struct fs_attr *old = &g->old.attr;
	bool is_equal = file_compare_piece(g->old.r, old->ino, g->twin,
					   old->size, &g->offset);

	if (!is_equal) {
		path_list_add(&g->files, buffer_text(&g->path), LIST_BYTES);
	}
	if (!is_equal || g->offset == old->size) {
		g->twin = 0;
	}
}

bool undo_gaps_search(struct undo_gaps *g)
{
	if (!g->is_measured) {
		if (!history_room_measure(&g->room)) {
			return false;
		}
		g->is_measured = true;
		g->rc = old_content_begin(&g->old, g->room.r, g->copy->staging,
					  g->room.bytes);
	}
	if (g->twin != 0) {
		compare_piece(g);
	}
	for (int i = 0; i < OLD_CONTENT_STEPS && g->rc == 0 && g->twin == 0;
	     i++) {
		g->rc = old_content_next(&g->old);
		if (g->rc == 0 && g->old.is_unkept) {
			find_twin(g);
		}
	}
	return g->rc != 0;
}

void undo_gaps_describe(struct undo_gaps *g, struct buffer *out)
{
	path_list_describe(&g->files, "the undo cannot bring back", "", out);
	if (g->old.overflows || g->rc != -ENOENT) {
		buffer_printf(out, "%sthe undo may lack files, because %s",
			      out->size > 0 ? "; " : "",
			      g->old.overflows
				      ? "the history is too small for the old "
					"content (see raftfsctl limits)"
				      : "the old content cannot be read");
	}
}
