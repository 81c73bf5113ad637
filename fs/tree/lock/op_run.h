/* SPDX-License-Identifier: Apache-2.0 */
/* op_run.h - the operations on runs (run.h), and what op_lock.c has to do for an
 * armed lock.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_LOCK_OP_RUN_H
#define FS_TREE_LOCK_OP_RUN_H

#include "fs/tree/change.h"
#include "fs/tree/lock/lock_record.h"

[[nodiscard]] int op_run(struct change *c); /* all four kinds */
/* Propose FS_OP_RUN_EXPIRE for each lost lock whose delay has passed. */
void op_run_timers(struct kv_timers *t);

/* Call this before a request of lock.h changes t in memory. If it would end or
 * weaken an armed lock, that lock is lost instead. Return whether it only asks for
 * the armed lock again, and so must change nothing. */
bool op_run_on_request(const struct change *c, struct lock_table *t,
		       const struct fs_lock *request);
/* The same before the locks of c->at->session are removed from t. */
void op_run_on_session_end(const struct change *c, struct lock_table *t);
/* Stage the loss that one of these two has made, if any. This is never
 * refused. */
[[nodiscard]] int op_run_put_loss(struct change *c, const struct lock_table *t);

#endif
