/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/copy_client.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "fs/cli/person.h"
#include "fs/cli/scripts/exit_codes.h"
#include "fs/control/names.h"

/* A smaller copy gets no progress bar. */
enum { BAR_FILES = 256, BAR_BYTES = 1 << 20 };

/* --- Errors --------------------------------------------------------------- */

static int fail(struct copy_client *c, int error, const char *reason,
		bool is_in_doubt)
{
	progress_bar_end(&c->bar);
	c->run->request.arg_count = 0; /* the user has not typed these */
	c->run->outcome = is_in_doubt ? RUN_IN_DOUBT : RUN_UNCHANGED;
	run_fail(c->run, error, reason);
	c->exit_code = is_in_doubt ? EXIT_IN_DOUBT : EXIT_FAILURE;
	return COPY_CLIENT_FAILED;
}

int copy_client_fail(struct copy_client *c, const char *local, int error,
		     const char *reason)
{
	const char *path = c->run->path;

	c->run->path = local;
	fail(c, error, reason, false);
	c->run->path = path;
	return COPY_CLIENT_FAILED;
}

static int fail_refused(struct copy_client *c,
			const struct message_response *response,
			bool may_commit)
{
	const char *hint = response->error == ENOENT
				   ? run_explain_absence(c->run)
				   : nullptr;
	char *local;

	if (strcmp(response->reason, "unknown command") == 0) {
		return fail(c, EOPNOTSUPP,
			    "the daemon is older than this program; upgrade it",
			    false);
	}
	if (response->data.size == 0 || c->directory == nullptr) {
		return fail(c, response->error,
			    hint != nullptr ? hint : response->reason,
			    may_commit && response->is_in_doubt);
	}
	local = mem_printf("%s%.*s", c->directory, (int)response->data.size,
			   response->data.data);
	copy_client_fail(c, local, response->error, response->reason);
	mem_free(local);
	return COPY_CLIENT_FAILED;
}

/* --- Output --------------------------------------------------------------- */

static void draw(struct copy_client *c, const struct message_response *response)
{
	struct progress p = {PROGRESS_COMPARE, response->progress.done,
			     response->progress.total};
	bool is_long = true;

	if (response->exit_code == COPY_STAGES_FILES) {
		p.task = PROGRESS_COPY_FILES;
		is_long = p.total >= BAR_FILES;
	} else if (response->exit_code == COPY_STAGES_BYTES) {
		p.task = PROGRESS_COPY;
		is_long = p.total >= BAR_BYTES;
	}
	if (is_long) {
		progress_bar_draw(&c->bar, p);
	}
}

static int by_path(const void *a, const void *b)
{
	const struct copy_line *x = a, *y = b;

	return strcmp(x->path, y->path);
}

static void print_lines(struct bytes encoded)
{
	static const char *const verbs[COPY_EFFECTS] = {"add", "change",
							"remove"};
	CLEANUP(buffer_deinit) struct buffer lines = {}, name = {};
	struct copy_line line, *all;

	while (copy_line_decode(&encoded, &line)) {
		buffer_append(&lines, &line, sizeof line);
	}
	all = (void *)lines.data;
	if (lines.size > 0) {
		qsort(all, lines.size / sizeof line, sizeof line, by_path);
	}
	for (size_t i = 0; i < lines.size / sizeof line; i++) {
		buffer_reset(&name);
		names_escape(all[i].path, &name);
		printf("%-6s %s%s%s\n", verbs[all[i].effect],
		       buffer_text(&name), all[i].is_dir ? "/" : "",
		       all[i].is_loss ? " (no undo)" : "");
	}
}

/* --- The conversation ----------------------------------------------------- */

static int receive_last(struct copy_client *c,
			struct message_response *response)
{
	int rc;

	while ((rc = client_receive(c->client, response)) == 0 &&
	       response->more) {
		if (response->progress.is_present) {
			draw(c, response);
		} else {
			buffer_append_bytes(&c->lines, response->data);
		}
	}
	return rc;
}

int copy_client_exchange(struct copy_client *c, struct bytes data,
			 bool may_commit)
{
	struct message_response response;
	int rc;

	c->run->request.data = data;
	rc = client_send(c->client, &c->run->request);
	if (rc == 0) {
		rc = receive_last(c, &response);
	}
	if (rc != 0) {
		return fail(c, -rc, "talking to the daemon", may_commit);
	}
	if (response.error == ERESTART) {
		return COPY_CLIENT_RESTARTS;
	}
	if (response.error != 0) {
		return fail_refused(c, &response, may_commit);
	}
	if (response.exit_code == COPY_ASKS) {
		buffer_append_bytes(&c->question, response.data);
	} else if (response.exit_code == COPY_DONE) {
		progress_bar_end(&c->bar);
		if (response.reason[0] != '\0') {
			error_print("%s: %s", c->run->a->command->name,
				    response.reason);
		}
		print_lines(buffer_bytes(&c->lines));
		run_print_report(c->run, response.data);
	}
	return response.exit_code;
}

/* The variable is for scripts that must also work with releases that refuse --yes. */
static bool is_confirmed(const struct arguments *a)
{
	const char *variable = getenv("RAFTFS_YES");

	return arguments_option(a, "--yes") != nullptr ||
	       (variable != nullptr && strcmp(variable, "1") == 0);
}

/* option may be nullptr. */
static int converse_once(struct copy_client *c, const char *option,
			 int (*converse)(struct copy_client *c))
{
	struct message_request *request = &c->run->request;
	int signal;

	c->exit_code = run_connect(c->run, &c->client);
	if (c->exit_code != EXIT_SUCCESS) {
		return COPY_CLIENT_FAILED;
	}
	request->arg_count = option != nullptr;
	snprintf(request->args[0], sizeof request->args[0], "%s",
		 option != nullptr ? option : "");
	signal = converse(c);
	progress_bar_end(&c->bar);
	client_close(c->client);
	return signal;
}

static int converse_until_settled(struct copy_client *c, const char *option,
				  int (*converse)(struct copy_client *c))
{
	for (int i = 0; i < RUN_RESTARTS_MAX; i++) {
		int signal = converse_once(c, option, converse);

		if (signal != COPY_CLIENT_RESTARTS) {
			return signal;
		}
		c->run->request.arg_count = 0;
	}
	c->exit_code = run_fail_open(c->run, -ERESTART);
	return COPY_CLIENT_FAILED;
}

/* A change is made even if its report cannot be written. */
int copy_client_run(struct run *run, const char *directory,
		    int (*converse)(struct copy_client *c))
{
	struct copy_client c = {.run = run, .directory = directory};
	bool is_dry_run = arguments_option(run->a, "--dry-run") != nullptr;
	int signal;

	snprintf(run->request.command, sizeof run->request.command, "%s",
		 directory != nullptr ? COPY_APPLY_COMMAND
				      : COPY_RESTORE_COMMAND);
	signal = converse_until_settled(&c,
					is_dry_run		? COPY_DRY_RUN
					: is_confirmed(run->a)	? COPY_YES
					: person_may_be_asked() ? COPY_MAY_ASK
								: nullptr,
					converse);
	if (signal == COPY_ASKS && person_agrees(buffer_text(&c.question))) {
		signal = converse_until_settled(&c, COPY_YES, converse);
	} else if (signal == COPY_ASKS) {
		error_print("%s: " RUN_UNCHANGED "; --yes skips the question",
			    run->a->command->name);
	}
	buffer_deinit(&c.lines);
	buffer_deinit(&c.question);
	if (signal != COPY_DONE) {
		return signal == COPY_CLIENT_FAILED ? c.exit_code
						    : EXIT_FAILURE;
	}
	return is_dry_run ? error_check_stdout() : EXIT_SUCCESS;
}
