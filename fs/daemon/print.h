/* SPDX-License-Identifier: Apache-2.0 */
/* print.h - what raftfs says to the user who has started it, outside its log. */
#ifndef FS_DAEMON_PRINT_H
#define FS_DAEMON_PRINT_H

#include <stdio.h>

#include "base/check.h"

/* Print the text, escaped as in the log (base/text/escape.h), and a newline. */
[[gnu::format(printf, 2, 3)]]
void print_line(FILE *to, const char *format, ...);

#endif
