/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/fence/enrollments.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/mount/fence/ancestry.h"
#include "fs/status/holdings.h"

enum {
	BUCKETS = 256,
	/* The limits of limits.h are for a daemon that may open this many files. */
	FILES_ASSUMED = 16384,
	FILES_MIN = 1024, /* with fewer, the cache alone would take too many */
};

static_assert(2 * LIMIT_ENROLLMENTS + 2 * LIMIT_USER_ENROLLMENTS <=
		      TAKEOVER_STATE_ENROLLMENTS_MAX,
	      "enrollments cannot prevent a takeover");

struct enrollment_record {
	struct fs_run_lock lock;
	uint64_t identity; /* process_identity() */
	int32_t process;
	uint32_t uid;
	bool covers_all_users;
};
static_assert(sizeof(struct enrollment_record) == 40, "takeover_state.h, LE3");

struct enrollment {
	struct enrollment_record record;
	int fd;	       /* process_open(); -1: the process is gone */
	uint32_t slot; /* in the takeover state */
	LIST_ENTRY(enrollment) process_link;
	LIST_ENTRY(enrollment) handle_link;
};
LIST_HEAD(enrollment_list, enrollment);

struct enrollments {
	struct takeover_state *state;
	atomic_uint count;
	pthread_mutex_t lock;
	struct ancestry ancestry;
	struct enrollment_list by_process[BUCKETS];
	struct enrollment_list by_handle[BUCKETS];
};

/* --- The table; the lock is held ------------------------------------------ */

static struct enrollment_list *near_process(struct enrollments *e,
					    pid_t process)
{
	return &e->by_process[(size_t)process % BUCKETS];
}

static struct enrollment_list *near_handle(struct enrollments *e,
					   uint64_t handle)
{
	return &e->by_handle[handle / 2 % BUCKETS]; /* the numbers are even */
}

/* The enrollment is given its holding and the descriptor. */
static struct enrollment *insert(struct enrollments *e,
				 const struct enrollment_record *record, int fd)
{
	struct enrollment *n = mem_zalloc(sizeof *n);

	n->record = *record;
	n->fd = fd;
	LIST_INSERT_HEAD(near_process(e, record->process), n, process_link);
	LIST_INSERT_HEAD(near_handle(e, record->lock.handle), n, handle_link);
	e->count++;
	return n;
}

/* The record stays. */
static void discard(struct enrollments *e, struct enrollment *n)
{
	LIST_REMOVE(n, process_link);
	LIST_REMOVE(n, handle_link);
	holding_release(HOLDING_ENROLLMENTS, n->record.uid, 1);
	if (n->fd >= 0) {
		close(n->fd);
	}
	mem_free(n);
	if (--e->count == 0) {
		ancestry_forget(&e->ancestry);
	}
}

/* Is n of the process that has this number now? */
static bool is_of(struct enrollment *n, pid_t process)
{
	struct process_status status;

	if (n->record.process != process || n->fd < 0) {
		return false;
	}
	if (!process_read(n->fd, &status)) {
		close(n->fd);
		n->fd = -1;
	}
	return n->fd >= 0;
}

static bool is_enrolled(struct enrollments *e, pid_t process, uint64_t handle)
{
	struct enrollment *n;

	LIST_FOREACH (n, near_process(e, process), process_link) {
		if (n->record.lock.handle == handle && is_of(n, process)) {
			return true;
		}
	}
	return false;
}

/* --- Whom a lock covers; the lock is held --------------------------------- */

/* Add the locks with which `ancestor` covers the first process of the lineage
 * (EN1, EN2). */
static void add_locks_of(struct enrollments *e, pid_t ancestor,
			 const struct lineage *lineage, uint32_t uid,
			 struct fs_caller_fence *fence)
{
	struct enrollment *n;

	LIST_FOREACH (n, near_process(e, ancestor), process_link) {
		const struct enrollment_record *record = &n->record;

		if ((record->covers_all_users || record->uid == uid ||
		     record->uid == lineage->uid) &&
		    !fs_caller_fence_has(fence, record->lock) &&
		    is_of(n, ancestor) &&
		    !is_enrolled(e, lineage->processes[0],
				 record->lock.handle)) {
			fs_caller_fence_add(fence, record->lock);
		}
	}
}

static void add_locks_of_user(struct enrollments *e, uint32_t uid,
			      struct fs_caller_fence *fence)
{
	const struct enrollment *n;

	for (size_t i = 0; i < BUCKETS; i++) {
		LIST_FOREACH (n, &e->by_handle[i], handle_link) {
			if (n->record.uid == uid) {
				fs_caller_fence_add(fence, n->record.lock);
			}
		}
	}
}

/* Would a child of the lineage's first process have too many locks? */
static bool is_too_deep(struct enrollments *e, const struct lineage *lineage,
			struct fs_run_lock lock)
{
	struct fs_caller_fence fence = {0};
	struct enrollment *n;

	for (size_t i = 0; i < lineage->count; i++) {
		pid_t process = lineage->processes[i];

		LIST_FOREACH (n, near_process(e, process), process_link) {
			if (is_of(n, process)) {
				fs_caller_fence_add(&fence, n->record.lock);
			}
		}
	}
	return fence.count == FS_CALLER_FENCE_MAX &&
	       !fs_caller_fence_has(&fence, lock);
}

/* --- Enrolling; the lock is held ------------------------------------------ */

static int enroll(struct enrollments *e, struct fs_run_lock lock, pid_t process,
		  uint32_t uid)
{
	struct enrollment_record record = {.lock = lock,
					   .identity =
						   process_identity(process),
					   .process = process,
					   .uid = uid};
	struct process_status status;
	int fd;

	if (!holding_take(HOLDING_ENROLLMENTS, uid, 1)) {
		return EDQUOT;
	}
	fd = process_open(process);
	if (fd < 0) {
		holding_release(HOLDING_ENROLLMENTS, uid, 1);
		return ESRCH;
	}
	record.covers_all_users =
		uid == 0 || (process_read(fd, &status) && status.may_kill_all);
	takeover_state_put(e->state, TAKEOVER_STATE_ENROLLMENTS,
			   &insert(e, &record, fd)->slot,
			   bytes_of(&record, sizeof record));
	return 0;
}

/* A cached lineage may name an earlier process with the caller's number. */
static int admit(struct enrollments *e, struct fs_run_lock lock, pid_t thread,
		 uint32_t uid)
{
	struct lineage lineage;

	ancestry_forget(&e->ancestry);
	if (!ancestry_find(&e->ancestry, thread, &lineage)) {
		return ESRCH;
	}
	if (is_enrolled(e, lineage.processes[0], lock.handle)) {
		return 0;
	}
	return is_too_deep(e, &lineage, lock)
		       ? ELOOP
		       : enroll(e, lock, lineage.processes[0], uid);
}

/* --- The interface -------------------------------------------------------- */

int enrollments_add(struct enrollments *e, struct fs_run_lock lock,
		    pid_t thread, uint32_t uid)
{
	int error;

	if (thread == 0 || !process_all_are_visible()) {
		return ESRCH;
	}
	pthread_mutex_lock(&e->lock);
	error = admit(e, lock, thread, uid);
	pthread_mutex_unlock(&e->lock);
	return error;
}

bool enrollments_end(struct enrollments *e, uint64_t handle)
{
	struct enrollment *next;
	bool has_ended = false;

	if (e->count == 0) {
		return false;
	}
	pthread_mutex_lock(&e->lock);
	for (struct enrollment *n = LIST_FIRST(near_handle(e, handle));
	     n != NULL; n = next) {
		next = LIST_NEXT(n, handle_link);
		if (n->record.lock.handle == handle) {
			takeover_state_remove(
				e->state, TAKEOVER_STATE_ENROLLMENTS, n->slot);
			discard(e, n);
			has_ended = true;
		}
	}
	pthread_mutex_unlock(&e->lock);
	return has_ended;
}

bool enrollments_has(struct enrollments *e, uint64_t handle)
{
	const struct enrollment *n;

	pthread_mutex_lock(&e->lock);
	n = LIST_FIRST(near_handle(e, handle));
	while (n != NULL && n->record.lock.handle != handle) {
		n = LIST_NEXT(n, handle_link);
	}
	pthread_mutex_unlock(&e->lock);
	return n != NULL;
}

void enrollments_fence(struct enrollments *e, pid_t thread, uint32_t uid,
		       struct fs_caller_fence *fence)
{
	struct lineage lineage;

	fence->count = 0;
	if (e->count == 0 || thread == 0) {
		return;
	}
	pthread_mutex_lock(&e->lock);
	if (ancestry_find(&e->ancestry, thread, &lineage)) {
		for (size_t i = 1; i < lineage.count; i++) {
			add_locks_of(e, lineage.processes[i], &lineage, uid,
				     fence);
		}
	} else {
		add_locks_of_user(e, uid, fence); /* EN3 */
	}
	pthread_mutex_unlock(&e->lock);
}

/* --- Life cycle ----------------------------------------------------------- */

/* Before Linux 6.9, or if an identity is unknown, another process may have taken
 * the number unnoticed. The lock then covers too many. */
static void restore(struct enrollments *e,
		    const struct enrollment_record *record, uint32_t slot)
{
	int fd = process_open(record->process);
	uint64_t identity = process_identity(record->process);

	if (fd >= 0 && identity != 0 && record->identity != 0 &&
	    identity != record->identity) {
		close(fd);
		fd = -1;
	}
	holding_add(HOLDING_ENROLLMENTS, record->uid, 1);
	insert(e, record, fd)->slot = slot;
}

/* No user may take the descriptors that the database needs. */
static struct holding_limits affordable_limits(void)
{
	struct rlimit limit;
	uint64_t files = getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
					 limit.rlim_cur >= FILES_MIN
				 ? MIN(limit.rlim_cur, FILES_ASSUMED)
				 : 0;

	return (struct holding_limits){
		LIMIT_ENROLLMENTS * files / FILES_ASSUMED,
		LIMIT_USER_ENROLLMENTS * files / FILES_ASSUMED,
		LIMIT_RESERVE_ENROLLMENTS * files / FILES_ASSUMED};
}

struct enrollments *enrollments_new(struct takeover_state *state)
{
	struct enrollments *e = mem_zalloc(sizeof *e);
	const struct enrollment_record *record;
	uint32_t slot = 0;

	e->state = state;
	pthread_mutex_init(&e->lock, NULL);
	holding_set_limits(HOLDING_ENROLLMENTS, affordable_limits());
	while (state != NULL &&
	       (record = takeover_state_next(state, TAKEOVER_STATE_ENROLLMENTS,
					     &slot)) != NULL) {
		restore(e, record, slot);
	}
	return e;
}

void enrollments_free(struct enrollments *e)
{
	struct enrollment *next;

	if (e == NULL) {
		return;
	}
	for (size_t i = 0; i < BUCKETS; i++) {
		for (struct enrollment *n = LIST_FIRST(&e->by_handle[i]);
		     n != NULL; n = next) {
			next = LIST_NEXT(n, handle_link);
			discard(e, n);
		}
	}
	ancestry_forget(&e->ancestry);
	pthread_mutex_destroy(&e->lock);
	mem_free(e);
}
