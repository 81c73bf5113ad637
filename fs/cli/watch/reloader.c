/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/watch/reloader.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "fs/cli/watch/watch_command.h"
#include "fs/control/reload_protocol.h"

enum {
	SETTLE_MS = 500,
	SETTLE_MS_MAX = 10000,
	REPEAT_MS = 1000,
	REPEAT_MS_MAX = 60000,
	REPORT_PAUSE_MS = 200,
	OLD_CLUSTER_PAUSE_MS = 10000,
	RIVAL_MS =
		2000, /* the daemon may not have seen the end of the last watch yet */
};

/* --- Reports -------------------------------------------------------------- */

void reloader_disconnect(struct reloader *r)
{
	if (r->client != nullptr) {
		client_close(r->client);
	}
	r->client = nullptr;
	r->is_reported = false;
}

static bool needs_report(const struct reloader *r)
{
	return !r->is_reported && (r->name[0] != '\0' || r->status != 0);
}

static void set_number(struct run *run, enum reloader_arg arg, uint64_t number)
{
	(void)snprintf(run->request.args[arg], sizeof run->request.args[arg],
		       "%" PRIu64, number);
}

/* An error of the connection becomes that of the response. */
static void send_report(struct reloader *r, enum fs_reload_phase phase,
			struct message_response *response)
{
	struct run run = *r->run;
	int rc = 0;

	run.ordinary.links = nullptr;
	run.request.data = bytes_of(nullptr, 0);
	run.request.arg_count = RELOADER_ARG_COUNT;
	strcpy(run.request.command, "reloader");
	strcpy(run.request.args[RELOADER_ARG_NAME], r->name);
	set_number(&run, RELOADER_ARG_PHASE, phase);
	set_number(&run, RELOADER_ARG_STATUS, r->status);
	set_number(&run, RELOADER_ARG_INDEX, r->handled_index);
	set_number(&run, RELOADER_ARG_ANSWERED, r->answered);
	if (r->client == nullptr) {
		rc = run_open(&run, &r->client);
	}
	if (rc == 0) {
		rc = client_send(r->client, &run.request);
	}
	if (rc == 0) {
		rc = client_receive(r->client, response);
	}
	if (rc != 0) {
		*response = (struct message_response){
			.error = rc == -EACCES ? EIO : -rc};
	}
}

/* A daemon of 1.0.0 does not know the command. */
static bool is_unsupported(int error)
{
	return error == EOPNOTSUPP || error == EINVAL;
}

/* Is the refusal final? */
static bool is_fatal(struct reloader *r, int error)
{
	r->refused_ms = error != EEXIST	     ? 0
			: r->refused_ms != 0 ? r->refused_ms
					     : clock_ms();
	return r->name[0] != '\0' &&
	       (error == EACCES || error == ENOSPC ||
		(is_unsupported(error) && r->takes_turns) ||
		(error == EEXIST && clock_ms() >= r->refused_ms + RIVAL_MS));
}

static void log_refusal(struct reloader *r,
			const struct message_response *response,
			const char *what)
{
	if (response->error != r->logged_error) {
		error_print("watch %s: %s: %s", r->name, what,
			    response->reason[0] != '\0'
				    ? response->reason
				    : strerror(response->error));
	}
	r->logged_error = response->error;
}

/* Return 0, a positive errno if it may be tried again after report_ms, or -1. */
static int report(struct reloader *r, enum fs_reload_phase phase)
{
	struct message_response response;
	int error;

	send_report(r, phase, &response);
	error = response.error;
	if (is_fatal(r, error)) {
		r->logged_error = 0;
		log_refusal(r, &response, "cannot have that name");
		return -1;
	}
	if (error == 0) {
		r->logged_error = 0;
		return 0;
	}
	if (error != EBUSY) {
		reloader_disconnect(r);
	} else if (response.reason[0] != '\0') {
		log_refusal(r, &response, "waiting for its turn");
	}
	if (is_unsupported(error) && r->name[0] != '\0') {
		log_refusal(r, &response, "its results are not published yet");
	}
	r->report_ms =
		clock_ms() + (is_unsupported(error) ? OLD_CLUSTER_PAUSE_MS
						    : REPORT_PAUSE_MS);
	return error;
}

static bool report_if_due(struct reloader *r)
{
	int error;

	if (!needs_report(r) || clock_ms() < r->report_ms) {
		return true;
	}
	error = report(r, r->has_run ? FS_RELOAD_DONE : FS_RELOAD_STARTED);
	r->is_reported = error == 0;
	return error >= 0;
}

/* --- The command ---------------------------------------------------------- */

void reloader_note_change(struct reloader *r, uint64_t index)
{
	r->changed_index = index;
	r->last_change_ms = clock_ms();
	if (r->command != nullptr && r->first_change_ms == 0) {
		r->first_change_ms = r->last_change_ms;
	}
}

static uint64_t command_due_ms(const struct reloader *r, bool is_behind)
{
	uint64_t due_ms = r->status != 0 ? r->repeat_ms : UINT64_MAX;

	if (r->first_change_ms != 0) {
		due_ms = MIN(r->first_change_ms + SETTLE_MS_MAX,
			     is_behind ? UINT64_MAX
				       : r->last_change_ms + SETTLE_MS);
	}
	return r->takes_turns || r->refused_ms != 0 ? MAX(due_ms, r->report_ms)
						    : due_ms;
}

uint64_t reloader_due_ms(const struct reloader *r)
{
	return MIN(command_due_ms(r, false),
		   needs_report(r) ? r->report_ms : UINT64_MAX);
}

static void run_command(struct reloader *r)
{
	CLEANUP(buffer_deinit) struct buffer cause = {};
	bool had_failed = r->status != 0;

	r->pause_ms = had_failed && r->first_change_ms == 0
			      ? MIN(2 * r->pause_ms, REPEAT_MS_MAX)
			      : REPEAT_MS;
	r->first_change_ms = 0;
	r->handled_index = r->changed_index;
	r->status = watch_command_run(r->command);
	r->repeat_ms = clock_ms() + r->pause_ms;
	r->has_run = true;
	r->is_reported = false;
	if (r->status != 0) {
		reload_status_text(r->status, &cause);
		error_print(
			"watch: '%s' ended with %s; it runs again in %" PRIu64
			" s",
			r->command, buffer_text(&cause), r->pause_ms / 1000);
	} else if (had_failed) {
		error_print("watch: '%s' has succeeded now", r->command);
	}
	if (r->status == 0 && r->name[0] == '\0') {
		reloader_disconnect(r);
	}
}

bool reloader_advance(struct reloader *r, struct reloader_news news)
{
	bool is_asked = !news.is_behind && news.question != r->answered;
	bool is_handled = r->first_change_ms == 0 && r->status == 0;

	if (!report_if_due(r)) {
		return false;
	}
	if (is_asked) {
		r->repeat_ms = 0;
	}
	if (news.asked_ms >= command_due_ms(r, news.is_behind)) {
		int error = r->takes_turns ? report(r, FS_RELOAD_RUNNING) : 0;

		if (error != 0) {
			return error > 0;
		}
		run_command(r);
		is_handled = true;
	}
	if (is_asked && is_handled) {
		r->answered = news.question;
		r->is_reported = false;
	}
	return report_if_due(r);
}
