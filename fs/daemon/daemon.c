/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/data_disk.h"
#include "base/status.h"
#include "base/wait.h"
#include "fs/daemon/guard/repair_restart.h"
#include "fs/daemon/hard_mount.h"
#include "fs/daemon/holder/kept_mount.h"
#include "fs/daemon/holder/mount_facts.h"
#include "fs/daemon/options/path.h"
#include "fs/daemon/previous_daemon.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/fence/enrollments.h"
#include "fs/mount/mount.h"
#include "fs/mount/paths/old_reads.h"
#include "fs/mount/serve/takeover.h"
#include "fs/status/health/lost_locks.h"
#include "fs/status/local/covered_report.h"
#include "fs/status/local/mount_health.h"
#include "fs/status/owners/owner_survey.h"
#include "fs/tree/tree.h"
#include "kv/backup/backup.h"
#include "raft/transport/local_address.h"

enum {
	MOUNTING_MS = 2000,
	PORT_MS = 3000,
	PORT_POLL_MS = 100,
	FIT_POLL_MS = 10,
	FILES_MIN = 128,
	FILES_WANTED = 16384,
};

/* Held while the mount is made, so that on_fatal() does not miss it. The thread that
 * holds it may fail, too. */
static pthread_mutex_t mounting = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;

static void on_failed(void *context, const char *line)
{
	struct daemon *d = context;

	pthread_mutex_lock(&d->lock);
	if (d->failure[0] == '\0') {
		snprintf(d->failure, sizeof d->failure, "%s", line);
	}
	pthread_mutex_unlock(&d->lock);
	shutdown_begin();
}

static void on_repair_wanted(void *context, const char *what)
{
	struct daemon *d = context;

	repair_restart(&d->fd_store, &d->daemonize, what,
		       d->kv != nullptr && kv_awaits_repair_turn(d->kv));
}

/* A start that fails leaves no dead mount. Later the mount stays, so that programs
 * get errors instead of writing to the directory below it. */
static void on_fatal(void *context, const char *line)
{
	struct daemon *d = context;

	if (!d->daemonize.has_reported && !d->fd_store.takes_over) {
		struct timespec until = wait_until(MOUNTING_MS);

		(void)pthread_mutex_clocklock(&mounting, CLOCK_MONOTONIC,
					      &until);
		shutdown_unmount();
	}
	daemonize_dying(&d->daemonize, line);
}

static bool has_failed(struct daemon *d)
{
	bool failed;

	pthread_mutex_lock(&d->lock);
	failed = d->failure[0] != '\0';
	pthread_mutex_unlock(&d->lock);
	return failed;
}

/* --- Start ---------------------------------------------------------------- */

/* kv calls this when the directory is locked, so that two daemons never log to
 * the same directory. The node does not run yet, so its last message cannot
 * appear twice. */
static void open_log(void *context)
{
	struct daemon *d = context;

	d->directory =
		open(d->options.data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	daemonize_open_log(&d->daemonize, d->directory);
}

static void on_restoring(void *context, uint64_t done, uint64_t size)
{
	struct daemon *d = context;

	daemonize_progress(&d->daemonize,
			   (struct progress){PROGRESS_RESTORE, done, size});
}

struct kv_config daemon_kv_config(struct daemon *d)
{
	const struct options *o = &d->options;

	fs_machine(geteuid(), getegid(), &d->machine);
	return (struct kv_config){
		.name = o->id,
		.data = o->data,
		.listen = o->listen,
		.peers = o->peers,
		.peer_count = o->peer_count,
		.join = o->join,
		.timeout_ms = o->timeout_ms,
		.session_ms = o->session_ms,
		.snapshot_rate = o->snapshot_rate,
		.only_loopback = !o->insecure && !o->is_encrypted,
		.joins_unencrypted = o->insecure,
		.avoids_leading = o->avoids_leading,
		.secret = buffer_bytes(&o->secret),
		.invitation = buffer_bytes(&o->invitation),
		.machine = &d->machine,
		.failed = on_failed,
		.repair_wanted = on_repair_wanted,
		.locked = open_log,
		.restoring = on_restoring,
		.context = d,
	};
}

static int restore(const struct kv_config *config, const char *file,
		   struct buffer *problem)
{
	struct kv_backup_info info;
	int rc = kv_restore(config, file, &info, problem);

	if (rc == 0) {
		log_info("restored a backup of node=%s cluster=%s index=%llu "
			 "bytes=%llu: a new cluster of this node",
			 info.name, info.cluster,
			 (unsigned long long)info.index,
			 (unsigned long long)info.bytes);
	}
	return rc;
}

/* Try again for a while, because the port may belong to a daemon that is
 * shutting down and had another data directory. */
static int open_kv(struct daemon *d, const struct kv_config *config,
		   struct buffer *problem)
{
	uint64_t until = clock_ms() + PORT_MS;
	int rc = kv_open(config, &d->kv, problem);

	while (rc == STATUS_BUSY && d->directory < 0 && clock_ms() < until &&
	       !shutdown_wait(PORT_POLL_MS)) {
		buffer_reset(problem);
		rc = kv_open(config, &d->kv, problem);
	}
	return rc;
}

/* If the directory belongs to a node with another name, say what to do. */
static void advise_on_owner(const struct options *o, struct buffer *problem)
{
	char *name = options_owner_of(o->data);

	if (name != nullptr && strcmp(name, o->id) != 0) {
		buffer_printf(problem,
			      "; start it without --id, or give a new node "
			      "another --data");
	}
	mem_free(name);
}

static bool is_shutting_down(void *)
{
	return shutdown_wait(0);
}

static int open_node(struct daemon *d, struct buffer *problem)
{
	struct kv_config config = daemon_kv_config(d);
	int rc = path_make_parents(d->options.data, problem);

	config.session_resume = fd_store_begin(&d->fd_store);
	d->had_directory = access(d->options.data, F_OK) == 0;
	if (rc == 0) {
		data_owner_take(&d->data_owner, &d->options);
	}
	d->had_log = directory_has(d->options.data, DAEMONIZE_LOG);
	if (rc == 0 && d->options.restore != nullptr) {
		rc = restore(&config, d->options.restore, problem);
		progress_bar_end(&d->daemonize.bar);
	}
	if (rc == 0) {
		/* A shutdown may cut the replay of the log short, but not for
		 * the restoration above. It then prevents a takeover, so the
		 * calls in a mount that is not kept would get no answer. */
		config.is_shutting_down =
			d->fd_store.has_inherited ? nullptr : is_shutting_down;
		rc = open_kv(d, &config, problem);
	}
	if (rc == STATUS_FOREIGN) {
		advise_on_owner(&d->options, problem);
	} else if (rc == STATUS_NO_SPACE ||
		   (rc == STATUS_INVALID &&
		    strstr(buffer_text(problem), LOCAL_ADDRESS_MISSING) !=
			    nullptr)) {
		/* The address or the space may come, so raftfs.service keeps
		 * trying. */
		(void)sd_notifyf(0, "ERRNO=%d", EAGAIN);
	} else if (rc == 0 && d->options.config != nullptr) {
		data_disk_record(d->options.data_as_given);
	}
	return rc;
}

/* The other half is for the database and the connections to other nodes. */
static size_t descriptors_for_control(void)
{
	struct rlimit limit;

	return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur / 2 : 0;
}

static void find_fence(void *callers, pid_t process, uint32_t uid,
		       struct fs_caller_fence *fence)
{
	enrollments_fence(callers, process, uid, fence);
	lost_locks_fence_command(process, fence);
}

static void note_read(void *old_reads, struct control_use use,
		      struct kv_reader *state, bool has_content, bool is_old)
{
	old_reads_resolve(old_reads,
			  (struct old_reader){use.process, use.uid, 0}, state,
			  use.path, has_content, is_old);
}

static int check_change(void *old_reads, struct control_use use, bool removes)
{
	struct old_reader reader = {use.process, use.uid, 0};

	return old_reads_is_unjudged(old_reads, reader, 0)
		       ? EAGAIN
		       : old_reads_check_path(old_reads, reader, use.path,
					      removes ? HARM_REMOVE
						      : HARM_OVERWRITE);
}

static int open_control(struct daemon *d, struct buffer *problem)
{
	struct control_config config = {
		.kv = d->kv,
		.reads = d->options.reads,
		.timeout_ms = d->options.timeout_ms,
		.descriptors_max = descriptors_for_control(),
		.mountpoint =
			d->options.no_mount ? nullptr : d->options.mountpoint,
		.upgrade = upgrade_start,
		.context = &d->upgrade,
		.find_fence = find_fence,
		.note_read = note_read,
		.check_change = check_change,
	};
	struct takeover_state *state = d->fd_store.takeover_state;

	d->enrollments = enrollments_new(state);
	config.old_reads = d->old_reads = old_reads_new(
		d->kv, state,
		state != nullptr && mount_facts_have_other_pids(
					    takeover_state_head(state)));
	config.callers = d->enrollments;
	d->upgrade.kv = d->kv;
	d->socket = mem_printf("%s/control", d->options.data);
	config.socket = d->socket;
	return control_start(&config, &d->control, problem);
}

static void close_control(struct daemon *d)
{
	if (d->control != nullptr) {
		control_stop(d->control);
	}
	enrollments_free(d->enrollments);
	old_reads_free(d->old_reads);
	mem_free(d->socket);
	d->control = nullptr;
	d->enrollments = nullptr;
	d->old_reads = nullptr;
	d->socket = nullptr;
}

/* The commands use the takeover state, through the enrollments. */
static int renew_mount(struct daemon *d, struct buffer *problem)
{
	int rc;

	close_control(d);
	rc = kept_mount_renew(&d->fd_store, d->kv, problem);
	return rc == 0 ? open_control(d, problem) : rc;
}

/* The wait has no deadline, because the holder answers meanwhile. After
 * --timeout the daemon counts as started, as does any node without a quorum. */
static int await_kept_mount(struct daemon *d, struct buffer *problem)
{
	struct fd_store *s = &d->fd_store;
	enum takeover_fit fit;
	int rc = 0;

	readiness_set_due(&d->readiness);
	while (rc == 0 && (fit = takeover_fit(s->takeover_state, d->kv)) !=
				  TAKEOVER_FITS) {
		if (fit == TAKEOVER_FOREIGN) {
			rc = renew_mount(d, problem);
			continue;
		}
		if (clock_ms() >= d->readiness.due_ms && !s->is_announced) {
			mount_health_warn(MOUNT_HEALTH_NOT_SERVED);
			fd_store_announce(s);
			readiness_start(&d->readiness);
		}
		kept_mount_postpone(s);
		rc = shutdown_wait(FIT_POLL_MS) ? STATUS_ENDED : 0;
	}
	if (rc == 0) {
		rc = kept_mount_take(s, d->kv, problem);
	}
	mount_health_set(MOUNT_HEALTH_NOT_SERVED, rc != 0);
	return rc;
}

static struct mount_config mount_config_of(const struct daemon *d)
{
	const struct options *o = &d->options;

	return (struct mount_config){
		.kv = d->kv,
		.enrollments = d->enrollments,
		.old_reads = d->old_reads,
		.mountpoint = o->mountpoint,
		.source = o->source,
		.options = o->fuse_options,
		.reads = o->reads,
		.inotify = o->inotify,
		.hides_history = o->hides_history,
		.is_hard = hard_mount_is_on(),
		.timeout_ms = o->timeout_ms,
		.session_ms = o->session_ms,
		.debug = o->debug,
		.takeover_state = d->fd_store.takeover_state,
		.inherited_device = d->fd_store.device,
		.serve_tunnel = control_serve_tunnel,
		.server = d->control,
	};
}

static int open_mount(struct daemon *d, struct buffer *problem)
{
	const struct options *o = &d->options;
	struct mount_config config = mount_config_of(d);
	struct covered_dir unshared = {};
	struct covered_dir *covered =
		config.takeover_state != nullptr
			? &takeover_state_head(config.takeover_state)->covered
			: &unshared;
	int rc;

	if (!d->fd_store.takes_over) {
		covered_dir_measure(o->mountpoint, covered,
				    &d->readiness.covered);
	} else if (mount_facts_have_other_pids(
			   takeover_state_head(config.takeover_state))) {
		mount_health_warn(MOUNT_HEALTH_OTHER_PIDS);
		config.has_foreign_pids = true;
		config.inotify = MOUNT_INOTIFY_OFF;
	}
	rc = mount_open(&config, &d->mount, problem);
	if (rc != 0) {
		return rc;
	}
	if (mount_facts_have_request_timeout(config.takeover_state)) {
		mount_health_warn(MOUNT_HEALTH_REQUEST_TIMEOUT);
	}
	covered_report_start(o->mountpoint, covered);
	d->upgrade.mount = d->mount;
	hard_mount_attach(d->mount);
	shutdown_attach_mount(d->mount, o->keeps_mount ? "" : o->mountpoint);
	return 0;
}

/* A sync succeeds there, so nothing else would show it. Trials and tests use such
 * directories on purpose, so this is no problem of `health`. */
static void warn_if_in_memory(const char *data)
{
	struct statfs st;

	if (statfs(data, &st) == 0 &&
	    (st.f_type == TMPFS_MAGIC || st.f_type == RAMFS_MAGIC)) {
		log_warn("the data directory is on tmpfs or ramfs, so a reboot "
			 "erases it; use a disk for data that must last");
	}
}

static int start(struct daemon *d, struct buffer *problem)
{
	bool takes_over = d->fd_store.takes_over;
	int rc = takes_over ? kept_mount_claim(&d->fd_store, problem) : 0;

	if (rc == 0) {
		rc = open_node(d, problem);
	}
	if (rc == 0) {
		data_owner_report(&d->data_owner, &d->options);
		warn_if_in_memory(d->options.data);
		d->readiness.kv = d->kv;
		owner_survey_start(d->kv);
		mount_health_set(MOUNT_HEALTH_NOT_SERVED, takes_over);
		mount_health_set_kept(d->options.keeps_mount);
		rc = open_control(d, problem);
	}
	if (rc == 0 && takes_over) {
		readiness_start_early(&d->readiness);
		rc = await_kept_mount(d, problem);
	}
	if (rc == 0 && !d->options.no_mount) {
		pthread_mutex_lock(&mounting);
		rc = open_mount(d, problem);
		pthread_mutex_unlock(&mounting);
	}
	return rc;
}

static void close_mount(struct daemon *d)
{
	shutdown_detach_mount();
	hard_mount_attach(nullptr);
	if (d->mount != nullptr && kept_mount_stays(&d->fd_store)) {
		mount_leave(d->mount);
	} else if (d->mount != nullptr) {
		mount_close(d->mount);
	}
	shutdown_forget_mountpoint();
}

/* The holder answers while the node is closed, which may take a while. */
static void stop(struct daemon *d)
{
	readiness_stop(&d->readiness);
	close_mount(d);
	kept_mount_release(&d->fd_store);
	close_control(d);
	owner_survey_stop();
	if (d->kv != nullptr) {
		kv_close(d->kv);
	}
	/* A node that its cluster has refused has no identity. Remove its log
	 * file, and the directory if this run has made it, provided that the
	 * caller will be told the reason. */
	if (has_failed(d) && d->directory >= 0 && !d->had_log &&
	    faccessat(d->directory, "identity", F_OK, 0) != 0 &&
	    daemonize_remove_log(&d->daemonize, d->directory) &&
	    !d->had_directory) {
		(void)rmdir(d->options.data);
	}
	data_owner_end(&d->data_owner, &d->options);
}

/* --- Run ------------------------------------------------------------------ */

static int serve(struct daemon *d)
{
	int rc = 0;

	if (d->mount != nullptr) {
		kept_mount_serve(&d->fd_store, mount_device(d->mount));
	}
	fd_store_put(&d->fd_store);
	readiness_start(&d->readiness);
	if (d->mount == nullptr) {
		while (!shutdown_wait(-1)) {
		}
	} else {
		rc = mount_serve(d->mount);
	}
	readiness_stop(&d->readiness);
	upgrade_stop(&d->upgrade);
	fd_store_remove(&d->fd_store);
	return rc;
}

int daemon_run(struct daemon *d)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc;

	log_on_fatal(on_fatal, d);
	hard_mount_begin(&d->options);
	rc = start(d, &problem);
	if (rc == 0) {
		rc = serve(d);
		if (rc != 0) {
			buffer_printf(&problem, "the mount at %s failed",
				      d->options.mountpoint);
		}
		log_info("ending");
	} else if (rc == STATUS_ENDED && problem.size == 0) {
		fd_store_remove(&d->fd_store); /* it has waited for a holder */
		rc = 0;
	}
	if (has_failed(d)) {
		rc = STATUS_ENDED;
		buffer_reset(&problem);
		buffer_printf(&problem, "%s", d->failure);
	}
	if (rc != 0 && d->fd_store.link != nullptr && d->mount == nullptr &&
	    !d->fd_store.has_inherited) {
		log_info("the holder keeps its mount");
	}
	stop(d);
	if (rc != 0) {
		daemonize_failed(&d->daemonize, buffer_text(&problem));
	}
	return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* --- Before the forks ----------------------------------------------------- */

/* Allow as many open files as RocksDB, many members and many watches need.
 * With fewer, the node would fail at some later point. */
static int raise_file_limit(struct buffer *problem)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0 ||
	    limit.rlim_cur >= FILES_WANTED) {
		return 0;
	}
	limit.rlim_cur =
		limit.rlim_max < FILES_WANTED ? limit.rlim_max : FILES_WANTED;
	if (limit.rlim_cur < FILES_MIN) {
		buffer_printf(problem,
			      "only %llu files may be open at once, and %d are "
			      "needed: ulimit -n",
			      (unsigned long long)limit.rlim_cur, FILES_MIN);
		return STATUS_DENIED;
	}
	(void)setrlimit(RLIMIT_NOFILE, &limit);
	return 0;
}

/* The mount point is missing. After `raftfs status`, making it would found a cluster. */
static void advise_raftfsctl(const struct options *o, struct buffer *problem)
{
	static const char commands[] =
		"@(init|invite|join|status|health|top|member|secret|recover|"
		"snapshot|upgrade|help)";
	const char *word = strcmp(o->source, "raftfs") != 0
				   ? o->source
				   : strrchr(o->mountpoint, '/') + 1;
	char *as_path = path_resolved(word);

	if (fnmatch(commands, word, FNM_EXTMATCH) == 0 &&
	    (word == o->source ||
	     (as_path != nullptr && strcmp(as_path, o->mountpoint) == 0))) {
		buffer_reset(problem);
		buffer_printf(
			problem,
			"'%s' is a command of the other program: raftfsctl %s",
			word, word);
	} else if (o->invitation.size > 0) {
		buffer_printf(problem, "; or give the invitation to raftfsctl "
				       "join, which also sets up the service");
	}
	mem_free(as_path);
}

/* Check the mount point, and wait for a daemon that is shutting down: it uses
 * its data directory a little longer than its mount. */
static int wait_for_resources(struct daemon *d, struct buffer *problem)
{
	const struct options *o = &d->options;
	struct mount_config mount = mount_config_of(d);
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	int rc = o->no_mount || d->fd_store.takes_over
			 ? 0
			 : mount_prepare(&mount, problem);

	if (rc == 0) {
		return previous_daemon_wait(o->data, problem);
	}
	if (rc == STATUS_BUSY && previous_daemon_wait(o->data, &ignored) == 0) {
		buffer_reset(problem);
		rc = mount_prepare(&mount, problem);
	}
	if (rc == STATUS_NOT_FOUND && o->config == nullptr) {
		advise_raftfsctl(o, problem);
	}
	return rc;
}

int daemon_prepare(struct daemon *d, struct buffer *problem)
{
	int rc = raise_file_limit(problem);

	if (d->fd_store.takeover_state != nullptr) {
		/* A request to the inherited mount would wait for this daemon. */
		return rc;
	}
	if (rc == 0 && d->options.makes_mountpoint) {
		rc = path_make_directory(d->options.mountpoint, problem);
	}
	return rc == 0 ? wait_for_resources(d, problem) : rc;
}
