/* SPDX-License-Identifier: Apache-2.0 */
/* history_owner.h - keeps one user from pushing the versions of all others out
 * of the history, from FS_LEVEL_CONDITIONS on.
 *
 * The version of an inode belongs to the owner of that inode. The version of a
 * name belongs to the owner of what it named, or else of what it came to name.
 * Each owner has a queue of its versions, and an account in LEDGER_HISTORY. A
 * full history drops the oldest versions of the owner who has most.
 *
 * A dropped version cannot leave a record behind, or these records would fill
 * the history. So the reader cannot tell which files of that owner have changed.
 * Instead the owner has a horizon, and all that it owns is hidden in the
 * revisions before that. The revisions stay readable for the other owners.
 *
 * Some versions have no owner: those from a lower level, those of users for whom
 * the ledger has no room, and those of root's directories, through which the
 * paths of all users lead. If these are the largest part, or if only the owner
 * of the tree has versions, whole revisions expire instead.
 *
 *   OW1  A version with an owner has one record `ho` and one `hp`. That has its
 *        cost, with the share that belongs to it (history_record.h, HR2). The
 *        amount of an account is the sum of these, and none of its versions has
 *        a place before first_place.
 *   OW2  A version is dropped for its owner only if no revision then shows
 *        anything that it did not have, or lacks anything that is not hidden.
 *        Otherwise it stays, without an owner and, for a file, without a body.
 *   OW3  If a directory had a name in a revision, and that version was dropped
 *        for its owner, then the directory is hidden in the revision or has a
 *        record `hg` of that revision or a later one.
 *
 * Functions return 0, -EIO or -EUCLEAN (record.h). Those that change the history
 * do nothing at lower levels. */
#ifndef FS_TREE_HISTORY_HISTORY_OWNER_H
#define FS_TREE_HISTORY_HISTORY_OWNER_H

#include "fs/tree/history/history.h"

constexpr uint32_t HISTORY_NO_OWNER = LEDGER_OTHERS;

/* Return the owner of the versions of an inode. attr needs ino, mode and uid. */
uint32_t history_owner_of(const struct fs_attr *attr);
/* Get the owner for the version of a name. record: the name as it was or, if it
 * is new, as it will be. */
[[nodiscard]] int history_owner_of_name(struct history *h, struct bytes record,
					uint32_t *owner);

/* --- Accounting ----------------------------------------------------------- */

/* Read the ledger into h->owners, unless the operation has done so. */
[[nodiscard]] int history_owner_load(struct history *h);
/* The version at this place of the queue is new, and costs so much. */
[[nodiscard]] int history_owner_add(struct history *h, uint32_t owner,
				    uint64_t place, uint64_t bytes);
/* The version at this place is dropped, or has no owner from now on. *owner gets
 * the one that it had; it may be nullptr. */
[[nodiscard]] int history_owner_remove(struct history *h, uint64_t place,
				       uint32_t *owner);
/* The version of ino in this revision gains a share, or loses it. */
[[nodiscard]] int history_owner_adjust(struct history *h, uint64_t ino,
				       uint64_t revision, int64_t bytes);
/* The last version of an object is dropped. */
[[nodiscard]] int history_owner_end_chain(struct history *h,
					  struct bytes object);
/* Stage the ledger, if the operation has changed it. */
void history_owner_commit(struct history *h);

/* --- A full history ------------------------------------------------------- */

/* Would another owner still have more if the owner of the inode got its content?
 * A failure of the store is left in h->c->failure. */
bool history_owner_has_less(struct history *h, const struct inode *inode);
/* Deal with the oldest version of the owner who has most (OW2). -ENOENT: the
 * oldest revision is to expire instead. */
[[nodiscard]] int history_owner_evict(struct history *h);

#endif
