/* SPDX-License-Identifier: Apache-2.0 */
/* nearest.h - suggests commands when the user types an unknown one. Pure. */
#ifndef FS_CONTROL_NEAREST_H
#define FS_CONTROL_NEAREST_H

#include "base/bytes.h"

/* Append the commands of raftfsctl that are spelled almost like `word`, or that
 * other tools call by this name: "get or set". Appends nothing if there are
 * none. */
void nearest_commands(const char *word, struct buffer *out);

#endif
