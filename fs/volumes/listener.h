/* SPDX-License-Identifier: Apache-2.0 */
/* listener.h - the Unix socket on which Docker finds the plugin. */
#ifndef FS_VOLUMES_LISTENER_H
#define FS_VOLUMES_LISTENER_H

#include "base/check.h"

#define LISTENER_DEFAULT "/run/docker/plugins/raftfs.sock"

/* Listen at the path with the mode 0600, and make its missing directories. A socket on
 * which nobody listens is replaced. Return the descriptor or a negative errno.
 * -EADDRINUSE: somebody listens there, or it is no socket. It changes the umask for a
 * moment, so call it before other threads start. */
[[nodiscard]] int listener_open(const char *path);

#endif
