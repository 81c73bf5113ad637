/* SPDX-License-Identifier: Apache-2.0 */
/* fd_store.h - stores the descriptors of the mount with the guard or with
 * systemd, so that a successor can take the mount over.
 *
 * The main thread calls these functions in the order below, from the start of
 * the daemon to its exit. With neither a guard nor systemd, they do nothing.
 *
 * With --keep-mount only the holder has the descriptors and the deadline
 * (fs/daemon/holder/kept_mount.h). The guard and systemd only restart then. */
#ifndef FS_DAEMON_GUARD_FD_STORE_H
#define FS_DAEMON_GUARD_FD_STORE_H

#include <pthread.h>
#include <semaphore.h>

#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/options/options.h"
#include "fs/mount/takeover/takeover_state.h"

struct fd_store {
	const struct reexec *reexec;
	const struct options *options;
	bool is_wanted; /* there is a guard, systemd or --keep-mount */
	struct takeover_state *takeover_state; /* NULL: no mount is stored */
	int device; /* of the mount; 0: there is none yet */
	int sentry; /* its socket; 0: there is none */
	bool takes_over;
	bool uses_holder;	  /* the mount comes from a holder */
	bool has_renewed;	  /* that holder has replaced it */
	struct holder_link *link; /* NULL: there is none */
	bool is_announced; /* the guard knows that this daemon has started */
	atomic_bool is_stored; /* fd_store_put() has been called */
	uint64_t deadline_ms;  /* of the takeover */
	struct buffer saved_results;
	pthread_t alarm;
	sem_t is_in_time;
};

/* Call it before options_parse(). After a crash, it loads the configuration
 * that was in force. The file may have been edited since, and only an upgrade
 * checks such a change. */
void fd_store_load_config(const struct reexec *r, struct options *o);
/* Examine the mount of the previous daemon. If it cannot be taken over, it is
 * given up. False: a user has unmounted it meanwhile, so this daemon must exit.
 * r and o are lent forever. */
MUST_USE bool fd_store_inherit(struct fd_store *s, struct reexec *r,
			       const struct options *o);
/* A holder has the mount now, so the guard and systemd must let go of it. */
void fd_store_yield_to_holder(struct fd_store *s);
/* Call it before the node is opened, while no thread but the log's runs. Without
 * a holder: if callers in the mount have waited for --timeout before the node is
 * open, the mount is given up and the program is executed again. A hard mount waits
 * longer (absence_lets_wait()). */
struct kv_session_resume fd_store_begin(struct fd_store *s);
void fd_store_node_opened(struct fd_store *s); /* or failed to */
/* The daemon has started, but cannot take its holder's mount yet. The guard
 * restarts it after a crash from now on. */
void fd_store_announce(struct fd_store *s);
/* Store the descriptors, because the daemon now serves. device: that of its
 * mount, or 0. */
void fd_store_put(struct fd_store *s, int device);
/* Remove them, because the daemon is about to unmount and wants no
 * successor. */
void fd_store_remove(const struct fd_store *s);
void fd_store_end(struct fd_store *s);

/* These two are for any thread, while the daemon serves. */

/* Tell the guard whether another program must take over within --timeout. */
void fd_store_expect_successor(const struct fd_store *s, bool expects);
/* Return the descriptors that keep the mount alive. */
struct descriptors fd_store_descriptors(const struct fd_store *s);

#endif
