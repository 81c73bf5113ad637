/* SPDX-License-Identifier: Apache-2.0 */
/* locker_internal.h - what the files of the locker share.
 *
 * Each call becomes a command, which may outlive its answer:
 *
 *   call --> queue --propose--> result --> answered
 *             ^ ^                 |  |
 *             | '-- lingering <---'  |    refused, but a release may be near
 *             '---- waiting <--------'    until it is granted or withdrawn
 *
 * The locker's mutex protects everything here. Proposals and answers are
 * collected under it, and are carried out after it is unlocked. */
#ifndef FS_MOUNT_LOCK_LOCKER_INTERNAL_H
#define FS_MOUNT_LOCK_LOCKER_INTERNAL_H

#include <pthread.h>
#include <uthash.h>

#include "base/log_limit.h"
#include "fs/mount/lock/holder_groups.h"
#include "fs/mount/lock/locker.h"
#include "fs/tree/tree.h"

enum command_kind {
	COMMAND_ACQUIRE,
	COMMAND_UNLOCK,
	COMMAND_WITHDRAW,
	COMMAND_RELEASE,
	COMMAND_TEST, /* has no holder; begins in `lingering` (locker.h, LC15) */
};

struct lock_command {
	enum command_kind kind;
	struct fs_lock lock;
	struct holder *holder;
	struct locker_call *call; /* nullptr: nobody waits for an answer */
	bool may_wait;
	bool has_waited;    /* so it has no deadline (locker.h, LC4) */
	bool may_be_stored; /* so it has to be withdrawn (locker.h, LC3) */
	bool frees_loss;    /* a downgrade that must not fail (LC13) */
	uint64_t began_ms;
	/* When the program gave up what the command frees. That is before began_ms
	 * after a close or a takeover. */
	uint64_t freed_ms;
	uint64_t refused_ms; /* when it last began to linger */
	unsigned refusals;
	uint32_t slot; /* in the takeover state, if it has outlived its call */
	struct command_list *list;
	TAILQ_ENTRY(lock_command) link;
};
TAILQ_HEAD(command_list, lock_command);

struct lock_file {
	struct locker *locker;
	uint64_t ino;
	LIST_HEAD(, holder) holders;
	size_t holder_count;
	LIST_HEAD(, holder) touched; /* those for the next sweep */
	struct command_list queue;
	struct command_list waiting;
	struct command_list lingering;
	struct lock_command *proposed; /* the head of the queue, or nullptr */
	struct buffer operation;       /* that is about to be proposed */
	uint64_t session;	       /* for that operation */
	bool is_publishing; /* it precedes that of `proposed` (LC12) */
	bool has_failed;    /* nothing is proposed until a tick */
	bool has_changed;   /* `waiting` must be compared with the state */
	bool is_ticking;
	bool needs_no_name; /* its locks come back even without a name (locker.h, LC14) */
	bool may_have_local;	    /* it has had a local lock (LC11) */
	bool may_be_nameless;	    /* that has to be looked up */
	struct claim_file *claimed; /* only while reclaims are being planned */
	/* The local range, as other sessions hold it or may get it back. */
	struct local_locks foreign;
	bool knows_foreign;
	LIST_ENTRY(lock_file) ticking_link;
	STAILQ_ENTRY(lock_file) proposing_link;
	UT_hash_handle hh;
};

struct locker {
	struct locker_config config;
	pthread_mutex_t mutex;
	struct lock_file *files;	/* uthash by ino */
	LIST_HEAD(, lock_file) ticking; /* those for the next tick */
	struct lock_processes processes;
	struct holder_group *groups;
	bool is_tick_due;
	bool is_stopped;
	unsigned users; /* its owner, and each proposal in progress */
	uint64_t last_ticket;
	STAILQ_HEAD(call_queue, locker_call) answers;
	STAILQ_HEAD(file_queue, lock_file) proposing;

	uint64_t settled_session; /* the last one without dormant locks */
	uint64_t kept_session;	  /* kv_keep_sessions() */
	bool is_resuming;	  /* from locker_resume() to the next tick */
	struct log_limit loss_log_limit;
	/* Until then, the release of a lost holder is expected. */
	_Atomic uint64_t lost_closing_ms;
	size_t reclaim_count;				/* in progress */
	STAILQ_HEAD(reclaim_queue, reclaim) reclaiming; /* to be proposed */
	TAILQ_HEAD(, change) changes;
	size_t parked_count; /* of these changes */
	size_t new_count; /* of those that are being judged for the first time */
};

/* locker.c */

/* Unlock the mutex and carry out what was collected under it. */
void locker_unlock_and_act(struct locker *l);
void locker_want_tick(struct locker *l);
struct lock_file *lock_file_find(struct locker *l, uint64_t ino);
/* Advance its commands. This frees the file if nothing is left of it. */
void lock_file_advance(struct lock_file *f);
void lock_file_want_tick(struct lock_file *f);
struct lock_file *lock_file_get(struct locker *l, uint64_t ino); /* or add it */
void locker_advance_all(struct locker *l);
void locker_watch_session(struct locker *l);

/* locker_saved.c */

void holder_save(struct lock_file *f, struct holder *h);
/* Is its record up to date, or is none kept? */
bool holder_is_saved(const struct lock_file *f, const struct holder *h);
/* The caller of c is about to be answered, but c must still take effect. */
void command_save(struct lock_file *f, struct lock_command *c);

/* locker_holders.c */

struct holder *holders_add(struct lock_file *f, const struct holder *initial);
/* h has changed, so the next sweep has to record or free it. */
void holder_touch(struct lock_file *f, struct holder *h);
void holders_touch_all(struct lock_file *f);
/* As in holder_groups.h. */
struct holder *holders_of_handle(const struct lock_file *f, uint64_t handle);
struct holder *holders_of_owner(const struct lock_file *f,
				const struct fs_lock *lock);
/* Return the holder of lock's owner and handle; it is added if necessary. */
struct holder *holders_get(struct lock_file *f, const struct fs_lock *lock);
/* Return a holder of lock's owner that may have something to unlock, or a fence
 * that an unlock can end. nullptr: there is none. */
struct holder *holders_to_unlock(struct lock_file *f,
				 const struct fs_lock *lock);
/* Return a holder of the handle that has a fence, or nullptr. */
const struct holder *holders_fenced(const struct lock_file *f, uint64_t handle);
/* A descriptor of the handle is closed. Return one of its holders, or nullptr. */
struct holder *holders_close(struct lock_file *f, uint64_t handle);
/* That was the last one, so free its locks. Return false if it has no holder. */
bool holders_release(struct lock_file *f, uint64_t handle);
/* Free the touched holders that are not needed, and record the others. Return true if that
 * must be repeated, because one still fences earlier changes. */
bool holders_sweep(struct lock_file *f);
bool holders_is_closing(const struct lock_file *f, uint64_t handle,
			uint64_t now_ms);
/* Return fs_op.fence for a command that locks or unlocks (locker.h, LC7). */
uint64_t holders_fence(const struct lock_file *f, const struct lock_command *c);
/* Learn from the result of a command what its owner or handle still holds. */
void holders_update(struct lock_file *f, const struct lock_command *c,
		    const struct fs_result *result);

/* locker_command.c */

struct lock_command *command_add(struct lock_file *f, enum command_kind kind,
				 struct holder *holder,
				 struct locker_call *call);
/* Withdraw what an ended session has granted to c, before any other command.
 * Nothing is proposed. */
void command_withdraw_first(struct lock_file *f, const struct lock_command *c);
/* kv has answered the proposal of f->proposed, with the arguments of
 * kv_done. */
void command_done(struct lock_file *f, int status, struct bytes encoded);
/* Move all commands of the file as far as they can go. */
void commands_advance(struct lock_file *f);

/* locker_local.c. c is the first command of the queue, and none is proposed. */

enum local_verdict { LOCAL_UNDECIDED, LOCAL_DONE, LOCAL_REFUSED };
/* An unlock frees its local locks whatever the verdict is. */
enum local_verdict local_serve(struct lock_file *f, struct lock_command *c);
/* Find a lock that must be published before c is proposed. */
bool local_next_to_publish(struct lock_file *f, const struct lock_command *c,
			   struct fs_lock *lock);
/* If there is none, *blocker is unchanged. */
bool local_find_blocker(const struct lock_file *f, const struct fs_lock *wanted,
			struct fs_lock *blocker);

/* locker_loss.c */

/* Call locker_config.lost() or overtaken(), if h has a loss. */
void holder_announce_loss(const struct locker *l, const struct holder *h);
void holder_lose(struct lock_file *f, struct holder *h);
/* The same for locks that may still be held, so they are freed, too. */
void holder_give_up(struct lock_file *f, struct holder *h);
/* Free all locks of its owner on the file. Nobody waits for that. */
void holder_free_locks(struct lock_file *f, struct holder *h);
void loss_log(const struct lock_file *f, const struct holder *h);

/* locker_reclaim.c */

bool reclaim_is_due(const struct lock_file *f); /* is a lock of it dormant? */
/* Return the session in use if no lock is dormant in it, else 0. This begins
 * the reclaims that are due. */
uint64_t reclaim_settled_session(struct locker *l);
void reclaim_propose_all(
	struct reclaim_queue *reclaims); /* without the mutex */

/* locker_change.c */

/* Does kv still have a change of a session other than this one? */
bool changes_lag(const struct locker *l, uint64_t session);
/* Return the oldest session whose results an inherited change still needs, or
 * `session` if that is older. */
uint64_t changes_first_session(const struct locker *l, uint64_t session);
void changes_advance(struct locker *l); /* without the mutex */

#endif
