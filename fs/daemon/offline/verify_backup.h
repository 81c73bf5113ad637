/* SPDX-License-Identifier: Apache-2.0 */
/* verify_backup.h - checks the state of a backup, and says what it holds. */
#ifndef FS_DAEMON_OFFLINE_VERIFY_BACKUP_H
#define FS_DAEMON_OFFLINE_VERIFY_BACKUP_H

#include "base/os/progress_bar.h"
#include "fs/daemon/offline/tree_walk.h"
#include "kv/backup/contents.h"

/* Check every checksum of the database and the invariants of the tree, and count its
 * files. On failure problem receives a line, in which the backup is called `name`.
 * STATUS_CORRUPT: it is damaged. STATUS_IO: it could not be checked. */
[[nodiscard]] int verify_backup(const struct backup_contents *contents,
				const char *name, struct progress_bar *bar,
				struct tree_counts *counts,
				struct buffer *problem);
/* Append the output of `snapshot verify`. */
void verify_backup_describe(const struct backup_contents *c,
			    const struct tree_counts *counts, bool is_json,
			    struct buffer *out);

#endif
