/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/lost_locks.h"

#include <string.h>

enum { LIST_BYTES = 300 };

void lost_locks_begin(struct lost_locks *l, struct kv_reader *r,
		      const struct copy *copy)
{
	l->copy = copy;
	locked_walk_begin(&l->walk, r,
			  (struct fs_dir_pair){copy->staging, copy->target});
}

void lost_locks_deinit(struct lost_locks *l)
{
	locked_walk_deinit(&l->walk);
	buffer_deinit(&l->files.text);
}

static void add_file(struct lost_locks *l)
{
	const char *top = l->copy->path;
	struct buffer path = {};

	buffer_printf(&path, "%s%s%s", top,
		      top[strlen(top) - 1] == '/' ? "" : "/",
		      buffer_text(&l->walk.path));
	path_list_add(&l->files, buffer_text(&path), LIST_BYTES);
	buffer_deinit(&path);
}

bool lost_locks_search(struct lost_locks *l)
{
	struct locked_walk *w = &l->walk;

	for (int i = 0; i < LOCKED_WALK_STEPS && !locked_walk_has_ended(w);
	     i++) {
		if (locked_walk_step(w) && w->twin != w->file) {
			add_file(l);
		}
	}
	return locked_walk_has_ended(w);
}

void lost_locks_describe(struct lost_locks *l, struct buffer *out)
{
	path_list_describe(&l->files, "replaced or removed",
			   " while locked, so restart the holders", out);
	if (l->walk.has_gaps) {
		buffer_printf(out,
			      "%snot all locked files could be checked, see "
			      "raftfsctl locks",
			      out->size > 0 ? "; " : "");
	}
}
