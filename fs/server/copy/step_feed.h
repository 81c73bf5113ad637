/* SPDX-License-Identifier: Apache-2.0 */
/* step_feed.h - makes staging directories for a call (command_call.h), and fills them
 * with the steps of a step_queue. Many operations are in flight at once.
 *
 * After proposal_set_open(), a command calls step_feed_stage(), and step_feed_staged()
 * in its next step. Then it repeats this:
 *
 *   1. step_feed_advance(), which proposes what is ready.
 *   2. If step_feed_has_room(), step_queue_add(&feed.queue, step) and call_yield().
 *      Otherwise proposal_set_wait().
 *
 * After the last step it waits in the same way until the queue is empty. Only then may it
 * propose the operation that uses the directories.
 *
 * The call holds a reference to each directory. If the daemon exits, that is dropped, and
 * the leader discards the directory. */
#ifndef FS_SERVER_COPY_STEP_FEED_H
#define FS_SERVER_COPY_STEP_FEED_H

#include "fs/server/command_call.h"
#include "fs/server/copy/step_queue.h"

/* It begins as all zeros. */
struct step_feed {
	struct step_queue queue; /* it begins with the first directory */
	struct buffer stagings;	 /* their inode numbers, as uint64_t */
	bool is_used; /* set by the caller: the directories are not discarded */

	/* After a failure: the status of the proposal, or else the errno of
	 * step_queue_applied(), and the path of step_queue_blame(). */
	int status;
	int error;
	struct buffer blamed;
};

/* Propose a staging directory that only root may enter. It joins the quota of the
 * directory limited_dir, unless that is 0. Its operations have feed.queue.allowance. */
enum call_progress step_feed_stage(struct command_call *call,
				   const struct step_feed *f,
				   uint64_t limited_dir, call_step next);
/* Return the directory that was made, or 0 after a failure. */
uint64_t step_feed_staged(struct command_call *call, struct step_feed *f);
/* False: a step has failed. Otherwise the queue is empty, or an operation is in flight. */
bool step_feed_advance(struct command_call *call, struct step_feed *f);
bool step_feed_has_room(const struct step_feed *f);
/* Answer with f->status, which is not 0. */
enum call_progress step_feed_refuse_status(struct command_call *call,
					   const struct step_feed *f);
/* Discard the directories unless they are used. Nothing may be in flight. The feed is all
 * zeros afterwards. */
void step_feed_deinit(struct command_call *call, struct step_feed *f);

#endif
