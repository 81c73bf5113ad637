/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/lock_losers.h"

#include "base/log_limit.h"
#include "fs/mount/fence/lock_family.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/fences.h"

/* A command does not wait for the reclaims, so a lock that may come back counts as lost. */
static bool stops_command(void *context, pid_t process)
{
	static struct log_limit limit;
	struct mount *m = context;

	if (locker_sound_session(m->locker) != 0) {
		return false;
	}
	if (!fences_stop_process(m, process, clock_ms())) {
		return lock_family_is_dormant(m->locker, process);
	}
	log_limit_warn(
		&limit, clock_ms(),
		"raftfsctl runs under a lost lock, so it can change nothing; "
		"restart the process that raftfsctl health names: pid=%d",
		(int)process);
	return true;
}

/* The process that took the lock has exited. Return false if none is seen to have it now. */
static bool list_heirs(struct mount *m, uint64_t ino, struct buffer *losers)
{
	size_t size_before = losers->size;
	struct proc_list all;

	proc_list_processes(&all);
	while (proc_list_next(&all)) {
		struct heir_query q = fences_heir_query(m, all.number);

		if (lock_heirs_has_file(&q, ino)) {
			buffer_append(losers,
				      &(struct lost_lock){ino, all.number},
				      sizeof(struct lost_lock));
		}
	}
	return losers->size > size_before;
}

static void list_losers(void *context, struct buffer *losers)
{
	struct mount *m = context;
	CLEANUP(buffer_deinit) struct buffer losses = {};
	struct locker_loss loss;

	locker_list_losses(m->locker, &losses);
	for (size_t pos = 0;
	     pos < losses.size &&
	     losers->size <= LOST_LOCKS_NAMED * sizeof(struct lost_lock);
	     pos += sizeof loss) {
		memcpy(&loss, losses.data + pos, sizeof loss);
		if (!caller_has_exited((pid_t)loss.pid) ||
		    !list_heirs(m, loss.ino, losers)) {
			buffer_append(losers,
				      &(struct lost_lock){loss.ino,
							  (pid_t)loss.pid},
				      sizeof(struct lost_lock));
		}
	}
}

const struct lost_locks_source lock_losers_source = {list_losers,
						     stops_command};
