/* SPDX-License-Identifier: Apache-2.0 */
/* readiness.h - reports the state of the daemon to its caller and to systemd.
 *
 * A thread reports that the daemon runs when the node has reached its cluster,
 * or when that took too long. The mount is served in the meantime. Under
 * systemd the thread then keeps the status line up to date and feeds the
 * watchdog.
 *
 * Logins and containers start after the report, and may be what brings the node's
 * address or disk. So if a boot waits for it, the report comes within 30 s, whatever
 * --timeout is. */
#ifndef FS_DAEMON_READINESS_H
#define FS_DAEMON_READINESS_H

#include <pthread.h>
#include <stdatomic.h>

#include "fs/daemon/daemonize.h"
#include "fs/daemon/options/options.h"

/* The daemon fills in the first four fields. */
struct readiness {
	struct kv *kv;
	struct daemonize *daemonize;
	const struct options *options;
	struct buffer covered; /* names of what the mount covers */
	uint64_t due_ms;       /* of the report; 0: it is not set yet */
	uint64_t limit_ms;     /* a boot waits until then; 0: none waits */
	bool awaits_network;   /* the report may do so until limit_ms */
	uint64_t network_due_ms;
	uint64_t lag_max;     /* in entries, for the progress bar */
	atomic_bool is_early; /* the thread runs before readiness_start() */
	atomic_bool has_reported;
	bool has_thread;
	pthread_t thread;
};

/* Call it when the process begins. is_first: it is no successor. */
void readiness_init(struct readiness *r, bool is_first);
/* Make the report due after --timeout, or earlier for a boot. */
void readiness_set_due(struct readiness *r);
/* Call it before a takeover, which may wait for a quorum for nearly --timeout. If a boot
 * or systemd cannot wait so long, the report comes without readiness_start(). */
void readiness_start_early(struct readiness *r);
/* Blocks until the tree has its root, at most until the report is due. Both may be
 * called more than once. */
void readiness_start(struct readiness *r);
void readiness_stop(struct readiness *r);
/* Wait for the report. False: the daemon is shutting down. Any thread may call
 * it, even before readiness_start(). */
bool readiness_await(const struct readiness *r);

#endif
