/* SPDX-License-Identifier: Apache-2.0 */
/* removed.h - decides when a removed volume is deleted.
 *
 * It stays whole as .plugin/removed/ENTRY/volume, where ENTRY is NAME@TIME@RANDOM. The time
 * is only for the administrator, who brings the volume back with mv(1). A volume that is due
 * is renamed into the trash (trash.h). Of these two renames only one succeeds, so no sweep
 * enters a volume that has come back.
 *
 * Several nodes may do this at once. `removed` is from layout_open_removed(). */
#ifndef FS_VOLUMES_REMOVED_H
#define FS_VOLUMES_REMOVED_H

#include <limits.h>

#include "fs/volumes/ages.h"
#include "fs/volumes/layout.h"

#define REMOVED_VOLUME "volume"

/* False also after an error. Any thread. */
bool removed_has_volume(int removed, const char *entry);
/* Move the volumes that are a day old into the trash, and delete the empty entries. Return
 * 0 or a negative errno. */
[[nodiscard]] int removed_expire(const struct layout *l, int removed,
				 struct ages *ages);
/* Are more than 90 % of the bytes or inodes in use? The limits are those of the tree, or of
 * a limited directory that contains the volumes. */
bool removed_needs_room(const struct layout *l);
/* False: no entry has a volume. */
bool removed_find_oldest(int removed, char entry[NAME_MAX + 1]);
/* Move a volume into the trash before its time. Return 1, 0 if somebody else has taken it,
 * or a negative errno. */
[[nodiscard]] int removed_evict(const struct layout *l, int removed,
				const char *entry);

#endif
