/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/readiness.h"

#include <stdlib.h>
#include <systemd/sd-daemon.h>

#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/thread.h"
#include "fs/daemon/shutdown.h"
#include "fs/status/advice.h"
#include "fs/tree/tree.h"
#include "kv/status/status.h"

enum { POLL_MS = 20, STATUS_MS = 1000 };

static bool has_root(struct readiness *r)
{
	struct fs_attr root;

	return fs_getattr(kv_newest(r->kv), FS_ROOT, &root) == 0;
}

/* Return whether the node is catching up. In the foreground no bar is shown,
 * because the log uses the terminal. */
static bool show_catching_up(struct readiness *r)
{
	const struct metric_transfer *t = &process_metrics.snapshot;
	struct progress p = {PROGRESS_SNAPSHOT, t->done_bytes, t->size_bytes};
	uint64_t commit = process_metrics.leader_commit,
		 applied = kv_applied(r->kv);
	uint64_t lag = commit > applied ? commit - applied : 0;

	if (kv_has_diverged(r->kv)) {
		return false;
	}
	if (!t->is_running) {
		if (lag < PROGRESS_LAG_ENTRIES) {
			return false;
		}
		r->lag_max = lag > r->lag_max ? lag : r->lag_max;
		p = (struct progress){PROGRESS_ENTRIES, r->lag_max - lag,
				      r->lag_max};
	}
	if (r->daemonize->in_background) {
		daemonize_progress(r->daemonize, p);
	}
	return true;
}

/* Wait until the tree has its root, because the mount is empty before. A single
 * node founds its cluster at once; others have to find each other first. The
 * wait ends after --timeout, or when the shutdown begins. */
static void wait_for_root(struct readiness *r)
{
	while (!has_root(r) && clock_ms() < r->due_ms &&
	       !shutdown_wait(POLL_MS)) {
		(void)show_catching_up(r);
	}
}

/* Does the node serve? Having a tree is not enough: the cluster may have
 * removed or replaced this node, and says so only when the node connects. A
 * leader is not enough either: writes wait for this node's session. */
static bool is_serving(struct readiness *r, struct kv_status *status)
{
	kv_status(r->kv, status);
	return status->quorum && status->session != 0 && !status->node.asking &&
	       has_root(r);
}

/* Append what the user who started the daemon should know. */
static void describe_state(const struct readiness *r,
			   const struct kv_status *status,
			   struct buffer *remark)
{
	if (!status->quorum) {
		buffer_printf(remark, "%s",
			      status->why[0] != '\0'
				      ? status->why
				      : "no quorum yet: waiting for peers");
	} else if (status->session == 0) {
		buffer_printf(remark,
			      "writes wait: the cluster has not opened a "
			      "session for this node yet");
	}
	if (status->node.raft.has_diverged) {
		buffer_printf(remark, "; ");
		advice_give(status, remark);
	} else if (status->node.member_count == 1) {
		advice_give(status, remark);
	}
	if (r->covered.size > 0) {
		buffer_printf(remark,
			      "%s%s was not empty: the mount covers %.*s; "
			      "umount %s to get the old content back",
			      remark->size > 0 ? "; " : "",
			      r->options->mountpoint, (int)r->covered.size,
			      (const char *)r->covered.data,
			      r->options->mountpoint);
	}
}

static void notify_status(const struct kv_status *status)
{
	if (status->quorum) {
		(void)sd_notifyf(0, "STATUS=%s is a %s; the leader is %s",
				 status->name, kv_status_role_text(status),
				 status->leader);
	} else {
		(void)sd_notifyf(0, "STATUS=%s",
				 status->why[0] != '\0' ? status->why
							: "no quorum");
	}
}

/* The watchdog asks whether the event loop runs, not whether there is a quorum.
 * Otherwise a cut network would restart healthy daemons. */
static void serve_systemd(struct readiness *r, struct kv_status *status)
{
	uint64_t gap_ms = STATUS_MS;
	uint64_t watchdog_us;

	if (sd_watchdog_enabled(0, &watchdog_us) > 0 &&
	    watchdog_us / 4000 < gap_ms) {
		gap_ms = watchdog_us / 4000;
	}
	notify_status(status);
	(void)sd_notify(0, "READY=1\nWATCHDOG=1");
	while (!shutdown_wait((int)gap_ms)) {
		kv_status(r->kv, status);
		notify_status(status);
		if (kv_has_run(r->kv, STATUS_MS)) {
			(void)sd_notify(0, "WATCHDOG=1");
		}
	}
}

/* Report that the daemon runs, or why it does not serve yet. There is no report
 * if the shutdown begins in the meantime: the main thread reports a failure,
 * and a daemon that was told to exit has never served. */
static void *report(void *context)
{
	struct readiness *r = context;
	struct kv_status *status = mem_zalloc(sizeof *status);
	struct buffer remark = {0};
	bool is_shutting_down = false;

	while (!is_serving(r, status) && !status->node.raft.has_diverged &&
	       clock_ms() < r->due_ms && !is_shutting_down) {
		(void)show_catching_up(r);
		is_shutting_down = shutdown_wait(POLL_MS);
	}
	if (!is_shutting_down && !shutdown_wait(0)) {
		describe_state(r, status, &remark);
		if (remark.size > 0 && show_catching_up(r)) {
			buffer_printf(&remark,
				      "; it is catching up: see raftfsctl top");
		}
		daemonize_ready(r->daemonize,
				remark.size > 0 ? buffer_text(&remark) : NULL);
		atomic_store(&r->has_reported, true);
		if (getenv("NOTIFY_SOCKET") != NULL) {
			serve_systemd(r, status);
		}
	}
	buffer_deinit(&remark);
	mem_free(status);
	return NULL;
}

void readiness_start(struct readiness *r)
{
	if (r->has_thread) {
		return;
	}
	if (r->due_ms == 0) {
		r->due_ms = clock_ms() + r->options->timeout_ms;
	}
	wait_for_root(r);
	r->has_thread = true;
	thread_start(&r->thread, "raftfs-announce", report, r);
}

void readiness_stop(struct readiness *r)
{
	shutdown_wake_waiters();
	if (r->has_thread) {
		pthread_join(r->thread, NULL);
	}
	r->has_thread = false;
}

bool readiness_await(const struct readiness *r)
{
	while (!atomic_load(&r->has_reported) && !shutdown_wait(POLL_MS)) {
	}
	return !shutdown_wait(0);
}
