/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/guard.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/process_title.h"
#include "fs/daemon/guard/config_copy.h"
#include "fs/daemon/shutdown.h"

enum {
	GRACE_MS = 500, /* beyond --timeout, for the start of a new program */
	/* The guard stops after this many daemons in a row have crashed within
	 * EARLY_CRASH_MS of their start. */
	EARLY_CRASHES_MAX = 20,
	EARLY_CRASH_MS = 2000,
	EXIT_SIGNAL = 128,
	NOT_EXITED = -1,
};

struct guard {
	struct reexec *next; /* the successor */
	int socket, signals;
	pid_t daemon;
	bool restarts;
	bool is_restarting; /* that daemon has sent no message yet */
	bool is_upgrading;
	bool is_told_to_exit;
	uint32_t timeout_ms;
	uint64_t started_ms;
	unsigned early_crashes;
	uint64_t give_up_ms; /* of an upgrade; 0: there is no deadline */
	int exit_code;
};

static void on_serving(struct guard *g, const char *text)
{
	char *rest;

	g->timeout_ms = (uint32_t)strtoul(text, &rest, 10);
	mem_free(g->next->program);
	g->next->program = mem_strdup(rest + strspn(rest, " "));
	g->restarts = true;
	if (g->is_told_to_exit) { /* an upgrade may have swallowed the signal */
		(void)kill(g->daemon, SHUTDOWN_SIGNAL);
	}
}

static void read_messages(struct guard *g)
{
	char text[PATH_MAX + 32];
	struct descriptors stored;
	ssize_t size;

	while ((size = descriptors_receive(g->socket, text, sizeof text - 1,
					   &stored)) > 0) {
		text[size] = '\0';
		descriptors_close(&g->next->stored);
		g->next->stored = stored;
		g->give_up_ms = 0;
		g->is_restarting = false;
		if (text[0] != GUARD_STARTED) { /* that start may still fail */
			g->is_upgrading = text[0] == GUARD_UPGRADING;
		}
		if (text[0] == GUARD_SERVING) {
			on_serving(g, text + 1);
		} else if (text[0] == GUARD_UPGRADING) {
			g->give_up_ms = clock_ms() + g->timeout_ms + GRACE_MS;
		} else if (text[0] == GUARD_EXITING) {
			g->restarts = false;
		}
	}
}

static void restart(struct guard *g)
{
	g->started_ms = clock_ms();
	g->is_upgrading = false;
	g->is_restarting = true;
	g->give_up_ms = 0;
	g->next->cause = REEXEC_RESTART;
	g->daemon = fork();
	if (g->daemon == 0) {
		(void)reexec_exec(g->next);
		_exit(EXIT_FAILURE);
	}
	if (g->daemon < 0) {
		log_error("cannot start %s again: %s", g->next->program,
			  strerror(errno));
		g->exit_code = EXIT_FAILURE;
	}
}

static void on_crash(struct guard *g, int number)
{
	bool was_early = clock_ms() - g->started_ms < EARLY_CRASH_MS;

	g->early_crashes = was_early ? g->early_crashes + 1 : 0;
	if (g->restarts && !g->is_told_to_exit &&
	    g->early_crashes < EARLY_CRASHES_MAX) {
		log_warn("the daemon has died: starting it again signal=%d",
			 number);
		restart(g);
	} else {
		log_error("the daemon has died, and is not started again "
			  "signal=%d",
			  number);
		g->exit_code = EXIT_SIGNAL + number;
	}
}

static void on_exit_code(struct guard *g, int exit_code)
{
	if (g->is_upgrading && !g->is_told_to_exit) {
		log_error("the new program does not start: going back to %s",
			  g->next->program);
		restart(g);
		return;
	}
	if (g->is_restarting) {
		log_error("%s does not start again", g->next->program);
	}
	g->exit_code = exit_code;
}

static void reap(struct guard *g)
{
	pid_t pid;
	int status;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		read_messages(g); /* the last ones of the daemon */
		if (pid == g->daemon && WIFSIGNALED(status)) {
			on_crash(g, WTERMSIG(status));
		} else if (pid == g->daemon) {
			on_exit_code(g, WEXITSTATUS(status));
		}
	}
}

/* The daemon may have received the same signal, as from a terminal. So the
 * first one is passed on as SHUTDOWN_SIGNAL, which does not count as a second
 * signal. The second is passed on as two that count. */
static void read_signal(struct guard *g)
{
	struct signalfd_siginfo info;

	if (read(g->signals, &info, sizeof info) <= 0) {
		return;
	}
	if (info.ssi_signo == SIGCHLD) {
		reap(g);
	} else if (!g->is_told_to_exit) {
		g->is_told_to_exit = true;
		(void)kill(g->daemon, SHUTDOWN_SIGNAL);
	} else {
		(void)kill(g->daemon, SIGINT);
		(void)kill(g->daemon, SIGTERM);
	}
}

static int watch(struct guard *g)
{
	struct pollfd wait[] = {{.fd = g->socket, .events = POLLIN},
				{.fd = g->signals, .events = POLLIN}};

	while (g->exit_code == NOT_EXITED) {
		uint64_t now_ms = clock_ms();

		if (g->give_up_ms != 0 && now_ms >= g->give_up_ms) {
			log_error("the new program has not started in time");
			(void)kill(g->daemon, SIGKILL);
			g->give_up_ms = 0;
		}
		(void)poll(wait, COUNT_OF(wait),
			   g->give_up_ms == 0 ? -1
					      : (int)(g->give_up_ms - now_ms));
		read_messages(g);
		read_signal(g);
	}
	return g->exit_code;
}

static int catch_signals(void)
{
	static const int caught[] = {SIGTERM, SIGINT, SIGHUP, SHUTDOWN_SIGNAL,
				     SIGCHLD};
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < COUNT_OF(caught); i++) {
		sigaddset(&set, caught[i]);
	}
	(void)sigprocmask(SIG_BLOCK, &set, nullptr);
	(void)signal(SIGPIPE, SIG_IGN);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

bool guard_begin(struct reexec *r, struct daemonize *daemonize, int *exit_code)
{
	struct guard g = {
		.next = r, .signals = catch_signals(), .exit_code = NOT_EXITED};
	int ends[2];

	r->config = config_copy_create();
	if (g.signals < 0 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK,
		       0, ends) != 0 ||
	    (g.daemon = fork()) < 0) {
		log_fatal("cannot start the guard: %s", strerror(errno));
	}
	g.socket = ends[0];
	r->guard = ends[1];
	if (g.daemon == 0) {
		close(g.signals);
		close(g.socket);
		return false;
	}
	if (daemonize->in_background) {
		process_title_set("raftfs-guard");
	} else { /* the caller knows this process as the daemon */
		(void)prctl(PR_SET_NAME, "raftfs-guard");
	}
	daemonize_delegate(daemonize);
	daemonize_start_log(daemonize);
	*exit_code = watch(&g);
	return true;
}
