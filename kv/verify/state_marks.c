/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/state_marks.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"

/* Only a snapshot gives the database another directory than the first. */
static bool is_from_snapshot(const struct state_file *state)
{
	return state->directory > 1;
}

struct state_marks state_marks_load(const char *data,
				    const struct state_file *state)
{
	char *directory = state_file_directory(data, state);
	struct state_marks marks = {
		.is_suspect = directory_has(directory, "suspect"),
		.is_outvoted = directory_has(directory, "outvoted"),
		.is_copy = is_from_snapshot(state) &&
			   !directory_has(directory, "compared"),
	};

	mem_free(directory);
	return marks;
}

static int create(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	return fd < 0 ? -1 : close(fd);
}

static void set_mark(const char *directory, const char *name, bool is_set)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/%s", directory, name);
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (directory_has(directory, name) != is_set &&
	    ((is_set ? create(path) : unlink(path)) != 0 ||
	     directory_sync(directory) != 0)) {
		(void)status_failed(&problem, is_set ? "create" : "remove",
				    path);
		log_warn("%s", buffer_text(&problem));
	}
}

void state_marks_save(const char *data, const struct state_file *state,
		      struct state_marks marks)
{
	char *directory = state_file_directory(data, state);

	set_mark(directory, "suspect", marks.is_suspect);
	set_mark(directory, "outvoted", marks.is_outvoted);
	set_mark(directory, "compared",
		 is_from_snapshot(state) && !marks.is_copy);
	mem_free(directory);
}
