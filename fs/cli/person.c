/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/person.h"

#include <poll.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

/* A script under `ssh -t` has a terminal too, and must not wait for ever. */
enum { SILENCE_MS = 60000, LINE_BYTES = 256 };

/* tcgetpgrp() fails for a terminal that does not control this process, which has no jobs. */
bool person_may_be_asked(void)
{
	pid_t foreground = tcgetpgrp(STDIN_FILENO);

	return isatty(STDIN_FILENO) &&
	       (foreground < 0 || foreground == getpgrp());
}

bool person_agrees(const char *text)
{
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	char line[LINE_BYTES] = "";
	int fd = STDIN_FILENO;

	if (dprintf(fd, "%s", text) < 0) { /* it was opened only for reading */
		fd = STDERR_FILENO;
		dprintf(fd, "%s", text);
	}
	dprintf(fd, "Continue? [y/N] ");
	if (poll(&input, 1, SILENCE_MS) <= 0 ||
	    read(STDIN_FILENO, line, sizeof line - 1) <= 0) {
		dprintf(fd, "\n");
	}
	return strcasecmp(line, "y\n") == 0 || strcasecmp(line, "yes\n") == 0;
}
