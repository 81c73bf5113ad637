/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/listing.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

static int compare(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static bool is_wanted(const struct dirent *entry, enum listing_kind kind)
{
	return strcmp(entry->d_name, ".") != 0 &&
	       strcmp(entry->d_name, "..") != 0 &&
	       (kind == LISTING_ALL || entry->d_type == DT_DIR);
}

static int read_names(struct listing *l, DIR *stream, enum listing_kind kind)
{
	for (;;) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(stream);
		if (entry == NULL) {
			return -errno;
		}
		if (is_wanted(entry, kind)) {
			l->names = mem_grow(l->names, &l->capacity,
					    l->count + 1, sizeof *l->names);
			l->names[l->count++] = mem_strdup(entry->d_name);
		}
	}
}

int listing_read(struct listing *l, int directory, enum listing_kind kind)
{
	int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *stream = fd < 0 ? NULL : fdopendir(fd);
	int rc = stream == NULL ? -errno : 0;

	*l = (struct listing){0};
	if (stream != NULL) {
		rc = read_names(l, stream, kind);
		closedir(stream);
	} else if (fd >= 0) {
		close(fd);
	}
	if (l->count > 0) {
		qsort(l->names, l->count, sizeof *l->names, compare);
	}
	return rc;
}

bool listing_has(const struct listing *l, const char *name)
{
	return l->count > 0 && bsearch(&name, l->names, l->count,
				       sizeof *l->names, compare) != NULL;
}

void listing_deinit(struct listing *l)
{
	for (size_t i = 0; i < l->count; i++) {
		mem_free(l->names[i]);
	}
	mem_free(l->names);
	*l = (struct listing){0};
}
