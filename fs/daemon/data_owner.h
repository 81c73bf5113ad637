/* SPDX-License-Identifier: Apache-2.0 */
/* data_owner.h - root's daemon takes its data directory away from another user
 * (base/os/reclaim.h). If it cannot, it starts all the same, and `health` says so.
 *
 * The daemons of other users do nothing here. For the main thread. */
#ifndef FS_DAEMON_DATA_OWNER_H
#define FS_DAEMON_DATA_OWNER_H

#include "fs/daemon/options/options.h"

/* It begins as all zeros. */
struct data_owner {
	bool has_made;	      /* the directory was missing */
	struct buffer danger; /* why another user may have access; or empty */
};

/* Call this before anything is written there. A missing directory is made if
 * another user could make it first. One that the start will refuse is left alone. */
void data_owner_take(struct data_owner *d, const struct options *o);
/* The node is open: report to the log and to `health` what remains open. */
void data_owner_report(struct data_owner *d, const struct options *o);
/* The node and the control socket are closed. A directory that was made is removed
 * if it is empty. */
void data_owner_end(struct data_owner *d, const struct options *o);

#endif
