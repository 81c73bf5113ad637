/* SPDX-License-Identifier: Apache-2.0 */
/* stages.h - runs a request through the list of stages of its operation.
 *
 * A handler describes the request and starts its list. A stage has one job, and does not call the
 * next one. It returns one of these:
 *
 *   0              The request goes on.
 *   an errno       The request has failed. Only the rows with an `end` still run.
 *   STAGE_WAITS    The stage has begun a wait, and passes its result to stages_resume().
 *   STAGE_REPLIED  The stage has answered the request, or has left that to a callback.
 *
 * At the end of its list, a request is answered with its error, or with plain success.
 *
 *   SG1  A wait may end on any thread, even before the stage has returned. So nobody touches the
 *        request once a stage has returned STAGE_WAITS (request.h, Q2).
 *   SG2  A stage that waits must first copy what the request has borrowed (request_keep_data()).
 *   SG3  After a takeover, a request runs through its list again, although its proposal may have
 *        been applied (saved/pending.h, pending_outcome()). A stage must not refuse it then. */
#ifndef FS_MOUNT_REQUEST_STAGES_H
#define FS_MOUNT_REQUEST_STAGES_H

#include "fs/mount/request/request.h"

enum { STAGE_WAITS = -1, STAGE_REPLIED = -2 };

typedef int (*stage_function)(struct request *r);

/* A row has either `run` or `end`. A list ends with an empty row. */
struct stage {
	stage_function run;
	/* This also runs after a failure. Its result replaces the error so far. */
	int (*end)(struct request *r, int error);
	bool (*when)(const struct request *r); /* nullptr: always */
};

void stages_run(struct request *r, const struct stage *list);
/* The stage that has waited has this result. If that is STAGE_WAITS or STAGE_REPLIED, nothing is
 * done, so the result of another stage's function may be passed on. */
void stages_resume(struct request *r, int result);
/* The same for a wait whose error does not matter. */
void stages_go_on(struct request *r, int ignored);

/* --- A stage returns the result of these ---------------------------------- */

/* Continue with the first row of another list. */
[[nodiscard]] int stages_switch(struct request *r, const struct stage *list);
/* Continue with an earlier row of this list. */
[[nodiscard]] int stages_go_back(struct request *r, stage_function to);
/* Run this stage again after request_pause(), unless that fails. */
[[nodiscard]] int stages_pause(struct request *r);
/* Run it again on a worker, whatever signals arrive. submit: one of base/workers.h. */
[[nodiscard]] int stages_poll(struct request *r,
			      void (*submit)(struct workers *, struct work *));

/* --- Stages that many lists have (request.h) ------------------------------ */

int stage_barrier(struct request *r); /* request_barrier_for_inode() */
int stage_barrier_for_all(
	struct request *r);	      /* request_barrier(), as --reads says */
int stage_propose(struct request *r); /* request_propose() for r->op */
/* request_invalidate_pages(). The request goes on even if that fails. */
int stage_invalidate_pages(struct request *r);
/* request_drop_pages() for the file that r->result describes. */
int stage_drop_pages(struct request *r);

#endif
