/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/database_files.h"

#include <string.h>

static bool ends_with(struct bytes name, const char *suffix)
{
	size_t size = strlen(suffix);

	return name.size > size &&
	       memcmp(name.data + name.size - size, suffix, size) == 0;
}

enum database_file database_file_of(struct bytes name)
{
	if (ends_with(name, "-wal") || ends_with(name, "-journal")) {
		return DATABASE_SQLITE_JOURNAL;
	}
	return ends_with(name, "-shm") ? DATABASE_SQLITE_MEMORY : DATABASE_NONE;
}
