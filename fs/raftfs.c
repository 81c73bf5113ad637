/* SPDX-License-Identifier: Apache-2.0 */
/* raftfs - runs one node of a cluster, with its mount.
 *
 * The start has these steps: options, mount point, fork (for the background),
 * node, control socket, mount. The end is the reverse. The parent of a
 * background daemon prints what the child reports (launch.h). A thread of its
 * own, the announcer, makes that report when the node has met its cluster, or
 * when that took too long. The mount is served in the meantime. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "fs/control/advice.h"
#include "fs/control/control.h"
#include "fs/ending.h"
#include "fs/inherited.h"
#include "fs/launch.h"
#include "fs/mount/mount.h"
#include "fs/options.h"
#include "fs/predecessor.h"
#include "fs/recovery.h"
#include "fs/tree/tree.h"
#include "kv/kv.h"

enum {
	EXIT_OK = 0,
	EXIT_FAILED = 1,
	EXIT_USAGE = 2,
	LAUNCH_POLL_MS = 20,
	PORT_MS = 3000,
	PORT_POLL_MS = 100,
	FILES_MIN = 128,
	FILES_WANTED = 4096,
};

struct daemon {
	struct options options;
	struct launch launch;
	struct kv_machine machine;
	struct kv *kv;
	struct control *control;
	struct mount *mount;
	char *socket;
	struct buffer covered; /* names of what the mount covers */
	int folder;	       /* the data folder; -1: not open */
	bool was_there;	       /* the folder existed before this run */
	bool had_log;
	uint64_t announce_by_ms;
	pthread_t announcer;
	pthread_mutex_t lock;
	char failure[512]; /* why the node has failed; protected by lock */
};

static void on_failed(void *context, const char *line)
{
	struct daemon *d = context;

	pthread_mutex_lock(&d->lock);
	if (d->failure[0] == '\0') {
		snprintf(d->failure, sizeof d->failure, "%s", line);
	}
	pthread_mutex_unlock(&d->lock);
	ending_now();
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

/* Make the folders above the data folder. kv makes the data folder itself. */
static int make_parents(const char *path, struct buffer *problem)
{
	char *copy = mem_strdup(path);
	char *slash = copy;
	int rc = 0;

	while (rc == 0 && (slash = strchr(slash + 1, '/')) != NULL) {
		*slash = '\0';
		if (mkdir(copy, 0755) != 0 && errno != EEXIST &&
		    access(copy, F_OK) != 0) {
			buffer_printf(problem, "cannot make the folder %s: %s",
				      copy, strerror(errno));
			rc = STATUS_DENIED;
		}
		*slash = '/';
	}
	mem_free(copy);
	return rc;
}

static int make_mountpoint(const struct options *o, struct buffer *problem)
{
	char *inside = mem_printf("%s/", o->mountpoint);
	int rc = make_parents(inside, problem);

	mem_free(inside);
	return rc;
}

/* kv calls this when the folder is locked, so that two daemons never log to the
 * same folder. The node does not run yet, so its last message cannot appear
 * twice. */
static void open_log(void *context)
{
	struct daemon *d = context;

	d->folder = open(d->options.data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	launch_log(&d->launch, d->folder);
}

static struct kv_config config_of(struct daemon *d)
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
		.secret = buffer_bytes(&o->secret),
		.invitation = buffer_bytes(&o->invitation),
		.machine = &d->machine,
		.failed = on_failed,
		.locked = open_log,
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

static bool has_log(const char *data)
{
	char *path = mem_printf("%s/" LAUNCH_LOG, data);
	bool has = access(path, F_OK) == 0;

	mem_free(path);
	return has;
}

/* Try again for a while, because the port may belong to a daemon that is ending
 * and had another data folder. */
static int open_kv(struct daemon *d, const struct kv_config *config,
		   struct buffer *problem)
{
	uint64_t until = kv_now_ms() + PORT_MS;
	int rc = kv_open(config, &d->kv, problem);

	while (rc == STATUS_BUSY && d->folder < 0 && kv_now_ms() < until &&
	       !ending_wait(PORT_POLL_MS)) {
		buffer_reset(problem);
		rc = kv_open(config, &d->kv, problem);
	}
	return rc;
}

/* If the folder belongs to a node with another name, say what to do. */
static void say_way_out(const struct options *o, struct buffer *problem)
{
	char *name = options_name_in(o->data);

	if (name != NULL && strcmp(name, o->id) != 0) {
		buffer_printf(problem,
			      "; start it without --id, or give a new node "
			      "another --data");
	}
	mem_free(name);
}

static int open_node(struct daemon *d, struct buffer *problem)
{
	struct kv_config config = config_of(d);
	int rc = make_parents(d->options.data, problem);

	d->was_there = access(d->options.data, F_OK) == 0;
	d->had_log = has_log(d->options.data);
	if (rc == 0 && d->options.restore != NULL) {
		rc = restore(&config, d->options.restore, problem);
	}
	if (rc == 0) {
		rc = open_kv(d, &config, problem);
	}
	if (rc == STATUS_FOREIGN) {
		say_way_out(&d->options, problem);
	}
	return rc;
}

static int open_control(struct daemon *d, struct buffer *problem)
{
	struct control_config config = {
		.kv = d->kv,
		.reads = d->options.reads,
		.timeout_ms = d->options.timeout_ms,
	};

	d->socket = mem_printf("%s/control", d->options.data);
	config.socket = d->socket;
	return control_start(&config, &d->control, problem);
}

static struct mount_config mount_of(const struct daemon *d)
{
	const struct options *o = &d->options;

	return (struct mount_config){
		.kv = d->kv,
		.mountpoint = o->mountpoint,
		.source = o->source,
		.options = o->fuse_options,
		.reads = o->reads,
		.timeout_ms = o->timeout_ms,
		.debug = o->debug,
	};
}

static int open_mount(struct daemon *d, struct buffer *problem)
{
	const struct options *o = &d->options;
	struct mount_config config = mount_of(d);
	int rc;

	mount_covers(o->mountpoint, &d->covered);
	rc = mount_open(&config, &d->mount, problem);
	if (rc != 0) {
		return rc;
	}
	ending_take_mount(d->mount, o->mountpoint);
	return 0;
}

static bool has_root(struct daemon *d)
{
	struct fs_attr root;

	return fs_getattr(kv_newest(d->kv), FS_ROOT, &root) == 0;
}

/* Wait until the cluster has a first state, because the mount is empty before. A
 * single node founds its cluster at once; others have to find each
 * other first. The wait is limited by the timeout of a change, and ends with
 * the daemon. */
static void wait_founded(struct daemon *d)
{
	while (!has_root(d) && kv_now_ms() < d->announce_by_ms &&
	       !ending_wait(LAUNCH_POLL_MS)) {
	}
}

static int start(struct daemon *d, struct buffer *problem)
{
	int rc = open_node(d, problem);

	if (rc == 0) {
		rc = open_control(d, problem);
	}
	if (rc == 0 && !d->options.no_mount) {
		rc = open_mount(d, problem);
	}
	return rc;
}

static void stop(struct daemon *d)
{
	ending_drop_mount();
	if (d->mount != NULL) {
		mount_close(d->mount);
	}
	ending_unmounted();
	if (d->control != NULL) {
		control_stop(d->control);
	}
	if (d->kv != NULL) {
		kv_close(d->kv);
	}
	/* A node that its cluster has refused has no identity. Remove its log,
	 * and a folder that this run has made, if the launch will tell the
	 * caller the reason. */
	if (has_failed(d) && d->folder >= 0 && !d->had_log &&
	    faccessat(d->folder, "identity", F_OK, 0) != 0 &&
	    launch_unlog(&d->launch, d->folder) && !d->was_there) {
		(void)rmdir(d->options.data);
	}
	mem_free(d->socket);
}

/* --- Run ------------------------------------------------------------------ */

/* Does the node serve? A state is not enough: the cluster may have removed or
 * replaced this node, and says so only when the node connects. A leader is not
 * enough either: writes wait for this node's session. */
static bool has_met(struct daemon *d, struct kv_status *status)
{
	kv_status(d->kv, status);
	return status->quorum && status->session != 0 && !status->asking &&
	       has_root(d);
}

/* Append what the user who started the daemon should know. */
static void note_launch(const struct daemon *d, const struct kv_status *status,
			struct buffer *note)
{
	if (!status->quorum) {
		buffer_printf(note, "%s",
			      status->why[0] != '\0'
				      ? status->why
				      : "no quorum yet: waiting for peers");
	} else if (status->session == 0) {
		buffer_printf(note, "writes wait: the cluster has not opened a "
				    "session for this node yet");
	}
	if (status->member_count == 1) {
		advice_give(status, note);
	}
	if (d->covered.size > 0) {
		buffer_printf(note,
			      "%s%s was not empty: the mount covers %.*s; "
			      "umount %s to get the old content back",
			      note->size > 0 ? "; " : "", d->options.mountpoint,
			      (int)d->covered.size,
			      (const char *)d->covered.data,
			      d->options.mountpoint);
	}
}

/* Report that the daemon runs, or why it does not serve yet. There is no report
 * if the daemon ends in the meantime: run() reports a failure, and a daemon
 * that was told to end has not served. */
static void *announce(void *context)
{
	struct daemon *d = context;
	struct kv_status *status = mem_zalloc(sizeof *status);
	struct buffer note = {0};
	bool ends = false;

	while (!has_met(d, status) && kv_now_ms() < d->announce_by_ms &&
	       !ends) {
		ends = ending_wait(LAUNCH_POLL_MS);
	}
	if (!ends && !ending_wait(0)) {
		note_launch(d, status, &note);
		launch_ready(&d->launch,
			     note.size > 0 ? buffer_text(&note) : NULL);
	}
	buffer_deinit(&note);
	mem_free(status);
	return NULL;
}

/* Signals stay with the thread that serves. */
static void start_announcer(struct daemon *d)
{
	sigset_t all, before;

	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	if (pthread_create(&d->announcer, NULL, announce, d) != 0) {
		log_fatal("cannot start a thread");
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static void stop_announcer(struct daemon *d)
{
	ending_end_waits();
	pthread_join(d->announcer, NULL);
}

static int run(struct daemon *d)
{
	struct buffer problem = {0};
	int rc = start(d, &problem);

	if (rc == 0) {
		d->announce_by_ms = kv_now_ms() + d->options.timeout_ms;
		wait_founded(d);
		start_announcer(d);
		if (d->mount == NULL) {
			while (!ending_wait(-1)) {
			}
		} else {
			rc = mount_serve(d->mount);
		}
		stop_announcer(d);
		if (rc != 0) {
			buffer_printf(&problem, "the mount at %s failed",
				      d->options.mountpoint);
		}
		log_info("ending");
	}
	if (has_failed(d)) {
		rc = STATUS_ENDED;
		buffer_reset(&problem);
		buffer_printf(&problem, "%s", d->failure);
	}
	stop(d);
	if (rc != 0) {
		launch_failed(&d->launch, buffer_text(&problem));
	}
	buffer_deinit(&problem);
	return rc == 0 ? EXIT_OK : EXIT_FAILED;
}

/* Allow as many open files as RocksDB and a cluster with many members need.
 * With fewer, the node would fail at some later point. */
static int raise_files(struct buffer *problem)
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

/* Check the mount point, and wait for a daemon that is ending: it uses its data
 * folder a little longer than its mount. */
static int find_place(struct daemon *d, struct buffer *problem)
{
	const struct options *o = &d->options;
	struct mount_config mount = mount_of(d);
	struct buffer unsaid = {0};
	int rc = o->no_mount ? 0 : mount_prepare(&mount, problem);

	if (rc == 0) {
		return predecessor_wait(o->data, problem);
	}
	if (rc == STATUS_BUSY && predecessor_wait(o->data, &unsaid) == 0) {
		buffer_reset(problem);
		rc = mount_prepare(&mount, problem);
	}
	buffer_deinit(&unsaid);
	return rc;
}

static int launch_and_run(struct daemon *d)
{
	const struct options *o = &d->options;
	struct buffer problem = {0};
	int rc = 0;

	inherited_leave(o->restore);
	advice_set_peers(o->peers, o->peer_count);

	log_setup(o->id, o->debug ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
	if (o->foreground) {
		log_start();
	}
	rc = raise_files(&problem);
	if (rc == 0 && o->makes_mountpoint) {
		rc = make_mountpoint(o, &problem);
	}
	if (rc == 0) {
		rc = find_place(d, &problem);
	}
	if (rc != 0) {
		fprintf(stderr, "raftfs: %s\n", buffer_text(&problem));
		buffer_deinit(&problem);
		return EXIT_FAILED;
	}
	if (!o->foreground && launch_begin(&d->launch, &rc)) {
		return rc; /* the parent */
	}
	ending_begin();
	return run(d);
}

static int print(const char *text)
{
	if (fputs(text, stdout) >= 0 && fflush(stdout) == 0) {
		return EXIT_OK;
	}
	fprintf(stderr, "raftfs: writing stdout: %s\n", strerror(errno));
	return EXIT_FAILED;
}

int main(int argc, char **argv)
{
	struct daemon d = {.lock = PTHREAD_MUTEX_INITIALIZER, .folder = -1};
	struct buffer problem = {0};
	int rc = options_parse(&d.options, argc, argv, &problem);

	if (rc != 0) {
		fprintf(stderr, "%s: %s\n",
			d.options.action == OPTIONS_LOOK ||
					d.options.action == OPTIONS_RECOVER
				? "raftfsctl: recover"
				: "raftfs",
			buffer_text(&problem));
		rc = EXIT_USAGE;
	} else if (d.options.action == OPTIONS_HELP) {
		rc = print(options_help());
	} else if (d.options.action == OPTIONS_VERSION) {
		rc = print("raftfs " RAFTFS_VERSION "\n");
	} else if (d.options.action == OPTIONS_CHECK) {
		options_summarize(&d.options, &problem);
		rc = print(buffer_text(&problem));
	} else if (d.options.action != OPTIONS_RUN) {
		struct kv_config config = config_of(&d);

		rc = recovery_run(&d.options, &config);
	} else {
		rc = launch_and_run(&d);
	}
	buffer_deinit(&problem);
	buffer_deinit(&d.covered);
	options_deinit(&d.options);
	return rc;
}
