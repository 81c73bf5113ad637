/* SPDX-License-Identifier: Apache-2.0 */
/* kept_mount.h - how a daemon gets its mount from a holder.
 *
 * The daemon claims the holder before it opens its node, because the takeover
 * state tells which session to continue. It takes the device as late as it can.
 * Until then the holder answers the kernel, so the start may take any time.
 *
 * The main thread calls these functions in this order, if s->takes_over. Their
 * errors are those of holder_link.h. */
#ifndef FS_DAEMON_HOLDER_KEPT_MOUNT_H
#define FS_DAEMON_HOLDER_KEPT_MOUNT_H

#include "fs/daemon/guard/fd_store.h"

/* Set s->link, s->takeover_state and s->device. Call it before
 * fd_store_begin(). */
[[nodiscard]] int kept_mount_claim(struct fd_store *s, struct buffer *problem);
/* Replace a mount that has shown another tree than that of kv. Nothing but kv
 * may use the takeover state, because that is replaced too. */
[[nodiscard]] int kept_mount_renew(struct fd_store *s, struct kv *kv,
				   struct buffer *problem);
/* Call it repeatedly while the node waits for its cluster. The calls in a hard mount
 * wait as long as that goes on, unless this daemon has turned the option off. */
void kept_mount_postpone(const struct fd_store *s);
/* On return the holder no longer answers, and the mount must be opened. */
[[nodiscard]] int kept_mount_take(struct fd_store *s, struct kv *kv,
				  struct buffer *problem);

/* These may be called for any daemon. */

/* The daemon serves this device. A mount that is not kept gets its holder now, unless it has
 * no takeover state because nothing follows this daemon's exit. */
void kept_mount_serve(struct fd_store *s, int device);
/* The daemon stops. Does a holder keep the mount? If not, it must be removed. */
bool kept_mount_stays(const struct fd_store *s);
/* No thread reads the device any more, so the holder may. */
void kept_mount_release(const struct fd_store *s);

#endif
