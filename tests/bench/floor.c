/* SPDX-License-Identifier: Apache-2.0 */
/* floor.c - measures the bare cost of durability on this machine.
 *
 *   floor DIRECTORY SECONDS NAME...   each of these for SECONDS:
 *
 *   fdatasync      one sector, in a file that was written before
 *   commit         a bare commit of one sector (bare_commit.h)
 *   commit-large   a bare commit of 1 MiB, to new blocks */
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "tests/bench/bare_commit.h"
#include "tests/bench/clients.h"
#include "tests/bench/measure.h"

enum { SMALL_BYTES = 100 };

static char content[BARE_COMMIT_BYTES_MAX];

static void sync_small(struct client *)
{
	bare_commit_locally(content, SMALL_BYTES);
}

static void commit_small(struct client *)
{
	bare_commit(content, SMALL_BYTES);
}

static void commit_large(struct client *)
{
	bare_commit(content, sizeof content);
}

static const struct workload workloads[] = {
	{.steps = {{"fdatasync", sync_small}}},
	{.steps = {{"commit", commit_small}}},
	{.steps = {{"commit-large", commit_large}}},
	{},
};

int main(int argc, char **argv)
{
	if (argc < 4) {
		fputs("usage: floor DIRECTORY SECONDS NAME...\n", stderr);
		return 2;
	}
	if (getrandom(content, sizeof content, 0) != sizeof content) {
		die("random content");
	}
	bare_commit_start(argv[1]);
	for (int i = 3; i < argc; i++) {
		clients_run(workload_named(workloads, argv[i]), 1,
			    atof(argv[2]), nullptr);
	}
	bare_commit_stop();
	return 0;
}
