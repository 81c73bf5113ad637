/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/upgrade.h"

#include <string.h>
#include <sys/param.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "base/status.h"
#include "base/thread.h"
#include "fs/daemon/guard/upgrade_check.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/mount.h"
#include "fs/mount/serve/takeover.h"
#include "kv/status/status.h"

struct attempt {
	struct upgrade *upgrade;
	struct control_upgrade request;
};

static const char *find_obstacle(const struct fd_store *s, const char *program)
{
	if (shutdown_wait(0)) {
		return "the daemon is shutting down";
	}
	if (path_walk_enters(program, MOUNT_TABLE_OWN_TYPE)) {
		return "it lies in a raftfs mount";
	}
	if (s->options->no_mount) {
		return nullptr;
	}
	if (!s->is_stored) {
		return "the daemon does not serve its mount yet";
	}
	if (!fd_store_allows_successor(s)) {
		return "the daemon runs without systemd and without "
		       "--supervise";
	}
	if (s->takeover_state == nullptr) {
		return "the daemon runs with ulimit -f or -v";
	}
	return takeover_obstacle(s->takeover_state, s->device);
}

/* The state of a node that awaits its repair is empty, so only its log has the level. */
static uint32_t level_of(struct kv *kv)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_alloc(sizeof *status);

	kv_status(kv, status);
	return MAX(kv_level(kv), status->node.level);
}

/* Execute the next program. This returns only if nothing has changed, with the
 * reason, which may point into `answer`. */
static const char *replace(const struct upgrade *u, const struct reexec *next,
			   struct buffer *answer)
{
	const char *why = find_obstacle(u->fd_store, next->program);

	if (why != nullptr) {
		return why;
	}
	if (!upgrade_check_run(next, u->fd_store->options, level_of(u->kv),
			       answer)) {
		return buffer_text(answer);
	}
	log_info("upgrading to %s", next->program);
	kv_prepare_exit(u->kv);
	if (u->mount != nullptr) {
		mount_write_back(u->mount);
	}
	log_flush();
	why = find_obstacle(u->fd_store, next->program);
	if (why == nullptr) {
		fd_store_expect_successor(u->fd_store, true);
		why = strerror(reexec_exec(next));
		fd_store_expect_successor(u->fd_store, false);
	}
	kv_cancel_exit(u->kv);
	return why;
}

static void try_upgrade(struct upgrade *u, const char *program,
			struct buffer *line)
{
	struct reexec next = *u->fd_store->reexec;
	const char *why = "another upgrade is in progress";
	CLEANUP(buffer_deinit) struct buffer answer = {};

	next.cause = REEXEC_UPGRADE;
	next.program = mem_strdup(program[0] != '\0' ? program : next.program);
	next.stored = fd_store_descriptors(u->fd_store);
	if (pthread_mutex_trylock(&u->lock) == 0) {
		why = replace(u, &next, &answer);
		pthread_mutex_unlock(&u->lock);
	}
	buffer_printf(line,
		      "nothing has changed, because %s cannot take over: %s",
		      next.program, why);
	log_warn("upgrade refused: %s", buffer_text(line));
	mem_free(next.program);
}

static int confirm(const struct fd_store *s, struct buffer *line)
{
	if (s->reexec->cause != REEXEC_UPGRADE || s->has_renewed ||
	    (!s->takes_over && !s->options->no_mount)) {
		buffer_printf(line,
			      "the daemon was restarted instead; see its log");
		return STATUS_ENDED;
	}
	buffer_printf(line, "raftfs " RAFTFS_VERSION " has taken over");
	return 0;
}

static void *run(void *context)
{
	struct attempt *a = context;
	CLEANUP(buffer_deinit) struct buffer line = {};
	int rc = STATUS_INVALID;

	if (!readiness_await(a->upgrade->readiness)) {
		buffer_printf(&line,
			      "the daemon is shutting down; see its log");
	} else if (a->request.only_confirms) {
		rc = confirm(a->upgrade->fd_store, &line);
	} else {
		try_upgrade(a->upgrade, a->request.program, &line);
	}
	a->request.done(a->request.context, rc, buffer_text(&line));
	mem_free(a);
	return nullptr;
}

void upgrade_start(void *context, const struct control_upgrade *request)
{
	struct attempt attempt = {context, *request};
	pthread_t thread;

	thread_start(&thread, "raftfs-upgrade", run,
		     mem_copy(&attempt, sizeof attempt));
	pthread_detach(thread);
}

void upgrade_stop(struct upgrade *u)
{
	shutdown_wake_waiters();
	pthread_mutex_lock(&u->lock);
	pthread_mutex_unlock(&u->lock);
}
