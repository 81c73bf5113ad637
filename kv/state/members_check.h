/* SPDX-License-Identifier: Apache-2.0 */
/* members_check.h - makes sure at open that the state has the right
 * configuration.
 *
 * A node with a wrong one may not start, or may not reach the members that
 * would find its fault. So the configuration is compared with its entry in the
 * log. Before the log can lose that entry, a flush has recorded the entry's
 * index and hash in the state file. */
#ifndef KV_STATE_MEMBERS_CHECK_H
#define KV_STATE_MEMBERS_CHECK_H

#include "kv/state/state_file.h"
#include "kv/store/batch.h"

struct kv;

/* Record the configuration of the state r in *file. STATUS_CORRUPT, STATUS_IO:
 * the store failed. */
[[nodiscard]] int members_check_record(struct kv_reader *r,
				       struct state_file *file);
/* Between open and start, before any entry is applied. STATUS_CORRUPT: the
 * configuration is wrong, or the store or the log is damaged. */
[[nodiscard]] int members_check(struct kv *kv, struct buffer *problem);

#endif
