/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/fence/enrollments.h"

#include <errno.h>
#include <linux/capability.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/mount/fence/ancestry.h"
#include "fs/status/local/holdings.h"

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
	int fd;		     /* its status file, or -1 */
	atomic_bool is_gone; /* its process */
	atomic_uint users;   /* the table, and each selection */
	uint32_t slot;	     /* in the takeover state */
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
	atomic_uint insertions[BUCKETS]; /* into by_process */
};

/* The enrollments that have the numbers of a lineage, nearest first. They stay in memory,
 * so that /proc can be asked about them without the lock. */
struct selection {
	size_t count;
	struct enrollment **at;
};

static void unuse(struct enrollment *n)
{
	if (--n->users == 0) {
		if (n->fd >= 0) {
			close(n->fd);
		}
		mem_free(n);
	}
}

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
	n->users = 1;
	e->insertions[(size_t)record->process % BUCKETS]++;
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
	unuse(n);
	if (--e->count == 0) {
		ancestry_forget(&e->ancestry);
	}
}

/* --- Whom a lock covers --------------------------------------------------- */

static void selection_init(struct selection *s, struct enrollments *e,
			   const struct lineage *lineage)
{
	struct buffer found = {};
	struct enrollment *n;

	s->count = 0;
	pthread_mutex_lock(&e->lock);
	for (size_t i = 0; i < lineage->count; i++) {
		pid_t process = lineage->processes[i];

		LIST_FOREACH (n, near_process(e, process), process_link) {
			if (n->record.process == process) {
				n->users++;
				s->count++;
				buffer_append(&found, &n,
					      sizeof(struct enrollment *));
			}
		}
	}
	pthread_mutex_unlock(&e->lock);
	s->at = (void *)found.data;
}

static void selection_deinit(struct selection *s)
{
	for (size_t i = 0; i < s->count; i++) {
		unuse(s->at[i]);
	}
	mem_free(s->at);
}

/* This does without /proc. Before Linux 6.9, or if an identity is unknown, another process
 * may have taken the number unnoticed. The lock then covers too many. */
static bool may_exist(const struct enrollment_record *record)
{
	uint64_t identity = process_identity(record->process);

	if (identity != 0 && record->identity != 0) {
		return identity == record->identity;
	}
	return kill(record->process, 0) == 0 || errno != ESRCH;
}

/* Is n of the process that has its number now? In doubt, it is (EN5). */
static bool is_current(struct enrollment *n)
{
	struct proc_status status;

	errno = 0;
	if (!n->is_gone && (n->fd < 0 || !process_read(n->fd, &status)) &&
	    (errno == ESRCH || !may_exist(&n->record))) {
		n->is_gone = true;
	}
	return !n->is_gone;
}

static bool is_enrolled(const struct selection *s, pid_t process,
			uint64_t handle)
{
	for (size_t i = 0; i < s->count; i++) {
		struct enrollment *n = s->at[i];

		if (n->record.process == process &&
		    n->record.lock.handle == handle && is_current(n)) {
			return true;
		}
	}
	return false;
}

/* Add the locks that cover the first process of the lineage (EN1, EN2). */
static void add_locks_of(struct enrollments *e, const struct lineage *lineage,
			 uint32_t uid, struct fs_caller_fence *fence)
{
	pid_t process = lineage->processes[0];
	struct selection s;

	selection_init(&s, e, lineage);
	for (size_t i = 0; i < s.count; i++) {
		const struct enrollment_record *record = &s.at[i]->record;

		if (record->process != process &&
		    (record->covers_all_users || record->uid == uid ||
		     record->uid == lineage->uid) &&
		    !fs_caller_fence_has(fence, record->lock) &&
		    is_current(s.at[i]) &&
		    !is_enrolled(&s, process, record->lock.handle)) {
			fs_caller_fence_add(fence, record->lock);
		}
	}
	selection_deinit(&s);
}

static void add_locks_of_user(struct enrollments *e, uint32_t uid,
			      struct fs_caller_fence *fence)
{
	const struct enrollment *n;

	pthread_mutex_lock(&e->lock);
	for (size_t i = 0; i < BUCKETS; i++) {
		LIST_FOREACH (n, &e->by_handle[i], handle_link) {
			if (n->record.uid == uid) {
				fs_caller_fence_add(fence, n->record.lock);
			}
		}
	}
	pthread_mutex_unlock(&e->lock);
}

/* Would a child of the lineage's first process have too many locks? */
static bool is_too_deep(const struct selection *s, struct fs_run_lock lock)
{
	struct fs_caller_fence fence = {};

	for (size_t i = 0; i < s->count; i++) {
		if (is_current(s->at[i])) {
			fs_caller_fence_add(&fence, s->at[i]->record.lock);
		}
	}
	return fence.count == FS_CALLER_FENCE_MAX &&
	       !fs_caller_fence_has(&fence, lock);
}

/* --- Enrolling ------------------------------------------------------------ */

/* EAGAIN: `insertions` is outdated, so another thread may have enrolled the process. */
static int enroll(struct enrollments *e, struct fs_run_lock lock, pid_t process,
		  uint32_t uid, unsigned insertions)
{
	struct enrollment_record record = {.lock = lock,
					   .identity =
						   process_identity(process),
					   .process = process,
					   .uid = uid};
	struct proc_status status;
	int fd = proc_open(process, "status");
	int error = 0;

	if (fd < 0) {
		return ESRCH;
	}
	record.covers_all_users =
		uid == 0 ||
		(process_read(fd, &status) &&
		 (status.capabilities & CAP_TO_MASK(CAP_KILL)) != 0);
	pthread_mutex_lock(&e->lock);
	if (e->insertions[(size_t)process % BUCKETS] != insertions) {
		error = EAGAIN;
	} else if (!holding_take(HOLDING_ENROLLMENTS, uid, 1)) {
		error = EDQUOT;
	} else {
		takeover_state_put(e->state, TAKEOVER_STATE_ENROLLMENTS,
				   &insert(e, &record, fd)->slot,
				   bytes_of(&record, sizeof record));
	}
	pthread_mutex_unlock(&e->lock);
	if (error != 0) {
		close(fd);
	}
	return error;
}

static int admit(struct enrollments *e, struct fs_run_lock lock,
		 const struct lineage *lineage, uint32_t uid)
{
	pid_t process = lineage->processes[0];
	unsigned insertions = e->insertions[(size_t)process % BUCKETS];
	struct selection s;
	int error = 0;

	selection_init(&s, e, lineage);
	if (!is_enrolled(&s, process, lock.handle)) {
		error = is_too_deep(&s, lock)
				? ELOOP
				: enroll(e, lock, process, uid, insertions);
	}
	selection_deinit(&s);
	return error;
}

/* --- The interface -------------------------------------------------------- */

/* A cached lineage may name an earlier process with the caller's number. A search that is
 * in progress can still use it, and then finds one lock too many. */
int enrollments_add(struct enrollments *e, struct fs_run_lock lock,
		    pid_t thread, uint32_t uid)
{
	struct lineage lineage;
	int error;

	if (thread == 0 || !process_all_are_visible()) {
		return ESRCH;
	}
	pthread_mutex_lock(&e->lock);
	ancestry_forget(&e->ancestry);
	pthread_mutex_unlock(&e->lock);
	if (!ancestry_find(&e->ancestry, thread, &lineage)) {
		return ESRCH;
	}
	do {
		error = admit(e, lock, &lineage, uid);
	} while (error == EAGAIN);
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
	     n != nullptr; n = next) {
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
	while (n != nullptr && n->record.lock.handle != handle) {
		n = LIST_NEXT(n, handle_link);
	}
	pthread_mutex_unlock(&e->lock);
	return n != nullptr;
}

void enrollments_fence(struct enrollments *e, pid_t thread, uint32_t uid,
		       struct fs_caller_fence *fence)
{
	struct lineage lineage;

	fence->count = 0;
	if (e->count == 0 || thread == 0) {
		return;
	}
	if (ancestry_find(&e->ancestry, thread, &lineage)) {
		add_locks_of(e, &lineage, uid, fence);
	} else {
		/* The ancestors are unknown, so all locks of its user cover it (EN3). */
		add_locks_of_user(e, uid, fence);
	}
}

/* --- Life cycle ----------------------------------------------------------- */

static void restore(struct enrollments *e,
		    const struct enrollment_record *record, uint32_t slot)
{
	struct enrollment *n =
		insert(e, record, proc_open(record->process, "status"));

	n->slot = slot;
	n->is_gone = !may_exist(record);
	holding_add(HOLDING_ENROLLMENTS, record->uid, 1);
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
	pthread_mutex_init(&e->lock, nullptr);
	holding_set_limits(HOLDING_ENROLLMENTS, affordable_limits());
	while (state != nullptr &&
	       (record = takeover_state_next(state, TAKEOVER_STATE_ENROLLMENTS,
					     &slot)) != nullptr) {
		restore(e, record, slot);
	}
	return e;
}

void enrollments_free(struct enrollments *e)
{
	struct enrollment *next;

	if (e == nullptr) {
		return;
	}
	for (size_t i = 0; i < BUCKETS; i++) {
		for (struct enrollment *n = LIST_FIRST(&e->by_handle[i]);
		     n != nullptr; n = next) {
			next = LIST_NEXT(n, handle_link);
			discard(e, n);
		}
	}
	ancestry_forget(&e->ancestry);
	pthread_mutex_destroy(&e->lock);
	mem_free(e);
}
