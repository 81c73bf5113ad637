/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/person.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "fs/cli/countdown.h"

#define QUESTION "Continue? [y/N] "

/* The numbers that follow the state in /proc/PID/stat. */
enum { PARENT, GROUP, SESSION, TERMINAL, FOREGROUND, NUMBERS };
enum { LINE_BYTES = 256 };

/* False: the process is not sudo, or cannot be examined. */
static bool read_sudo(long pid, long numbers[NUMBERS])
{
	char line[LINE_BYTES];
	char *at = nullptr;
	FILE *file;

	(void)snprintf(line, sizeof line, "/proc/%ld/stat", pid);
	file = fopen(line, "re");
	if (file == nullptr) {
		return false;
	}
	if (fgets(line, sizeof line, file) != nullptr) {
		at = strstr(line, " (sudo) ");
	}
	(void)fclose(file);
	if (at == nullptr) {
		return false;
	}
	at += strlen(" (sudo) S");
	for (int i = 0; i < NUMBERS; i++) {
		numbers[i] = strtol(at, &at, 10);
	}
	return true;
}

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
	long numbers[NUMBERS];
	enum person_presence presence;

	if (fd < 0) {
		return PERSON_ABSENT;
	}
	presence = presence_of(getpid(), tcgetpgrp(fd), getsid(0));
	close(fd);
	for (long pid = getppid(); read_sudo(pid, numbers);
	     pid = numbers[PARENT]) {
		presence =
			presence_of(pid, numbers[FOREGROUND], numbers[SESSION]);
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
