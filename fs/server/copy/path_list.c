/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/path_list.h"

#include <string.h>

void path_list_add(struct path_list *l, const char *path, size_t bytes_max)
{
	size_t size = strlen(path);

	if (l->text.size + size <= bytes_max) {
		buffer_printf(&l->text, "%s%s", l->count > 0 ? ", " : "", path);
		l->listed_count++;
	} else if (l->count == 0) {
		buffer_printf(&l->text, "%.*s...%s", (int)(bytes_max / 2), path,
			      path + size - bytes_max / 2);
		l->listed_count++;
	}
	l->count++;
}

void path_list_add_shown(struct path_list *l, struct scope *scope,
			 const char *path, size_t bytes_max)
{
	CLEANUP(buffer_deinit) struct buffer shown = {};

	scope_show(scope, path, &shown);
	path_list_add(l, buffer_text(&shown), bytes_max);
}

void path_list_describe(struct path_list *l, const char *before,
			const char *after, struct buffer *out)
{
	if (l->count > 0) {
		buffer_printf(out, "%s%s %zu %s%s: %s%s",
			      out->size > 0 ? "; " : "", before, l->count,
			      l->count == 1 ? "file" : "files", after,
			      buffer_text(&l->text),
			      l->listed_count < l->count ? ", ..." : "");
	}
}
