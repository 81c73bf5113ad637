/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/health_fetch.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/cli/client.h"
#include "fs/cli/find_socket.h"
#include "fs/cli/missing_disk.h"
#include "fs/cli/other_daemons.h"
#include "fs/control/names.h"

/* Return how serious it is that the daemon cannot be asked, and what helps. */
static enum health_severity classify(int error, const char **action)
{
	*action = find_socket_holder_remedy(error);
	if (*action != nullptr) {
		return HEALTH_CRITICAL;
	}
	switch (-error) {
	case EACCES:
	case EPERM:
		*action = OTHER_DAEMONS_AS_OWNER;
		return HEALTH_UNKNOWN;
	case ETIMEDOUT:
		*action = "ask again, because a busy machine can be this slow; "
			  "if it lasts, see its log and its data disk";
		return HEALTH_CRITICAL;
	case ECONNRESET:
		*action = "ask again, because it may be stopping or upgrading; "
			  "if it lasts, see its log";
		return HEALTH_CRITICAL;
	case ENOENT:
	case ENOTDIR:
	case ENOTCONN:
	case ECONNREFUSED:
		*action = "start raftfs; its log says why it ended";
		return HEALTH_CRITICAL;
	case EXDEV:
		*action = "give the mount point";
		return HEALTH_UNKNOWN;
	default:
		*action = "see whether raftfs and raftfsctl are of one release";
		return HEALTH_UNKNOWN;
	}
}

/* Append the problem as one line. It is escaped, because it may contain a path
 * that was typed. */
static void add_line(const struct health *h, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer line = {};

	health_text(h, &line);
	line.size--;
	names_escape(buffer_text(&line), out);
	buffer_append(out, "\n", 1);
}

enum health_severity health_fetch_failed(const struct arguments *a, int error,
					 const char *problem,
					 struct buffer *out)
{
	CLEANUP(mem_release) struct health *h = mem_zalloc(sizeof *h);
	CLEANUP(buffer_deinit) struct buffer advice = {};
	const char *action;
	enum health_severity severity = classify(error, &action);

	if (!missing_disk_report(a, error, h)) {
		other_daemons_advise(a, error, &advice);
		if (other_daemons_may_be_meant(a, error)) {
			severity = HEALTH_UNKNOWN;
		}
		health_add(h, severity, "daemon",
			   advice.size > 0 ? buffer_text(&advice) : action,
			   "%s", problem);
	}
	if (a->keeps_letters) {
		health_json_with_letters(h, out);
	} else if (a->json) {
		health_json(h, out);
	} else {
		add_line(h, out);
	}
	health_deinit(h);
	return severity;
}

static void explain(const char *socket, int error, unsigned timeout_s,
		    struct buffer *text)
{
	if (error == -ETIMEDOUT) {
		buffer_printf(text,
			      "the daemon at %s does not answer within "
			      "%u s",
			      socket, timeout_s);
	} else if (error == -ECONNRESET) {
		buffer_printf(text,
			      "the daemon at %s has closed the connection",
			      socket);
	} else {
		buffer_printf(text, "no daemon answers at %s: %s", socket,
			      strerror(-error));
	}
}

bool health_fetch_from_mount(const struct arguments *a, const char *socket,
			     struct buffer *out)
{
	return access(socket, W_OK) != 0 && errno == EACCES &&
	       find_socket_read_health(a, socket, out);
}

enum health_severity health_fetch(const struct arguments *a, const char *socket,
				  struct buffer *out)
{
	unsigned timeout_s = a->command->timeout_s;
	const struct message_request request = {
		.command = "health",
		.json = a->json,
		.keeps_letters = a->keeps_letters,
	};
	struct message_response response = {.error = 0};
	CLEANUP(buffer_deinit) struct buffer text = {};
	enum health_severity severity;
	int rc = client_ask(socket, timeout_s, &request, &response, out);

	if (rc == 0 && response.error == 0) {
		severity = (enum health_severity)response.exit_code;
	} else if (rc == 0) {
		buffer_printf(&text, "the daemon at %s does not say it: %s",
			      socket, response.reason);
		severity = health_fetch_failed(a, -response.error,
					       buffer_text(&text), out);
	} else {
		explain(socket, rc, timeout_s, &text);
		severity = health_fetch_failed(a, rc, buffer_text(&text), out);
	}
	return severity;
}
