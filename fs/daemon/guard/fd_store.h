/* SPDX-License-Identifier: Apache-2.0 */
/* fd_store.h - what a daemon inherits from its predecessor, and leaves to its successor.
 *
 * The holder keeps the mount between two daemons (fs/daemon/holder/kept_mount.h). With
 * --keep-mount, the next daemon finds it by its socket. Otherwise the guard or systemd also
 * passes the descriptors of the mount on. So that mount outlives a holder that is killed with
 * its daemon, or that cannot run at all.
 *
 * The main thread calls these functions in the order below, from the start of
 * the daemon to its exit. */
#ifndef FS_DAEMON_GUARD_FD_STORE_H
#define FS_DAEMON_GUARD_FD_STORE_H

#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/holder/holder_socket.h"
#include "fs/daemon/options/options.h"
#include "fs/mount/saved/takeover_state.h"

/* Who starts a successor after a crash. */
enum restarter { RESTARTER_NOBODY, RESTARTER_GUARD, RESTARTER_SYSTEMD };

struct fd_store {
	const struct reexec *reexec;
	const struct options *options;
	enum restarter restarter; /* constant after fd_store_forked() */
	bool takes_over; /* the mount comes from a holder, and is not made here */
	bool has_inherited; /* the descriptors of a mount that is not kept */
	/* The socket of such a mount's holder, if the descriptors were lost. */
	char found_holder[HOLDER_SOCKET_BYTES];
	struct takeover_state *takeover_state; /* nullptr: no mount is stored */
	/* Of the mount; 0: there is none yet. A repair reads it on any thread, also
	 * during the start. */
	atomic_int device;
	int sentry;		  /* its socket; 0: there is none */
	bool has_renewed;	  /* the holder has replaced the mount */
	struct holder_link *link; /* nullptr: there is none */
	bool is_announced; /* the guard knows that this daemon has started */
	atomic_bool is_stored; /* fd_store_put() has been called */
	struct buffer saved_results;
};

/* Call it before options_parse(). After a crash, it loads the configuration
 * that was in force. The file may have been edited since, and only an upgrade
 * checks such a change. */
void fd_store_load_config(const struct reexec *r, struct options *o);
/* Examine the mount of the previous daemon. If it cannot be taken over, it is
 * given up. False: a user has unmounted it meanwhile, so this daemon must exit.
 * r and o are lent forever. */
[[nodiscard]] bool fd_store_inherit(struct fd_store *s, struct reexec *r,
				    const struct options *o);
/* Call it after the forks, which may add a guard and leave systemd behind. */
void fd_store_forked(struct fd_store *s);
/* A holder answers the kernel now, so this start has no deadline. */
void fd_store_yield_to_holder(const struct fd_store *s);
/* Call it before the node is opened, while no thread but the log's runs. */
struct kv_session_resume fd_store_begin(struct fd_store *s);
/* The daemon has started, but cannot take its holder's mount yet. The guard
 * restarts it after a crash from now on. */
void fd_store_announce(struct fd_store *s);
/* Store the descriptors, because the daemon now serves. */
void fd_store_put(struct fd_store *s);
/* Remove them, because the daemon is about to unmount and wants no
 * successor. */
void fd_store_remove(const struct fd_store *s);
void fd_store_end(struct fd_store *s);

/* These are for any thread, while the daemon serves. */

/* Would the mount stay if this program ended, or executed another? */
bool fd_store_allows_successor(const struct fd_store *s);
/* Tell the guard whether another program must take over within --timeout. */
void fd_store_expect_successor(const struct fd_store *s, bool expects);
/* Return the descriptors that keep the mount alive. */
struct descriptors fd_store_descriptors(const struct fd_store *s);
/* The same, but none if the mount is kept. */
struct descriptors fd_store_passed_on(const struct fd_store *s);

#endif
