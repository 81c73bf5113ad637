/* SPDX-License-Identifier: Apache-2.0 */
/* person.h - tells whether a person has typed the command, and asks that person. */
#ifndef FS_CLI_PERSON_H
#define FS_CLI_PERSON_H

/* Who has started this process, as far as its terminal tells. */
enum person_presence {
	/* It does not lead the foreground process group. In a script, the shell does. */
	PERSON_ABSENT,
	/* It leads the whole session, as under `ssh -t`, which people and scripts use alike. */
	PERSON_POSSIBLE,
	/* It is the foreground job of a shell with job control. */
	PERSON_PRESENT,
};

enum person_presence person_presence(void);
/* Show the text on the terminal, whatever is redirected, and ask whether to continue.
 * Any answer but y or yes is a no. With PERSON_POSSIBLE, silence is a yes (countdown.h). */
bool person_agrees(enum person_presence presence, const char *text);

#endif
