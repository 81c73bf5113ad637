/* SPDX-License-Identifier: Apache-2.0 */
/* holder_groups.h - finds the holders of one handle or of one owner, among the thousands that a
 * file may have. The locker's mutex is held. */
#ifndef FS_MOUNT_LOCK_HOLDER_GROUPS_H
#define FS_MOUNT_LOCK_HOLDER_GROUPS_H

#include "fs/mount/lock/lock_holder.h"

struct holder_group; /* a uthash of them begins as nullptr */

void holder_groups_add(struct holder_group **groups, struct holder *h);
void holder_groups_remove(struct holder_group **groups, struct holder *h);
/* Return the latest holder, or nullptr. handle_link and owner_link lead to the others. */
struct holder *holder_groups_of_handle(struct holder_group *groups,
				       uint64_t ino, uint64_t handle);
struct holder *holder_groups_of_owner(struct holder_group *groups, uint64_t ino,
				      uint64_t owner, bool is_flock);

#endif
