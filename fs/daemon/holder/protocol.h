/* SPDX-License-Identifier: Apache-2.0 */
/* protocol.h - the messages between a holder and its clients.
 *
 * A holder outlives many upgrades, so these are an interface between releases.
 * Each message is one packet on a Unix socket: a letter, and then a text. A
 * later release may add letters, and more text after a number. The descriptors
 * of a mount are those of /dev/fuse and of the takeover state, in the order of
 * reexec.h. Each request gets one reply. Both sides must be the same user.
 *
 *   HP1  Only one process reads the device at any time. It is the daemon from
 *        the holder's reply to HOLDER_SERVE until their connection is closed,
 *        and the holder otherwise.
 *   HP2  A daemon that reads the device may send HOLDER_SERVE to a holder that
 *        has no mount. It never closes that connection while it reads, unless
 *        the holder has refused or exited.
 *   HP3  A holder has at most one daemon, and never closes its connection
 *        before it exits. */
#ifndef FS_DAEMON_HOLDER_PROTOCOL_H
#define FS_DAEMON_HOLDER_PROTOCOL_H

#include "base/check.h"
#include "base/os/descriptors.h"

/* A holder that a daemon has started finds this in its environment. */
#define HOLDER_STAND_IN "RAFTFS_STAND_IN"
/* The text of HOLDER_DONE. Without it, a daemon of 0.6.0 or 1.0.0 keeps its mount soft. */
#define HOLDER_KNOWS_HARD_MOUNTS "hard"

enum holder_letter {
	/* Requests of a daemon. "TIMEOUT_MS" follows the first two, and the
	 * descriptors come with them if the daemon has a mount. */
	HOLDER_CLAIM = 'C',   /* be my holder, and go on answering */
	HOLDER_SERVE = 'S',   /* be my holder, and leave the device to me */
	HOLDER_RENEW = 'R',   /* give the mount up, and make a new one */
	HOLDER_DISMISS = 'D', /* exit, and leave the mount to me */
	/* The next two are only for the holder of a mount that is not kept. */
	HOLDER_LAST = 'E', /* no daemon follows me, so unmount after my exit */
	HOLDER_EVICT =
		'V', /* I want its place: end it if nobody will continue it */
	/* The request of another holder to a stand-in: exit. The reply is
	 * HOLDER_LEAVING if a daemon will bring the mount. */
	HOLDER_REPLACE = 'P',
	/* Replies. The descriptors come with the first, if there is a mount. The
	 * reason follows the other two. */
	HOLDER_DONE = 'K',
	HOLDER_BUSY = 'B', /* the same request may succeed soon */
	HOLDER_REFUSED = 'N',
	/* The last words of a holder to its daemon. */
	HOLDER_UNMOUNTED = 'U',
	HOLDER_LEAVING = 'L', /* another holder will probably follow */
};

enum { HOLDER_TEXT_BYTES = 1024 };

struct holder_message {
	char letter;
	char text[HOLDER_TEXT_BYTES]; /* ends with a NUL */
	struct descriptors mount;     /* the receiver closes them */
};

/* Neither of these blocks. mount may be nullptr, and a long text is cut. False: the
 * other side has gone, or does not read. */
bool holder_send(int socket, enum holder_letter letter, const char *text,
		 const struct descriptors *mount);
/* STATUS_PENDING: there is no message. STATUS_ENDED: the other side has closed
 * the connection. STATUS_MALFORMED: the message is empty, or has a wrong number
 * of descriptors. */
[[nodiscard]] int holder_receive(int socket, struct holder_message *m);

#endif
