/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/recent_changes.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/cli/client.h"
#include "fs/control/watch_protocol.h"

enum { SPAN_ENTRIES = 128 }; /* of the log, back from the newest change */

struct journal {
	const char *socket, *cluster;
	unsigned timeout_s;
	struct buffer answer;
};

/* Fetch the events after the position. Return 0 or a negative errno. */
static int look(struct journal *j, const char *position)
{
	const char *args[] = {
		[WATCH_ARG_POSITION] = position,
		[WATCH_ARG_CLUSTER] = j->cluster,
		[WATCH_ARG_MODE] = "look",
	};
	struct message_request request = {.command = "watch",
					  .path = "/",
					  .json = true,
					  .arg_count = COUNT_OF(args)};
	struct message_response response = {};
	int rc;

	for (size_t i = 0; i < COUNT_OF(args); i++) {
		(void)snprintf(request.args[i], sizeof request.args[i], "%s",
			       args[i]);
	}
	buffer_reset(&j->answer);
	rc = client_ask(j->socket, j->timeout_s, &request, &response,
			&j->answer);
	return rc != 0 ? rc : -response.error;
}

static uint64_t index_reached(struct journal *j)
{
	return strtoull(buffer_text(&j->answer), nullptr, 10);
}

/* The span shrinks if the journal is shorter, or if its events do not fit in one answer. */
static bool look_back(struct journal *j, uint64_t newest)
{
	for (uint64_t span = SPAN_ENTRIES; span > 0; span /= 2) {
		char position[32];
		int rc;

		(void)snprintf(position, sizeof position, "%" PRIu64,
			       newest > span ? newest - span : 0);
		rc = look(j, position);
		if (rc == 0 ? index_reached(j) >= newest : rc != -ERANGE) {
			return rc == 0;
		}
	}
	return false;
}

json_t *recent_changes_fetch(const char *socket, unsigned timeout_s,
			     const char *cluster)
{
	struct journal j = {
		.socket = socket, .cluster = cluster, .timeout_s = timeout_s};
	json_t *changes = json_array();

	if (look(&j, "now") == 0 && look_back(&j, index_reached(&j))) {
		const char *end = strchr(buffer_text(&j.answer), '\n');

		for (; end != nullptr && end[1] != '\0';
		     end = strchr(end + 1, '\n')) {
			/* The number of an inode may be too large for an integer of jansson. */
			json_array_append_new(
				changes,
				json_loads(end + 1,
					   JSON_DISABLE_EOF_CHECK |
						   JSON_DECODE_INT_AS_REAL,
					   nullptr));
		}
	}
	buffer_deinit(&j.answer);
	return changes;
}
