/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the core is told once when a link comes up and once when it goes
 * down. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* Captures the stderr of a fixture's nodes, which includes their traces. */
struct ear {
	char path[64];
	int stderr_was;
};

static void GIVEN_TRACES(struct fixture *fixture, struct ear *ear)
{
	int fd;

	(void)snprintf(ear->path, sizeof ear->path, "%s/said", fixture->root);
	fd = open(ear->path, O_WRONLY | O_CREAT | O_APPEND, 0600);
	assert_true(fd >= 0);
	ear->stderr_was = dup(STDERR_FILENO);
	assert_int_equal(dup2(fd, STDERR_FILENO), STDERR_FILENO);
	close(fd);
	log_setup("fixture", LOG_LEVEL_DEBUG);
	assert_int_equal(setenv("RAFTFS_TRACE", "1", 1), 0);
}

static void stop_listening(struct ear *ear)
{
	unsetenv("RAFTFS_TRACE");
	log_setup("fixture", LOG_LEVEL_INFO);
	dup2(ear->stderr_was, STDERR_FILENO);
	close(ear->stderr_was);
}

/* Count the captured link events with this state, up or down. */
static unsigned count(const struct ear *ear, const char *state)
{
	FILE *f = fopen(ear->path, "r");
	char line[4096];
	unsigned found = 0;

	assert_non_null(f);
	while (fgets(line, sizeof line, f) != nullptr) {
		const char *at = strstr(line, " link ");

		found += strstr(line, " debug ") != nullptr && at != nullptr &&
			 strstr(at, state) != nullptr;
	}
	fclose(f);
	return found;
}

/* Three nodes have three links, each with two ends. */
NODES_TEST(the_core_is_told_of_each_link_once, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct ear ear;
	unsigned up, down;

	GIVEN_TRACES(fixture, &ear);
	(void)GIVEN_CLUSTER(fixture);
	fixture_propose(&fixture->nodes[0], 0, 10, 8);
	assert_all_have(fixture, 10);
	for (size_t i = 0; i < fixture->count; i++) {
		assert_true(
			fixture_await_status(&fixture->nodes[i], has_links, 3));
	}
	up = count(&ear, "up");
	down = count(&ear, "down");
	for (size_t i = 0; i < fixture->count; i++) {
		/* Running nodes read the settings that are restored next. */
		fixture_stop(&fixture->nodes[i]);
	}
	stop_listening(&ear);

	assert_int_equal(down, 0);
	assert_int_equal(up, 6);
}
