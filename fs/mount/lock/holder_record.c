/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/lock/holder_record.h"

constexpr uint64_t UNTIL_MS_MAX = (1ULL << 44) - 1;

struct holder_record holder_record_of(const struct holder *h)
{
	uint64_t until_ms = h->is_released ? h->closed_ms : h->freed_ms;

	return (struct holder_record){
		.ino = h->ino,
		.handle = h->handle,
		.owner = h->owner,
		.fence = h->fence,
		.pid = h->pid,
		.is_flock = h->is_flock,
		.may_hold = holder_may_hold(h) || h->commands > 0,
		.fences_process = h->fences_process,
		.fate = holder_is_lost(h)	     ? FATE_LOST
			: h->state == HOLDER_CLAIMED ? FATE_CLAIMED
						     : 0,
		.held = h->local.held,
		.exclusive = h->local.exclusive,
		.is_released = h->is_released,
		.has_freed = h->freed_ms != 0,
		.until_ms = until_ms & UNTIL_MS_MAX,
		.must_downgrade = h->must_downgrade,
		.since_ns = h->is_read_only && h->local.held == 0
				    ? SINCE_READ_ONLY
				    : h->local.since_ns,
	};
}

static enum holder_state state_of(const struct holder_record *record)
{
	if (record->fence == 0) {
		return record->may_hold ? HOLDER_LISTED : HOLDER_IDLE;
	}
	if (record->fate == FATE_LOST) {
		return record->may_hold ? HOLDER_LOST : HOLDER_LOST_UNLOCKED;
	}
	if (!record->may_hold) {
		return HOLDER_ONLY_FENCED;
	}
	return record->fate == FATE_CLAIMED ? HOLDER_CLAIMED : HOLDER_HELD;
}

struct holder holder_record_restore(const struct holder_record *record)
{
	bool has_freed = record->has_freed && record->fence != 0;

	return (struct holder){
		.ino = record->ino,
		.handle = record->handle,
		.owner = record->owner,
		.is_flock = record->is_flock,
		.pid = record->pid,
		.fences_process = record->fences_process,
		.is_read_only = record->since_ns == SINCE_READ_ONLY,
		.state = state_of(record),
		.fence = record->fence,
		.local = {record->held, record->exclusive & record->held,
			  record->held != 0 ? record->since_ns : 0},
		.freed_ms = has_freed ? record->until_ms : 0,
		.closed_ms = record->is_released ? record->until_ms : 0,
		.is_released = record->is_released && record->until_ms != 0,
		.must_downgrade = record->must_downgrade,
	};
}
