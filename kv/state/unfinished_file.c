/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/unfinished_file.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/status.h"

static char *path_of(const char *data)
{
	return mem_printf("%s/unfinished", data);
}

bool unfinished_exists(const char *data)
{
	return directory_has(data, "unfinished");
}

int unfinished_create(const char *data, struct buffer *problem)
{
	char *path = path_of(data);
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	int rc = 0;

	if (fd < 0 || directory_sync_name(path) != 0) {
		rc = status_failed(problem, "write", path);
	}
	descriptors_close_one(&fd);
	mem_free(path);
	return rc;
}

int unfinished_remove(const char *data, struct buffer *problem)
{
	char *path = path_of(data);
	int rc = 0;

	if (unlink(path) != 0 || directory_sync_name(path) != 0) {
		rc = status_failed(problem, "remove", path);
	}
	mem_free(path);
	return rc;
}
