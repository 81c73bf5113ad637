/* SPDX-License-Identifier: Apache-2.0 */
/* holder.h - keeps a mount while its daemons come and go: --keep-mount.
 *
 * The holder has the descriptors of /dev/fuse and of the takeover state, and
 * opens no data directory. While no daemon serves, it answers the kernel
 * (waiting_calls.h). A daemon claims it through its socket (protocol.h).
 *
 * A holder that finds a mount alive has none at first. It gets that mount from
 * its daemon, or makes a new one when that mount has died.
 *
 * For one thread, which must not block SIGALRM. */
#ifndef FS_DAEMON_HOLDER_HOLDER_H
#define FS_DAEMON_HOLDER_HOLDER_H

#include "fs/daemon/options/options.h"

struct holder;

/* Listen, and mount. A stand-in is a holder that a daemon has started. Any other
 * holder replaces a stand-in that runs at its socket. o is lent until
 * holder_close(). STATUS_BUSY: a holder runs there. Other errors as for
 * mount_prepare(). problem: one line. */
[[nodiscard]] int holder_open(const struct options *o, bool is_stand_in,
			      struct holder **holder, struct buffer *problem);
/* Hold the mount until it is unmounted, a client ends this holder, or stop_fd
 * becomes readable. After an error, problem says why no mount could be made. */
[[nodiscard]] int holder_run(struct holder *h, int stop_fd,
			     struct buffer *problem);
/* Unmount, unless a daemon or another holder has the mount. */
void holder_close(struct holder *h);

#endif
