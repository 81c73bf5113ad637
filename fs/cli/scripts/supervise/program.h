/* SPDX-License-Identifier: Apache-2.0 */
/* program.h - finds and executes the program of a command, as a shell does.
 *
 * Both functions return the exit code of a shell: 127 if the program does not exist,
 * and 126 if it cannot be executed. They have then printed one line that begins with
 * `name`. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_PROGRAM_H
#define FS_CLI_SCRIPTS_SUPERVISE_PROGRAM_H

#include "base/check.h"

/* Return 0 if the program, and the interpreter of a script, can be executed. */
[[nodiscard]] int program_check(const char *name, const char *program);
/* It returns only after an error. */
[[nodiscard]] int program_execute(const char *name, const char *const *argv);

#endif
