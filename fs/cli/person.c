/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/person.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

/* The numbers that follow the state in /proc/PID/stat. */
enum { PARENT, GROUP, SESSION, TERMINAL, FOREGROUND, NUMBERS };
enum { LINE_BYTES = 256 };

/* False: the process is not sudo, or cannot be examined. */
static bool read_sudo(long pid, long numbers[NUMBERS])
{
	char line[LINE_BYTES];
	char *at = NULL;
	FILE *file;

	(void)snprintf(line, sizeof line, "/proc/%ld/stat", pid);
	file = fopen(line, "re");
	if (file == NULL) {
		return false;
	}
	if (fgets(line, sizeof line, file) != NULL) {
		at = strstr(line, " (sudo) ");
	}
	(void)fclose(file);
	if (at == NULL) {
		return false;
	}
	at += strlen(" (sudo) S");
	for (int i = 0; i < NUMBERS; i++) {
		numbers[i] = strtol(at, &at, 10);
	}
	return true;
}

/* Depending on its settings, sudo makes each command the leader on a new terminal, or
 * none. So what counts is whether the outermost sudo leads. */
bool person_has_typed(void)
{
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
	long numbers[NUMBERS];
	bool leads;

	if (fd < 0) {
		return false;
	}
	leads = tcgetpgrp(fd) == getpid();
	close(fd);
	for (long pid = getppid(); read_sudo(pid, numbers);
	     pid = numbers[PARENT]) {
		leads = numbers[FOREGROUND] == pid;
	}
	return leads;
}

bool person_agrees(const char *text)
{
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
	char line[LINE_BYTES] = "";

	if (fd < 0) {
		return false;
	}
	dprintf(fd, "%sContinue? [y/N] ", text);
	if (read(fd, line, sizeof line - 1) <= 0) {
		dprintf(fd, "\n");
	}
	close(fd);
	return strcasecmp(line, "y\n") == 0 || strcasecmp(line, "yes\n") == 0;
}
