/* SPDX-License-Identifier: Apache-2.0 */
/* random_container.h - a process with a mount namespace of its own, which makes
 * the calls for working directories and mounts. Its root is a tmpfs with:
 *
 *   /tree      the directory of the run; the first working directory
 *   /bind-N    the bind mount of slot N
 *   /view-N    the directory of the run again, with the cover of slot N in it
 *
 * A cover is a mount on a name of the tree. Each has a view of its own, so no
 * path of another step passes it. The other steps are made outside the namespace,
 * so no mount point is busy for them. */
#ifndef TESTS_POSIX_RANDOM_CONTAINER_H
#define TESTS_POSIX_RANDOM_CONTAINER_H

#include <sys/types.h>

#include "tests/posix/random.h"

struct container {
	pid_t pid;
	int socket;
};

/* tree: the directory of the run. If this fails, the program exits. */
void container_start(struct container *c, const char *tree);
void container_stop(struct container *c); /* its mounts end with it */

/* Like a system call, this returns -1 and sets errno if it fails. */
long container_call(const struct container *c, const struct step *s,
		    struct outcome *o);
/* Give the path by which other processes reach what a step names, whose origin
 * is the working directory or a bind mount. */
void container_path(const struct container *c, const struct step *s,
		    char path[PATH_MAX]);

#endif
