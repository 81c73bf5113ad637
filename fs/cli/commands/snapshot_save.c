/* SPDX-License-Identifier: Apache-2.0 */
/* On a terminal, both forms show a progress bar, for which they read the metrics over
 * a second connection. */
#include "fs/cli/commands/snapshot_save.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "base/os/proc.h"
#include "fs/cli/run.h"
#include "fs/cli/top/metrics_read.h"
#include "fs/control/backup_args.h"

#define STDOUT_COMMAND "snapshot save --stdout"

enum { POLL_MS = 200 };

/* False: the daemon has no metrics, so it gets no bar. */
static bool draw(struct progress_bar *bar, const char *socket, bool is_saved)
{
	struct progress p = {.task = PROGRESS_BACKUP};
	CLEANUP(buffer_deinit) struct buffer metrics = {};
	int rc = client_fetch(socket, CLI_AT_ONCE_S, "metrics", &metrics);

	if (rc == 0 &&
	    (metrics_transfer(buffer_text(&metrics), &p) || is_saved)) {
		progress_bar_draw(bar, p);
	}
	return rc == 0;
}

static int add_args(struct run *run, bool is_local)
{
	int exit_code = run_add_arg(run, "save");

	return exit_code == EXIT_SUCCESS && is_local
		       ? run_add_arg(run, BACKUP_ARGS_LOCAL)
		       : exit_code;
}

/* --- To a file ------------------------------------------------------------ */

static volatile sig_atomic_t is_interrupted;

static void on_interrupt(int)
{
	is_interrupted = 1;
}

/* The first Ctrl-C lets the daemon cancel the backup and say whether that was in time
 * (CALL_CANCELS in fs/server/command_call.h). The second one kills this program. */
static void catch_interrupt(void)
{
	struct sigaction action;

	if (sigaction(SIGINT, nullptr, &action) == 0 &&
	    action.sa_handler != SIG_IGN) {
		action = (struct sigaction){.sa_handler = on_interrupt,
					    .sa_flags = (int)SA_RESETHAND};
		(void)sigaction(SIGINT, &action, nullptr);
	}
}

static int cancel(struct client *client, struct message_response *response)
{
	static const struct message_request request = {.command = "cancel"};
	int rc = client_send(client, &request);

	if (rc == 0) {
		rc = client_wait(client, CLI_QUICK_S * 1000)
			     ? client_receive(client, response)
			     : -ETIMEDOUT;
	}
	if (rc == 0 && response->error == EINTR) {
		strcpy(response->reason, "interrupted; nothing was saved");
	}
	return rc;
}

static int receive_with_bar(struct client *client,
			    struct message_response *response)
{
	uint64_t until_ms = clock_ms() + (uint64_t)CLI_BULK_S * 1000;
	struct progress_bar bar = {};
	bool is_shown = isatty(STDERR_FILENO);
	int rc;

	catch_interrupt();
	while (!client_wait(client, POLL_MS)) {
		if (is_interrupted || clock_ms() >= until_ms) {
			progress_bar_end(&bar);
			return cancel(client, response);
		}
		is_shown = is_shown && draw(&bar, client_socket(client), false);
	}
	rc = client_receive(client, response);
	if (is_shown && rc == 0 && response->error == 0) {
		(void)draw(&bar, client_socket(client), true);
	}
	progress_bar_end(&bar);
	return rc;
}

int snapshot_save_file(const struct arguments *a, const char *file,
		       bool is_local)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	run.changes = true;
	run.receive = receive_with_bar;
	exit_code = add_args(&run, is_local);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_set_file(&run, file);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_send(&run);
	}
	if (is_interrupted) {
		(void)raise(SIGINT); /* so that a script ends, too */
	}
	return exit_code;
}

/* --- To stdout ------------------------------------------------------------ */

static bool is_stdout_in_tree(void)
{
	char path[PATH_MAX];

	return proc_read_link(PROC_SELF, "fd/1", path, sizeof path) &&
	       path[0] == '/' && path_walk_enters(path, MOUNT_TABLE_OWN_TYPE);
}

/* nullptr: there is none. */
static const char *objection_to_stdout(void)
{
	struct stat out;

	if (fstat(STDOUT_FILENO, &out) != 0) {
		return "stdout is closed";
	}
	if (isatty(STDOUT_FILENO)) {
		return "stdout is a terminal: redirect it to a file or a pipe";
	}
	if (is_stdout_in_tree()) {
		return "stdout is in a raftfs tree, and each backup there "
		       "would "
		       "contain the previous one: save it outside";
	}
	return nullptr;
}

struct stream {
	struct client *client;
	struct progress_bar bar;
	bool is_shown;
	uint64_t drawn_ms;
	struct message_response response;
	struct buffer problem;
};

static bool fail_stdout(struct stream *s)
{
	buffer_printf(&s->problem,
		      "the backup is incomplete: writing stdout: %s",
		      strerror(errno));
	return false;
}

static bool receive_part(struct stream *s)
{
	int rc = client_receive(s->client, &s->response);
	const char *reason = s->response.reason;

	if (rc != 0) {
		buffer_printf(&s->problem, "the backup is incomplete: %s",
			      rc == -ECONNRESET
				      ? "the daemon is stopping, or has waited "
					"too long for the reader of stdout"
				      : strerror(-rc));
	} else if (s->response.error != 0) {
		buffer_printf(&s->problem, "%s",
			      reason[0] != '\0' ? reason
						: strerror(s->response.error));
	}
	return s->problem.size == 0;
}

static bool pass_part(struct stream *s)
{
	struct bytes data = s->response.data;

	if (data.size > 0 &&
	    fwrite(data.data, 1, data.size, stdout) != data.size) {
		return fail_stdout(s);
	}
	if (s->is_shown &&
	    (!s->response.more || clock_ms() >= s->drawn_ms + POLL_MS)) {
		s->is_shown = draw(&s->bar, client_socket(s->client),
				   !s->response.more);
		s->drawn_ms = clock_ms();
	}
	return true;
}

/* A file is made durable, as by the other form. Pipes have no fsync(2). */
static bool pass_all(struct stream *s)
{
	do {
		if (!receive_part(s) || !pass_part(s)) {
			return false;
		}
	} while (s->response.more);
	if (fflush(stdout) != 0 ||
	    (fsync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS)) {
		return fail_stdout(s);
	}
	return true;
}

/* The backup is whole even if the daemon does not record that. */
static void confirm(struct client *client)
{
	static const struct message_request request = {
		.command = BACKUP_ARGS_CONFIRM};
	struct message_response ignored;

	if (client_send(client, &request) == 0 &&
	    client_wait(client, CLI_QUICK_S * 1000)) {
		(void)!client_receive(client, &ignored);
	}
}

static int run_stream(struct run *run, struct client *client)
{
	struct stream s = {.client = client, .is_shown = isatty(STDERR_FILENO)};
	int rc = client_send(client, &run->request);
	bool is_saved = rc == 0 && pass_all(&s);

	progress_bar_end(&s.bar);
	if (!is_saved) {
		error_print(STDOUT_COMMAND ": %s",
			    rc != 0 ? strerror(-rc) : buffer_text(&s.problem));
	} else if (s.response.reason[0] != '\0') {
		error_print("snapshot: %s", s.response.reason);
	} else {
		confirm(client);
	}
	buffer_deinit(&s.problem);
	return is_saved ? EXIT_SUCCESS : EXIT_FAILURE;
}

int snapshot_save_stdout(const struct arguments *a, bool is_local)
{
	const char *objection = objection_to_stdout();
	struct client *client = nullptr;
	struct run run;
	int exit_code;

	if (objection != nullptr) {
		error_print(STDOUT_COMMAND ": %s", objection);
		return EXIT_FAILURE;
	}
	(void)signal(SIGPIPE, SIG_IGN); /* the write reports both */
	(void)signal(SIGXFSZ, SIG_IGN);
	run_init(&run, a);
	strcpy(run.request.command, "snapshot-stream");
	exit_code = add_args(&run, is_local);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_connect(&run, &client);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_stream(&run, client);
		client_close(client);
	}
	return exit_code;
}
