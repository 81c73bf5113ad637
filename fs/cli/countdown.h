/* SPDX-License-Identifier: Apache-2.0 */
/* countdown.h - asks a question on a terminal at which nobody may be sitting. */
#ifndef FS_CLI_COUNTDOWN_H
#define FS_CLI_COUNTDOWN_H

#include <stddef.h>

/* Show the question with a countdown of 15 s, and return false if that runs out.
 *
 * Any key stops the countdown, and the call then waits for a line without a time limit.
 * It stores that line as a string, with its newline. The string is empty after Ctrl-D, a
 * hang-up or an error of the terminal. Ctrl-C also raises SIGINT. size is at least 2. */
bool countdown_ask(int terminal_fd, const char *question, char *line,
		   size_t size);

#endif
