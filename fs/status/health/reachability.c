/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/reachability.h"

#include "fs/control/health.h"

bool health_is_down(const struct kv_status *status, const struct node_member *m)
{
	return !kv_status_is_self(status, m) && m->standing != WIRE_INVITED &&
	       (!m->connected ||
		kv_status_ms_since(status, m->heard) >= HEALTH_SILENT_MS);
}

bool health_awaits_address(const struct kv_status *status)
{
	return status->node.listens[0] == '\0' &&
	       status->node.advertised_address[0] != '\0';
}
