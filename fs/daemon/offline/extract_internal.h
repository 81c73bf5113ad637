/* SPDX-License-Identifier: Apache-2.0 */
/* extract_internal.h - what the files that implement extract.h share. */
#ifndef FS_DAEMON_OFFLINE_EXTRACT_INTERNAL_H
#define FS_DAEMON_OFFLINE_EXTRACT_INTERNAL_H

#include "fs/daemon/offline/extract.h"

/* The name of the copy in the private directory. */
#define EXTRACT_TOP "copy"

/* Return the name that the entry has in x->directory. */
static inline const char *extract_name(const struct tree_walk_entry *entry)
{
	return entry->name != nullptr ? entry->name : EXTRACT_TOP;
}

/* Both report errno. The first ends the copy and returns the status. */
int extract_fail(struct extract *x, const struct tree_walk_entry *entry);
void extract_omit(struct extract *x, const struct tree_walk_entry *entry,
		  const char *what);
/* Do one of the two, as errno demands (extract.h, EX4). */
[[nodiscard]] int extract_omit_or_fail(struct extract *x,
				       const struct tree_walk_entry *entry,
				       const char *what);

/* extract_attributes.c: give the entry, whose content is complete, its owner,
 * extended attributes, mode and times. */
[[nodiscard]] int extract_attributes(struct extract *x,
				     const struct tree_walk_entry *entry);

#endif
