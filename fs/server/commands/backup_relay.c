/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/backup_relay.h"

#include <pthread.h>

#include "base/mem.h"
#include "kv/backup/backup.h"

struct backup_relay {
	pthread_mutex_t lock; /* protects all fields */
	pthread_cond_t taken;
	struct command_call *call; /* nullptr: it has stopped the relay */
	bool is_call_waiting;
	struct buffer part;
	bool has_ended;
	int status;
	struct buffer text;
};

/* Release the lock, and free the relay if both sides are done with it. */
static void unlock(struct backup_relay *relay)
{
	bool is_unused = relay->call == nullptr && relay->has_ended;

	pthread_mutex_unlock(&relay->lock);
	if (is_unused) {
		pthread_cond_destroy(&relay->taken);
		pthread_mutex_destroy(&relay->lock);
		buffer_deinit(&relay->part);
		buffer_deinit(&relay->text);
		mem_free(relay);
	}
}

/* Lock held. */
static void wake(struct backup_relay *relay)
{
	if (relay->is_call_waiting) {
		relay->is_call_waiting = false;
		call_wake(relay->call);
	}
}

static bool on_part(void *context, struct bytes part)
{
	struct backup_relay *relay = context;
	bool is_wanted;

	pthread_mutex_lock(&relay->lock);
	while (relay->call != nullptr && relay->part.size > 0) {
		pthread_cond_wait(&relay->taken, &relay->lock);
	}
	is_wanted = relay->call != nullptr;
	if (is_wanted) {
		buffer_append_bytes(&relay->part, part);
		wake(relay);
	}
	unlock(relay);
	return is_wanted;
}

static void on_saved(void *context, int status, const char *text)
{
	struct backup_relay *relay = context;

	pthread_mutex_lock(&relay->lock);
	relay->has_ended = true;
	relay->status = status;
	buffer_printf(&relay->text, "%s", text);
	wake(relay);
	unlock(relay);
}

struct backup_relay *backup_relay_start(struct command_call *call)
{
	struct backup_relay *relay = mem_zalloc(sizeof *relay);

	pthread_mutex_init(&relay->lock, nullptr);
	pthread_cond_init(&relay->taken, nullptr);
	relay->call = call;
	kv_backup_stream(call->kv, on_part, on_saved, relay);
	return relay;
}

enum backup_relay_state backup_relay_take(struct backup_relay *relay)
{
	struct command_call *call = relay->call;
	enum backup_relay_state state = BACKUP_RELAY_EMPTY;

	pthread_mutex_lock(&relay->lock);
	if (relay->part.size > 0) {
		buffer_append_bytes(&call->out, buffer_bytes(&relay->part));
		buffer_reset(&relay->part);
		pthread_cond_signal(&relay->taken);
		state = BACKUP_RELAY_PART;
	} else if (relay->has_ended) {
		call->status = relay->status;
		buffer_append_bytes(&call->text, buffer_bytes(&relay->text));
		state = BACKUP_RELAY_ENDED;
	} else {
		relay->is_call_waiting = true;
	}
	unlock(relay);
	return state;
}

void backup_relay_stop(struct backup_relay *relay)
{
	pthread_mutex_lock(&relay->lock);
	CHECK(!relay->is_call_waiting);
	relay->call = nullptr;
	pthread_cond_signal(&relay->taken);
	unlock(relay);
}
