/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/arrival.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/os/progress_bar.h"
#include "fs/cli/client.h"
#include "fs/cli/top/sample.h"

enum { POLL_MS = 50, PATIENCE_MS = 15000, SLOW_MS = 3000 };

/* nullptr: the daemon has exited, or is too busy to answer. */
static json_t *fetch_status(const char *socket, struct arrival *a)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	int rc = client_fetch(socket, CLI_QUICK_S, "status", &text);
	json_t *status =
		rc == 0 ? json_loads(buffer_text(&text), 0, nullptr) : nullptr;

	a->has_exited = rc == -ENOENT || rc == -ECONNREFUSED;
	return status;
}

/* Return whether there is nothing more to wait for. */
static bool judge(const json_t *status, struct arrival *a)
{
	const json_t *members = json_object_get(status, "members");
	const json_t *self = nullptr;

	a->member_count = json_array_size(members);
	for (size_t i = 0; i < a->member_count; i++) {
		const json_t *member = json_array_get(members, i);

		self = sample_flag(member, "self") ? member : self;
	}
	a->serves = sample_flag(status, "quorum") &&
		    sample_number(status, "session") != 0;
	a->votes = a->votes || sample_flag(self, "voter");
	a->will_vote = strcmp(sample_text(self, "becomes"), "learner") != 0;
	return a->has_exited || (a->serves && !sample_flag(status, "joint") &&
				 (a->votes || !a->will_vote));
}

static bool has_grown(const json_t *before, const json_t *now, const char *key)
{
	return sample_number(now, key) > sample_number(before, key);
}

/* A node that serves applies entries for ever, so that is no progress. */
static bool makes_progress(const json_t *before, const json_t *now,
			   const struct arrival *a)
{
	return !a->serves && (has_grown(before, now, "applied") ||
			      has_grown(before, now, "snapshot_bytes_taken"));
}

/* A node listens once a member has admitted it. If no data follows, the call back fails. */
static void explain(const json_t *status, struct buffer *problem)
{
	const char *port = strrchr(sample_text(status, "listen"), ':');
	const char *why = sample_text(status, "why");

	if (port != nullptr && sample_number(status, "last") == 0 &&
	    sample_number(status, "snapshot_bytes_taken") == 0) {
		buffer_printf(problem,
			      "the cluster cannot call this machine at %s; "
			      "check that no firewall closes TCP port %s",
			      sample_text(status, "listen"), port + 1);
	} else {
		buffer_printf(problem, "the node does not serve: %s",
			      why[0] != '\0' ? why : "see its log");
	}
}

static void show_snapshot(const json_t *status, struct progress_bar *bar)
{
	struct progress p = {.task = PROGRESS_SNAPSHOT,
			     .done = (uint64_t)sample_number(
				     status, "snapshot_bytes_taken")};

	if (p.done > 0) {
		progress_bar_draw(bar, p);
	}
}

struct arrival arrival_await(const char *socket,
			     const volatile sig_atomic_t *is_interrupted,
			     struct buffer *problem)
{
	uint64_t until_ms = clock_ms() + PATIENCE_MS;
	struct progress_bar bar = {};
	struct arrival a = {};
	json_t *status = fetch_status(socket, &a);

	for (int ms = 0;
	     !judge(status, &a) && !*is_interrupted && clock_ms() < until_ms;
	     ms += POLL_MS) {
		json_t *before = status;

		if (ms == SLOW_MS) {
			puts("Waiting for the node to catch up with its "
			     "cluster ...");
			fflush(stdout);
		} else if (ms > SLOW_MS) {
			show_snapshot(status, &bar);
		}
		(void)poll(nullptr, 0, POLL_MS);
		status = fetch_status(socket, &a);
		if (makes_progress(before, status, &a)) {
			until_ms = clock_ms() + PATIENCE_MS;
		}
		json_decref(before);
	}
	progress_bar_end(&bar);
	if (!a.serves && !a.has_exited && !*is_interrupted) {
		explain(status, problem);
	}
	json_decref(status);
	return a;
}
