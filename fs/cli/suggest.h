/* SPDX-License-Identifier: Apache-2.0 */
/* suggest.h - says what the user has probably meant by a wrong command line. Pure. */
#ifndef FS_CLI_SUGGEST_H
#define FS_CLI_SUGGEST_H

#include "fs/cli/arguments.h"

/* Append that there is no command of this name, and which ones are spelled almost
 * like it or have that name in other tools. */
void suggest_command(const char *name, struct buffer *out);
/* Is this the name of a command in another tool? */
bool suggest_knows(const char *name);
/* Return advice for the case that this command line is refused, or nullptr. `a` has what
 * could be parsed of argv, which ends with a nullptr. */
const char *suggest_for_arguments(const struct arguments *a, char **argv);

#endif
