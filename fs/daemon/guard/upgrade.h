/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade.h - replaces the program of the daemon under its live mount.
 *
 * The daemon asks the new program whether it can take over, makes the cluster
 * independent of this node (kv_prepare_exit()), has dirty pages written back,
 * and calls execve(2) while it still serves. Nothing is closed before, so
 * nothing is lost if that fails. The new program then takes over as after a
 * crash (fs/mount/serve/takeover.h). */
#ifndef FS_DAEMON_GUARD_UPGRADE_H
#define FS_DAEMON_GUARD_UPGRADE_H

#include "fs/daemon/guard/fd_store.h"
#include "fs/daemon/readiness.h"
#include "fs/server/control.h"

/* The daemon fills in all fields. */
struct upgrade {
	const struct fd_store *fd_store;
	const struct readiness *readiness;
	struct kv *kv;
	struct mount *mount;  /* or nullptr */
	pthread_mutex_t lock; /* held during an upgrade */
};

/* For control_config; context: the struct upgrade. */
void upgrade_start(void *context, const struct control_upgrade *request);
/* On return no upgrade is in progress, and later ones are refused. */
void upgrade_stop(struct upgrade *u);

#endif
