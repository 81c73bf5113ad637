/* SPDX-License-Identifier: Apache-2.0 */
/* presence.h - shows in the takeover state that a mount which is not kept has a holder.
 *
 * That holder may be frozen, or its socket may be out of reach. A daemon that goes on without it
 * must end it first, or both would read the device (protocol.h, HP1). A holder may be killed at
 * any point (takeover_state.h, LE1). */
#ifndef FS_DAEMON_HOLDER_PRESENCE_H
#define FS_DAEMON_HOLDER_PRESENCE_H

#include "fs/mount/saved/takeover_state.h"

/* This process is the holder, at this socket, until it closes the returned descriptor. -1: there
 * is another, or /proc is missing. */
int presence_show(const struct takeover_state *state, const char *socket);
/* Kill that holder if there is one, and wait a while for its exit. False: it still lives.
 * state_fd is borrowed. */
[[nodiscard]] bool presence_end(int state_fd);

#endif
