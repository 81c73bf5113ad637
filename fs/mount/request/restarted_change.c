/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/restarted_change.h"

#include <linux/fuse.h>

#include "fs/mount/kernel/kubelet.h"
#include "fs/mount/kernel/relatives.h"
#include "fs/mount/paths/old_paths.h"
#include "fs/mount/request/call_notes.h"
#include "fs/mount/request/patience.h"

static pid_t thread_of(const struct request *r)
{
	return fuse_req_ctx(r->req)->pid;
}

/* Return the record of the caller, which another thread may be using. */
static struct saved_restart *slot_of(const struct request *r)
{
	static struct saved_restart unsaved[TAKEOVER_STATE_RESTARTS];
	const struct takeover_state *state = r->mount->config.takeover_state;
	struct saved_restart *all =
		state != nullptr ? takeover_state_head(state)->restarts
				 : unsaved;

	return &all[(size_t)thread_of(r) % TAKEOVER_STATE_RESTARTS];
}

/* nullptr: the caller has no record. */
static struct saved_restart *find(const struct request *r)
{
	struct saved_restart *s = slot_of(r);

	return thread_of(r) != 0 && s->thread == thread_of(r) ? s : nullptr;
}

/* nullptr: the record is in use. */
static struct saved_restart *take(const struct request *r)
{
	struct saved_restart *s = slot_of(r);
	pid_t owner = s->thread;

	if (thread_of(r) == 0 || (owner != 0 && !relatives_is_gone(owner)) ||
	    !atomic_compare_exchange_strong(&s->thread, &owner, thread_of(r))) {
		return nullptr;
	}
	s->must_wait = false;
	s->repeated_unique = 0;
	return s;
}

void restarted_change_on_stale(const struct request *r)
{
	struct saved_restart *s = find(r);

	if (s != nullptr) {
		s->repeated_unique = 0;
	} else if (r->handle == nullptr) {
		(void)take(r);
	}
}

/* The first change after an ESTALE counts as the repetition. The second is of a new call. */
void restarted_change_on_arrival(struct request *r)
{
	struct saved_restart *s = find(r);

	if (s == nullptr) {
		return;
	}
	s->must_wait = false;
	if (s->repeated_unique == 0) {
		s->repeated_unique = r->pending.unique;
	} else if (s->repeated_unique != r->pending.unique) {
		s->thread = 0;
	}
}

/* The kernel repeats neither bind(2) nor the calls of its own threads, such as those of nfsd. A
 * GETATTR of the kubelet would not wait. */
static bool can_wait_outside(struct request *r)
{
	return !S_ISSOCK(r->op.mode) && patience_is_unlimited(r) &&
	       proc_status(thread_of(r)).has_memory &&
	       !kubelet_examines(FUSE_GETATTR, thread_of(r));
}

bool restarted_change_begin(struct request *r)
{
	struct saved_restart *s;

	if (r->dir == 0 || find(r) != nullptr ||
	    !hard_has_outage(&r->mount->hard)) {
		return false;
	}
	s = take(r);
	if (s == nullptr) {
		return false;
	}
	if (!can_wait_outside(r)) {
		s->repeated_unique =
			r->pending.unique; /* it is examined once */
		return false;
	}
	s->must_wait = true;
	attr_cache_revoke(r->mount->attrs, r->dir);
	return true;
}

/* Like the change, this counts as waiting for its path (locker.h, LC10). */
static void look_again(struct request *r, int error)
{
	struct mount *m = r->mount;

	if (error == 0 && !old_paths_is_judged(m->paths, r->path.number)) {
		request_pause(r, look_again);
		return;
	}
	if (!mount_has_left(&m->common)) {
		call_notes_renew(m, thread_of(r));
		slot_of(r)->must_wait = false;
		slot_of(r)->repeated_unique =
			error != 0 ? r->pending.unique : 0;
	}
	m->path_wait_count--;
	stages_resume(r, error == ETIMEDOUT ? EROFS : error);
}

int restarted_change_await(struct request *r)
{
	const struct saved_restart *s = find(r);
	struct mount *m = r->mount;

	if (s == nullptr || !s->must_wait) {
		return 0;
	}
	r->path = (struct request_path){
		.number = old_paths_last_number(m->paths, true)};
	m->path_wait_count++;
	request_pause(r, look_again);
	return STAGE_WAITS;
}
