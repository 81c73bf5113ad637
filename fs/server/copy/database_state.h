/* SPDX-License-Identifier: Apache-2.0 */
/* database_state.h - tells in which state a restore would leave an SQLite database. Pure.
 *
 * NAME, NAME-wal and NAME-journal make sense only together: SQLite applies the pages of
 * the last two to whatever NAME holds. Each of them that differs between the old tree
 * and the present is either restored or left as it is, and they must all go the same way.
 * A file is left if it is excepted, or if another single file is restored. While the database
 * is open, its WAL and its shared memory count as different as soon as anything is restored.
 *
 * Names alone prove nothing, so one of the files must have SQLite's header, then or now.
 * A WAL or journal without its header counts as absent, as it does for SQLite, which
 * leaves such files behind with journal_mode TRUNCATE and PERSIST. */
#ifndef FS_SERVER_COPY_DATABASE_STATE_H
#define FS_SERVER_COPY_DATABASE_STATE_H

#include "fs/tree/history/revision_reader.h"

enum database_state {
	DATABASE_STATE_RESTORED = 1 << 0, /* a file that differs is restored */
	DATABASE_STATE_LEFT = 1 << 1,	  /* a file that differs is left */
	DATABASE_STATE_MIXED = DATABASE_STATE_RESTORED | DATABASE_STATE_LEFT,
};

/* What a restore covers. Paths are as in struct plan_request, and all is lent. */
struct database_scope {
	struct kv_reader *present;
	struct kv_reader *old;
	/* Find what an absolute path named in `old`, as fs_version_in() does. */
	int (*find_old)(void *context, const char *path,
			struct fs_version *then);
	void *context;
	const char *path;
	struct bytes excepted;
};

/* Get the state of the database to which the absolute path belongs, or 0 if there is
 * none or nothing differs. 0, -EIO or -EUCLEAN. */
[[nodiscard]] int database_state_after(const struct database_scope *scope,
				       const char *path, unsigned *state);

#endif
