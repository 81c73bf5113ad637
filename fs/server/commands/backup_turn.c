/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/backup_turn.h"

#include <pthread.h>

#include "kv/backup/backup.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static TAILQ_HEAD(, backup_turn) turns = TAILQ_HEAD_INITIALIZER(turns);
static TAILQ_HEAD(, backup_turn) delayed = TAILQ_HEAD_INITIALIZER(delayed);

/* Lock held. */
static void interrupt_if_due(struct backup_turn *t)
{
	if (t != NULL && t == TAILQ_FIRST(&turns) && t->is_cancelled) {
		kv_backup_interrupt(t->kv);
	}
}

bool backup_turn_begin(struct backup_turn *t, struct command_call *call,
		       void (*request)(struct command_call *call))
{
	bool begins;

	pthread_mutex_lock(&lock);
	t->call = call;
	begins = TAILQ_EMPTY(&turns) || !TAILQ_FIRST(&turns)->is_cancelled;
	if (begins) {
		t->kv = call->kv;
		TAILQ_INSERT_TAIL(&turns, t, order);
		request(call);
	} else {
		TAILQ_INSERT_TAIL(&delayed, t, order);
	}
	pthread_mutex_unlock(&lock);
	return begins;
}

/* Lock held. */
static void wake_delayed(void)
{
	struct backup_turn *t;

	while ((t = TAILQ_FIRST(&delayed)) != NULL) {
		TAILQ_REMOVE(&delayed, t, order);
		call_wake(t->call);
	}
}

void backup_turn_cancel(struct backup_turn *t)
{
	pthread_mutex_lock(&lock);
	t->is_cancelled = true;
	interrupt_if_due(t);
	pthread_mutex_unlock(&lock);
}

void backup_turn_end(struct backup_turn *t)
{
	pthread_mutex_lock(&lock);
	if (t->kv != NULL) {
		struct backup_turn *next = TAILQ_NEXT(t, order);

		TAILQ_REMOVE(&turns, t, order);
		interrupt_if_due(next);
		wake_delayed();
	}
	pthread_mutex_unlock(&lock);
}
