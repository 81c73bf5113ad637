/* SPDX-License-Identifier: Apache-2.0 */
/* kept_rights.h - finds the directories that a restore must leave closed.
 *
 * A restore links some present files into its copy (revision_walk.h). If such a
 * file is newer than the restored version, the old rights of the directories
 * above it were never meant for it. Rights are the mode, the owner, the group and
 * the ACLs.
 *
 *   KR1  A directory above a newer file keeps its present rights if some user
 *        whom they keep out might pass its old rights, and some such user might
 *        pass those of the file.
 *   KR2  The commit is refused if what KR1 relied on has changed meanwhile.
 *
 * Functions return 0 or a negative errno. */
#ifndef FS_SERVER_COPY_KEPT_RIGHTS_H
#define FS_SERVER_COPY_KEPT_RIGHTS_H

#include "fs/tree/tree.h"

/* Set the readers, which are lent and must not change. The rest begins as zeros. */
struct kept_rights {
	struct kv_reader *old, *present;
	struct kept_directory {
		uint64_t old, present;
		bool is_examined;
		bool opens; /* its old rights admit more users */
		bool stays; /* by KR1; final when all below it was kept */
	} directories[LIMIT_REPLACE_DEPTH + 1];
	struct buffer premises; /* for KR2 */
};

void kept_rights_deinit(struct kept_rights *k);
/* The directory `old` is restored at this depth, and `present` has its path now. */
void kept_rights_enter(struct kept_rights *k, uint32_t depth, uint64_t old,
		       uint64_t present);
/* A present file is linked at this depth, below the directories entered last. */
[[nodiscard]] int kept_rights_keep(struct kept_rights *k, uint32_t depth,
				   uint64_t file, bool is_newer);
/* Check KR2 in the newest state. -EAGAIN: it is violated. */
[[nodiscard]] int kept_rights_check(const struct kept_rights *k,
				    struct kv_reader *newest);

#endif
