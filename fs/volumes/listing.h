/* SPDX-License-Identifier: Apache-2.0 */
/* listing.h - the sorted names of a directory. Any thread. */
#ifndef FS_VOLUMES_LISTING_H
#define FS_VOLUMES_LISTING_H

#include <stddef.h>

#include "base/check.h"

enum listing_kind { LISTING_ALL, LISTING_DIRECTORIES };

struct listing {
	char **names; /* without "." and ".." */
	size_t count;
};

/* Return 0 or a negative errno. Call listing_deinit() in either case. The directory
 * is opened anew, so several threads may share the descriptor. */
[[nodiscard]] int listing_read(struct listing *l, int directory,
			       enum listing_kind kind);
bool listing_has(const struct listing *l, const char *name);
void listing_deinit(struct listing *l);

#endif
