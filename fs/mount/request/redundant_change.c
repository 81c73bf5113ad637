/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/redundant_change.h"

#include <stdlib.h>

#include "fs/mount/request/caller_fence.h"
#include "fs/tree/ops/redundant.h"

enum { NS_PER_MS = 1000000, SLOW_BARRIER_MS = 10, PAUSE_MS = 1000 };

static bool may_be_fenced(struct request *r)
{
	return caller_fence_of(r)->count > 0 ||
	       locker_sound_session(r->mount->locker) == 0;
}

static bool is_recent(int64_t time_ns)
{
	return llabs((int64_t)clock_wall_ns() / NS_PER_MS -
		     time_ns / NS_PER_MS) < LIMIT_CTIME_SLACK_MS;
}

/* A file that loses its place to another costs a commit. */
static struct last_change *last_change_of(struct mount *m, uint64_t ino)
{
	return &m->last_changes[ino % COUNT_OF(m->last_changes)];
}

void redundant_change_on_applied(const struct request *r)
{
	struct last_change *last = last_change_of(r->mount, r->result.attr.ino);

	last->ino = r->result.attr.ino;
	last->shown_count = 0;
	last->applied_ms = clock_ms();
}

void redundant_change_on_shown(struct mount *m, uint64_t ino)
{
	struct last_change *last = last_change_of(m, ino);

	if (last->ino == ino) {
		last->shown_count++;
	}
}

/* Except for a directory, the kernel sends one GETATTR within the chown itself. */
static bool follows_change(const struct request *r, const struct fs_attr *attr)
{
	const struct last_change *last = last_change_of(r->mount, r->ino);

	return r->arrived_ms < last->applied_ms + LIMIT_CTIME_TICK_MS &&
	       last->shown_count <= (S_ISDIR(attr->mode) ? 0 : 1) &&
	       last->ino == r->ino;
}

/* This sets the result that the commit would have had. */
static bool may_skip(struct request *r)
{
	struct kv_view *view = kv_view_open(r->mount->kv);
	bool is_redundant =
		fs_op_is_redundant(&view->reader, &r->op, &r->result.attr);

	kv_view_close(r->mount->kv, view);
	return is_redundant && follows_change(r, &r->result.attr) &&
	       is_recent(r->result.attr.ctime_ns) && !may_be_fenced(r);
}

/* A barrier gives up earlier than a change, which waits for an election. */
static void barrier_passed(struct request *r, int error)
{
	uint64_t waited_ms = clock_ms() - r->arrived_ms;
	bool has_failed = error == EINTR || (error != 0 && request_is_late(r));

	if (waited_ms >= SLOW_BARRIER_MS) {
		r->mount->skips_changes_ms = clock_ms() + PAUSE_MS;
	}
	r->proposal.is_redundant = error == 0 && may_skip(r);
	stages_resume(r, has_failed ? error : 0);
}

/* The first look spares a real change the barrier. */
int redundant_change_find(struct request *r)
{
	if (!fs_op_is_chown(&r->op) ||
	    r->arrived_ms < r->mount->skips_changes_ms ||
	    pending_is_replayed(&r->pending) || !may_skip(r)) {
		return 0;
	}
	request_barrier(r, KV_READS_STRICT, barrier_passed);
	return STAGE_WAITS;
}
