/* SPDX-License-Identifier: Apache-2.0 */
/* trash.h - a thread that deletes the content of removed volumes, and whatever a
 * crash on any node has left in the trash (volume.h).
 *
 * Several nodes may sweep at once. A sweep follows no symbolic link, and needs a
 * fixed number of descriptors however deep a volume is. */
#ifndef FS_VOLUMES_TRASH_H
#define FS_VOLUMES_TRASH_H

#include "fs/volumes/layout.h"

/* The thread runs until the process exits. place is lent as long. */
struct trash *trash_start(const struct layout_place *place);
/* Ask for a sweep, and return at once. Any thread. */
void trash_wake(struct trash *t);

#endif
