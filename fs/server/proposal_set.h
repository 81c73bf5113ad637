/* SPDX-License-Identifier: Apache-2.0 */
/* proposal_set.h - the proposals that a call (command_call.h) has in flight while
 * its steps go on. Only the call's steps and dispatch.h use these functions.
 *
 *   PS1  Proposals of one set may be applied in any order, and any of them may
 *        fail alone: a leader can refuse one message and accept the next. So a
 *        caller adds an operation only when all that it needs has succeeded.
 *   PS2  The open sets of a daemon divide PROPOSAL_SET_COUNT_MAX proposals and
 *        PROPOSAL_SET_BYTES_MAX bytes of data among them, but each may always
 *        have one proposal.
 *   PS3  A call is freed only when its proposals are answered. So what its
 *        deinit() proposes comes after them. */
#ifndef FS_SERVER_PROPOSAL_SET_H
#define FS_SERVER_PROPOSAL_SET_H

#include "fs/server/command_call.h"

/* Other writers wait behind what is in flight. With more data than that of one
 * write, a slow link could make them time out. */
enum {
	PROPOSAL_SET_COUNT_MAX = 256,
	PROPOSAL_SET_BYTES_MAX = LIMIT_WRITE_BYTES,
};

struct proposal_answer {
	uint64_t tag;
	int status;		 /* as for kv_done */
	struct fs_result result; /* if status is 0 */
};

void proposal_set_open(struct command_call *call);
/* The set must be empty. A call without one is left as it is. */
void proposal_set_close(struct command_call *call);
/* Return the part of `total` that each open set has, which is at least 1. */
size_t proposal_set_share(size_t total);

/* A proposal is in the set until its answer is taken. */
size_t proposal_set_count(const struct command_call *call);
bool proposal_set_has_room(const struct command_call *call, size_t data_bytes);
/* Propose op in the name of the user, with the whole of --timeout. */
void proposal_set_add(struct command_call *call, const struct fs_op *op,
		      uint64_t tag);
/* Take the answer that has arrived first. False: there is none yet. */
bool proposal_set_take(struct command_call *call,
		       struct proposal_answer *answer);
/* Continue with `next` when there is an answer. The set must not be empty. */
enum call_progress proposal_set_wait(struct command_call *call, call_step next);
/* Drop the answers of a call that has ended. Return whether it must wait for
 * more (PS3). It is then woken as after proposal_set_wait(). */
bool proposal_set_lingers(struct command_call *call);

#endif
