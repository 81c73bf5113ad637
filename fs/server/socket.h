/* SPDX-License-Identifier: Apache-2.0 */
/* socket.h - creates and removes the file of the control socket. */
#ifndef FS_SERVER_SOCKET_H
#define FS_SERVER_SOCKET_H

#include "base/bytes.h"
#include "base/check.h"

/* Create the socket file with mode 0600, in place of a stale one, and bind it;
 * the caller can then listen. *fd and *directory are returned. *directory is
 * the open directory of the file, for socket_remove(). STATUS_INVALID: the path
 * is too long for a socket. STATUS_DENIED. STATUS_IO: also if the path exists
 * and is not a socket. */
[[nodiscard]] int socket_bind(const char *path, int *fd, int *directory,
			      struct buffer *problem);
/* Remove the file from its directory and close `directory`. If the path leads
 * to another directory by now, what is there stays. */
void socket_remove(const char *path, int directory);

/* Append one line that describes errno, and return the status for it. */
[[nodiscard]] int socket_fail(struct buffer *problem, const char *path,
			      const char *what);

#endif
