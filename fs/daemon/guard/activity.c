/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/activity.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_BYTES = 2048 };

static const char *read_text(pid_t process, const char *name, char *text)
{
	FILE *file;

	snprintf(text, TEXT_BYTES, "/proc/%d/%s", process, name);
	file = fopen(text, "re");
	text[0] = '\0';
	if (file != nullptr) {
		text[fread(text, 1, TEXT_BYTES - 1, file)] = '\0';
		(void)fclose(file);
	}
	return text;
}

enum activity activity_of(pid_t process)
{
	char text[TEXT_BYTES];
	const char *end = strrchr(read_text(process, "stat", text), ')');

	if (end == nullptr || strchr("RDTt", end[2]) == nullptr) {
		return ACTIVITY_IDLE;
	}
	return end[2] == 'T' ? ACTIVITY_STOPPED : ACTIVITY_BUSY;
}

bool activity_in_tree(pid_t process)
{
	return activity_of(process) != ACTIVITY_IDLE || activity_below(process);
}

static bool counts(pid_t process)
{
	char own[TEXT_BYTES], text[TEXT_BYTES];

	return strstr(read_text(process, "comm", text), "raftfs-") == nullptr &&
	       strcmp(read_text(process, "cgroup", text),
		      read_text(getpid(), "cgroup", own)) == 0;
}

bool activity_below(pid_t process)
{
	bool is_found = false;
	char path[64];
	FILE *children;
	pid_t child;

	snprintf(path, sizeof path, "/proc/%d/task/%d/children", process,
		 process);
	children = fopen(path, "re");
	if (children == nullptr) {
		return false;
	}
	while (!is_found && fscanf(children, "%d", &child) == 1) {
		is_found = counts(child) && activity_in_tree(child);
	}
	(void)fclose(children);
	return is_found;
}
