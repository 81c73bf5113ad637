/* SPDX-License-Identifier: Apache-2.0 */
/* holder_link.h - the daemon's connection to its holder (protocol.h).
 *
 * The link has its own copies of the mount's descriptors. If the holder exits, a
 * thread gives them to the next holder at the socket, and starts a stand-in if
 * none comes. `health` warns meanwhile. If the holder reports an unmount, the
 * shutdown begins.
 *
 * For the main thread. The functions that return int block until the holder has
 * replied. STATUS_ENDED: the shutdown has begun. After any other error, problem
 * has one line. */
#ifndef FS_DAEMON_HOLDER_HOLDER_LINK_H
#define FS_DAEMON_HOLDER_HOLDER_LINK_H

#include "base/os/descriptors.h"
#include "fs/daemon/options/options.h"

struct holder_link;
struct takeover_state;

/* Does a holder listen at this path? */
bool holder_link_is_possible(const char *path);

/* Claim a holder, which goes on answering the kernel. It is started if there is
 * none. mount: the descriptors that the daemon already has, or none; borrowed.
 * previous: the socket of the holder that has had them, or nullptr for o->holder. o
 * is lent until holder_link_close(). This may fork. */
[[nodiscard]] int holder_link_open(const char *previous,
				   const struct options *o,
				   const struct descriptors *mount,
				   struct holder_link **link,
				   struct buffer *problem);
/* Start the thread, after the last fork. */
void holder_link_start(struct holder_link *l);
const char *holder_link_path(const struct holder_link *l);
/* Return the descriptors of the mount. Their numbers never change, and they are
 * lent until holder_link_release(). Any thread. */
struct descriptors holder_link_descriptors(const struct holder_link *l);
/* Have the holder give the mount up and make a new one. */
[[nodiscard]] int holder_link_renew(struct holder_link *l,
				    struct buffer *problem);
/* On return this daemon alone may read the device. Then the holder at o->holder
 * keeps the mount, or none without o->keeps_mount. Any other is dismissed. */
[[nodiscard]] int holder_link_take_device(struct holder_link *l,
					  struct buffer *problem);
/* The daemon stops. Return whether a holder will keep the mount. If the holder
 * has exited and the mount is in this namespace, this waits for the next one, as
 * the thread would. It may be called again. */
bool holder_link_stop(struct holder_link *l,
		      const struct takeover_state *state);
/* Give up the claim. Call it when no thread reads the device any more. */
void holder_link_release(struct holder_link *l);
void holder_link_close(struct holder_link *l); /* l may be nullptr */

#endif
