/* SPDX-License-Identifier: Apache-2.0 */
/* listing.h - everything below a directory of the tree or of this machine, sorted by
 * path. The directory itself comes first. */
#ifndef FS_CLI_PREVIEW_LISTING_H
#define FS_CLI_PREVIEW_LISTING_H

#include <sys/stat.h>

#include "fs/cli/run.h"
#include "fs/control/inventory.h"

/* It begins as all zeros. */
struct listing {
	struct inventory_entry *entries; /* they point into `encoded` */
	size_t count;
	uint32_t flags; /* of all entries together */
	struct buffer encoded;
};

/* List the path of the run, which is an apply or a restore. Return an exit code (run.h). */
[[nodiscard]] int listing_fetch(struct listing *l, const struct run *run,
				bool is_for_restore);
/* List a local directory as apply would copy it. False: apply would fail, and problem
 * says why. Not thread-safe. */
bool listing_read(struct listing *l, const char *directory,
		  struct buffer *problem);
void listing_deinit(struct listing *l);

/* Return the mode, owner and size that the copy of a local file gets. */
struct inventory_entry listing_entry_of(const struct stat *st);

#endif
