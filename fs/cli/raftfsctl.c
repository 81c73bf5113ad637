/* SPDX-License-Identifier: Apache-2.0 */
/* raftfsctl - asks the daemon of this machine, with or without a mount.
 *
 * Exit codes: 0 success, 1 failure, 2 wrong usage; those of health are in
 * fs/control/health.h. An error is one line on stderr that names the command
 * and its path. The commands are in commands/. */
#include <sys/prctl.h>

#include "fs/cli/command_line.h"
#include "fs/cli/error.h"
#include "fs/cli/suggest.h"

int main(int argc, char **argv)
{
	struct arguments a = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int exit_code;
	int rc;

	/* Whatever the file is called: fs/mount/hard/soft_callers.h. */
	(void)prctl(PR_SET_NAME, "raftfsctl");
	rc = command_line_parse(&a, argc, argv, &problem);
	error_set_usage_advice(suggest_for_arguments(&a, argv));
	if (rc == 0) {
		exit_code = a.command->run(&a);
	} else {
		exit_code = error_usage("%s", buffer_text(&problem));
		if (a.command != nullptr && a.command->usage_exit_code != 0) {
			exit_code = a.command->usage_exit_code;
		}
	}
	arguments_deinit(&a);
	return exit_code;
}
