/* SPDX-License-Identifier: Apache-2.0 */
/* raftfs - runs one node of a cluster, with its mount.
 *
 * The start has these steps: options, mount point, fork for the background
 * (daemonize.h), fork for the guard (guard.h), and then node, control socket
 * and mount (daemon.h). The successor of a daemon skips both forks and takes
 * its mount over (fd_store.h). Without its data disk, the daemon opens no node
 * (disk_wait.h). With --hold, the program is a holder instead (holder.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "base/metrics/metric.h"
#include "base/os/heap_trim.h"
#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "base/status.h"
#include "fs/daemon/daemon.h"
#include "fs/daemon/disk_wait.h"
#include "fs/daemon/guard/guard.h"
#include "fs/daemon/guard/upgrade_check.h"
#include "fs/daemon/guard/watchdog.h"
#include "fs/daemon/holder/holder_main.h"
#include "fs/daemon/offline/read_backup.h"
#include "fs/daemon/options/path.h"
#include "fs/daemon/previous_daemon.h"
#include "fs/daemon/print.h"
#include "fs/daemon/recover.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/inotify/injector.h"
#include "fs/status/health/health_check.h"
#include "fs/status/node/advice.h"

enum { EXIT_USAGE = 2 };

/* Say why this process does not become a daemon, and return its exit code. */
static int refuse_start(struct daemon *d, int status, const char *problem)
{
	if (status == STATUS_BUSY && !d->options.foreground &&
	    previous_daemon_is_restarted(d->options.data)) {
		fputs("raftfs: this node runs; its guard has started it "
		      "again\n",
		      stderr);
		return EXIT_SUCCESS;
	}
	daemonize_failed(&d->daemonize, problem);
	return EXIT_FAILURE;
}

static void print_warnings(const struct options *o)
{
	for (size_t pos = 0; pos < o->warnings.size;) {
		const char *line = (const char *)o->warnings.data + pos;

		print_line(stderr, "raftfs: warning: %s", line);
		pos += strlen(line) + 1;
	}
}

/* auto_unmount asks for the opposite of a guard: the mount goes away with its
 * daemon. */
static bool wants_guard(const struct options *o)
{
	if (o->guard != OPTIONS_GUARD_DEFAULT) {
		return o->guard == OPTIONS_GUARD_ALWAYS;
	}
	return !o->foreground && !o->auto_unmount;
}

/* Return true in the processes that do not become the daemon. */
static bool fork_parents(struct daemon *d, int *exit_code)
{
	const struct options *o = &d->options;

	if ((!o->foreground && daemonize_begin(&d->daemonize, exit_code)) ||
	    (wants_guard(o) &&
	     guard_begin(&d->reexec, &d->daemonize, exit_code))) {
		return true;
	}
	daemonize_start_log(&d->daemonize);
	return false;
}

static int daemonize_and_run(struct daemon *d)
{
	const struct options *o = &d->options;
	bool is_first = d->reexec.cause == REEXEC_FIRST;
	struct buffer problem = {};
	int rc;

	daemonize_drop_inherited(&d->reexec, o->restore);
	advice_set_peers(o->peers, o->peer_count);
	log_setup(o->lacks_disk ? "raftfs" : o->id,
		  o->debug ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
	if (is_first) {
		print_warnings(o);
	} else {
		daemonize_as_successor(&d->daemonize, !o->foreground);
	}
	if (o->lacks_disk) {
		disk_wait_prepare(&d->options);
	}
	if (!fd_store_inherit(&d->fd_store, &d->reexec, o)) {
		return EXIT_SUCCESS;
	}
	rc = daemon_prepare(d, &problem);
	if (rc != 0) {
		rc = refuse_start(d, rc, buffer_text(&problem));
		buffer_deinit(&problem);
		return rc;
	}
	if (is_first && fork_parents(d, &rc)) {
		return rc;
	}
	fd_store_forked(&d->fd_store);
	watchdog_init();
	if (o->lacks_disk) {
		return disk_wait_run(d);
	}
	health_set_guard(d->reexec.guard);
	metrics_start();
	if (!o->no_mount) {
		injector_start(o->mountpoint);
	}
	shutdown_catch_signals();
	return daemon_run(d);
}

static int print(const char *text)
{
	if (fputs(text, stdout) >= 0 && fflush(stdout) == 0 &&
	    !ferror(stdout)) {
		return EXIT_SUCCESS;
	}
	fprintf(stderr, "raftfs: writing stdout: %s\n", strerror(errno));
	return EXIT_FAILURE;
}

static int parse_and_act(struct daemon *d, int argc, char **argv)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc = options_parse(&d->options, argc, argv, &problem);

	if (rc == 0 && d->options.lacks_disk && !d->options.is_successor) {
		rc = disk_wait_briefly(d, &problem);
	}
	if (rc != 0) {
		fprintf(stderr, "%s: %s\n",
			d->options.action == OPTIONS_RECOVER_PREVIEW ||
					d->options.action == OPTIONS_RECOVER
				? "raftfsctl: recover"
				: "raftfs",
			buffer_text(&problem));
		rc = d->options.has_wrong_data ? EXIT_FAILURE : EXIT_USAGE;
	} else if (d->options.action == OPTIONS_HELP) {
		options_help(&problem);
		rc = print(buffer_text(&problem));
	} else if (d->options.action == OPTIONS_VERSION) {
		rc = print("raftfs " RAFTFS_VERSION "\n");
	} else if (d->options.action == OPTIONS_CHECK && d->options.holds) {
		rc = d->options.keeps_mount &&
				     !disk_wait_delays_holder(&d->options)
			     ? EXIT_SUCCESS
			     : EXIT_FAILURE;
	} else if (d->options.action == OPTIONS_CHECK) {
		print_warnings(&d->options);
		options_summarize(&d->options, &problem);
		print_line(stdout, "%s", buffer_text(&problem));
		rc = print("");
	} else if (d->options.action != OPTIONS_RUN) {
		struct kv_config config = daemon_kv_config(d);

		print_warnings(&d->options);
		rc = recover_run(&d->options, &config);
	} else if (d->options.holds) {
		print_warnings(&d->options);
		rc = holder_main(&d->options, &d->reexec);
	} else {
		rc = daemonize_and_run(d);
	}
	return rc;
}

/* The C library would read this file for the first log line, even for UTC. A guard or a
 * holder may write that line while nobody serves the mount. */
static void load_time_zone(void)
{
	if (path_walk_enters("/etc/localtime", MOUNT_TABLE_OWN_TYPE)) {
		(void)setenv("TZ", "UTC0", 0);
	}
	tzset();
}

int main(int argc, char **argv)
{
	struct daemon d = {
		.readiness = {.daemonize = &d.daemonize, .options = &d.options},
		.upgrade = {.fd_store = &d.fd_store,
			    .readiness = &d.readiness,
			    .lock = PTHREAD_MUTEX_INITIALIZER},
		.directory = -1,
		.lock = PTHREAD_MUTEX_INITIALIZER,
	};
	int rc;

	heap_trim_limit_growth();
	if (read_backup_is_wanted(argc, argv)) {
		return read_backup_main(argv);
	}
	load_time_zone();
	reexec_init(&d.reexec, argv);
	readiness_init(&d.readiness, d.reexec.cause == REEXEC_FIRST);
	if (d.reexec.cause != REEXEC_FIRST) {
		path_set_directory(d.reexec.directory);
	}
	d.options.is_successor =
		d.reexec.cause != REEXEC_FIRST || d.reexec.stored.count > 0;
	d.options.looks_for_disk = true;
	d.options.follows_node =
		d.reexec.cause == REEXEC_UPGRADE || d.reexec.stored.count > 0;
	fd_store_load_config(&d.reexec, &d.options);
	if (argc > 1 && strcmp(argv[1], UPGRADE_CHECK_OPTION) == 0) {
		rc = upgrade_check_main(argc, argv);
	} else {
		rc = parse_and_act(&d, argc, argv);
	}
	injector_stop(true);
	fd_store_end(&d.fd_store);
	buffer_deinit(&d.readiness.covered);
	options_deinit(&d.options);
	reexec_deinit(&d.reexec);
	return rc;
}
