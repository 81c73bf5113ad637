/* SPDX-License-Identifier: Apache-2.0 */
/* member_change.h - membership changes that wait for their answer.
 *
 * Each is answered exactly once, without the lock: by the node, by
 * kv_change_interrupt(), or at once if it is refused. */
#ifndef KV_MEMBER_CHANGE_H
#define KV_MEMBER_CHANGE_H

#include <stdint.h>

struct kv;
struct member_invited;

/* Both fields are (lock). */
struct kv_changes {
	struct kv_changing *first; /* of those that are not answered yet */
	uint64_t last_ticket;
};

/* node_client.changed; context is kv. */
void kv_on_changed(void *context, uint64_t ticket, int status, const char *text,
		   const struct member_invited *invited);
/* Answer all changes that wait with STATUS_ENDED. */
void kv_changes_deinit(struct kv *kv);

#endif
