/* SPDX-License-Identifier: Apache-2.0 */
/* inventory.h - the answer to the request `inventory`, which lists what an apply or a
 * restore would replace. Pure.
 *
 * The answer is a sequence of entries: five numbers and two texts with a NUL each. The
 * path itself comes first, and nothing if it is missing. With the argument "restore", the path
 * ends with @VERSION or @TIME, and entries that this restore leaves alone are marked. */
#ifndef FS_CONTROL_INVENTORY_H
#define FS_CONTROL_INVENTORY_H

#include "base/bytes.h"

enum inventory_flags {
	INVENTORY_ROOT = 1,
	INVENTORY_LIMITED = 2, /* a directory with limits of its own */
	INVENTORY_UNKEPT = 4,  /* the history cannot bring it back */
	/* The entries up to here may not fit into the history, so any could be lost. */
	INVENTORY_OVERFLOWS = 8,
	INVENTORY_STAYS = 16,
};

struct inventory_entry {
	uint32_t flags;
	uint32_t mode;
	uint32_t uid;
	uint32_t gid;
	uint64_t size;
	const char *path;   /* "" for the top, "/a/b" below it */
	const char *target; /* of a symbolic link, or "" */
};

void inventory_encode(const struct inventory_entry *entry, struct buffer *out);
/* Take the next entry from *rest, into which it points. False: there is no whole one. */
bool inventory_decode(struct bytes *rest, struct inventory_entry *entry);

#endif
