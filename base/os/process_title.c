/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/process_title.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/os/proc.h"

static size_t command_line_size(void)
{
	int fd = proc_open(PROC_SELF, "cmdline");
	char piece[512];
	size_t size = 0;
	ssize_t got;

	if (fd < 0) {
		return 0;
	}
	while ((got = read(fd, piece, sizeof piece)) > 0) {
		size += (size_t)got;
	}
	close(fd);
	return size;
}

/* The arguments lie one after the other, beginning with the program's name. */
void process_title_set(const char *title)
{
	size_t size = command_line_size();

	(void)prctl(PR_SET_NAME, title);
	memset(program_invocation_name, 0, size);
	(void)snprintf(program_invocation_name, size, "%s", title);
}
