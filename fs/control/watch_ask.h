/* SPDX-License-Identifier: Apache-2.0 */
/* watch_ask.h - runs `raftfsctl watch` and `raftfsctl log`. */
#ifndef FS_CONTROL_WATCH_ASK_H
#define FS_CONTROL_WATCH_ASK_H

#include "fs/control/arguments.h"

/* Return the exit code. A watch only returns when it fails. */
MUST_USE int watch_ask(const struct arguments *a, const char *socket);

#endif
