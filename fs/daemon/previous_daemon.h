/* SPDX-License-Identifier: Apache-2.0 */
/* previous_daemon.h - the daemon that used the data directory before this one.
 *
 * umount(8) returns before the daemon has exited, because the daemon still
 * writes its state and hands over its leadership. So a daemon that is started
 * right after an unmount has to wait for it. */
#ifndef FS_DAEMON_PREVIOUS_DAEMON_H
#define FS_DAEMON_PREVIOUS_DAEMON_H

#include "base/bytes.h"
#include "base/check.h"

/* Wait until no daemon uses the data directory. A daemon that is shutting down
 * may take half a minute. One that still serves gets 3 s, because it may have
 * been told to exit just now. STATUS_BUSY: it is still there; problem has one
 * line. Blocks; locks nothing. */
[[nodiscard]] int previous_daemon_wait(const char *data,
				       struct buffer *problem);
/* Has a guard restarted the daemon of this directory, with the arguments of
 * this process? A script that has killed a daemon may go on to start it
 * again. */
bool previous_daemon_is_restarted(const char *data);

#endif
