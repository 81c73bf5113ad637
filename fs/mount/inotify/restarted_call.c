/* SPDX-License-Identifier: Apache-2.0 */
/* restarted_call.c - makes a call wait until the kernel has moved a directory (moved_directory.c).
 *
 * A LOOKUP that comes too early cannot wait, because its caller holds a lock that the injector
 * needs. So it fails with ESTALE, and the kernel begins the call again. That call holds no lock
 * when it checks the permissions of the directory, so its GETATTR can wait. */
#include "fs/mount/inotify/inotify_internal.h"
#include "fs/mount/kernel/caller.h"

enum {
	/* On an overloaded machine, one round of the thread can take a second. */
	WAIT_MS = 5000,
	/* Callers without a thread id cannot be told from those that hold a lock. */
	HIDDEN_WAIT_MS = 50,
};

/* Return the record of this thread, or else a free one, or nullptr. The lock is held. */
static struct restarted_call *find(struct restarted_calls *all, pid_t thread)
{
	struct restarted_call *unused = nullptr;

	for (size_t i = 0; i < RESTARTED_CALLS_MAX; i++) {
		struct restarted_call *call = &all->calls[i];

		if (call->ino != 0 && call->thread == thread) {
			return call;
		}
		if (!call->is_waiting &&
		    (unused == nullptr || call->ino == 0)) {
			unused = call;
		}
	}
	return unused;
}

/* The kernel tries by itself if the injector has failed for this call, and in calls such as
 * mkdir(2), which it does not repeat for their last name. */
bool inotify_restarts_lookup(struct inotify *inotify, uint64_t dir,
			     uint64_t ino, pid_t thread)
{
	uint64_t last_dir = kernel_inodes_last_dir(inotify->inodes, ino);
	uint64_t index = kv_applied(inotify->kv);
	struct restarted_calls *all = &inotify->restarted;
	bool restarts = last_dir != 0 && last_dir != dir &&
			injector_is_wanted() && !caller_makes_name(thread);
	struct restarted_call *call;

	pthread_mutex_lock(&inotify->lock);
	call = find(all, thread);
	if (call == nullptr || all->is_late) {
		restarts = false;
	} else if (call->thread == thread && call->ino == ino &&
		   !call->is_waiting) {
		call->ino = 0;
		restarts = false;
	}
	if (restarts) {
		all->waiting_count += call->is_waiting ? 0 : 1;
		*call = (struct restarted_call){thread, dir, ino, index, true};
		pthread_cond_signal(&inotify->wake);
	}
	pthread_mutex_unlock(&inotify->lock);
	return restarts;
}

bool restarted_call_waits(struct inotify *inotify, pid_t thread,
			  uint64_t arrived_ms)
{
	struct restarted_calls *all = &inotify->restarted;
	uint64_t due_ms = arrived_ms + (thread != 0 ? WAIT_MS : HIDDEN_WAIT_MS);
	const struct restarted_call *call;
	bool waits;

	pthread_mutex_lock(&inotify->lock);
	call = all->waiting_count > 0 ? find(all, thread) : nullptr;
	waits = call != nullptr && call->is_waiting && !all->is_late;
	all->is_late |= waits && clock_ms() >= due_ms;
	pthread_mutex_unlock(&inotify->lock);
	return waits;
}

bool restarted_call_is_in(struct inotify *inotify, uint64_t dir)
{
	const struct restarted_calls *all = &inotify->restarted;
	bool is_in = false;

	pthread_mutex_lock(&inotify->lock);
	for (size_t i = 0; all->waiting_count > 0 && i < RESTARTED_CALLS_MAX;
	     i++) {
		is_in |= all->calls[i].is_waiting && all->calls[i].dir == dir;
	}
	pthread_mutex_unlock(&inotify->lock);
	return is_in;
}

/* If the move could not be replayed, as for a mount point, the directory is followed now.
 * The record stays only if that fails too, or it would let a later call come too early. */
void restarted_calls_serve(struct inotify *inotify, uint64_t index)
{
	struct restarted_calls *all = &inotify->restarted;

	pthread_mutex_lock(&inotify->lock);
	for (size_t i = 0; all->waiting_count > 0 && i < RESTARTED_CALLS_MAX;
	     i++) {
		struct restarted_call *call = &all->calls[i];
		uint64_t ino = call->ino;
		bool is_placed;

		if (!call->is_waiting || call->index > index) {
			continue;
		}
		pthread_mutex_unlock(&inotify->lock);
		is_placed = moved_directories_follow_one(inotify, ino);
		pthread_mutex_lock(&inotify->lock);
		if (call->ino == ino) {
			call->is_waiting = false;
			call->ino = is_placed ? 0 : ino;
			all->waiting_count--;
		}
	}
	all->is_late = false;
	pthread_mutex_unlock(&inotify->lock);
}
