/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/disk_wait.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/data_disk.h"
#include "base/status.h"
#include "fs/daemon/guard/watchdog.h"
#include "fs/daemon/holder/holder_link.h"
#include "fs/daemon/holder/kept_mount.h"
#include "fs/daemon/print.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/mountpoint/mount_point.h"

enum { POLL_MS = 250 };

static bool is_missing(const struct daemon *d, struct buffer *what)
{
	return data_disk_is_missing(d->options.data_as_given, what);
}

int disk_wait_briefly(struct daemon *d, struct buffer *problem)
{
	uint64_t until_ms = d->readiness.limit_ms != 0
				    ? d->readiness.limit_ms
				    : clock_ms() + d->options.timeout_ms;
	CLEANUP(buffer_deinit) struct buffer what = {};

	if (is_missing(d, &what)) {
		print_line(stderr, "raftfs: %s; waiting for it",
			   buffer_text(&what));
		watchdog_set_status("%s", buffer_text(&what));
	}
	while (clock_ms() < until_ms && is_missing(d, nullptr)) {
		(void)poll(nullptr, 0, POLL_MS);
	}
	return options_recheck(&d->options, problem);
}

void disk_wait_prepare(struct options *o)
{
	if (!o->no_mount &&
	    data_disk_will_hide(o->data_as_given, o->mountpoint)) {
		o->no_mount = true;
		o->makes_mountpoint = o->keeps_mount = false;
	}
}

bool disk_wait_delays_holder(const struct options *o)
{
	CLEANUP(mem_release) char *parent = mem_strdup(o->mountpoint);

	strrchr(parent, '/')[1] = '\0';
	return data_disk_is_missing(parent, nullptr);
}

static int cover_mount_point(struct fd_store *s, struct buffer *problem)
{
	int rc = s->options->no_mount ? 0 : kept_mount_claim(s, problem);

	if (rc == 0 && s->link != nullptr) {
		holder_link_start(s->link);
	}
	return rc;
}

/* The holder may have mounted although the shutdown has cut its claim short. */
static void uncover_mount_point(const struct fd_store *s)
{
	const struct options *o = s->options;
	struct mount_table_mount top;

	kept_mount_release(s);
	if (!o->no_mount && !o->keeps_mount &&
	    mount_table_at(o->mountpoint, &top) && top.is_own) {
		(void)mount_point_detach(o->mountpoint);
	}
}

static void report(struct daemon *d)
{
	CLEANUP(buffer_deinit) struct buffer what = {};

	(void)is_missing(d, &what);
	watchdog_set_status("%s", buffer_text(&what));
	fd_store_announce(&d->fd_store);
	daemonize_ready(&d->daemonize,
			"the node starts only when its data disk is mounted");
	watchdog_report_ready();
}

/* False: the shutdown has begun. */
static bool await_disk(const struct daemon *d)
{
	while (!shutdown_wait(POLL_MS)) {
		watchdog_feed();
		if (!is_missing(d, nullptr)) {
			return true;
		}
	}
	return false;
}

/* systemd must start the successor itself, so that ExecStartPost= runs again, and the
 * units that the service wants get another try. */
static int start_again(const struct daemon *d)
{
	struct reexec next = d->reexec;

	log_info("the data disk is mounted: starting again");
	if (d->fd_store.restarter == RESTARTER_SYSTEMD) {
		return EXIT_DISK_HAS_COME;
	}
	/* After a restart, a kept mount that is missing counts as unmounted. */
	next.cause = d->options.no_mount ? REEXEC_UPGRADE : REEXEC_RESTART;
	next.stored = fd_store_passed_on(&d->fd_store);
	log_flush();
	shutdown_hand_over_signals();
	if (shutdown_wait(0)) {
		uncover_mount_point(&d->fd_store);
		return EXIT_SUCCESS;
	}
	log_fatal("cannot start %s again: %s", next.program,
		  strerror(reexec_exec(&next)));
}

int disk_wait_run(struct daemon *d)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc;

	shutdown_catch_signals();
	rc = cover_mount_point(&d->fd_store, &problem);
	if (rc == 0) {
		report(d);
		rc = await_disk(d) ? 0 : STATUS_ENDED;
	}
	if (rc == STATUS_ENDED) {
		fd_store_remove(&d->fd_store);
		uncover_mount_point(&d->fd_store);
	} else if (rc != 0) {
		daemonize_failed(&d->daemonize, buffer_text(&problem));
	}
	if (rc == 0) {
		return start_again(d);
	}
	return rc == STATUS_ENDED ? EXIT_SUCCESS : EXIT_FAILURE;
}
