/* SPDX-License-Identifier: Apache-2.0 */
/* guard.h - the parent process that restarts the daemon where systemd does not.
 *
 * If a daemon that has served dies of a signal, the guard starts its successor,
 * with the descriptors that it was given (fd_store.h). If the daemon exits by itself,
 * the guard exits with the same exit code. It passes TERM, INT and HUP on, and it
 * can be process 1 of a container.
 *
 * If the new program of an upgrade fails or does not start in time, the guard starts
 * the daemon again from the path that it had before.
 *
 * An upgrade does not replace the guard. So its messages are an interface
 * between releases. Each is a text that begins with one of the letters below.
 * The guard keeps only the descriptors that have come with the last message. */
#ifndef FS_DAEMON_GUARD_GUARD_H
#define FS_DAEMON_GUARD_GUARD_H

#include "base/check.h"
#include "fs/daemon/daemonize.h"
#include "fs/daemon/guard/reexec.h"

enum guard_message {
	GUARD_SERVING = 'S',   /* "TIMEOUT_MS PROGRAM" follows */
	GUARD_UPGRADING = 'U', /* the same, but a successor must follow */
	GUARD_STARTED = 'G',   /* it has, and may now take any time */
	GUARD_EXITING = 'E',   /* start no successor */
};

/* Fork; call it before any thread is started. In the guard, return true when no
 * daemon is left, and set the exit code. In the daemon, return false, with
 * r->guard set and the shutdown signals blocked. */
[[nodiscard]] bool guard_begin(struct reexec *r, struct daemonize *daemonize,
			       int *exit_code);

#endif
