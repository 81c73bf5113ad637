/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/keep_registered.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/os/descriptors.h"
#include "base/thread.h"
#include "base/wait.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/exit_codes.h"
#include "fs/cli/scripts/mount_path.h"
#include "fs/cli/scripts/supervise/agent.h"
#include "fs/cli/scripts/supervise/supervisor.h"
#include "fs/control/client/draft.h"

enum {
	/* Before each new attempt. The first lets an `rm -r` or a stopping daemon
	 * finish. */
	PAUSE_MS_MIN = 125,
	PAUSE_MS_MAX = 1000,
	/* A daemon that works answers within its --timeout and this. */
	ANSWER_MARGIN_MS = 3000,
	/* The supervisor waits a little longer for the agent. */
	REMOVAL_MS = LIMIT_TIMEOUT_MS - 500,
};

/* What keeps a lost file from being registered again. */
enum obstacle {
	OBSTACLE_TAKEN = 1 << 0,
	OBSTACLE_NO_QUORUM = 1 << 1,
	OBSTACLE_NO_MOUNT = 1 << 2,
	OBSTACLE_OTHER = 1 << 3,
};

/* It is used in the agent only, and lasts until that process exits. */
struct registration {
	const char *typed;
	struct bytes content;
	char file[PATH_MAX]; /* mount_path.file at the start */
	/* The same from the root, for when the working directory has ended with its
	 * mount. */
	char absolute[2 * PATH_MAX];

	/* Held while the file is being registered, and for good once it is being
	 * removed. The watcher reads what follows without it. */
	pthread_mutex_t lock;
	struct mount_path path;
	int handle; /* the open directory to which the file belongs, or -1 */
	_Atomic bool is_removed;
};

/* --- One attempt ---------------------------------------------------------- */

/* The functions of this section return 0 or an error of mount_path.h. */

static void release(struct registration *r)
{
	descriptors_close_one(&r->handle);
}

/* If the mount has just gone, the path leads to the disk below it. */
static int open_parent(const struct mount_path *p, int *fd)
{
	struct stat st;

	*fd = open(p->directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (*fd < 0 || fstat(*fd, &st) != 0) {
		return errno;
	}
	return st.st_dev == p->device ? 0 : MOUNT_PATH_FOREIGN;
}

/* After a failure the handle is closed. That also removes a file whose creation
 * has timed out and takes effect later. */
static int create(struct registration *r)
{
	struct draft_target target = {.directory = -1,
				      .name = r->path.name,
				      .mode = 0666,
				      .flags = RAFTFS_CREATE_REGISTER};
	int error = mount_path_make_directories(&r->path);

	if (error == 0) {
		error = open_parent(&r->path, &target.directory);
	}
	if (error == 0) {
		error = mount_path_open_directory(&r->path, &r->handle);
	}
	if (error == 0) {
		target.handle = r->handle;
		error = -draft_create(&target, r->content);
	}
	descriptors_close_one(&target.directory);
	if (error != 0) {
		release(r);
	}
	return error;
}

static bool is_taken(int error)
{
	return error == EBUSY || error == EEXIST;
}

static const char *file_now(const struct registration *r)
{
	struct stat st;

	return stat(".", &st) != 0 && errno == ENOTCONN ? r->absolute : r->file;
}

/* A refused creation costs a commit. So while the name is taken, only look. */
static int create_again(struct registration *r, int last_error)
{
	const char *file = r->file[0] == '/' ? r->file : file_now(r);
	struct stat st;
	int error;

	if (is_taken(last_error) && stat(file, &st) == 0) {
		return last_error;
	}
	pthread_mutex_lock(&r->lock);
	error = mount_path_find(&r->path, file);
	r->path.typed = r->typed;
	if (error == 0) {
		error = create(r);
	}
	pthread_mutex_unlock(&r->lock);
	return error;
}

/* --- The watcher: a thread that brings the file back ---------------------- */

static void pause_for(int ms)
{
	(void)poll(nullptr, 0, ms);
}

/* These errors of the wait say nothing about the file. */
static bool is_passing(int error)
{
	return error == EINTR || error == ENOLCK || error == EAGAIN ||
	       error == ENOMEM || error == ETIMEDOUT;
}

static void wait_until_gone(struct registration *r)
{
	while (ioctl(r->handle, RAFTFS_REGISTER_WAIT) != 0 &&
	       is_passing(errno)) {
		pause_for(PAUSE_MS_MAX);
	}
	pthread_mutex_lock(&r->lock);
	release(r);
	pthread_mutex_unlock(&r->lock);
}

static enum obstacle obstacle_of(const struct registration *r, int error,
				 const char **text)
{
	if (is_taken(error)) {
		*text = "somebody else has taken the name";
		return OBSTACLE_TAKEN;
	}
	if (mount_path_lacks_daemon(error) || error == MOUNT_PATH_FOREIGN) {
		*text = "raftfs is not mounted";
		return OBSTACLE_NO_MOUNT;
	}
	if (mount_path_lacks_quorum(&r->path, error)) {
		*text = "there is no quorum";
		return OBSTACLE_NO_QUORUM;
	}
	*text = strerror(error);
	return OBSTACLE_OTHER;
}

static void bring_back(struct registration *r)
{
	unsigned reported = 0;
	int error = 0;

	for (int ms = PAUSE_MS_MIN;; ms = MIN(2 * ms, PAUSE_MS_MAX)) {
		enum obstacle obstacle;
		const char *text;

		pause_for(ms);
		error = create_again(r, error);
		if (error == 0) {
			break;
		}
		obstacle = obstacle_of(r, error, &text);
		if ((reported & obstacle) == 0) {
			error_print(
				"register %s: not registered at the moment: "
				"%s; trying again",
				r->typed, text);
		}
		reported |= obstacle;
	}
	error_print("register %s: the file was lost, and is registered again",
		    r->typed);
}

static void *watch(void *context)
{
	for (;;) {
		wait_until_gone(context);
		bring_back(context);
	}
	return nullptr;
}

/* --- The agent's main thread ---------------------------------------------- */

static int refuse(const struct registration *r, int error)
{
	if (error == EBUSY) {
		error_print("register %s: somebody else has registered this "
			    "name",
			    r->typed);
		return EXIT_BUSY;
	}
	if (error == EEXIST) {
		error_print("register %s: this exists and is not a registered "
			    "file; remove it, or choose another name",
			    r->typed);
		return EXIT_FAILURE;
	}
	return mount_path_fail(&r->path, "register", error);
}

static void remember_file(struct registration *r)
{
	char directory[PATH_MAX];

	memcpy(r->file, r->path.file, sizeof r->file);
	snprintf(r->absolute, sizeof r->absolute, "%s/%s",
		 getcwd(directory, sizeof directory) != nullptr ? directory
								: ".",
		 r->file);
}

static void expect_answer(const struct registration *r, struct agent *agent)
{
	agent_limit(agent,
		    clock_ms() + r->path.info.timeout_ms + ANSWER_MARGIN_MS);
}

/* A committed agent outlives a signal, so it can remove the file before the
 * supervisor exits. The directories come before that, because a hard mount may let
 * mkdir(2) wait until the supervisor kills the agent. */
static int begin(struct registration *r, struct agent *agent)
{
	int error = mount_path_find(&r->path, r->typed);

	if (error == 0) {
		expect_answer(r, agent);
		error = mount_path_make_directories(&r->path);
	}
	if (error != 0) {
		return error;
	}
	remember_file(r);
	while (!agent_commit(agent)) {
		agent_retreat(agent);
	}
	expect_answer(r, agent);
	return create(r);
}

/* The lock stays held, so the watcher cannot bring the file back. If the mount is
 * gone, the file goes with its node's session. */
static void *remove_file(void *context)
{
	struct registration *r = context;

	pthread_mutex_lock(&r->lock);
	r->is_removed = r->handle < 0 ||
			ioctl(r->handle, RAFTFS_REGISTER_END) == 0 ||
			mount_path_lacks_daemon(errno);
	return nullptr;
}

/* A frozen daemon keeps the watcher, and so this process, from exiting. Whoever reads
 * stderr through a pipe must not wait for that. */
static void end(struct registration *r, const struct agent *agent)
{
	struct timespec until = wait_until(REMOVAL_MS);
	pthread_t remover;

	thread_start(&remover, nullptr, remove_file, r);
	if (pthread_clockjoin_np(remover, nullptr, CLOCK_MONOTONIC, &until) !=
		    0 ||
	    !r->is_removed) {
		error_print(
			"register %s: the removal is not confirmed; the file "
			"goes as soon as the cluster can remove it",
			r->typed);
	}
	agent_close_others(agent, -1);
}

static int serve(struct agent *agent, void *context)
{
	struct registration *r = context;
	pthread_t watcher;
	int error = begin(r, agent);

	if (error != 0) {
		return refuse(r, error);
	}
	thread_start(&watcher, nullptr, watch, r);
	agent_start(agent, -1, nullptr, AGENT_NEVER);
	/* If nobody supervises the command any more, nobody would remove the file
	 * after its end. So the file goes in that case, too. */
	(void)agent_wait(agent, AGENT_NEVER);
	end(r, agent);
	return EXIT_SUCCESS;
}

int keep_registered_run(const char *file, struct bytes content,
			const char *const *argv)
{
	struct registration r = {.typed = file,
				 .content = content,
				 .lock = PTHREAD_MUTEX_INITIALIZER,
				 .handle = -1};
	uint64_t limit_ms = clock_ms() + LIMIT_TIMEOUT_MS + ANSWER_MARGIN_MS;

	return supervisor_run(
		&(struct supervisor_task){.name = "register",
					  .path = file,
					  .argv = argv,
					  .grace_ms = SUPERVISOR_GRACE_MS,
					  .limit_ms = limit_ms,
					  .serve = serve,
					  .context = &r});
}
