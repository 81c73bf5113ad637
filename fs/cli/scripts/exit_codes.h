/* SPDX-License-Identifier: Apache-2.0 */
/* exit_codes.h - the exit codes that several commands share. The
 * numbers are those of sysexits.h(3head), so that they rarely collide with those of
 * the user's command. */
#ifndef FS_CLI_SCRIPTS_EXIT_CODES_H
#define FS_CLI_SCRIPTS_EXIT_CODES_H

enum {
	EXIT_NO_QUORUM = 69,
	EXIT_IN_DOUBT = 74, /* the change may still take effect */
	EXIT_BUSY = 75,
	EXIT_LOCK_LOST = 76,
};

#endif
