/* SPDX-License-Identifier: Apache-2.0 */
/* holder_link.h - the daemon's connection to its holder (protocol.h).
 *
 * The link has its own copies of the mount's descriptors. If the holder exits, a
 * thread gives them to the next holder at the socket, and starts a stand-in if
 * none comes. `health` warns meanwhile. If the holder reports an unmount, the
 * shutdown begins. A mount that is not kept goes on even if no holder can be started.
 *
 * For the main thread. The functions that return int block until the holder has
 * replied. STATUS_ENDED: the mount has ended, or is kept and the shutdown has begun.
 * After any other error, problem has one line. */
#ifndef FS_DAEMON_HOLDER_HOLDER_LINK_H
#define FS_DAEMON_HOLDER_HOLDER_LINK_H

#include "base/os/descriptors.h"
#include "fs/daemon/holder/holder.h"

struct holder_link;
struct takeover_state;

/* Does a holder listen at this path? */
bool holder_link_is_possible(const char *path);
/* Have it end its mount, if that is not kept and has neither a daemon nor a guard. Blocks. */
void holder_link_evict(const char *path);

struct holder_link_config {
	const struct options *options; /* lent until holder_link_close() */
	const char *socket;
	bool had_holder;	  /* at that socket, under the last daemon */
	struct descriptors mount; /* that the daemon has, or none; borrowed */
	struct holder_role role;  /* of a stand-in */
	bool serves;		  /* the daemon reads the device already */
};

/* This may fork. */
struct holder_link *holder_link_new(const struct holder_link_config *config);
/* Claim the holder, which is started if there is none. It answers the kernel until the
 * daemon serves. */
[[nodiscard]] int holder_link_await(struct holder_link *l,
				    struct buffer *problem);
/* Start the thread, after the last fork. */
void holder_link_start(struct holder_link *l);
/* "": no holder could be started. Not while the thread runs. */
const char *holder_link_path(const struct holder_link *l);
/* Return the descriptors of the mount. Their numbers never change, and they are
 * lent until holder_link_release(). Any thread. */
struct descriptors holder_link_descriptors(const struct holder_link *l);
/* Have the holder give the mount up and make a new one. */
[[nodiscard]] int holder_link_renew(struct holder_link *l,
				    struct buffer *problem);
/* On return this daemon alone may read the device, and the thread has stopped. A holder at
 * another socket than the wanted one is dismissed. */
[[nodiscard]] int holder_link_take_device(struct holder_link *l,
					  const char *wanted,
					  struct buffer *problem);
/* No successor will follow, so a holder that does not keep the mount must remove it. */
void holder_link_expect_nobody(struct holder_link *l);
/* The daemon stops. Return whether a holder will keep the mount. If the holder
 * has exited and the mount is in this namespace, this waits for the next one, as
 * the thread would. It may be called again. */
bool holder_link_stop(struct holder_link *l,
		      const struct takeover_state *state);
/* Give up the claim. Call it when no thread reads the device any more. */
void holder_link_release(struct holder_link *l);
void holder_link_close(struct holder_link *l); /* l may be nullptr */

#endif
