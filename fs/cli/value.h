/* SPDX-License-Identifier: Apache-2.0 */
/* value.h - the content that the argument VALUE of `set` and `register` stands for. */
#ifndef FS_CLI_VALUE_H
#define FS_CLI_VALUE_H

#include "base/bytes.h"
#include "base/check.h"

/* Append the value and a newline, as echo(1) would. For nullptr and "-", append all of
 * stdin instead, or one byte more than LIMIT_WRITE_BYTES. Return 0, or the errno of
 * reading stdin. */
[[nodiscard]] int value_read(const char *value, struct buffer *content);

#endif
