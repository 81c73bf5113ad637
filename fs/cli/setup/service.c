/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/service.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/os/proc.h"
#include "base/status.h"
#include "fs/cli/arguments.h"
#include "fs/cli/client.h"
#include "fs/cli/daemon_program.h"
#include "fs/control/config_file.h"

#define INPUT_PATH PROC_OWN_FDS "0"
#define DAEMON_PREFIX "raftfs: "

enum { OUTPUT_BYTES = 16384, POLL_MS = 50, STOP_MS = 30000 };

static unsigned long long started_us;

bool service_has_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0;
}

/* The rule is that of packaging/install.sh. */
static char *directory_of_prefix(void)
{
	CLEANUP(mem_release) char *prefix = daemon_program();
	char *bin = strstr(prefix, "/bin/raftfs");
	char *directory;

	while (bin != nullptr && strcmp(bin, "/bin/raftfs") != 0) {
		bin = strstr(bin + 1, "/bin/raftfs");
	}
	*(bin != nullptr ? bin : prefix) = '\0';
	directory = mem_printf("%s" CONFIG_FILE_DIRECTORY, prefix);
	if (strcmp(prefix, "/usr") == 0 || strcmp(prefix, "/usr/local") == 0 ||
	    access(directory, F_OK) != 0) {
		mem_free(directory);
		directory = mem_strdup(CONFIG_FILE_DIRECTORY);
	}
	return directory;
}

/* --- Programs ------------------------------------------------------------- */

/* Return 0 or an errno. */
static int spawn(const char *const *argv, int in, int out, pid_t *child)
{
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	int error;

	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	posix_spawn_file_actions_adddup2(&actions, out, STDERR_FILENO);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
	error = posix_spawnp(child, argv[0], &actions, &attributes,
			     (char *const *)argv, environ);
	posix_spawnattr_destroy(&attributes);
	posix_spawn_file_actions_destroy(&actions);
	return error;
}

static void read_tail(int fd, struct buffer *out)
{
	off_t end = lseek(fd, 0, SEEK_END);
	ssize_t size =
		pread(fd, buffer_reserve(out, OUTPUT_BYTES), OUTPUT_BYTES,
		      end > OUTPUT_BYTES ? end - OUTPUT_BYTES : 0);

	buffer_grow(out, size > 0 ? (size_t)size : 0);
}

/* Append what the program prints, and return whether it has succeeded. The output goes
 * to a file, because a daemon could keep a pipe open. */
static bool run(const char *const *argv, struct bytes input, struct buffer *out)
{
	int in = memfd_create("input", MFD_CLOEXEC);
	int printed = memfd_create("output", MFD_CLOEXEC);
	int status = -1;
	pid_t child = 0;
	int error = in < 0 || printed < 0 ||
				    pwrite(in, input.data, input.size, 0) < 0
			    ? errno
			    : spawn(argv, in, printed, &child);

	if (error == 0) {
		(void)TEMP_FAILURE_RETRY(waitpid(child, &status, 0));
		read_tail(printed, out);
	} else {
		buffer_printf(out, "cannot run %s: %s", argv[0],
			      strerror(error));
	}
	close(in);
	close(printed);
	return status == 0;
}

/* Append the rest of the last line that begins so. False: there is none. */
static bool quote_line(struct buffer *text, const char *head,
		       struct buffer *problem)
{
	const char *last = nullptr;

	for (const char *at = buffer_text(text); *at != '\0';) {
		last = strncmp(at, head, strlen(head)) == 0 ? at + strlen(head)
							    : last;
		at += strcspn(at, "\n");
		at += strspn(at, "\n");
	}
	if (last != nullptr) {
		buffer_printf(problem, "%.*s", (int)strcspn(last, "\n"), last);
	}
	return last != nullptr;
}

static int run_daemon(const char *const *options, struct bytes input,
		      struct buffer *problem)
{
	CLEANUP(mem_release) char *program = daemon_program();
	const char *argv[] = {program, options[0], options[1], options[2],
			      nullptr};
	CLEANUP(buffer_deinit) struct buffer out = {};
	bool is_done = run(argv, input, &out);

	if (!is_done && !quote_line(&out, DAEMON_PREFIX, problem) &&
	    !quote_line(&out, "", problem)) {
		buffer_printf(problem, "%s has failed", program);
	}
	return is_done ? 0 : STATUS_INVALID;
}

static int systemctl(const char *verb, struct buffer *problem)
{
	const char *argv[] = {"systemctl", verb, "raftfs", nullptr};
	CLEANUP(buffer_deinit) struct buffer out = {};
	bool is_done = run(argv, bytes_of_text(""), &out);

	if (!is_done && problem != nullptr) {
		buffer_printf(problem, "systemctl %s raftfs: %.*s", verb,
			      (int)strcspn(buffer_text(&out), "\n"),
			      buffer_text(&out));
	}
	return is_done ? 0 : STATUS_INVALID;
}

/* --- The node ------------------------------------------------------------- */

/* False: there is no systemd, or it does not answer. */
static bool show_unit(struct buffer *out)
{
	const char *argv[] = {"systemctl", "show", "raftfs",
			      "--property=LoadState,ActiveState,ExecStart",
			      nullptr};

	return service_has_systemd() && run(argv, bytes_of_text(""), out) &&
	       strstr(buffer_text(out), "LoadState=") != nullptr;
}

char *service_config_directory(struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer out = {};
	char *directory = nullptr;
	const char *path, *name;

	if (!show_unit(&out)) {
		directory = directory_of_prefix();
	} else if ((path = strstr(buffer_text(&out), " --config /")) !=
			   nullptr &&
		   (name = strstr(path, "/raftfs.conf ")) != nullptr) {
		path = strchr(path, '/');
		directory = mem_printf("%.*s/", (int)(name - path), path);
	} else {
		buffer_printf(problem,
			      "systemd has no raftfs.service that reads a "
			      "raftfs.conf; install raftfs first, or see: "
			      "systemctl status raftfs");
	}
	return directory;
}

/* --insecure stands in for the secret, which may not exist yet. */
int service_check(struct bytes text, struct buffer *problem)
{
	const char *options[] = {"--check-config", INPUT_PATH, "--insecure"};
	CLEANUP(buffer_deinit) struct buffer line = {};
	int rc = run_daemon(options, text, &line);
	const char *cause = buffer_text(&line);

	if (strncmp(cause, INPUT_PATH, strlen(INPUT_PATH)) == 0) {
		cause += strlen(INPUT_PATH);
		cause += strspn(cause, ":0123456789 ");
	}
	buffer_printf(problem, "%s", cause);
	return rc;
}

/* 0: no daemon has its socket there. */
static pid_t find_daemon(const char *data)
{
	CLEANUP(mem_release) char *socket = mem_printf("%s/control", data);
	struct ucred peer = {};
	socklen_t size = sizeof peer;
	struct client *client;

	if (client_open(socket, CLI_AT_ONCE_S, &client) == 0) {
		(void)getsockopt(client_fd(client), SOL_SOCKET, SO_PEERCRED,
				 &peer, &size);
		client_close(client);
	}
	return peer.pid;
}

bool service_runs_elsewhere(const char *data)
{
	CLEANUP(buffer_deinit) struct buffer out = {};
	bool is_active =
		show_unit(&out) &&
		strstr(buffer_text(&out), "ActiveState=active") != nullptr;

	return is_active && find_daemon(data) == 0;
}

static bool quote_journal(struct buffer *problem)
{
	CLEANUP(mem_release) char *since =
		mem_printf("--since=@%llu.%06llu", started_us / 1000000,
			   started_us % 1000000);
	const char *argv[] = {"journalctl", "--unit=raftfs", "--output=cat",
			      since, nullptr};
	CLEANUP(buffer_deinit) struct buffer out = {};

	return run(argv, bytes_of_text(""), &out) &&
	       quote_line(&out, DAEMON_PREFIX, problem);
}

int service_start(const char *config, const char *data, struct buffer *problem)
{
	const char *options[] = {"--config", config, nullptr};
	CLEANUP(buffer_deinit) struct buffer refusal = {};
	int rc;

	started_us = clock_wall_ns() / 1000;
	if (find_daemon(data) != 0) {
		return 0;
	}
	if (!service_has_systemd()) {
		return run_daemon(options, bytes_of_text(""), problem);
	}
	(void)systemctl("reset-failed", nullptr);
	rc = systemctl("start", &refusal);
	if (rc != 0 && !quote_journal(problem)) {
		buffer_append_bytes(problem, buffer_bytes(&refusal));
	}
	return rc;
}

void service_explain_exit(const char *data, struct buffer *problem)
{
	if (!service_has_systemd()) {
		buffer_printf(problem,
			      "the daemon has exited; see %s/raftfs.log", data);
	} else if (!quote_journal(problem)) {
		buffer_printf(problem, "the daemon has exited; see journalctl "
				       "-u raftfs");
	}
}

int service_enable(struct buffer *problem)
{
	return service_has_systemd() ? systemctl("enable", problem) : 0;
}

static void await_lock(const char *data)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/lock", data);
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0) {
		return;
	}
	for (int ms = 0; ms < STOP_MS && flock(fd, LOCK_EX | LOCK_NB) != 0;
	     ms += POLL_MS) {
		(void)poll(nullptr, 0, POLL_MS);
	}
	close(fd);
}

void service_stop(const char *data)
{
	pid_t daemon;

	if (service_has_systemd()) {
		(void)systemctl("stop", nullptr);
	} else if ((daemon = find_daemon(data)) > 0) {
		(void)kill(daemon, SIGTERM);
	}
	await_lock(data);
}
