/* SPDX-License-Identifier: Apache-2.0 */
/* mount_health.h - the problems of the mount and of the processes that look after it,
 * for `health`. Any thread. */
#ifndef FS_STATUS_LOCAL_MOUNT_HEALTH_H
#define FS_STATUS_LOCAL_MOUNT_HEALTH_H

#include "fs/control/health.h"

enum mount_health_problem {
	MOUNT_HEALTH_NOT_SERVED,
	MOUNT_HEALTH_NO_HOLDER,
	MOUNT_HEALTH_OTHER_OPTIONS,
	MOUNT_HEALTH_OTHER_PIDS,
	MOUNT_HEALTH_NO_SENTRY,
	MOUNT_HEALTH_REQUEST_TIMEOUT,
	MOUNT_HEALTH_NO_INJECTOR,
	MOUNT_HEALTH_PROBLEMS,
};

void mount_health_set(enum mount_health_problem problem, bool is_present);
/* The same as setting it, and log a warning. */
void mount_health_warn(enum mount_health_problem problem);
/* The problem is present when the other end of this socket is closed, or if the socket
 * is not above 0. The socket must stay open. */
void mount_health_watch(enum mount_health_problem problem, int socket);
bool mount_health_has(enum mount_health_problem problem);

/* Why the daemon cannot examine a caller (fs/mount/kernel/caller.h). */
enum mount_health_hiding {
	MOUNT_HEALTH_OTHER_NAMESPACE,
	MOUNT_HEALTH_NO_PTRACE,
	MOUNT_HEALTH_HIDINGS,
};

/* A caller was hidden. That is noted for an hour. */
void mount_health_note_hidden(enum mount_health_hiding hiding);
const char *mount_health_hiding_remedy(enum mount_health_hiding hiding);

/* Add the problems that are present, and the notes. */
void mount_health_report(struct health *h);

/* Does the daemon run with --keep-mount? The status shows this. */
void mount_health_set_kept(bool is_kept);
bool mount_health_is_kept(void);

#endif
