/* SPDX-License-Identifier: Apache-2.0 */
/* kernel_model.h - what Linux caches of one FUSE mount: the attributes of inodes,
 * and the names in the root directory.
 *
 * A kernel serves one life of a node (mount_model.h). Its memory and its callers
 * belong to the world, so it answers while the daemon is paused or dead.
 *
 *   KM1  A path is walked only with valid attributes of the root.
 *   KM2  A reply takes effect when its caller runs again, up to KERNEL_LATE_MS
 *        later. Its timeouts begin then, and are rounded up to clock ticks.
 *   KM3  Attributes are not kept if the inode was revoked or updated after they
 *        were requested. An inode that the reply creates always keeps them.
 *   KM4  An inode is forgotten when no name refers to it any more.
 *
 * Listings, pages and rights are not modelled. The caller of a discarded reply
 * gets the attributes of that reply, so attr_cache.h, AC4 is not tested. */
#ifndef TESTS_SIM_KERNEL_MODEL_H
#define TESTS_SIM_KERNEL_MODEL_H

#include <sys/queue.h>

#include "fs/tree/tree.h"
#include "tests/sim/sim.h"

enum { KERNEL_CALLERS = 2, KERNEL_LATE_MS = 30 };

struct kernel_reply {
	bool has_failed;
	bool fell_back;
	struct fs_attr attr; /* all 0: the name is absent */
	uint32_t attr_ms, name_ms;
};

enum caller_state {
	CALLER_IDLE,
	CALLER_ASKING,
	CALLER_WOKEN, /* it has its reply, but has not run yet */
};

/* A thread that uses the mount. */
struct kernel_caller {
	struct kernel *kernel;
	enum caller_state state;
	/* The request: a LOOKUP of name, or a GETATTR of ino if that is nullptr. */
	const char *name;
	uint64_t ino;
	struct kernel_reply reply;
	struct sim_wait asked, answered;
	/* These describe the last call. */
	bool has_asked, fell_back;
	struct kernel_name *file; /* the one it has open, or nullptr */
};

struct kernel_forget {
	uint64_t ino, count;
	struct kernel_forget *next;
};

struct kernel {
	int node;
	struct sim_random random;
	uint64_t tick_ms;
	unsigned late; /* the chance that a caller runs late, per million */
	uint64_t began_ns;
	bool is_aborted;
	uint64_t changes; /* counts updates and revocations (KM3) */
	struct kernel_inode *root;
	LIST_HEAD(, kernel_inode) inodes;
	LIST_HEAD(, kernel_name) names;
	struct sim_wait looked_up;
	struct kernel_caller callers[KERNEL_CALLERS];
	struct kernel_forget *forgets; /* the daemon takes them from here */
	struct sim_wait forgot;
};

struct kernel *kernel_new(int node, struct sim_random random);

/* For tasks of the world. Open the name, unless the caller has it open, and get
 * the attributes. Return false if that fails. *attr is all 0 if the name is
 * absent. name is lent for ever. */
bool kernel_stat(struct kernel_caller *c, const char *name,
		 struct fs_attr *attr);
void kernel_close(struct kernel_caller *c);
/* Has the node been wrong (state_faults.h) since this kernel began? Then any
 * answer may stem from the wrong state, so the oracles do not judge it. */
bool kernel_is_misled(const struct kernel *k);
/* Drop all names that are not in use, as when memory is short. */
void kernel_shrink(struct kernel *k);

/* For the daemon. kernel_revoke() is an attr_revoke; context: the kernel. */
void kernel_answer(struct kernel_caller *c, const struct kernel_reply *reply);
bool kernel_revoke(void *context, uint64_t ino);
/* The daemon is gone, so all requests fail. What is cached stays valid. */
void kernel_abort(struct kernel *k);

#endif
