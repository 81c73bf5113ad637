/* SPDX-License-Identifier: Apache-2.0 */
/* backup_turn.h - lets a call cancel its own backup, and not that of another call.
 *
 * kv saves one backup at a time, in the order of the requests, and kv_backup_interrupt() hits
 * whichever that is. So the interruption is held back until the earlier calls have ended. It also
 * hits a request that waits in kv, so none is made while a cancelled backup is ending.
 * Any thread. */
#ifndef FS_SERVER_COMMANDS_BACKUP_TURN_H
#define FS_SERVER_COMMANDS_BACKUP_TURN_H

#include <sys/queue.h>

#include "fs/server/command_call.h"

/* It begins as all zeros. */
struct backup_turn {
	struct kv *kv; /* NULL: the backup has not begun */
	bool is_cancelled;
	struct command_call *call;
	TAILQ_ENTRY(backup_turn) order;
};

/* Call `request`, which asks kv for the backup. False: not yet; try again after
 * call_wake(). */
bool backup_turn_begin(struct backup_turn *t, struct command_call *call,
		       void (*request)(struct command_call *call));
void backup_turn_cancel(struct backup_turn *t);
void backup_turn_end(struct backup_turn *t);

#endif
