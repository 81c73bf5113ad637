/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/arrival.h"

#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "fs/cli/arguments.h"
#include "fs/cli/client.h"

enum { POLL_MS = 50, PATIENCE_MS = 15000, SLOW_MS = 3000 };

static const char *text_of(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL ? text : "";
}

static json_int_t number_of(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static bool is_set(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

/* NULL: the daemon does not answer. */
static json_t *fetch_status(const char *socket)
{
	struct buffer text = {0};
	json_t *status = client_fetch(socket, CLI_QUICK_S, "status", &text) == 0
				 ? json_loads(buffer_text(&text), 0, NULL)
				 : NULL;

	buffer_deinit(&text);
	return status;
}

/* Return whether there is nothing more to wait for. */
static bool judge(const json_t *status, struct arrival *a)
{
	const json_t *members = json_object_get(status, "members");
	const json_t *self = NULL;

	a->has_exited = status == NULL;
	a->member_count = json_array_size(members);
	for (size_t i = 0; i < a->member_count; i++) {
		const json_t *member = json_array_get(members, i);

		self = is_set(member, "self") ? member : self;
	}
	a->serves =
		is_set(status, "quorum") && number_of(status, "session") != 0;
	a->votes = is_set(self, "voter");
	return a->has_exited ||
	       (a->serves && !is_set(status, "joint") &&
		(a->votes || strcmp(text_of(self, "becomes"), "learner") == 0));
}

/* A node that serves applies entries for ever, so that is no progress. */
static bool makes_progress(const json_t *before, const json_t *now,
			   const struct arrival *a)
{
	return !a->serves &&
	       (text_of(now, "transfer")[0] != '\0' ||
		number_of(now, "applied") > number_of(before, "applied"));
}

static void explain(const json_t *status, struct buffer *problem)
{
	const char *port = strrchr(text_of(status, "listen"), ':');
	const char *why = text_of(status, "why");

	buffer_printf(problem, "the node does not serve (%s)",
		      why[0] != '\0' ? why : "it has no session");
	if (port != NULL) {
		buffer_printf(problem,
			      "; check that the members can call this machine "
			      "at %s, and that no firewall closes TCP port %s",
			      text_of(status, "listen"), port + 1);
	}
}

struct arrival arrival_await(const char *socket,
			     const volatile sig_atomic_t *is_interrupted,
			     struct buffer *problem)
{
	uint64_t until_ms = clock_ms() + PATIENCE_MS;
	json_t *status = fetch_status(socket);
	struct arrival a = {0};

	for (int ms = 0;
	     !judge(status, &a) && !*is_interrupted && clock_ms() < until_ms;
	     ms += POLL_MS) {
		json_t *before = status;

		if (ms == SLOW_MS) {
			puts("Waiting for the node to catch up with its "
			     "cluster ...");
			fflush(stdout);
		}
		(void)poll(NULL, 0, POLL_MS);
		status = fetch_status(socket);
		if (makes_progress(before, status, &a)) {
			until_ms = clock_ms() + PATIENCE_MS;
		}
		json_decref(before);
	}
	if (!a.serves && !a.has_exited && !*is_interrupted) {
		explain(status, problem);
	}
	json_decref(status);
	return a;
}
