/* SPDX-License-Identifier: Apache-2.0 */
/* tunnels.h - the mount's end of the tunnels of fs/control/tunnel.h.
 *
 * A tunnel is a pair of sockets. The ioctls move bytes through one end. The server gets the other
 * end and the visitor with the first byte, and treats it like a connection of the control socket.
 *
 *   TU1  Only the user who has opened a tunnel can use it, or add proofs to it.
 *   TU2  A tunnel counts as HOLDING_TUNNELS. From a request of several parts until the next
 *        answer, it also counts as a draft of the largest size.
 *   TU3  A call that waits is answered by a thread of its own, which the first tunnel starts.
 *
 * Tunnels are not in the takeover state. Functions return 0 or a positive errno. Any thread. */
#ifndef FS_MOUNT_TUNNEL_TUNNELS_H
#define FS_MOUNT_TUNNEL_TUNNELS_H

#include "fs/control/tunnel.h"
#include "fs/control/visitor.h"
#include "fs/mount/request/request.h"

struct tunnels *tunnels_new(void);
/* Answer the calls that wait, and let no further one wait. */
void tunnels_stop(struct tunnels *all);
void tunnels_free(struct tunnels *all);

/* The visitor is given. */
[[nodiscard]] int tunnels_open(struct tunnels *all, uint64_t handle,
			       struct visitor *visitor,
			       struct tunnel_token *token);
void tunnels_close(struct tunnels *all,
		   uint64_t handle); /* it need not have one */
/* Call change() for the visitor of the token, with a mutex held, unless the server has it. */
[[nodiscard]] int
tunnels_amend(struct tunnels *all, const char *token, uint32_t uid,
	      int (*change)(struct visitor *v, const void *argument),
	      const void *argument);

/* Is this the first proof of the handle's visitor, which the server does not have yet? */
bool tunnels_has_proof(struct tunnels *all, uint64_t handle,
		       struct visitor_proof proof);

/* The handlers of these ioctls (fs/mount/ioctl/dispatch.h). */
void tunnels_send(struct request *r, const void *argument);
void tunnels_receive(struct request *r, const void *argument);
void tunnels_wait(struct request *r, const void *argument);

#endif
