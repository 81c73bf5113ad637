/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: after a repair, a request that was proposed is never proposed again
 * or answered from a result of the wrong state. The rest of repair_wait.h is
 * tested by tests/cluster/replicas/repair_mount.sh. */
#include <errno.h>
#include <stddef.h>

#include "fs/mount/request/mount_internal.h"
#include "fs/mount/serve/repair_wait.h"
#include "tests/lib/unit.h"

static enum kv_outcome outcome_after_repair(enum kv_outcome before, int error)
{
	struct takeover_state *state = takeover_state_create();
	struct mount m = {.config.takeover_state = state,
			  .common.config = &m.config};
	struct pending p = pending_begin_truncation(state, 1);
	struct kv_saved_result *saved = pending_new_saved_result(&p, 0);
	struct buffer result = {};
	enum kv_outcome after;

	fs_result_encode(&(struct fs_result){.error = error}, &result);
	memcpy(saved->result, buffer_text(&result), result.size);
	saved->result_size = (uint32_t)result.size;
	saved->outcome = before;
	takeover_state_head(state)->awaits_repair = true;

	repair_wait_free(repair_wait_new(&m, nullptr));

	after = pending_outcome(p.record, 0);
	buffer_deinit(&result);
	takeover_state_close(state);
	return after;
}

TEST(a_success_and_a_refusal_become_unknown)
{
	assert_int_equal(outcome_after_repair(KV_APPLIED, 0), KV_UNKNOWN);
	assert_int_equal(outcome_after_repair(KV_APPLIED, ESTALE), KV_UNKNOWN);
}

TEST(what_was_not_proposed_may_still_be)
{
	assert_int_equal(outcome_after_repair(KV_NOT_APPLIED, 0),
			 KV_NOT_APPLIED);
}
