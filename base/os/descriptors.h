/* SPDX-License-Identifier: Apache-2.0 */
/* descriptors.h - writes to descriptors, passes them between processes, and closes them. */
#ifndef BASE_OS_DESCRIPTORS_H
#define BASE_OS_DESCRIPTORS_H

#include <sys/types.h>

#include "base/bytes.h"

enum { DESCRIPTORS_MAX = 2 };

struct descriptors {
	size_t count;
	int at[DESCRIPTORS_MAX];
};

/* Write all of the data at this offset, or with -1 at the position of fd. False: errno
 * says why not. */
bool descriptors_write(int fd, struct bytes data, off_t offset);

/* Open /dev/null with these flags as each of stdin, stdout and stderr that is closed.
 * Otherwise a file could get that number, and the output. False: errno says why not. */
bool descriptors_occupy_standard(int flags);

/* Send a message with copies of the descriptors over a Unix socket that keeps
 * message boundaries. False: the other side has closed it. */
bool descriptors_send(int socket, struct bytes message,
		      const struct descriptors *fds);
/* As recv(2). The caller closes the descriptors. */
ssize_t descriptors_receive(int socket, void *message, size_t size,
			    struct descriptors *fds);
void descriptors_close(struct descriptors *fds);
/* Close *fd unless it is negative, and set it to -1. errno stays as it is. */
void descriptors_close_one(int *fd);
/* Close all descriptors from `first` on, except those for which is_kept() is
 * true. These are closed at the next execve(2). */
void descriptors_close_others(int first,
			      bool (*is_kept)(int fd, const void *context),
			      const void *context);

#endif
