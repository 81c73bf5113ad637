/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/lone_reader.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/wait.h"

constexpr size_t NO_THREAD = SIZE_MAX;
enum { MISSES_MAX = 7 };

struct lone_reader {
	/* Threads race for these. That can only begin or end a streak needlessly. */
	_Atomic uint32_t caller;
	_Atomic uint64_t streak, last_ns;

	pthread_mutex_t
		lock; /* protects all below, and the changes of `chosen` */
	pthread_cond_t ended;
	atomic_size_t chosen;
	bool is_watched; /* another thread ends a streak that is stuck (LR3) */
	bool is_stopped;
};

/* --- Streaks -------------------------------------------------------------- */

/* The lock is held. */
static void release_threads(struct lone_reader *l)
{
	l->streak = 0;
	l->chosen = NO_THREAD;
	pthread_cond_broadcast(&l->ended);
}

static void end_streak(struct lone_reader *l)
{
	l->streak = 0;
	if (l->chosen != NO_THREAD) {
		pthread_mutex_lock(&l->lock);
		release_threads(l);
		pthread_mutex_unlock(&l->lock);
	}
}

static void choose(struct lone_reader *l, size_t thread)
{
	pthread_mutex_lock(&l->lock);
	if (!l->is_stopped) {
		l->chosen = thread;
	}
	pthread_mutex_unlock(&l->lock);
}

/* The kernel sends these in the name of nobody, and no program waits for them. */
static bool is_cleanup(uint32_t opcode)
{
	return opcode == FUSE_RELEASE || opcode == FUSE_RELEASEDIR ||
	       opcode == FUSE_FORGET || opcode == FUSE_BATCH_FORGET;
}

/* With O_DIRECT, one thread can have many asynchronous reads in flight. */
static bool needs_all_threads(const struct fuse_in_header *request)
{
	const struct fuse_read_in *in = (const void *)(request + 1);

	return request->opcode == FUSE_WRITE ||
	       (request->opcode == FUSE_READ && (in->flags & O_DIRECT) != 0);
}

/* The callers outside the PID namespace all have the number 0. */
void lone_reader_count(struct lone_reader *l, size_t thread,
		       const struct fuse_in_header *request, uint64_t now_ns)
{
	uint64_t last_ns;

	if (is_cleanup(request->opcode)) {
		return;
	}
	last_ns = atomic_exchange(&l->last_ns, now_ns);
	if (atomic_exchange(&l->caller, request->pid) != request->pid ||
	    request->pid == 0 || needs_all_threads(request) ||
	    now_ns > last_ns + LONE_GAP_NS) {
		end_streak(l);
	} else if (++l->streak == LONE_STREAK) {
		choose(l, thread);
	}
}

bool lone_reader_has_chosen(const struct lone_reader *l, size_t thread)
{
	return l->chosen == thread;
}

/* --- Waiting -------------------------------------------------------------- */

/* LR3. The lock is held. */
static void watch(struct lone_reader *l)
{
	uint64_t last_ns = l->last_ns;

	l->is_watched = true;
	wait_at_most(&l->ended, &l->lock, LONE_WATCH_MS);
	l->is_watched = false;
	if (l->last_ns == last_ns) {
		release_threads(l);
	}
}

static void await_end_of_streak(struct lone_reader *l)
{
	pthread_mutex_lock(&l->lock);
	while (l->chosen != NO_THREAD) {
		if (l->is_watched) {
			pthread_cond_wait(&l->ended, &l->lock);
		} else {
			watch(l);
		}
	}
	pthread_mutex_unlock(&l->lock);
}

/* Polling is in vain if the caller needs this CPU. So after each miss, twice as many requests go
 * without it. */
static void poll_briefly(int device)
{
	static thread_local unsigned misses, skips;
	struct pollfd readable = {.fd = device, .events = POLLIN};
	uint64_t end_ns;

	if (skips > 0) {
		skips--;
		return;
	}
	end_ns = clock_ns() + LONE_POLL_NS;
	while (poll(&readable, 1, 0) == 0) {
		if (clock_ns() > end_ns) {
			misses += misses < MISSES_MAX;
			skips = (1U << misses) - 2;
			return;
		}
	}
	misses -= misses > 0;
}

void lone_reader_await_turn(struct lone_reader *l, size_t thread, int device)
{
	if (lone_reader_has_chosen(l, thread)) {
		poll_briefly(device);
	} else if (l->chosen != NO_THREAD) {
		await_end_of_streak(l);
	}
}

/* --- Lifecycle ------------------------------------------------------------ */

struct lone_reader *lone_reader_new(void)
{
	struct lone_reader *l = mem_zalloc(sizeof *l);

	l->chosen = NO_THREAD;
	pthread_mutex_init(&l->lock, nullptr);
	wait_init(&l->ended);
	return l;
}

void lone_reader_stop(struct lone_reader *l)
{
	pthread_mutex_lock(&l->lock);
	l->is_stopped = true;
	release_threads(l);
	pthread_mutex_unlock(&l->lock);
}

void lone_reader_free(struct lone_reader *l)
{
	pthread_cond_destroy(&l->ended);
	pthread_mutex_destroy(&l->lock);
	mem_free(l);
}
