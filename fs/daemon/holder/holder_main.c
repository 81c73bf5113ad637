/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/holder_main.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/proc.h"
#include "base/os/process_title.h"
#include "base/status.h"
#include "fs/daemon/daemonize.h"
#include "fs/daemon/holder/protocol.h"
#include "fs/daemon/options/path.h"

#define TITLE "raftfs-holder"
#define LINE_PREFIX "raftfs: "
/* Words in the value of HOLDER_STAND_IN. */
#define AUTO_UNMOUNT " auto_unmount"
#define HAS_RESTARTER " restarter"

/* --- The holder ----------------------------------------------------------- */

static int catch_signals(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	(void)sigprocmask(SIG_BLOCK, &set, nullptr);
	(void)signal(SIGPIPE, SIG_IGN);
	return signalfd(-1, &set, SFD_CLOEXEC);
}

static int hold(const struct options *o, struct holder_role role,
		struct daemonize *daemonize, struct buffer *problem)
{
	int signals = catch_signals();
	struct holder *h;
	int rc = o->makes_mountpoint
			 ? path_make_directory(o->mountpoint, problem)
			 : 0;

	if (signals < 0) {
		log_fatal("no signalfd: %s", strerror(errno));
	}
	if (rc == 0) {
		rc = holder_open(o, role, &h, problem);
	}
	if (rc == 0) {
		daemonize_ready(daemonize, nullptr);
		(void)sd_notify(0, "READY=1");
		rc = holder_run(h, signals, problem);
		holder_close(h);
	} else if (rc == STATUS_BUSY && role.is_stand_in) {
		daemonize_ready(daemonize, nullptr); /* another was faster */
		rc = 0;
	}
	close(signals);
	return rc;
}

static struct holder_role role_of(const struct reexec *r)
{
	const char *words = getenv(HOLDER_STAND_IN);

	if (words == nullptr) {
		return (struct holder_role){.guard = -1};
	}
	return (struct holder_role){
		.is_stand_in = true,
		.auto_unmount = strstr(words, AUTO_UNMOUNT) != nullptr,
		.has_restarter = strstr(words, HAS_RESTARTER) != nullptr,
		.guard = r->guard};
}

int holder_main(const struct options *o, const struct reexec *r)
{
	const struct holder_role role = role_of(r);
	struct daemonize daemonize = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc;

	daemonize_drop_inherited(r, nullptr);
	log_setup("holder", o->debug ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
	if (!o->foreground && daemonize_begin(&daemonize, &rc)) {
		return rc;
	}
	if (role.is_stand_in) {
		process_title_set(TITLE);
	} else { /* the caller knows this process by its arguments */
		(void)prctl(PR_SET_NAME, TITLE);
	}
	daemonize_start_log(&daemonize);
	if (chdir("/") != 0) {
		log_warn("cannot leave the working directory: %s",
			 strerror(errno));
	}
	rc = hold(o, role, &daemonize, &problem);
	if (rc != 0) {
		daemonize_failed(&daemonize, buffer_text(&problem));
	}
	return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* --- Starting a stand-in -------------------------------------------------- */

static void add_text(struct buffer *list, const char *text)
{
	buffer_append(list, &text, sizeof text);
}

static bool is_from_systemd(const char *variable)
{
	struct bytes text = bytes_of_text(variable);

	return bytes_starts_with(text, bytes_of_text("NOTIFY_SOCKET=")) ||
	       bytes_starts_with(text, bytes_of_text("LISTEN_")) ||
	       bytes_starts_with(text, bytes_of_text("WATCHDOG_"));
}

/* The path of the program may lead to another release by now, or to none. */
static int spawn(char **argv, struct holder_role role, int output, pid_t *pid)
{
	CLEANUP(mem_release) char *words =
		mem_printf(HOLDER_STAND_IN "=1%s%s",
			   role.auto_unmount ? AUTO_UNMOUNT : "",
			   role.has_restarter ? HAS_RESTARTER : "");
	char **inherited = reexec_environment_new(&(struct reexec){
		.directory = (char[]){"/"}, .guard = role.guard, .config = -1});
	CLEANUP(buffer_deinit) struct buffer environment = {};
	posix_spawn_file_actions_t actions;
	int error;

	add_text(&environment, words);
	for (char **variable = inherited; *variable != nullptr; variable++) {
		if (!is_from_systemd(*variable)) {
			add_text(&environment, *variable);
		}
	}
	add_text(&environment, nullptr);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
	if (role.guard >= 0) {
		posix_spawn_file_actions_adddup2(&actions, role.guard,
						 role.guard);
	}
	error = posix_spawn(pid, proc_path(PROC_SELF, "exe").text, &actions,
			    nullptr, argv, (void *)environment.data);
	posix_spawn_file_actions_destroy(&actions);
	reexec_environment_free(inherited);
	return error;
}

/* The holder closes its stderr when it has reported (daemonize.h). */
static void read_report(int from, struct buffer *problem)
{
	char text[HOLDER_TEXT_BYTES] = "";
	size_t used = 0;
	const char *line;
	ssize_t size;

	while ((size = TEMP_FAILURE_RETRY(
			read(from, text + used, sizeof text - 1 - used))) > 0) {
		used += (size_t)size;
	}
	line = strstr(text, LINE_PREFIX);
	if (line != nullptr) {
		line += strlen(LINE_PREFIX);
		buffer_printf(problem, "%.*s", (int)strcspn(line, "\n"), line);
	}
}

/* Return 0 or an errno. */
static int run(char **argv, struct holder_role role, struct buffer *problem)
{
	int ends[2];
	pid_t pid;
	int error;

	if (pipe2(ends, O_CLOEXEC) != 0) {
		return errno;
	}
	error = spawn(argv, role, ends[1], &pid);
	close(ends[1]);
	if (error == 0) {
		read_report(ends[0], problem);
	}
	close(ends[0]);
	if (error == 0) {
		(void)TEMP_FAILURE_RETRY(waitpid(pid, nullptr, 0));
	}
	return error;
}

void holder_main_start_stand_in(const struct options *o, const char *socket,
				struct holder_role role, struct buffer *problem)
{
	CLEANUP(mem_release) char *timeout = mem_printf(
		"%u.%03u", o->timeout_ms / 1000, o->timeout_ms % 1000);
	const char *options = o->fuse_options != nullptr ? o->fuse_options : "";
	const char *argv[] = {TITLE,	   "--hold",  "--holder",    socket,
			      "--timeout", timeout,   "-o",	     options,
			      "--",	   o->source, o->mountpoint, nullptr};
	int error = run((void *)argv, role, problem);

	if (error != 0) {
		buffer_printf(problem, "cannot start a holder: %s",
			      strerror(error));
	}
}
