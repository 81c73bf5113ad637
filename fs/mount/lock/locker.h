/* SPDX-License-Identifier: Apache-2.0 */
/* locker.h - takes and frees locks (fs/tree/lock/lock.h) for the programs of a
 * node, and keeps their changes from outliving their locks.
 *
 * It knows nothing of FUSE, so the simulator runs it too. Read lock_holder.h first: it
 * follows one lock through an outage.
 *
 *   LC1  The operations on one file are proposed one at a time, in the order of
 *        the calls. A request that waits for a lock delays no other call.
 *   LC2  An unlock is proposed again until it is committed.
 *   LC3  If a caller was given an error and its request may still take effect,
 *        the request is withdrawn, and the withdrawal is repeated in the same
 *        way.
 *   LC4  Once a request waits, neither a lost quorum nor the end of the session
 *        fails it. It is proposed again in the next session. Every other call
 *        is answered within timeout_ms, unless it has patience().
 *   LC5  A handle that holds a lock has a fence: the session of that lock. If
 *        that session ends, the fence stays until the handle is released, or
 *        until an unlock ends it (LC7).
 *   LC6  A grant is reported only while its session is confirmed (kv/kv.h). A
 *        node that wakes up may apply a grant long after the lock was lost.
 *        A call may delay its grant further, even beyond timeout_ms. Until it is
 *        reported, a grant sets no fence and can be withdrawn.
 *   LC7  A lock with fences_process fences the later requests of its process
 *        for that file through any handle, but no unlock. If the process itself
 *        unlocks the whole file, the fence ends, because SQLite then checks its
 *        cache under its next lock. The unlock of a close does not count: it
 *        may come from any descriptor of the file.
 *   LC8  In each new session, the dormant locks of a process are reclaimed
 *        together (fs/tree/lock/dormant.h). Their fences become that session, or
 *        they are all lost. Until that is decided for all processes, nothing else
 *        is proposed, and no local lock (LC11) is granted.
 *   LC9  A lost lock never comes back. It counts as lost for as long as LC5 keeps
 *        its fence.
 *   LC10 Before a change is retried in a new session, the caller's locks are checked
 *        again. It takes effect only in that session. Changes that wait for this go
 *        before all unlocks.
 *   LC13 What a process has unlocked, closed or downgraded before the reclaim need
 *        not come back. If it is lost, that fences only the changes that began
 *        earlier. A grant that the process was never told of fences nothing.
 *   LC14 The locks of a file without a name come back only if this node has removed
 *        the name, or saw the file without it before the outage. Shared locks of a
 *        read-only handle need no name, because .NET takes one at every open.
 *   LC15 A program may act on a test that finds a range free, so no lock on that range
 *        may come back afterwards. The test first waits for this node's reclaims on the
 *        file. From FS_LEVEL_UNDO on, it then defeats the dormant locks that conflict
 *        with it, as a grant does. Only that costs a commit.
 *
 * SQLite in WAL mode takes a lock for each query. So:
 *
 *   LC11 A request within the local range is served on this node if its owner holds the
 *        node lock in the confirmed session, and nothing in the state concerns it.
 *        The node lock keeps other nodes out (fs/tree/lock/lock.h).
 *   LC12 Before any other request is proposed, the local locks that concern it are
 *        published: they become ordinary ones. So only the state lets requests
 *        wait, and finds deadlocks.
 *
 * Any thread may call any function, and none blocks. */
#ifndef FS_MOUNT_LOCK_LOCKER_H
#define FS_MOUNT_LOCK_LOCKER_H

#include <sys/queue.h>

#include "fs/mount/saved/takeover_state.h"
#include "fs/tree/lock/lock.h"
#include "kv/kv.h"

enum { RELEASE_MS = 100 }; /* from the last close to the RELEASE, at most */

struct locker_config {
	struct kv *kv;
	uint32_t timeout_ms;
	struct takeover_state *takeover_state; /* or nullptr */
	/* As in the notifications of this mount's changes; lent. nullptr: LC14 misses a
	 * removal that was in flight when the outage began. */
	const char *node_name;
	/* The callbacks run under the locker's mutex and must not call it.
	 * This one asks for one call of locker_tick() in about 20 ms. */
	void (*wake)(void *context);
	/* Is a change still held back that a program made by since_ms? An
	 * unlock waits for it, because the next lock owner must come after it. */
	bool (*holds_back)(void *context, uint64_t since_ms);
	/* Process pid has lost a lock that it has not freed, so it is fenced (LC9). handle is 0
	 * for a lock of LC7, which no child inherits. This precedes the judgement of any change in
	 * the new session, and may be repeated, as by locker_resume(). nullptr: not wanted. */
	void (*lost)(void *context, uint32_t pid, uint64_t handle);
	/* The same for a lock that pid had freed before its loss was found (LC13). */
	void (*overtaken)(void *context, uint32_t pid);
	void *context;
};

/* The caller zeroes it and sets the fields up to done. It is lent until done()
 * is called: exactly once, on any thread, possibly before the call returns. */
struct locker_call {
	uint64_t ino;
	/* Without session and time. If it has no ticket, it gets one. */
	struct fs_lock lock;
	bool is_repeated; /* an earlier daemon may have proposed that ticket */
	bool may_wait;
	bool is_read_only;   /* the handle is not open for writing */
	bool fences_process; /* see locker_fence_of_process() */
	bool sets_no_fence;  /* nothing is read or changed under this lock */
	/* The caller of this test takes a lock before it acts on the answer, so the test
	 * defeats nothing (LC15). This counts only if its owner holds a lock with
	 * fences_process on the file. */
	bool spares_dormant;
	/* A lock of another node that is in the way may belong to a file that
	 * was just closed, so wait a moment for its release. */
	bool expects_release;
	/* As in struct locker_change, for a request that lacks a quorum. nullptr:
	 * it waits for at most timeout_ms. */
	int (*patience)(struct locker_call *call);
	/* The state has granted the request. Must the answer still wait (LC6)? This runs
	 * under the mutex, and again at each tick and locker_recheck(). nullptr: no. */
	bool (*delays_grant)(struct locker_call *call);
	void (*done)(struct locker_call *call);
	/* delays_grant() sets these at its first call for a grant, when granted_ms is 0. */
	uint64_t granted_ms, granted_index;
	int error; /* 0 or a positive errno, of lock.h or errmap.h */
	bool is_refused_remotely; /* EAGAIN, because of another node */
	bool is_local;		  /* it was granted by LC11 */
	uint64_t interrupted_ms;  /* 0: it is not */
	STAILQ_ENTRY(locker_call) link;
};

/* A change of the tree. Each callback gets `context`. */
struct locker_change {
	struct buffer operation; /* given; it needs no fs_op.fence */
	struct kv_saved_result *saved_result; /* as for kv_enqueue() */
	/* An earlier daemon has proposed it, and has left saved_result
	 * KV_UNKNOWN. */
	bool is_inherited;
	/* Has its caller lost a lock? This may call the locker. */
	bool (*has_lost)(void *context);
	/* Return 0 to go on waiting, STATUS_TIMED_OUT or STATUS_INTERRUPTED. It is
	 * called at each tick, under the mutex. is_proposed: kv has the change. */
	int (*patience)(void *context, bool is_proposed);
	/* STATUS_IO: has_lost() was true. */
	kv_done done;
	void *context;
};

struct locker *locker_new(const struct locker_config *config);
/* The last daemon may have proposed this request, but it has failed. Record that it is
 * to be withdrawn. This must precede locker_resume(). */
void locker_disown(struct locker *l, uint64_t ino,
		   const struct fs_lock *request);
/* Continue with the locks that the takeover state lists; before any other call.
 * Those of handles that are no longer open are freed. is_open() gets
 * config.context. Nothing is proposed before the next locker_tick(). The
 * calls that the last daemon has not answered must be repeated before that, because
 * they decide which locks (LC13) and which sessions are still needed. */
void locker_resume(struct locker *l,
		   bool (*is_open)(void *context, uint64_t handle));
/* Count the locks whose session has ended as lost. This must precede the first tick after
 * locker_resume(). */
void locker_lose_dormant(struct locker *l);
/* Answer all calls, and later ones, with ENOTCONN. No callback of the config is
 * called after this. What is still held ends with the session. */
void locker_stop(struct locker *l);
void locker_free(struct locker *l); /* after locker_stop() and the last tick */
void locker_tick(struct locker *l);
void locker_recheck(struct locker *l); /* a delayed grant may be due */

/* Lock or unlock. An unlock without a quorum succeeds, because of LC2. One with
 * FS_LOCK_RUN ends the run of its handle (fs/tree/lock/run.h). */
void locker_set(struct locker *l, struct locker_call *call);
/* Replace call->lock as fs_lock_test() does (LC15). First pass a read barrier that has
 * not fallen back. */
void locker_test(struct locker *l, struct locker_call *call);
/* Visit the local locks under a node lock of the state. visit() runs under the mutex. */
void locker_list_local(struct locker *l, uint64_t ino,
		       const struct fs_lock *node_lock, fs_lock_visit visit,
		       void *context);
/* The caller has got a signal. If its request waits, it is withdrawn and fails
 * with EINTR. Any other call has one more second. This may precede the call,
 * and never calls done() itself. */
void locker_interrupt(struct locker *l, struct locker_call *call);

/* The process `owner` closes a descriptor of the handle. Return whether it may
 * have record locks on the file, which the caller must then unlock. */
bool locker_closing(struct locker *l, uint64_t ino, uint64_t handle,
		    uint64_t owner);
/* The same for a close that was answered without a daemon. This unlocks. */
void locker_closed(struct locker *l, uint64_t ino, uint64_t owner);
/* The last descriptor of the handle is closed: free its locks. */
void locker_release(struct locker *l, uint64_t ino, uint64_t handle);

/* Propose a change (LC10). The struct is copied. kv_drive() or kv_wake() must
 * follow, as after kv_enqueue(). The caller bounds how many changes wait. */
void locker_propose(struct locker *l, const struct locker_change *change);
/* Return the session in use if no lock is dormant or lost, else 0. This also begins
 * the reclaims that are due. */
uint64_t locker_sound_session(struct locker *l);
bool locker_has_losses(struct locker *l); /* is any lock lost (LC9)? */
/* Is a lock of this handle lost, even one that has been freed since? */
bool locker_has_lost(struct locker *l, uint64_t ino, uint64_t handle);
/* The same, but a lock that was freed by since_ms does not count. */
bool locker_handle_has_lost(struct locker *l, uint64_t ino, uint64_t handle,
			    uint64_t since_ms);
/* Is a lock of this process lost that it had not freed by since_ms? */
bool locker_process_has_lost(struct locker *l, uint32_t pid, uint64_t since_ms);
/* Does the process rely on a lock that may or may not come back? */
bool locker_process_is_dormant(struct locker *l, uint32_t pid);
struct locker_loss {
	uint64_t ino; /* of one of its lost locks */
	uint32_t pid;
};
/* Append that for each process that has lost a lock whose handle is still open. */
void locker_list_losses(struct locker *l, struct buffer *losses);
/* Free this node's locks on the file, and count them as lost. */
void locker_lose(struct locker *l, uint64_t ino);

/* Return the fence of a handle, for fs_op.fence; 0: it has none. */
uint64_t locker_fence(struct locker *l, uint64_t ino, uint64_t handle);
/* Give a handle this fence until it is released, although it has no lock. It
 * comes back with the locks of the process `pid`. */
void locker_set_fence(struct locker *l, uint64_t ino, uint64_t handle,
		      uint64_t fence, uint32_t pid);
/* Return the oldest fence of the locks that a process has taken with
 * fences_process, on ino or, if that is 0, on any file; 0: there is none. */
uint64_t locker_fence_of_process(struct locker *l, uint32_t pid, uint64_t ino);
/* Has any process taken such a lock on this file? */
bool locker_fences_processes(struct locker *l, uint64_t ino);
/* May the process have a record lock on this file? */
bool locker_process_has_record_lock(struct locker *l, uint32_t pid,
				    uint64_t ino);
/* Does the process seem to use the file under locks? It does while it holds a lock on a file that
 * it has locked before, or has this file to itself. A lock that a program takes once and shares
 * says nothing about its maps. A takeover forgets this until the next grant. */
bool locker_guards_maps(struct locker *l, uint32_t pid, uint64_t ino);
/* Has the handle a lock, or is it asking for one? *pid: who has taken it, or 0. */
bool locker_uses_handle(struct locker *l, uint64_t ino, uint64_t handle,
			uint32_t *pid);

#endif
