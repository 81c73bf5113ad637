/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/repair_wait.h"

#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sys/param.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "fs/mount/hard/absence.h"
#include "fs/mount/inotify/inotify.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/mount/serve/refusal.h"
#include "fs/mount/virtual/event_file.h"
#include "fs/mount/virtual/history_directory.h"

enum { POLL_MS = 10 };

/* The request itself is in the takeover state. */
struct waiter {
	struct pending pending;
	uint64_t due_ms;
	int error; /* with which it fails then; 0: it is served */
	bool is_interrupted;
	TAILQ_ENTRY(waiter) link;
};
TAILQ_HEAD(waiter_list, waiter);

struct repair_wait {
	struct mount *mount;
	repair_wait_serve serve;
	pthread_t thread;
	uint64_t began_ms;
	atomic_bool has_old_pages;
	atomic_bool is_refusal_logged;
	pthread_mutex_t lock;
	struct waiter_list waiters; /* oldest first; protected by lock */
};

/* This thread serves a request whose wait is over. */
static thread_local bool is_releasing;

/* --- Which requests wait -------------------------------------------------- */

static bool needs_tree(struct bytes request)
{
	const struct fuse_in_header *in = (const void *)request.data;
	const char *name = (const char *)(in + 1);

	switch (in->opcode) {
	case FUSE_DESTROY:
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
	case FUSE_STATFS:
	case FUSE_POLL:
	case FUSE_FLUSH:
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		return false;
	case FUSE_SETLK:
	case FUSE_SETLKW:
		return !kernel_request_is_unlock(request);
	case FUSE_LOOKUP:
		return history_directory_claims(in->nodeid, name) ||
		       !status_files_claims(in->nodeid, name);
	default:
		return history_directory_owns(in->nodeid) ||
		       !status_files_owns(in->nodeid) ||
		       (in->opcode == FUSE_OPEN &&
			in->nodeid == EVENT_FILE_NODE);
	}
}

/* The path to the status files leads through the root, whose attributes are
 * made up while there is no tree. A short repair does not show those. */
static struct waiter waiter_of(const struct repair_wait *w,
			       const struct fuse_in_header *in,
			       struct pending p)
{
	struct waiter waiter = {
		.pending = p,
		.due_ms = clock_ms() + w->mount->config.timeout_ms,
		.error = absence_error(in->opcode, (pid_t)in->pid),
	};

	if (in->opcode == FUSE_GETATTR && in->nodeid == FS_ROOT) {
		waiter.due_ms = w->began_ms + LIMIT_BARRIER_MS;
		waiter.error = 0;
	} else if (in->opcode == FUSE_SETLKW && pending_is_replayed(&p)) {
		waiter.due_ms = UINT64_MAX;
	}
	return waiter;
}

/* --- Taking requests ------------------------------------------------------ */

/* Return whether the interrupted request waits here (request.h, Q3). */
static bool interrupt(struct repair_wait *w, struct bytes request)
{
	struct fuse_interrupt_in in;
	struct waiter *at;

	if (!kernel_request_arguments(request, &in, sizeof in)) {
		return false;
	}
	pthread_mutex_lock(&w->lock);
	at = TAILQ_FIRST(&w->waiters);
	while (at != nullptr && at->pending.unique != in.unique) {
		at = TAILQ_NEXT(at, link);
	}
	if (at != nullptr) {
		uint64_t now_ms = clock_ms();

		at->is_interrupted = true;
		at->due_ms = MIN(at->due_ms, now_ms + SIGNAL_MS);
		at->error = at->error != 0 ? EINTR : 0;
	}
	pthread_mutex_unlock(&w->lock);
	return at != nullptr;
}

static bool enqueue(struct repair_wait *w, struct bytes request,
		    struct pending p)
{
	struct waiter waiter = waiter_of(w, (const void *)request.data, p);
	bool is_due = p.record == nullptr || waiter.due_ms <= clock_ms();
	bool is_on;
	bool waits;

	pthread_mutex_lock(&w->lock);
	is_on = w->mount->awaits_repair;
	waits = is_on && !is_due && !w->mount->common.stopping;
	if (waits) {
		struct waiter *copy = mem_copy(&waiter, sizeof waiter);

		TAILQ_INSERT_TAIL(&w->waiters, copy, link);
	}
	pthread_mutex_unlock(&w->lock);
	if (is_on && !waits && waiter.error != 0) {
		request_refuse(w->mount, p, request,
			       w->mount->common.stopping ? ENOTCONN
							 : waiter.error);
		return true;
	}
	return waits;
}

static void refuse_write_back(struct repair_wait *w, struct bytes request,
			      struct pending p)
{
	if (!atomic_exchange(&w->is_refusal_logged, true)) {
		log_warn("stores into a memory map are refused with EIO, "
			 "because its pages were read before the repair: "
			 "inode=%llu",
			 (unsigned long long)kernel_request_header(request)
				 .nodeid);
	}
	request_refuse(w->mount, p, request, EIO);
}

bool repair_wait_takes(struct repair_wait *w, struct bytes request,
		       struct pending *p)
{
	struct fuse_write_in in;

	if (w == nullptr || !w->has_old_pages || is_releasing) {
		return false;
	}
	if (kernel_request_header(request).opcode == FUSE_INTERRUPT) {
		return interrupt(w, request);
	}
	if (kernel_request_is_write_back(request, &in)) {
		refuse_write_back(w, request, *p);
	} else if (!needs_tree(request) || !enqueue(w, request, *p)) {
		return false;
	}
	*p = (struct pending){};
	return true;
}

/* --- Ending their wait ---------------------------------------------------- */

/* error 0: serve the request. */
static void release(struct mount *m, const struct waiter *waiter, int error)
{
	struct pending p = waiter->pending;
	CLEANUP(buffer_deinit) struct buffer request = {};

	takeover_state_attachment(m->config.takeover_state,
				  TAKEOVER_STATE_REQUESTS, p.slot, &request);
	if (error != 0) {
		request_refuse(m, p, buffer_bytes(&request),
			       m->common.stopping ? ENOTCONN : error);
	} else {
		m->repair_wait->serve(m,
				      &(struct fuse_buf){.mem = request.data,
							 .size = request.size},
				      p);
	}
	if (error == 0 && waiter->is_interrupted) { /* tell the handler */
		(void)kernel_request_is_awaited(mount_device(m), p.unique);
	}
}

/* Release the requests that are due by until_ms. */
static void release_due(struct repair_wait *w, uint64_t until_ms)
{
	struct waiter_list due = TAILQ_HEAD_INITIALIZER(due);
	struct waiter *next;

	pthread_mutex_lock(&w->lock);
	for (struct waiter *at = TAILQ_FIRST(&w->waiters); at; at = next) {
		next = TAILQ_NEXT(at, link);
		if (at->due_ms <= until_ms) {
			TAILQ_REMOVE(&w->waiters, at, link);
			TAILQ_INSERT_TAIL(&due, at, link);
		}
	}
	pthread_mutex_unlock(&w->lock);
	for (struct waiter *at = TAILQ_FIRST(&due); at != nullptr; at = next) {
		next = TAILQ_NEXT(at, link);
		release(w->mount, at, w->mount->awaits_repair ? at->error : 0);
		mem_free(at);
	}
}

/* takeover_resume() has queued a drop of all pages. That may wait for a READ, so
 * it can only be awaited afterwards. The second drop corrects the sizes. */
static void end_wait(struct repair_wait *w)
{
	struct mount *m = w->mount;

	inotify_on_repaired(m->inotify);
	inotify_start(m->inotify);
	pthread_mutex_lock(&w->lock);
	m->awaits_repair = false;
	pthread_mutex_unlock(&w->lock);
	release_due(w, UINT64_MAX);
	invalidate_queue_await(&m->invalidations, UINT32_MAX);
	if (mount_has_left(&m->common)) {
		return; /* the next daemon drops the pages */
	}
	w->has_old_pages = false;
	takeover_state_head(m->config.takeover_state)->awaits_repair = false;
	invalidate_queue_add_all(&m->invalidations);
	log_info("the mount serves the tree again");
}

static void *await_session(void *context)
{
	struct repair_wait *w = context;
	struct mount *m = w->mount;

	is_releasing = true;
	while (!m->common.stopping && kv_session(m->kv) == 0) {
		release_due(w, clock_ms());
		(void)poll(nullptr, 0, POLL_MS);
	}
	if (m->common.stopping) {
		release_due(w, UINT64_MAX);
		inotify_start(m->inotify); /* mount_close() stops it */
	} else {
		end_wait(w);
	}
	return nullptr;
}

/* --- Life cycle ----------------------------------------------------------- */

/* Even a refusal may be wrong, and the request would be proposed again after
 * one (pending.h). */
static void distrust_results(const struct takeover_state *state)
{
	struct pending_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					     &slot)) != nullptr) {
		if (record->saved_result.outcome == KV_APPLIED) {
			record->saved_result.outcome = KV_UNKNOWN;
		}
	}
}

struct repair_wait *repair_wait_new(struct mount *m, repair_wait_serve serve)
{
	struct takeover_state_head *head =
		takeover_state_head(m->config.takeover_state);
	struct repair_wait *w;

	if (!head->awaits_repair && !kv_began_under_repair(m->kv)) {
		return nullptr;
	}
	head->awaits_repair = true;
	distrust_results(m->config.takeover_state);
	w = mem_zalloc(sizeof *w);
	w->mount = m;
	w->serve = serve;
	w->began_ms = clock_ms();
	m->awaits_repair = true;
	w->has_old_pages = true;
	pthread_mutex_init(&w->lock, nullptr);
	TAILQ_INIT(&w->waiters);
	return w;
}

void repair_wait_start(struct mount *m)
{
	if (m->repair_wait == nullptr) {
		inotify_start(m->inotify);
	} else {
		thread_start(&m->repair_wait->thread, "raftfs-repair",
			     await_session, m->repair_wait);
	}
}

void repair_wait_stop(struct repair_wait *w)
{
	if (w != nullptr) {
		pthread_join(w->thread, nullptr);
	}
}

void repair_wait_free(struct repair_wait *w)
{
	if (w != nullptr) {
		CHECK(TAILQ_EMPTY(&w->waiters));
		pthread_mutex_destroy(&w->lock);
		mem_free(w);
	}
}
