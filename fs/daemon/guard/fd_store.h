/* SPDX-License-Identifier: Apache-2.0 */
/* fd_store.h - stores the descriptors of the mount with the guard or with
 * systemd, so that a successor can take the mount over.
 *
 * The main thread calls these functions in the order below, from the start of
 * the daemon to its exit.
 *
 * Calls in a mount that no daemon serves must fail at a deadline. The table has
 * the legal values of struct keeping, and who enforces that deadline:
 *
 *   restarter  keeper   origin       while this daemon starts  after its exit
 *   nobody     nobody   self         no call waits             (1)
 *   guard      guard    self         no call waits             guard
 *   systemd    systemd  self         no call waits             sentry
 *   nobody     nobody   predecessor  alarm (2)                 (1)
 *   guard      guard    predecessor  alarm, guard              guard
 *   systemd    systemd  predecessor  alarm, the last sentry    sentry
 *   nobody     nobody   holder (3)   holder                    (1)
 *   guard      guard    holder (3)   holder                    guard
 *   systemd    systemd  holder (3)   holder                    sentry
 *   any        holder   holder       holder                    holder
 *
 * (1) The mount ends with the daemon; the sentry aborts what is left (sentry.h).
 * (2) The thread raftfs-alarm, from fd_store_begin() until the node is open, or after
 *     a restart until the mount is. On a soft mount, vacancy.h postpones the deadlines of
 *     these three rows for a successor that is slow.
 * (3) --keep-mount has been turned off, so the holder is dismissed once this daemon
 *     has the mount (fs/daemon/holder/kept_mount.h). */
#ifndef FS_DAEMON_GUARD_FD_STORE_H
#define FS_DAEMON_GUARD_FD_STORE_H

#include <pthread.h>
#include <semaphore.h>

#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/guard/vacancy.h"
#include "fs/daemon/options/options.h"
#include "fs/mount/saved/takeover_state.h"

/* Who starts a successor after a crash. */
enum restarter { RESTARTER_NOBODY, RESTARTER_GUARD, RESTARTER_SYSTEMD };
/* Who keeps the descriptors of the mount for that successor. */
enum keeper { KEEPER_NOBODY, KEEPER_GUARD, KEEPER_SYSTEMD, KEEPER_HOLDER };
/* Where the mount comes from. SELF: this daemon mounts, unless it has --no-mount. */
enum mount_origin { ORIGIN_SELF, ORIGIN_PREDECESSOR, ORIGIN_HOLDER };

struct keeping {
	enum restarter restarter;
	enum keeper keeper;
	enum mount_origin origin;
};

struct keeping_facts {
	bool has_guard;
	bool has_systemd;
	bool keeps_mount; /* the option */
	bool has_inherited; /* the descriptors of a mount that can be taken over */
	bool finds_holder; /* one has the mount at present */
};

struct keeping fd_store_derive(struct keeping_facts facts); /* pure */

struct fd_store {
	const struct reexec *reexec;
	const struct options *options;
	struct keeping keeping; /* constant after fd_store_forked() */
	struct takeover_state *takeover_state; /* nullptr: no mount is stored */
	/* Of the mount; 0: there is none yet. A repair reads it on any thread, also
	 * during the start. */
	atomic_int device;
	int sentry;		  /* its socket; 0: there is none */
	bool has_renewed;	  /* the holder has replaced the mount */
	struct holder_link *link; /* nullptr: there is none */
	bool is_announced; /* the guard knows that this daemon has started */
	atomic_bool is_stored; /* fd_store_put() has been called */
	uint64_t deadline_ms;  /* of the takeover */
	struct buffer saved_results;
	struct vacancy vacancy;
	bool has_alarm;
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
[[nodiscard]] bool fd_store_inherit(struct fd_store *s, struct reexec *r,
				    const struct options *o);
/* Call it after the forks, which may add a guard and leave systemd behind. */
void fd_store_forked(struct fd_store *s);
/* A holder has the mount now, so the guard and systemd must let go of it. */
void fd_store_yield_to_holder(const struct fd_store *s);
/* Call it before the node is opened, while no thread but the log's runs. Without
 * a holder: if the deadline passes before the node is open, the mount is given up and
 * the program is executed again. A hard mount waits longer (absence_lets_wait()). */
struct kv_session_resume fd_store_begin(struct fd_store *s);
void fd_store_node_opened(struct fd_store *s); /* or failed to */
/* Call it just before mount_open(). It blocks until the saved results are final and
 * no other process reads the predecessor's device. */
void fd_store_take_device(const struct fd_store *s, struct kv *kv);
/* The start is over, whether it has succeeded or not. */
void fd_store_started(struct fd_store *s);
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
