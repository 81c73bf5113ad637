/* SPDX-License-Identifier: Apache-2.0 */
/* unfinished_file.h - the file `unfinished` in the data directory.
 *
 * It exists from before the first change of a restoration or recovery until
 * after the last one. No daemon starts in the directory meanwhile. */
#ifndef KV_STATE_UNFINISHED_FILE_H
#define KV_STATE_UNFINISHED_FILE_H

#include "base/bytes.h"
#include "base/check.h"

/* Both are durable on return. On failure, problem receives one line. */
[[nodiscard]] int unfinished_create(const char *data, struct buffer *problem);
int unfinished_remove(const char *data, struct buffer *problem);
bool unfinished_exists(const char *data);

#endif
