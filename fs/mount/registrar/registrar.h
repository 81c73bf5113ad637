/* SPDX-License-Identifier: Apache-2.0 */
/* registrar.h - removes the registered files (fs/tree/ops/registration.h) of
 * handles that are closed, and tells programs when their file is gone.
 *
 * The registrant of a registration is the id of a handle. The registrar learns of
 * registrations only from the state, and compares them with the handles that are
 * open. So it needs no record in the takeover state, and it does not matter whether
 * anybody has seen the result of an FS_OP_REGISTER.
 *
 *   RE1  A registration of this node's session whose handle is closed is ended. That
 *        is proposed again until it is committed, or the session has ended.
 *   RE2  No other registration is ended.
 *   RE3  While nothing changes, nothing is proposed or read, and there is no tick.
 *
 * It knows nothing of FUSE, so the simulator runs it too. Any thread may call any
 * function, and none waits for another node. */
#ifndef FS_MOUNT_REGISTRAR_REGISTRAR_H
#define FS_MOUNT_REGISTRAR_REGISTRAR_H

#include <sys/queue.h>

#include "kv/kv.h"

struct registrar_config {
	struct kv *kv;
	uint32_t timeout_ms;
	const char *node; /* this node's name, lent until registrar_free() */
	/* The two callbacks run under the registrar's mutex and must not call it.
	 * This one asks for one call of registrar_tick() in about 20 ms. */
	void (*wake)(void *context);
	bool (*is_open)(void *context, uint64_t handle);
	void *context;
};

/* The caller zeroes it and sets the fields up to done. It is lent until done() is
 * called: exactly once, on any thread, possibly before the call returns. */
struct registrar_wait {
	uint64_t handle;
	void (*done)(struct registrar_wait *wait);
	int error; /* 0: the file is gone; else EINTR, ENOTCONN or EIO */
	bool is_interrupted;
	bool is_waiting;
	LIST_ENTRY(registrar_wait) link;
};

struct registrar *registrar_new(const struct registrar_config *config);
/* Call it before any other function, but only when is_open() knows the handles of
 * an earlier daemon. */
void registrar_start(struct registrar *g);
/* Answer all waits, and later ones, with ENOTCONN. No callback of the config is
 * called after this. What is still registered ends with the session. */
void registrar_stop(struct registrar *g);
/* After registrar_stop() and the last tick. */
void registrar_free(struct registrar *g);
void registrar_tick(struct registrar *g);

/* The handle was closed. is_open() must say so already. */
void registrar_release(struct registrar *g, uint64_t handle);
/* Is this a file that RE1 is about to remove? */
bool registrar_is_removing(struct registrar *g, uint64_t ino);

/* Wait until this node's state has no file of the handle at the path that it was
 * registered with. The handle stays open meanwhile. */
void registrar_wait(struct registrar *g, struct registrar_wait *wait);
/* The caller has got a signal, so its wait fails with EINTR. This may precede the
 * call, and never calls done() itself. */
void registrar_interrupt(struct registrar *g, struct registrar_wait *wait);

#endif
