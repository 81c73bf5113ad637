/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/config_copy.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

int config_copy_create(void)
{
	return memfd_create("raftfs-config", MFD_CLOEXEC);
}

static bool put(int fd, const void *data, size_t size, off_t pos)
{
	return pwrite(fd, data, size, pos) == (ssize_t)size;
}

void config_copy_write(int fd, struct bytes text)
{
	uint32_t size = (uint32_t)text.size;

	if (ftruncate(fd, 0) == 0 && size > 0 &&
	    put(fd, text.data, size, sizeof size)) {
		(void)put(fd, &size, sizeof size, 0);
	}
}

bool config_copy_read(int fd, struct buffer *text)
{
	struct stat file;
	uint32_t size;

	if (fstat(fd, &file) != 0 ||
	    pread(fd, &size, sizeof size, 0) != sizeof size || size == 0 ||
	    size > file.st_size ||
	    pread(fd, buffer_reserve(text, size), size, sizeof size) != size) {
		return false;
	}
	buffer_grow(text, size);
	return true;
}
