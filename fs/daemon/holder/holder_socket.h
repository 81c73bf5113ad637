/* SPDX-License-Identifier: Apache-2.0 */
/* holder_socket.h - the socket at which a holder listens.
 *
 * Beside the socket lies a file with the suffix ".pid". The holder locks it, so
 * that only one listens there, and writes its process id into it. All
 * descriptors that are returned here are non-blocking. After an error, problem
 * has one line. */
#ifndef FS_DAEMON_HOLDER_HOLDER_SOCKET_H
#define FS_DAEMON_HOLDER_HOLDER_SOCKET_H

#include <sys/stat.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/os/mount_table.h"

enum { HOLDER_SOCKET_BYTES = 108 }; /* the longest path, with its NUL */

struct holder_socket {
	const char *path; /* lent */
	int listener;	  /* -1: it is closed */
	int lock;
	struct stat file; /* what path led to */
};

/* Return the path for an absolute mount point; mem_free() it. */
char *holder_socket_default(const char *mountpoint);
/* The same for a mount that is not kept. No other mount that is alive has this path. */
char *holder_socket_unkept(const struct mount_table_mount *mount);
bool holder_socket_is_unkept(const char *path);

/* Listen at path, in place of a socket that a holder has left there. Its
 * directory is made if it is missing. STATUS_BUSY: a holder runs there.
 * STATUS_DENIED: also if the directory belongs to another user.
 * STATUS_INVALID: the path is another kind of file. STATUS_IO. */
[[nodiscard]] int holder_socket_open(struct holder_socket *s, const char *path,
				     struct buffer *problem);
/* Does the path still lead to this socket? Somebody may have removed it. */
bool holder_socket_is_reachable(const struct holder_socket *s);
/* Return the next connection. -1: there is none, or it was of another user. */
int holder_socket_accept(const struct holder_socket *s);
void holder_socket_close(struct holder_socket *s); /* removes both files */

/* STATUS_NOT_FOUND: nobody listens or accepts; problem is unchanged.
 * STATUS_DENIED: another user listens, or this one may not connect. STATUS_IO. */
[[nodiscard]] int holder_socket_connect(const char *path, int *fd,
					struct buffer *problem);

#endif
