/* SPDX-License-Identifier: Apache-2.0 */
/* path_text.h - absolute paths as text. No name is looked up. Pure. */
#ifndef BASE_TEXT_PATH_TEXT_H
#define BASE_TEXT_PATH_TEXT_H

#include "base/bytes.h"

/* Append each name of the path with a slash before it, and apply "." and "..". So the root
 * is "". Return the size of the path up to the last of those dots, or 0. */
size_t path_text_append(const char *path, struct buffer *plain);
/* Return what follows `top` in the path, which is "" or begins with a slash. nullptr: the path
 * is neither top nor below it. Both lack spare slashes, and the root may be "" or "/". */
const char *path_text_below(const char *path, const char *top);

#endif
