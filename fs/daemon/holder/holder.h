/* SPDX-License-Identifier: Apache-2.0 */
/* holder.h - keeps a mount while its daemons come and go.
 *
 * The holder has the descriptors of /dev/fuse and of the takeover state, and
 * opens no data directory. While no daemon serves, it answers the kernel
 * (waiting_calls.h). A daemon claims it through its socket (protocol.h).
 *
 * A holder that finds a mount alive has none at first. It gets that mount from
 * its daemon, or makes a new one when that mount has died.
 *
 * Without --keep-mount, the mount is not kept: the daemon makes it, and starts a holder at
 * holder_socket_unkept(). That holder unmounts after a clean stop. It aborts the mount when
 * neither a daemon nor its restarter is left, or no daemon has come for LIMIT_HARD_ABSENCE_MS.
 * The dead mount then stays, so that nothing is written below it, except with auto_unmount.
 *
 * For one thread, which must not block SIGALRM. */
#ifndef FS_DAEMON_HOLDER_HOLDER_H
#define FS_DAEMON_HOLDER_HOLDER_H

#include "fs/daemon/options/options.h"

struct holder;

struct holder_role {
	/* A daemon has started it. Any other holder replaces a stand-in at its socket. */
	bool is_stand_in;
	/* The rest is for a mount that is not kept. */
	bool auto_unmount;
	bool has_restarter; /* a guard or systemd */
	int guard;	    /* its socket, or -1 */
};

/* Listen, and mount if the mount is to be kept. o is lent until holder_close().
 * STATUS_BUSY: a holder runs there. Other errors as for mount_prepare().
 * problem: one line. */
[[nodiscard]] int holder_open(const struct options *o, struct holder_role role,
			      struct holder **holder, struct buffer *problem);
/* Hold the mount until it is unmounted, a client ends this holder, or stop_fd
 * becomes readable. After an error, problem says why no mount could be made. */
[[nodiscard]] int holder_run(struct holder *h, int stop_fd,
			     struct buffer *problem);
/* Unmount, unless a daemon, another holder, a guard or systemd has the mount. */
void holder_close(struct holder *h);

#endif
