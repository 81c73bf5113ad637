/* SPDX-License-Identifier: Apache-2.0 */
/* mount_facts.h - what the process that mounts decides for all later daemons:
 * the mount options, the PID namespace in which the kernel names callers, and the
 * kernel's time limit for requests. */
#ifndef FS_DAEMON_HOLDER_MOUNT_FACTS_H
#define FS_DAEMON_HOLDER_MOUNT_FACTS_H

#include "fs/daemon/options/options.h"
#include "fs/mount/saved/takeover_state.h"

/* This process makes the mount. */
void mount_facts_record(struct takeover_state_head *head,
			const struct options *o);
/* Both are false for a mount that has recorded nothing. */
bool mount_facts_have_other_options(const struct takeover_state_head *head,
				    const struct options *o);
bool mount_facts_have_other_pids(const struct takeover_state_head *head);
/* Does the kernel abort the mount when a request has waited too long (Linux 6.15)?
 * The present settings count too, because older releases have recorded nothing. state
 * may be nullptr. */
bool mount_facts_have_request_timeout(const struct takeover_state *state);

#endif
