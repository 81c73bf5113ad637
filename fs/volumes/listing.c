/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/listing.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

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

int listing_read(struct listing *l, int directory, enum listing_kind kind)
{
	struct dirent **entries = nullptr;
	int count = scandirat(directory, ".", &entries, nullptr, nullptr);

	*l = (struct listing){};
	if (count < 0) {
		return -errno;
	}
	l->names = mem_alloc(((size_t)count + 1) * sizeof *l->names);
	for (int i = 0; i < count; i++) {
		if (is_wanted(entries[i], kind)) {
			l->names[l->count++] = mem_strdup(entries[i]->d_name);
		}
		free(entries[i]);
	}
	free(entries);
	qsort(l->names, l->count, sizeof *l->names, compare);
	return 0;
}

bool listing_has(const struct listing *l, const char *name)
{
	return l->count > 0 && bsearch(&name, l->names, l->count,
				       sizeof *l->names, compare) != nullptr;
}

void listing_deinit(struct listing *l)
{
	for (size_t i = 0; i < l->count; i++) {
		mem_free(l->names[i]);
	}
	mem_free(l->names);
	*l = (struct listing){};
}
