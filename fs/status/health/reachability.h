/* SPDX-License-Identifier: Apache-2.0 */
/* reachability.h - tells from a status who can be reached. */
#ifndef FS_STATUS_HEALTH_REACHABILITY_H
#define FS_STATUS_HEALTH_REACHABILITY_H

#include "kv/status/status.h"

/* Has the member joined, but does not answer? Pure. */
bool health_is_down(const struct kv_status *status,
		    const struct node_member *m);
/* Does the node listen nowhere, because its address or its name is missing? */
bool health_awaits_address(const struct kv_status *status);

#endif
