/* SPDX-License-Identifier: Apache-2.0 */
/* error.h - prints the error messages of raftfsctl. */
#ifndef FS_CLI_ERROR_H
#define FS_CLI_ERROR_H

#include <stdlib.h>

#include "base/check.h"

enum { EXIT_USAGE = 2 };

/* Print "raftfsctl: " and the text to stderr, as one line. The text may contain
 * anything that was typed or that is in the tree. It is escaped, so that it cannot
 * control the terminal or look like two lines in a log. */
[[gnu::format(printf, 1, 2)]]
void error_print(const char *format, ...);
/* The same for a wrong command line: point to the help, and return EXIT_USAGE. */
[[gnu::format(printf, 1, 2)]]
int error_usage(const char *format, ...);
/* Have error_usage() add this text, which is lent for good; nullptr: none. */
void error_set_usage_advice(const char *advice);
/* Print a warning if HOST:PORT may not mean what it seems to (base/text/ip_typo.h). The
 * address may be nullptr. */
void error_warn_of_address(const char *address);
/* Flush stdout. Return EXIT_SUCCESS, or EXIT_FAILURE after a message if not
 * everything was written. */
[[nodiscard]] int error_check_stdout(void);

#endif
