/* SPDX-License-Identifier: Apache-2.0 */
/* health_check.h - finds the problems of a node, its cluster, its tree and its
 * daemon, for `raftfsctl health` (fs/control/health.h). */
#ifndef FS_STATUS_HEALTH_HEALTH_CHECK_H
#define FS_STATUS_HEALTH_HEALTH_CHECK_H

#include "fs/control/health.h"
#include "kv/status/status.h"

struct kv_reader;

/* Fill in the zeroed h with the problems that the status shows. Call
 * health_deinit() afterwards. */
void health_check_status(const struct kv_status *status, struct health *h);
/* The same, and also check the limits of the tree and the guard. Any thread; it
 * waits for no other node. names: as for loss_report_health(). */
void health_of_daemon(struct kv *kv, const struct kv_status *status,
		      struct kv_reader *names, struct health *h);
/* Set the socket that leads to the guard (fs/daemon/guard/guard.h). It is lent
 * forever; -1: the daemon has no guard. Call this before the daemon serves. */
void health_set_guard(int socket);
/* Set the problem of a data directory that is open to other users. The text is lent
 * until the next call; nullptr: there is none. Call this while the daemon does not serve. */
void health_set_data_danger(const char *what);

#endif
