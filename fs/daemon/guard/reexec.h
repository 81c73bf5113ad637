/* SPDX-License-Identifier: Apache-2.0 */
/* reexec.h - how this daemon was started, and how it starts its successor.
 *
 * A successor gets the same arguments. Variables of its environment add the
 * rest. They are an interface between releases, because a guard or a daemon of
 * an older one may set them:
 *
 *   RAFTFS_SUCCESSOR  "CAUSE GUARD DEVICE STATE CONFIG": enum reexec_cause, and
 *                     four descriptors, each -1 if there is none; CONFIG may
 *                     be missing
 *   RAFTFS_FOLDER     the working directory of the first daemon
 *   RAFTFS_REPAIRS    "COUNT MS": see struct reexec; it may be missing
 *
 * systemd passes DEVICE, STATE and CONFIG in its own way (sd_listen_fds(3)). */
#ifndef FS_DAEMON_GUARD_REEXEC_H
#define FS_DAEMON_GUARD_REEXEC_H

#include <stdint.h>

#include "base/os/descriptors.h"

#define REEXEC_DEVICE_NAME "fuse"
#define REEXEC_TAKEOVER_STATE_NAME "ledger"
#define REEXEC_CONFIG_NAME "config"

enum reexec_cause {
	REEXEC_FIRST = 0, /* a user or systemd has started it */
	REEXEC_RESTART = 1,
	REEXEC_UPGRADE = 2,
};

/* The order of the descriptors that keep a mount alive. */
enum { REEXEC_DEVICE, REEXEC_TAKEOVER_STATE, REEXEC_STORED_COUNT };

struct reexec {
	enum reexec_cause cause;
	char **argv;	 /* a copy, because getopt(3) reorders the original */
	char *program;	 /* absolute, but symbolic links are not resolved */
	char *directory; /* what relative paths in argv refer to */
	int guard;	 /* the socket to the guard; -1: there is none */
	int config;	 /* config_copy.h; -1: there is none */
	struct descriptors stored; /* none, or REEXEC_STORED_COUNT */
	/* The repairs in a row (repair_restart.h), and when the last began. */
	unsigned repair_count;
	uint64_t repaired_ms;
};

/* Call it before any thread is started. */
void reexec_init(struct reexec *r, char **argv);
void reexec_deinit(struct reexec *r);
bool reexec_has_descriptor(const struct reexec *r, int fd);

/* Return the environment from which reexec_init() reads r. */
char **reexec_environment_new(const struct reexec *r);
void reexec_environment_free(char **environment);
/* Does an environment that begins with this variable say REEXEC_RESTART? */
bool reexec_is_restart(const char *first_variable);
/* Replace this process by the daemon that r describes. That daemon inherits
 * this thread's signal mask. Returns only after a failure, with its errno. */
int reexec_exec(const struct reexec *r);

#endif
