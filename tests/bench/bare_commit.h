/* SPDX-License-Identifier: Apache-2.0 */
/* bare_commit.h - the least that three replicas must do to make bytes durable.
 *
 * The leader sends a record to both followers, writes it and syncs it. A
 * follower writes, syncs and replies. The record is committed when the leader
 * and one follower have it. The followers are processes of their own, reached
 * over TCP on loopback.
 *
 * Small records overwrite a file in a circle, so that a sync writes no metadata.
 * Records of 64 KiB or more are appended to a second file, because a filesystem
 * must keep what a large write brings, and new blocks cost more than old ones.
 * The files stay in their directory for the next program.
 *
 * One thread. Each function ends the program if it fails. */
#ifndef TESTS_BENCH_BARE_COMMIT_H
#define TESTS_BENCH_BARE_COMMIT_H

#include <stddef.h>

enum { BARE_COMMIT_BYTES_MAX = 1 << 20 };

/* Return when all three are ready. It forks, so call it before mounting. */
void bare_commit_start(const char *directory);
void bare_commit_stop(void);
void bare_commit(const void *data, size_t size);
/* Only the leader's write and sync. */
void bare_commit_locally(const void *data, size_t size);

#endif
