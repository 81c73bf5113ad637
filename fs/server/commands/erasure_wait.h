/* SPDX-License-Identifier: Apache-2.0 */
/* erasure_wait.h - the second half of `forget --wait`: waits until the members
 * have erased what was forgotten, and says who has not.
 *
 * Each poll of the members is followed by a response with the progress. */
#ifndef FS_SERVER_COMMANDS_ERASURE_WAIT_H
#define FS_SERVER_COMMANDS_ERASURE_WAIT_H

#include "fs/server/command_call.h"
#include "kv/erasure/erasure.h"

enum {
	ERASURE_WAIT_EXIT_INCOMPLETE = 3,
	/* The leader may need so long to learn that a file was closed. */
	ERASURE_WAIT_CLOSE_MS = 5000,
};

struct erasure_wait {
	struct bytes inos;   /* the forgotten files, as uint64_t; lent */
	uint64_t kept_count; /* of those that were still in the state */
	uint64_t began_ms;
	struct kv_erasure erasure;
};

/* Call this when the last FORGET is applied. -EIO, -EUCLEAN. */
[[nodiscard]] int erasure_wait_init(struct erasure_wait *w, struct kv *kv,
				    struct bytes inos);
/* The step after kv_erasure_poll() of w->erasure: send the result, or else the
 * progress. `next` then polls again. */
enum call_progress erasure_wait_answer(struct command_call *call,
				       struct erasure_wait *w, call_step next);

#endif
