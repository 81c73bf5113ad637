/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/path_text.h"

#include <string.h>

size_t path_text_append(const char *path, struct buffer *plain)
{
	size_t dotted_size = 0;

	for (const char *at = path + strspn(path, "/"); *at != '\0';) {
		size_t size = strcspn(at, "/");

		if (size > 2 || strncmp(at, "..", size) != 0) {
			buffer_printf(plain, "/%.*s", (int)size, at);
		} else {
			dotted_size = (size_t)(at - path) + size;
			while (size == 2 && plain->size > 0 &&
			       plain->data[--plain->size] != '/') {
			}
		}
		at += size + strspn(at + size, "/");
	}
	return dotted_size;
}

const char *path_text_below(const char *path, const char *top)
{
	size_t size = strcmp(top, "/") == 0 ? 0 : strlen(top);

	if (strncmp(path, top, size) != 0 ||
	    (path[size] != '\0' && path[size] != '/')) {
		return nullptr;
	}
	return strcmp(path + size, "/") == 0 ? "" : path + size;
}
