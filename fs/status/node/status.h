/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - the status of a node as text and as JSON. The caller provides
 * the kv_status; whether the mount is kept comes from mount_health.h. */
#ifndef FS_STATUS_NODE_STATUS_H
#define FS_STATUS_NODE_STATUS_H

#include "base/bytes.h"
#include "kv/kv.h"
#include "kv/status/status.h"

/* Append the description of one of status->node.members, and a newline. */
void status_member(const struct kv_status *status,
		   const struct node_member *member, struct buffer *out);
/* Append the "key: value" lines. */
void status_text_lines(const struct kv_status *status, enum kv_reads reads,
		       struct buffer *out);
/* Append one JSON object with the same keys, and a newline. */
void status_json(const struct kv_status *status, enum kv_reads reads,
		 struct buffer *out);

/* Return the address where the others call this node although it does not
 * listen there, or "". */
const char *status_unserved_address(const struct kv_status *status);
/* Return the value of the key "lag". */
uint64_t status_lag(const struct kv_status *status);

#endif
