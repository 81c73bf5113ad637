/* SPDX-License-Identifier: Apache-2.0 */
/* shutdown.h - shuts the daemon down after a signal or a failure of the node.
 *
 * TERM, INT and HUP begin an orderly shutdown. A second one makes the process
 * exit at once, but still removes the mount. PIPE is ignored. There is one
 * daemon per process, so this module has global state. */
#ifndef FS_DAEMON_SHUTDOWN_H
#define FS_DAEMON_SHUTDOWN_H

#include <signal.h>
#include <stdatomic.h>

#include "base/check.h"
#include "fs/mount/mount.h"

/* This signal also begins the shutdown, but never counts as a second one. */
enum { SHUTDOWN_SIGNAL = SIGUSR2 };

/* Catch and unblock the signals. Call it once, before any thread is started. */
void shutdown_catch_signals(void);
/* Block the signals before the program is executed again, which then gets them. */
void shutdown_hand_over_signals(void);
/* A signal also sets *flag, which is lent until the next call. nullptr: none. */
void shutdown_set_signal_flag(atomic_bool *flag);
/* Begin the shutdown: shutdown_wait() returns, and the mount stops serving. Any
 * thread; async-signal-safe. */
void shutdown_begin(void);
/* Only make shutdown_wait() return true; the mount is still served. */
void shutdown_wake_waiters(void);
/* Return whether the shutdown has begun, waiting up to timeout_ms for it. -1:
 * wait forever. */
bool shutdown_wait(int timeout_ms);

/* Stop this mount when the shutdown begins, or now if it has begun already. The
 * mount is lent until shutdown_detach_mount() returns. A second signal unmounts
 * the mount point, unless that is "". */
void shutdown_attach_mount(struct mount *mount, const char *mountpoint);
void shutdown_detach_mount(void);
/* Unmount what was attached, for a process that exits at once. Any thread. */
void shutdown_unmount(void);
/* The mount is gone, so a second signal must not unmount anything. */
void shutdown_forget_mountpoint(void);

#endif
