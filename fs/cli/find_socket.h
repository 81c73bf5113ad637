/* SPDX-License-Identifier: Apache-2.0 */
/* find_socket.h - finds the control socket of the daemon that the user means. A
 * mount names the socket of its daemon in `.raftfs/socket`. */
#ifndef FS_CLI_FIND_SOCKET_H
#define FS_CLI_FIND_SOCKET_H

#include "fs/cli/arguments.h"

/* Append the path of the socket. Return 0, or a negative errno with one line for
 * the user in problem. -EINVAL: the command line is wrong. For a mount point also
 * -ENOENT, -ENOTDIR, -ENOTCONN, ...: no raftfs is mounted there; -EXDEV: the path
 * is inside a mount; -ETIMEDOUT: its daemon does not answer; and the errors of
 * find_socket_ask_holder(). */
[[nodiscard]] int find_socket(const struct arguments *a, struct buffer *socket,
			      struct buffer *problem);

/* Return the data directory that is meant if the command line names none; mem_free() it.
 * That is the one in CONFIG_FILE_DEFAULT, unless --config has named another file, or else
 * root's. Other users mean their own if it exists, or if there is no other. nullptr: such a
 * user has no HOME. */
char *find_socket_default_data(const struct arguments *a);

/* If path is in a mount for which a holder answers, say so in problem, and return
 * the negated error of fs/control/holder_question.h. Otherwise return 0, within a
 * second. */
int find_socket_ask_holder(const char *path, struct buffer *problem);
/* Return what the user should do about such an error. nullptr: it is another. */
const char *find_socket_holder_remedy(int error);

/* Is this the mount point of a daemon that answers within a second? */
bool find_socket_is_served(const char *mountpoint);
/* For a user who may not use the socket: append .raftfs/health from a mount of its daemon.
 * False: none was found, or it does not answer. */
[[nodiscard]] bool find_socket_read_health(const struct arguments *a,
					   const char *socket,
					   struct buffer *out);
/* Is there a directory with this name? If there is no answer within a second, the
 * name is in a mount whose daemon hangs. It counts as a directory then, and
 * find_socket() reports the problem. */
bool find_socket_is_directory(const char *path);
/* Does the path lead into a hard mount that lets the calls of this process wait? Unlike
 * the other functions, this blocks while the daemon is frozen. */
bool find_socket_lets_wait(const char *path);

#endif
