/* SPDX-License-Identifier: Apache-2.0 */
/* lone_reader.h - lets one FUSE thread serve a program that reads alone.
 *
 * The kernel wakes the readers of /dev/fuse in turn. So each request finds a cold thread, and often
 * a sleeping CPU. That takes longer than the request itself.
 *
 *   LR1  After a streak of requests by one caller, each right after the last, one thread is chosen.
 *        It polls the device briefly before it sleeps, and the others do not read.
 *   LR2  Another caller, a write, a direct read or a pause ends the streak. So work that is slow or
 *        parallel has all threads, and an idle node neither polls nor has a timer.
 *   LR3  The chosen thread may get stuck in a request. So one of the others ends a streak that has
 *        not grown for LONE_WATCH_MS.
 *
 * Any thread. `thread` is the number of the FUSE thread that calls. */
#ifndef FS_MOUNT_SERVE_LONE_READER_H
#define FS_MOUNT_SERVE_LONE_READER_H

#include <stddef.h>
#include <stdint.h>

enum {
	LONE_STREAK = 32,
	LONE_GAP_NS =
		200000, /* from one request to the next; more is a pause */
	LONE_POLL_NS = 50000,
	LONE_WATCH_MS = 10,
};

struct fuse_in_header;
struct lone_reader;

struct lone_reader *lone_reader_new(void);
void lone_reader_free(struct lone_reader *l);
/* From now on, all threads read. */
void lone_reader_stop(struct lone_reader *l);

/* The thread has taken this request, whose body follows the header. */
void lone_reader_count(struct lone_reader *l, size_t thread,
		       const struct fuse_in_header *request, uint64_t now_ns);
bool lone_reader_has_chosen(const struct lone_reader *l, size_t thread);
/* Return when the thread should read the device. */
void lone_reader_await_turn(struct lone_reader *l, size_t thread, int device);

#endif
