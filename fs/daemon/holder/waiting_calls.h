/* SPDX-License-Identifier: Apache-2.0 */
/* waiting_calls.h - how the holder answers the kernel while no daemon does.
 *
 * A request is recorded in the takeover state, so a daemon that comes in time
 * serves it. It fails at the deadline, and so does what the last daemon has left
 * unanswered. After the deadline, requests fail at once. The errors, and what
 * the next daemon learns of them, are those of fs/mount/hard/absence.h.
 *
 * A RELEASE never waits: the kernel has only a few slots for such background
 * requests, and other callers would wait for a slot without any deadline. A
 * signal ends a wait after SIGNAL_MS, as with a daemon (request.h, Q3).
 *
 * On a hard mount, a call outlasts the deadline while absence_lets_wait(), unless it
 * is one of process 1 or of a soft caller. Only a fatal signal ends such a wait, or any
 * signal if /proc hides the caller.
 *
 * For one thread, which gets SIGALRM. */
#ifndef FS_DAEMON_HOLDER_WAITING_CALLS_H
#define FS_DAEMON_HOLDER_WAITING_CALLS_H

#include "fs/mount/saved/takeover_state.h"

struct waiting_calls;

/* state and device are lent until waiting_calls_free(). The deadline is timeout_ms
 * after the present unserved_ms of the state. */
struct waiting_calls *waiting_calls_new(struct takeover_state *state,
					int device, uint32_t timeout_ms);
/* What still waits stays recorded. w may be nullptr. */
void waiting_calls_free(struct waiting_calls *w);

/* Could this request outlast the deadline? */
bool waiting_calls_is_hard(const struct waiting_calls *w, struct bytes request);
/* Read a request that poll(2) has announced. It is empty if there is none after all, and
 * is lent until the next read. */
struct bytes waiting_calls_read(const struct waiting_calls *w);
/* Take a request that was read from the device. */
void waiting_calls_add(struct waiting_calls *w, struct bytes request,
		       uint64_t now_ms);
/* Fail the requests that are due. Return when to call this again; UINT64_MAX: none
 * waits. */
uint64_t waiting_calls_expire(struct waiting_calls *w, uint64_t now_ms);

#endif
