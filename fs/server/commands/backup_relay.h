/* SPDX-License-Identifier: Apache-2.0 */
/* backup_relay.h - passes a backup from its thread to the call that sends it.
 *
 * The relay holds one part at a time, so the thread of the backup advances only as
 * fast as the client reads. The control thread never waits. Either side may end
 * first; the later one frees the relay. */
#ifndef FS_SERVER_COMMANDS_BACKUP_RELAY_H
#define FS_SERVER_COMMANDS_BACKUP_RELAY_H

#include "fs/server/command_call.h"

struct backup_relay;

enum backup_relay_state {
	BACKUP_RELAY_EMPTY, /* the call gets one call_wake() */
	BACKUP_RELAY_PART,  /* call->out has the next part */
	BACKUP_RELAY_ENDED, /* call->status and call->text are those of kv_saved */
};

/* Begin a backup of call->kv, whose context for kv_backup_interrupt() is the relay.
 * The call is lent until backup_relay_stop(). */
struct backup_relay *backup_relay_start(struct command_call *call);
enum backup_relay_state backup_relay_take(struct backup_relay *relay);
/* A backup that has not ended is cancelled. The call must not be waiting. */
void backup_relay_stop(struct backup_relay *relay);

#endif
