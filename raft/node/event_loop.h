/* SPDX-License-Identifier: Apache-2.0 */
/* event_loop.h - the threads that run a node. For raft/node/ only.
 *
 * Waking a thread takes about as long as the work that one entry causes. So the
 * thread that gets an event carries it as far as it can. It runs an iteration
 * of the loop, and then does what has become due: it saves the log, or it
 * delivers committed entries to the client. Both block on the disk.
 *
 *   EL1  "On the loop" means holding `mutex`. Only its holder uses libuv and
 *        the core.
 *   EL2  Saving and delivering run without the mutex, each on one thread at a
 *        time. There are three threads, so the loop runs on while both wait for
 *        the disk. The loop itself uses the disk only to read entries that are
 *        no longer in memory, and for rare events such as a new level.
 *   EL3  A thread that leaves the loop has set the alarm. If saving or
 *        delivering is due and it does not do that itself, it wakes another
 *        thread.
 *   EL4  A thread of the client may run a loop iteration (node_drive()), but it
 *        never saves or delivers. That would gain little, and the mount could not
 *        stop while one of its threads waits for a full disk. */
#ifndef RAFT_NODE_EVENT_LOOP_H
#define RAFT_NODE_EVENT_LOOP_H

#include <pthread.h>
#include <uv.h>

#include "raft/node/node.h"
#include "raft/node/poller.h"

enum { EVENT_LOOP_THREADS = 3 };

struct event_loop {
	pthread_t threads[EVENT_LOOP_THREADS];
	/* nullptr before event_loop_open(). It lasts until node_close(). */
	struct poller *_Atomic poller;
	pthread_mutex_t mutex; /* for all below */
	uv_loop_t uv;
	uv_timer_t sweep;
	bool dirty;	  /* there was an event since the last iteration */
	raft_ms due;	  /* when an iteration is needed without an event */
	raft_ms alarm;	  /* the time for which it is set; 0: it is not */
	raft_ms tick_due; /* when the client is next told the time */
	bool is_saving, is_delivering;
};

/* Handles may be added between open and start. */
void event_loop_open(struct node *n);
void event_loop_start(struct node *n);
/* Wait until the node has stopped and all handles are closed. */
void event_loop_join(struct node *n);
void event_loop_close(struct node *n); /* also if it was not opened */

#endif
