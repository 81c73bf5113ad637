/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/memory_limit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/os/proc.h"

static const struct limit_file {
	const char *controller; /* as it stands in /proc/self/cgroup */
	const char *directory;
	const char *name;
} limit_files[] = {
	{"::", "", "memory.max"},
	{"::", "", "memory.high"},
	{":memory:", "/memory", "memory.limit_in_bytes"},
};

/* A file that is missing or says "max" sets no limit. */
static uint64_t read_limit(const char *path)
{
	FILE *file = fopen(path, "re");
	char text[32] = "";
	char *end;
	uint64_t bytes;

	if (file != nullptr) {
		(void)!fgets(text, sizeof text, file);
		fclose(file);
	}
	bytes = strtoull(text, &end, 10);
	return end != text ? bytes : UINT64_MAX;
}

static uint64_t lowest_limit(const char *root, const struct limit_file *file,
			     const char *group)
{
	uint64_t bytes = UINT64_MAX;

	for (int end = 0; end <= (int)strlen(group); end++) {
		if (group[end] == '/' || group[end] == '\n') {
			char *path =
				mem_printf("%s%s%.*s/%s", root, file->directory,
					   end, group, file->name);
			uint64_t limit = read_limit(path);

			bytes = MIN(bytes, limit);
			mem_free(path);
		}
	}
	return bytes;
}

/* A line is NUMBER:CONTROLLER:GROUP. */
static uint64_t limit_of_line(const char *root, const char *line)
{
	const char *rest = strchrnul(line, ':');
	uint64_t bytes = UINT64_MAX;

	for (size_t i = 0; i < COUNT_OF(limit_files); i++) {
		const struct limit_file *file = &limit_files[i];
		size_t size = strlen(file->controller);

		if (strncmp(rest, file->controller, size) == 0) {
			uint64_t limit = lowest_limit(root, file, rest + size);

			bytes = MIN(bytes, limit);
		}
	}
	return bytes;
}

uint64_t memory_limit_of_groups(const char *groups, const char *root)
{
	uint64_t bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) *
			 (uint64_t)sysconf(_SC_PAGESIZE);

	for (const char *end; (end = strchr(groups, '\n')) != nullptr;
	     groups = end + 1) {
		char *line = mem_printf("%.*s\n", (int)(end - groups), groups);
		uint64_t limit = limit_of_line(root, line);

		bytes = MIN(bytes, limit);
		mem_free(line);
	}
	return bytes;
}

uint64_t memory_limit_bytes(void)
{
	CLEANUP(buffer_deinit) struct buffer groups = {};

	proc_read_all(PROC_SELF, "cgroup", &groups);
	return memory_limit_of_groups(buffer_text(&groups), "/sys/fs/cgroup");
}
