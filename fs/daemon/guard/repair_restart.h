/* SPDX-License-Identifier: Apache-2.0 */
/* repair_restart.h - executes the program again when the node has requested its
 * repair, so that the mount is kept. The request comes from
 * kv/state/damaged_state.h, for damage or after a verdict (kv/verify/verdict.h).
 *
 * An exit would lose the count of repairs in a row, which the environment carries
 * (reexec.h). */
#ifndef FS_DAEMON_GUARD_REPAIR_RESTART_H
#define FS_DAEMON_GUARD_REPAIR_RESTART_H

#include "fs/daemon/daemonize.h"
#include "fs/daemon/guard/fd_store.h"

enum {
	/* After this many repairs in a row, each within REPAIRS_GAP_MS of the
	 * last, the next damage ends the daemon with EXIT_DAMAGED_AGAIN. */
	REPAIRS_MAX = 10,
	REPAIRS_GAP_MS = 3600 * 1000,
	EXIT_DAMAGED_AGAIN = 3, /* systemd starts no daemon after it */
};

/* `what` describes the damage. This returns only if the daemon is to exit
 * instead: it has neither a guard nor systemd, it is shutting down, or its
 * program cannot be executed. is_counted: the daemon has restarted for this damage
 * before, to await its turn. Any thread. */
void repair_restart(const struct fd_store *s, struct daemonize *daemonize,
		    const char *what, bool is_counted);

#endif
