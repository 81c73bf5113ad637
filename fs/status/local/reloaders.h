/* SPDX-License-Identifier: Apache-2.0 */
/* reloaders.h - the watches of this node that have a name, or whose command has failed
 * (fs/control/reload_protocol.h). The list belongs to the process. Any thread. */
#ifndef FS_STATUS_LOCAL_RELOADERS_H
#define FS_STATUS_LOCAL_RELOADERS_H

#include <stddef.h>
#include <sys/queue.h>

#include "base/limits.h"

struct reloader {
	char name[LIMIT_RELOAD_NAME_BYTES +
		  1]; /* "": it has none, and has failed */
	bool is_admin;
	LIST_ENTRY(reloader) all;
};

/* It is lent until it is removed. */
void reloaders_add(struct reloader *r);
void reloaders_remove(struct reloader *r);
/* Has another one the name? An older one comes first, but none of a user before one of root. */
bool reloaders_has_rival(const struct reloader *r);
size_t reloaders_count_unnamed(void);

#endif
