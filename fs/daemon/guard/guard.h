/* SPDX-License-Identifier: Apache-2.0 */
/* guard.h - the parent process that keeps the mount where systemd does not.
 *
 * It holds the descriptors of /dev/fuse and of the takeover state. If a daemon
 * that has served dies of a signal, the guard starts its successor. If the
 * daemon exits by itself, the guard exits with the same exit code. It passes
 * TERM, INT and HUP on, and it can be process 1 of a container.
 *
 * If the new program of an upgrade does not take over in time, the guard starts
 * the daemon again from the path that it had before.
 *
 * An upgrade does not replace the guard. So its messages are an interface
 * between releases. Each is a text that begins with one of the letters below. */
#ifndef FS_DAEMON_GUARD_GUARD_H
#define FS_DAEMON_GUARD_GUARD_H

#include "base/check.h"
#include "fs/daemon/daemonize.h"
#include "fs/daemon/guard/reexec.h"

enum guard_message {
	/* "TIMEOUT_MS PROGRAM" follows. The descriptors come with it. */
	GUARD_SERVING = 'S',
	GUARD_UPGRADING = 'U', /* the same, but a successor must follow */
	/* The deadline begins again (vacancy.h). Only the descriptors come with it. */
	GUARD_STARTING = 'W',
	GUARD_GIVEN_UP = 'G', /* close the descriptors, and set no deadline */
	GUARD_EXITING = 'E',  /* close them, and start no successor */
};

/* Fork; call it before any thread is started. In the guard, return true when no
 * daemon is left, and set the exit code. In the daemon, return false, with
 * r->guard set and the shutdown signals blocked. */
[[nodiscard]] bool guard_begin(struct reexec *r, struct daemonize *daemonize,
			       int *exit_code);

#endif
