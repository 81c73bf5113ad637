/* SPDX-License-Identifier: Apache-2.0 */
/* link_report.h - says why a node has no link to a member or no quorum, and what helps.
 * Pure.
 *
 * A link is two connections, one dialed by each side. If one of them works, the member
 * runs, and the advice is never to start it, to replace it or to recover the cluster. If
 * neither works, a stopped member looks like one behind a firewall, so the advice names
 * both. */
#ifndef FS_STATUS_HEALTH_LINK_REPORT_H
#define FS_STATUS_HEALTH_LINK_REPORT_H

#include "fs/control/health.h"
#include "kv/status/status.h"

/* Is the member down, or a founder that disagrees with this node? */
bool link_report_is_broken(const struct kv_status *s,
			   const struct node_member *m);
/* Add the problem of such a member. */
void link_report_member(const struct kv_status *s, const struct node_member *m,
			struct health *h);
/* Add a problem if this node listens where the others cannot call it. */
void link_report_listener(const struct kv_status *s, struct health *h);
/* Append what helps a node without a quorum. */
void link_report_quorum_remedy(const struct kv_status *s, struct buffer *out);

#endif
