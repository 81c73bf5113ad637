/* SPDX-License-Identifier: Apache-2.0 */
/* person.h - asks the person at the terminal. */
#ifndef FS_CLI_PERSON_H
#define FS_CLI_PERSON_H

/* Is stdin a terminal that this process may read? A background job may not. */
bool person_may_be_asked(void);
/* Show the text on that terminal, whatever else is redirected, and ask whether to continue.
 * Any answer but y or yes is a no, and so is a minute of silence. */
bool person_agrees(const char *text);

#endif
