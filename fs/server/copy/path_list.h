/* SPDX-License-Identifier: Apache-2.0 */
/* path_list.h - counts the files of a warning, and lists the first few. Pure. */
#ifndef FS_SERVER_COPY_PATH_LIST_H
#define FS_SERVER_COPY_PATH_LIST_H

#include "base/bytes.h"
#include "fs/server/scope/scope.h"

/* It begins as all zeros. The caller deinits `text`. */
struct path_list {
	size_t count;
	size_t listed_count;
	struct buffer text;
};

/* Count the path, and list it if the text stays within about bytes_max. The first
 * path is always listed, if need be without its middle. */
void path_list_add(struct path_list *l, const char *path, size_t bytes_max);
/* The same for a path of the tree, as the scope shows it. */
void path_list_add_shown(struct path_list *l, struct scope *scope,
			 const char *path, size_t bytes_max);
/* Unless the list is empty, continue a warning with "BEFORE 2 filesAFTER: a, b". */
void path_list_describe(struct path_list *l, const char *before,
			const char *after, struct buffer *out);

#endif
