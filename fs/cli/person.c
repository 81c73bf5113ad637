/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/person.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/os/proc.h"
#include "fs/cli/countdown.h"

#define QUESTION "Continue? [y/N] "

enum { LINE_BYTES = 256 };

static enum person_presence presence_of(long pid, long foreground, long session)
{
	if (pid != foreground) {
		return PERSON_ABSENT;
	}
	return pid == session ? PERSON_POSSIBLE : PERSON_PRESENT;
}

/* Depending on its settings, sudo makes each command the leader on a new terminal, or
 * none. So what counts is what the outermost sudo leads. */
enum person_presence person_presence(void)
{
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
	struct proc_stat above;
	enum person_presence presence;

	if (fd < 0) {
		return PERSON_ABSENT;
	}
	presence = presence_of(getpid(), tcgetpgrp(fd), getsid(0));
	close(fd);
	for (pid_t pid = getppid();
	     proc_stat(pid, &above) && strcmp(above.name, "sudo") == 0;
	     pid = above.parent) {
		presence = presence_of(pid, above.foreground, above.session);
	}
	return presence;
}

bool person_agrees(enum person_presence presence, const char *text)
{
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
	char line[LINE_BYTES] = "";
	bool is_unattended = false;

	if (fd < 0) {
		return false;
	}
	dprintf(fd, "%s", text);
	if (presence == PERSON_POSSIBLE) {
		is_unattended = !countdown_ask(fd, QUESTION, line, sizeof line);
	} else {
		dprintf(fd, QUESTION);
		if (read(fd, line, sizeof line - 1) <= 0) {
			dprintf(fd, "\n");
		}
	}
	close(fd);
	return is_unattended || strcasecmp(line, "y\n") == 0 ||
	       strcasecmp(line, "yes\n") == 0;
}
