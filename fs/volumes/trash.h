/* SPDX-License-Identifier: Apache-2.0 */
/* trash.h - a thread that deletes the removed volumes that are due (removed.h), and
 * whatever a crash on any node has left in the trash (volume.h).
 *
 * Several nodes may sweep at once. A sweep follows no symbolic link, and needs a
 * fixed number of descriptors however deep a volume is. */
#ifndef FS_VOLUMES_TRASH_H
#define FS_VOLUMES_TRASH_H

#include "fs/volumes/layout.h"

/* The thread runs until the process exits. place is lent as long, and so is the
 * directory of ages.h. */
struct trash *trash_start(const struct layout_place *place, int ages);
/* Ask for a sweep, and return at once. Any thread. */
void trash_wake(struct trash *t);

#endif
