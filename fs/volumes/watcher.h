/* SPDX-License-Identifier: Apache-2.0 */
/* watcher.h - a thread that follows the tree. It registers uses that lack a file, keeps the
 * known names current, and has the trash swept.
 *
 * inotify and the table of mounts tell it when to look. It also looks now and then
 * without a reason, because a daemon raises no events for a watch that it cannot see.
 * Frequent looks would make the node hold a read lease all the time. */
#ifndef FS_VOLUMES_WATCHER_H
#define FS_VOLUMES_WATCHER_H

#include "fs/volumes/plugin.h"

/* The thread runs until the process exits. */
struct watcher *watcher_start(const struct plugin *plugin);
/* Ask for a look, and return at once. Any thread. */
void watcher_wake(const struct watcher *w);

#endif
