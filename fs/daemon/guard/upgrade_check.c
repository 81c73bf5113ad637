/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/upgrade_check.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/path_walk.h"
#include "base/os/proc.h"
#include "base/status.h"
#include "fs/daemon/guard/running_members.h"
#include "fs/daemon/holder/holder_socket.h"
#include "fs/mount/saved/takeover_state.h"
#include "raft/node/node.h"

/* Positions in the arguments. */
enum {
	OPTION = 1,
	FORMAT,
	LEVEL,
	SETTINGS,
	SETTING_COUNT = 5,
	OWN = SETTINGS + SETTING_COUNT
};
enum { ANSWER_MS = 5000, ANSWER_BYTES = 512 };

struct fixed_setting {
	const char *name, *value;
};

static struct fixed_setting setting_at(const struct options *o, size_t i)
{
	const struct fixed_setting all[SETTING_COUNT] = {
		{"id", o->id},
		{"data", o->data},
		{"mountpoint", o->mountpoint},
		{"listen", o->listen},
		{"options", o->fuse_options},
	};

	return (struct fixed_setting){
		all[i].name, all[i].value != nullptr ? all[i].value : ""};
}

/* --- Asking a program ----------------------------------------------------- */

/* Return 0 or an errno. The child leads a process group of its own. */
static int spawn(char **argv, char **environment, int output, pid_t *pid)
{
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t none;
	int error;

	sigemptyset(&none);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &none);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP |
						      POSIX_SPAWN_SETSIGMASK);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
	error = posix_spawn(pid, argv[0], &actions, &attributes, argv,
			    environment);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return error;
}

static void read_line(int from, struct buffer *line)
{
	struct pollfd wait = {.fd = from, .events = POLLIN};
	uint64_t until_ms = clock_ms() + ANSWER_MS;
	uint64_t now_ms;
	char byte;

	while (line->size < ANSWER_BYTES && (now_ms = clock_ms()) < until_ms &&
	       poll(&wait, 1, (int)(until_ms - now_ms)) > 0 &&
	       read(from, &byte, 1) == 1 && byte != '\n') {
		buffer_append(line, &byte, 1);
	}
}

/* Return 0 or an errno. */
static int run(char **argv, char **environment, struct buffer *line)
{
	int ends[2];
	pid_t pid;
	int error;

	if (pipe2(ends, O_CLOEXEC) != 0) {
		return errno;
	}
	error = spawn(argv, environment, ends[1], &pid);
	close(ends[1]);
	if (error == 0) {
		read_line(ends[0], line);
		(void)kill(-pid, SIGKILL);
		(void)waitpid(pid, nullptr, 0);
	}
	close(ends[0]);
	return error;
}

/* --- The new program ------------------------------------------------------ */

/* No message of a daemon or a holder names its release, so its program is asked. That works
 * even after a package has replaced the file. False also if there is no answer. */
static bool is_too_old(pid_t pid)
{
	struct proc_path program = proc_path(pid, "exe");
	const char *argv[] = {program.text, "--version", nullptr};
	CLEANUP(buffer_deinit) struct buffer line = {};

	return run((void *)argv, environ, &line) == 0 &&
	       strncmp(buffer_text(&line), "raftfs ", strlen("raftfs ")) == 0 &&
	       strverscmp(buffer_text(&line), "raftfs " LEVEL_OLDEST_RELEASE) <
		       0;
}

/* Without --keep-mount, the new daemon dismisses any holder. */
static bool keeps_old_holder(const struct options *o)
{
	struct ucred holder = {};
	socklen_t size = sizeof holder;
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	int fd;

	if (o->keeps_mount &&
	    holder_socket_connect(o->holder, &fd, &ignored) == 0) {
		(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &holder, &size);
		close(fd);
	}
	return holder.pid > 0 && is_too_old(holder.pid);
}

/* A daemon reports level 1 until its node is in a cluster. */
static bool is_in_cluster(const struct options *o)
{
	char name[LIMIT_NODE_NAME_BYTES + 1];
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	int rc = node_name_in(o->data, name, &ignored);

	return rc != STATUS_NOT_READY;
}

/* Return the step that must precede this upgrade, or nullptr. The level would rise without
 * it, too, but only once an upgraded node leads, and with no way back. */
static const char *missing_step(int level, const struct options *o)
{
	if (is_too_old(getppid())) {
		return "the daemon is older than " LEVEL_OLDEST_RELEASE
		       "; first upgrade all nodes to 1.0.0";
	}
	if (level < LEVEL_SERVED && is_in_cluster(o)) {
		return "the cluster's level is too low; first run raftfsctl "
		       "level now";
	}
	if (keeps_old_holder(o)) {
		return "the holder is older than " LEVEL_OLDEST_RELEASE
		       "; first restart raftfs-holder, or send it SIGTERM";
	}
	if (!o->insecure && !o->is_encrypted &&
	    running_members_count(o->data) > 1) {
		return NODE_NEEDS_INSECURE;
	}
	return nullptr;
}

static void check(char **argv, const struct options *o, struct buffer *line)
{
	const char *step = missing_step(atoi(argv[LEVEL]), o);

	if (step != nullptr) {
		buffer_printf(line, "%s", step);
		return;
	}
	if (atoi(argv[LEVEL]) > LEVEL_NEWEST) {
		buffer_printf(line, "it does not know the cluster's level %s",
			      argv[LEVEL]);
		return;
	}
	if (!takeover_state_knows_format((uint32_t)atoi(argv[FORMAT]))) {
		buffer_printf(line, "this change of release needs a restart");
		return;
	}
	for (size_t i = 0; i < SETTING_COUNT; i++) {
		if (strcmp(argv[SETTINGS + i], setting_at(o, i).value) != 0) {
			buffer_printf(line, "a change of '%s' needs a restart",
				      setting_at(o, i).name);
			return;
		}
	}
	if (o->config != nullptr && !o->no_mount &&
	    path_walk_enters_own(o->config, o->mountpoint)) {
		buffer_printf(
			line,
			"%s lies in this node's mount; move it to a local disk",
			o->config);
		return;
	}
	buffer_printf(line, UPGRADE_CHECK_YES);
}

int upgrade_check_main(int argc, char **argv)
{
	struct options o = {.is_successor = true};
	CLEANUP(buffer_deinit) struct buffer line = {};

	if (argc < OWN) {
		fputs("raftfs: " UPGRADE_CHECK_OPTION
		      " is only for raftfsctl upgrade\n",
		      stderr);
		return 2;
	}
	if (options_parse(&o, argc - (OWN - 1), argv + (OWN - 1), &line) == 0) {
		check(argv, &o, &line);
	} else {
		buffer_printf(
			&line,
			"; the next start would fail too, so correct this now");
	}
	puts(buffer_text(&line));
	options_deinit(&o);
	return 0;
}

/* --- The daemon ----------------------------------------------------------- */

static void add_arg(struct buffer *args, const char *arg)
{
	buffer_append(args, &arg, sizeof arg);
}

bool upgrade_check_run(const struct reexec *next, const struct options *o,
		       uint32_t level, struct buffer *why)
{
	char format_text[16], level_text[16];
	const char *head[SETTINGS] = {next->program, UPGRADE_CHECK_OPTION,
				      format_text, level_text};
	char **environment = reexec_environment_new(next);
	CLEANUP(buffer_deinit) struct buffer args = {};
	int error;

	snprintf(format_text, sizeof format_text, "%d", TAKEOVER_STATE_FORMAT);
	snprintf(level_text, sizeof level_text, "%u", level);
	buffer_append(&args, head, sizeof head);
	for (size_t i = 0; i < SETTING_COUNT; i++) {
		add_arg(&args, setting_at(o, i).value);
	}
	for (size_t i = 1; next->argv[i] != nullptr; i++) {
		add_arg(&args, next->argv[i]);
	}
	add_arg(&args, nullptr);
	error = run((void *)args.data, environment, why);
	reexec_environment_free(environment);
	if (why->size == 0) {
		buffer_printf(why, "%s",
			      error != 0 ? strerror(error)
					 : "it gives no answer");
	} else if (strstr(buffer_text(why), UPGRADE_CHECK_OPTION) != nullptr) {
		buffer_reset(why);
		buffer_printf(why,
			      "it is too old for that, or it is not raftfs");
	}
	return strcmp(buffer_text(why), UPGRADE_CHECK_YES) == 0;
}
