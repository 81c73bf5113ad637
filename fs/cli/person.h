/* SPDX-License-Identifier: Apache-2.0 */
/* person.h - tells whether a person has typed the command, and asks that person. */
#ifndef FS_CLI_PERSON_H
#define FS_CLI_PERSON_H

#include <stdbool.h>

/* Does this process lead the foreground process group of its terminal? An interactive
 * shell arranges that for each command. In a script, the script's shell leads. */
bool person_has_typed(void);
/* Show the text on the terminal, whatever is redirected, and ask whether to continue.
 * Anything but y or yes is a no. */
bool person_agrees(const char *text);

#endif
