/* SPDX-License-Identifier: Apache-2.0 */
/* holder_main.h - the process of a holder: raftfs --hold. */
#ifndef FS_DAEMON_HOLDER_HOLDER_MAIN_H
#define FS_DAEMON_HOLDER_HOLDER_MAIN_H

#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/holder/holder.h"

/* Go to the background unless -f is given, hold the mount, and return the exit
 * code. TERM, INT and HUP end the holder. */
int holder_main(const struct options *o, const struct reexec *r);
/* Start a stand-in (holder.h) at this socket with the mount options of o, and wait until it
 * listens or has failed. After a failure, problem has one line. Any thread. */
void holder_main_start_stand_in(const struct options *o, const char *socket,
				struct holder_role role,
				struct buffer *problem);

#endif
