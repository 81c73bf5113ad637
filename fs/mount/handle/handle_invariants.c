/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/handle_invariants.h"

#include "base/check.h"
#include "fs/mount/handle/handle_sharers.h"

enum { CHECKED_HANDLES_MAX = 64 };

#define TO(state) (1U << TRUNC_##state)

/* Where a truncation can get while the lock is held once (TO3). That may take
 * several steps of truncate_state.h: a write that adopts a truncation carries it
 * at once, and one that must not wait any longer is sent at once. */
static const unsigned next_states[] = {
	[TRUNC_NONE] = TO(PENDING) | TO(CARRIED),
	[TRUNC_PENDING] =
		TO(NONE) | TO(SENDING) | TO(CARRIED) | TO(SERVED) | TO(REFUSED),
	[TRUNC_SENDING] = TO(NONE) | TO(FAILED),
	[TRUNC_CARRIED] = TO(NONE) | TO(REFUSED) | TO(SENDING),
	[TRUNC_FAILED] = TO(NONE),
	[TRUNC_REFUSED] = TO(NONE) | TO(SENDING) | TO(CARRIED),
	[TRUNC_SERVED] = TO(AGAIN) | TO(SENDING),
	[TRUNC_AGAIN] = TO(NONE) | TO(CARRIED),
};

static void check_transition(const struct handle *handle)
{
	struct truncation before = {.state = handle->checked_state};
	enum truncate_state state = handle->trunc.state;

	if (state != before.state) {
		/* The table allows this step (TO3). */
		CHECK(next_states[before.state] & (1U << state));
		CHECK(!truncate_state_is_busy(&before) ||
		      STAILQ_EMPTY(
			      &handle->inode
				       ->waiters)); /* its end wakes all waiters (TO2) */
	}
}

/* count: of the inode's handles that have a truncation. */
static void check_truncations(const struct open_inode *inode, unsigned count)
{
	const struct handle *t;
	unsigned carried = 0;
	bool is_busy = false;

	LIST_FOREACH (t, &inode->truncs, deferred.link) {
		enum truncate_state state = t->trunc.state;

		/* It is listed exactly while it has a truncation (H5). */
		CHECK(t->inode == inode && state != TRUNC_NONE);
		CHECK(t->timer.is_set ||
		      (state != TRUNC_PENDING &&
		       state != TRUNC_AGAIN)); /* the timer ends these (TO4) */
		CHECK(state != TRUNC_SERVED ||
		      t->deferred.served_by->trunc.state ==
			      TRUNC_CARRIED); /* one entry carries it (TS1) */
		carried += state == TRUNC_CARRIED ? 1 : 0;
		is_busy = is_busy || truncate_state_is_busy(&t->trunc);
		count--;
	}
	CHECK(count == 0);   /* every truncation is listed (H5) */
	CHECK(carried <= 1); /* at most one is in flight (TS2) */
	CHECK(is_busy ||
	      STAILQ_EMPTY(&inode->waiters)); /* nobody waits in vain (TO2) */
}

/* handles_distrust_pages() sets the version to 0. */
static void check_pages(const struct handles *h, struct open_inode *inode)
{
	CHECK(!h->was_checked || inode->pages_version == 0 ||
	      inode->pages_version >=
		      inode->checked_version); /* it only rises (H2) */
	/* No count of an inode is ahead of the table's (H4). */
	CHECK(inode->filled <= h->fills && inode->dropped <= h->fills);
	inode->checked_version = inode->pages_version;
}

/* Return the number of its handles. */
static unsigned check_inode(const struct handles *h, struct open_inode *inode)
{
	struct handle *handle;
	unsigned opens = 0, truncs = 0;

	LIST_FOREACH (handle, &inode->handles, inode_link) {
		/* A listed handle is in use (H1). */
		CHECK(handle->inode == inode && handle->users > 0);
		CHECK(handle->is_dir || !handle->opening.is_fresh ||
		      handle->opening
			      .is_listed); /* a fresh handle is listed (H5) */
		/* Its opener is a sharer (SH1). */
		CHECK(!handle->may_map || handle->sharers == nullptr ||
		      handle_has_sharer(handle, handle->process));
		if (h->was_checked) {
			check_transition(handle);
		}
		handle->checked_state = handle->trunc.state;
		truncs += handle->trunc.state != TRUNC_NONE ? 1 : 0;
		opens++;
	}
	CHECK(opens > 0 &&
	      opens == inode->opens); /* a listed inode has a handle (H1) */
	check_truncations(inode, truncs);
	check_pages(h, inode);
	return opens;
}

void handle_invariants_check(struct handles *h)
{
	const struct handle *handle = LIST_FIRST(&h->all);
	unsigned count = 0;

	for (; handle != nullptr && count < CHECKED_HANDLES_MAX; count++) {
		handle = LIST_NEXT(handle, all_link);
	}
	if (handle != nullptr || h->is_restoring) {
		h->was_checked = false;
		return;
	}
	for (struct open_inode *inode = h->inodes; inode != nullptr;
	     inode = inode->hh.next) {
		count -= check_inode(h, inode);
	}
	CHECK(count == 0); /* every handle has a listed inode (H1) */
	h->was_checked = true;
}

void handle_invariants_check_change(const struct open_inode *inode,
				    const struct handle *own, bool carries)
{
	const struct handle *t;

	LIST_FOREACH (t, &inode->truncs, deferred.link) {
		bool goes_along = carries && (t == own ||
					      (t->trunc.state == TRUNC_SERVED &&
					       t->deferred.served_by == own));

		CHECK(goes_along ||
		      !truncate_state_is_busy(
			      &t->trunc)); /* nothing passes one in flight (TS2) */
		CHECK(t->trunc.state !=
		      TRUNC_PENDING); /* it has ended before (TO1) */
		CHECK(carries || t == own ||
		      t->trunc.state ==
			      TRUNC_FAILED); /* none is repeated later (TO5) */
	}
}
