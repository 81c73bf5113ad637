/* SPDX-License-Identifier: Apache-2.0 */
/* lock_holder.h - the life of a lock, as its node sees it.
 *
 * The tree forgets a lock when the session of its node ends, but the program does
 * not. So the node keeps a holder for each lock owner and each open file (handle)
 * through which that owner has asked for a lock. The holder remembers the session
 * of the grant, which is called its fence. request/fences.h says what a fence stops.
 *
 * Only holder_step() changes the state. Its events are in lower case here:
 *
 *           listed             granted            claimed
 *    IDLE ---------> LISTED -----------> HELD -------------> CLAIMED
 *     |   <---------                     | |  <-------------   |
 *     |    unlisted                      | |     returned      | defeated
 *     |                         unlisted | |                   v
 *     |                                  | '----- defeated --> LOST
 *     |                                  |                     | unlisted
 *     |            borrowed              v        defeated     v
 *     '--------------------------> ONLY_FENCED ----------> LOST_UNLOCKED
 *
 * From any state, `freed` leads back to IDLE, and only that clears `fence`. It happens
 * at the last close of the handle, and when the owner unlocks all that it has while that
 * session lasts. So unlocking a lost lock ends nothing, except for SQLite
 * (locker.h, LC7). lock_holder.c has the whole table.
 *
 * A node that is cut off cannot see its session end, so that is no event. A holder whose
 * session has ended, and that is in neither lost state, is called dormant. The tree refuses
 * whatever names that session. An outage goes like this:
 *
 *   1. A program calls flock(2). The tree grants the lock in session 10: HELD, with
 *      fence 10.
 *   2. The node is cut off, and the others end session 10. Anybody may take the lock
 *      now. The program calls write(2), which waits on a hard mount.
 *   3. The node returns, and opens session 20. Before it proposes anything else, it
 *      reads what has become of all dormant locks of the process. Nobody has taken
 *      any, so it proposes to move them to session 20: CLAIMED.
 *   4. The daemon crashes. Its successor restores the holder from its record, but cannot
 *      know whether the reclaim was applied. So it repeats step 3, which finds the lock
 *      in either session.
 *   5. The reclaim is applied: HELD, with fence 20. The write is proposed in that
 *      session, and the program has noticed nothing but a delay.
 *
 * Step 3 may find a lock defeated: another node has held a conflicting one, however
 * briefly. Then all holders of the process are lost, also those of other files, and the write
 * fails with EIO. A takeover changes nothing about that. Another node also defeats a lock by
 * removing or replacing its file, unless it is a shared one of a read-only handle (locker.h, LC14).
 *
 * But suppose that another thread had unlocked or closed the defeated lock in step 2,
 * after the write began. The process no longer relies on that lock, so its other locks
 * come back. freed_ms is set, and only the write fails, because it began earlier.
 *
 *   HO1  A holder has a fence exactly if it is neither IDLE nor LISTED.
 *   HO2  Only a holder with a fence has freed_ms.
 *   HO3  A lost lock never comes back: only `freed` leaves the two lost states.
 *   HO4  A released handle has a time of its last close.
 *   HO5  Local locks that are exclusive are also held.
 *
 * holder_check() executes these, and holder_step() HO3. The locker's mutex protects
 * everything here. */
#ifndef FS_MOUNT_LOCK_LOCK_HOLDER_H
#define FS_MOUNT_LOCK_LOCK_HOLDER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uthash.h>

enum holder_state {
	HOLDER_IDLE, /* it is freed once it has no commands */
	/* The tree may list something of its owner, but no grant through this handle has
	 * set a fence. For example, its request waits. */
	HOLDER_LISTED,
	HOLDER_HELD,
	HOLDER_CLAIMED, /* its locks may be in a later session than its fence */
	/* There is nothing to unlock: the lock has gone with its session, or the fence is that
	 * of another file of a database. */
	HOLDER_ONLY_FENCED,
	HOLDER_LOST,
	HOLDER_LOST_UNLOCKED, /* nothing of it is left in the tree */
	HOLDER_STATES,
};

enum holder_event {
	/* The result of a command says that its owner has a lock or a request on the file, or
	 * none. */
	HOLDER_ON_LISTED,
	HOLDER_ON_UNLISTED,
	HOLDER_ON_GRANTED,  /* the program is told of a grant */
	HOLDER_ON_BORROWED, /* locker_set_fence() */
	HOLDER_ON_CLAIMED,  /* an FS_OP_RECLAIM is proposed */
	HOLDER_ON_RETURNED, /* all that the process relies on is back */
	HOLDER_ON_DEFEATED,
	HOLDER_ON_FREED,
	HOLDER_EVENTS,
};

/* locker.h, LC11. Each byte of the local range has a bit. */
struct local_locks {
	uint8_t held;
	uint8_t exclusive; /* of those */
	uint64_t since_ns; /* the last grant */
};

/* holder_record.h says which fields outlive the daemon. */
struct holder {
	uint64_t handle;
	uint64_t owner;
	bool is_flock;
	uint32_t pid; /* of the last grant; holder_set_process() */
	bool fences_process; /* its loss fences all handles of the process (locker.h, LC7) */
	bool is_read_only;		  /* its handle is (locker.h, LC14) */
	bool is_repeated, has_whole_file; /* locker_guards_maps() */

	enum holder_state state;
	uint64_t fence;
	struct local_locks local;

	/* When it gave up a lock that proved to be defeated; 0: it has not, or no earlier change
	 * is left. holder_set_freed() */
	uint64_t freed_ms;
	/* When a descriptor of the handle was last closed; 0: never. Only the RELEASE, a moment
	 * later, shows that it was the last one. */
	uint64_t closed_ms;
	bool is_released;

	unsigned commands;
	/* An unanswered command has frees_loss, and a takeover must restore that. */
	bool must_downgrade;
	uint64_t refused_hash; /* of the last refused reclaim; 0: none */

	uint32_t slot; /* in the takeover state */
	uint64_t ino;
	struct lock_process *process;
	LIST_ENTRY(holder) process_link;
	LIST_ENTRY(holder) handle_link, owner_link; /* holder_groups.h */
	bool is_touched;			    /* holder_touch() */
	LIST_ENTRY(holder) touched_link;
	LIST_ENTRY(holder) link; /* in its file */
};

/* It exists while it has holders. */
struct lock_process {
	uint32_t pid;
	LIST_HEAD(, holder) holders;
	size_t loss_count; /* of those with holder_has_loss() */
	struct lock_processes *all;
	UT_hash_handle hh;
};

/* It begins as all zeros. */
struct lock_processes {
	struct lock_process *by_pid;
	size_t loss_count;     /* of all of them */
	uint64_t grants[1021]; /* a cache of who has locked which file */
};

/* Return a copy of `initial` that is listed under its process. */
struct holder *holder_new(struct lock_processes *all,
			  const struct holder *initial);
void holder_free(struct holder *h);
/* Unless session is 0, it becomes the fence. An impossible event aborts. */
void holder_step(struct holder *h, enum holder_event event, uint64_t session);
void holder_set_freed(struct holder *h, uint64_t freed_ms);
void holder_set_process(struct holder *h, uint32_t pid);
/* Its process has been granted a lock. is_whole: that is exclusive, and covers the file. */
void holder_note_grant(struct holder *h, bool is_whole);
void holder_check(const struct holder *h);
/* nullptr: the process has no holder. */
struct lock_process *lock_process_find(const struct lock_processes *all,
				       uint32_t pid);

/* Must a close propose an unlock for it? */
static inline bool holder_may_hold(const struct holder *h)
{
	return h->state != HOLDER_IDLE && h->state != HOLDER_ONLY_FENCED &&
	       h->state != HOLDER_LOST_UNLOCKED;
}

static inline bool holder_is_lost(const struct holder *h)
{
	return h->state == HOLDER_LOST || h->state == HOLDER_LOST_UNLOCKED;
}

static inline bool holder_has_loss(const struct holder *h)
{
	return holder_is_lost(h) || h->freed_ms != 0;
}

/* session: the one in use. */
static inline bool holder_is_dormant(const struct holder *h, uint64_t session)
{
	return h->fence != 0 && h->fence != session && !holder_is_lost(h);
}

/* No lock has this owner (locker_set_fence()). */
static inline bool holder_has_borrowed(const struct holder *h)
{
	return h->owner == ~h->handle;
}

#endif
