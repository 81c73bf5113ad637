/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/lock_client.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/tree.h"
#include "tests/sim/lock_history.h"
#include "tests/sim/run_client.h"

enum {
	CLIENTS = 2, /* per node */
	ROUNDS_MAX = 400,
	FILE_BYTES = 6,
	TICK_MS = 20,
};

struct lock_client {
	int node;
	struct locker *locker;
	bool is_running;
	uint64_t ino; /* of its file; 0: not known yet */
	struct locker_call call;
	bool is_answered;
	int status; /* of its last change */
	struct sim_wait wait;
};

/* What stands for the mount in one life of a node. */
struct lock_node {
	bool is_running;
	bool is_tick_due;
	struct lock_client clients[CLIENTS];
};

static struct {
	struct sim_random random;
	uint64_t pause_ns; /* the longest between two calls */
	/* Chances, in percent. */
	unsigned other_file, flock, shared, wait, signal;
	uint64_t rounds;
	struct lock_node nodes[SIM_NODES_MAX];
} locks;

static unsigned below(unsigned bound)
{
	return (unsigned)sim_below(&locks.random, bound);
}

static bool maybe(unsigned percent)
{
	return below(100) < percent;
}

static uint64_t draw_pause(void)
{
	return 1 + sim_below(&locks.random, locks.pause_ns);
}

void lock_client_begin(void)
{
	memset(&locks, 0, sizeof locks);
	locks.random = sim_stream();
	locks.pause_ns = (100 + below(500)) * SIM_MS;
	locks.other_file = 50 * below(2);
	locks.flock = 40 * below(3);
	locks.shared = 10 + below(60);
	locks.wait = 50 + below(50);
	locks.signal = below(40);
	run_client_begin();
}

/* --- Calls ---------------------------------------------------------------- */

static bool is_stopping(int node)
{
	return sim_state(node) == SIM_STOPPING;
}

static void on_locked(struct locker_call *call)
{
	struct lock_client *c = CONTAINER_OF(call, struct lock_client, call);

	CHECK(!c->is_answered);
	c->is_answered = true;
	sim_wake(&c->wait);
}

/* Lock or unlock. Return whether that succeeded. A request gets its number. */
static bool set_lock(struct lock_client *c, struct fs_lock *lock)
{
	bool is_request = lock->type != FS_UNLOCKED;

	c->call = (struct locker_call){
		.ino = c->ino, .lock = *lock, .done = on_locked};
	if (is_request) {
		c->call.may_wait = maybe(locks.wait);
		c->call.lock.pid = lock->pid =
			lock_history_request(c->node, &c->call);
	}
	c->is_answered = false;
	locker_set(c->locker, &c->call);
	if (!c->is_answered && maybe(locks.signal) &&
	    !sim_wait(&c->wait, draw_pause())) {
		locker_interrupt(c->locker, &c->call);
	}
	while (!c->is_answered) {
		sim_wait(&c->wait, UINT64_MAX);
	}
	if (is_request) {
		lock_history_answered(&c->call);
	}
	return c->call.error == 0;
}

static void on_changed(void *context, int status, struct bytes encoded)
{
	struct lock_client *c = context;
	struct fs_result result;

	if (c->ino == 0 && status == 0 &&
	    fs_result_decode(encoded, &result) == 0) {
		c->ino = result.attr.ino;
	}
	c->status = status;
	c->is_answered = true;
	sim_wake(&c->wait);
}

static void change(struct lock_client *c, const struct fs_op *op)
{
	struct buffer encoded = {};

	fs_op_encode(op, &encoded);
	c->is_answered = false;
	(void)kv_propose(sim_kv(c->node), buffer_bytes(&encoded),
			 clock_ms() + sim_plan()->timeout_ms, on_changed, c);
	buffer_deinit(&encoded);
	while (!c->is_answered) {
		sim_wait(&c->wait, UINT64_MAX);
	}
}

static void open_file(struct lock_client *c)
{
	struct fs_op op = {.kind = FS_OP_CREATE, .dir = FS_ROOT, .mode = 0644};
	uint64_t began_ns = sim_now();

	op.name =
		bytes_of_text(maybe(locks.other_file) ? "locked2" : "locked1");
	change(c, &op);
	if (sim_was_wrong(c->node, began_ns)) {
		c->ino = 0; /* it may be the number of another client's file */
	}
}

/* Locks are advisory, so the holder of a shared one can write as well. A
 * failed write is repeated, so that holders outlast their sessions. */
static void write_under(struct lock_client *c, const struct fs_lock *lock)
{
	struct fs_op op = {.kind = FS_OP_WRITE,
			   .ino = c->ino,
			   .offset = lock->first,
			   .data = bytes_of_text("x"),
			   .atime_ns = lock->pid};

	for (unsigned n = below(4); n > 0 && !is_stopping(c->node); n--) {
		sim_sleep(draw_pause());
		op.fence = locker_fence(c->locker, c->ino, lock->handle);
		if (!is_stopping(
			    c->node)) { /* a stopped locker has no fences */
			change(c, &op);
			n += c->status != 0 && sim_phase() != SIM_RECOVERY;
		}
	}
}

/* --- Rounds --------------------------------------------------------------- */

static void draw_range(struct fs_lock *lock)
{
	lock->first = below(FILE_BYTES);
	lock->last = maybe(20) ? FS_LOCK_END : lock->first + below(3);
}

static struct fs_lock draw_lock(void)
{
	struct fs_lock lock = {.flags = FS_LOCK_FLOCK, .last = FS_LOCK_END};

	lock.owner = lock.handle = ++locks.rounds;
	lock.type = maybe(locks.shared) ? FS_SHARED : FS_EXCLUSIVE;
	if (!maybe(locks.flock)) {
		lock.flags = maybe(70) ? FS_LOCK_PROCESS : 0;
		draw_range(&lock);
	}
	return lock;
}

static void unlock(struct lock_client *c, struct fs_lock lock)
{
	lock.type = FS_UNLOCKED;
	(void)set_lock(c, &lock);
}

/* The handle stays open after a failure or an unlock. Its release would hide a
 * lock that was left behind. */
static void play_round(struct lock_client *c)
{
	struct fs_lock first = draw_lock();
	struct fs_lock second = first;
	bool has_second = false;

	if (!set_lock(c, &first)) {
		return;
	}
	write_under(c, &first);
	/* Only processes take a second lock, as their deadlocks are detected. */
	if ((first.flags & FS_LOCK_PROCESS) && maybe(40)) {
		second.type = FS_EXCLUSIVE;
		draw_range(&second);
		has_second = set_lock(c, &second);
		write_under(c, has_second ? &second : &first);
	}
	lock_history_freeing(first.owner);
	if (maybe(40)) {
		locker_release(c->locker, c->ino, first.handle);
		return;
	}
	unlock(c, first);
	if (has_second) {
		unlock(c, second);
	}
}

/* --- Tasks ---------------------------------------------------------------- */

static void client_main(void *context)
{
	struct lock_client *c = context;

	while (!is_stopping(c->node) && sim_phase() != SIM_RECOVERY &&
	       locks.rounds < ROUNDS_MAX) {
		if (c->ino == 0) {
			open_file(c);
		} else {
			play_round(c);
		}
		sim_sleep(draw_pause());
	}
	c->is_running = false;
}

static void on_wake(void *context)
{
	struct lock_node *n = context;

	n->is_tick_due = true;
}

static bool holds_nothing_back(void *, uint64_t)
{
	return false;
}

static const struct lock_client *running_client(const struct lock_node *n)
{
	for (unsigned i = 0; i < CLIENTS; i++) {
		if (n->clients[i].is_running) {
			return &n->clients[i];
		}
	}
	return nullptr;
}

static void locker_main(void *context)
{
	struct lock_node *n = context;
	int node = (int)(n - locks.nodes);
	struct locker *locker = locker_new(&(struct locker_config){
		.kv = sim_kv(node),
		.timeout_ms = sim_plan()->timeout_ms,
		.wake = on_wake,
		.holds_back = holds_nothing_back,
		.context = n,
	});

	for (unsigned i = 0; i < CLIENTS && !is_stopping(node); i++) {
		n->clients[i] = (struct lock_client){
			.node = node, .locker = locker, .is_running = true};
		sim_spawn(node, "lock client", client_main, &n->clients[i]);
	}
	if (!is_stopping(node)) {
		run_client_up(node, locker);
	}
	while (!is_stopping(node)) {
		sim_sleep(TICK_MS * SIM_MS);
		if (n->is_tick_due) {
			n->is_tick_due = false;
			locker_tick(locker);
		}
	}
	locker_stop(locker);
	while (running_client(n) != nullptr || run_client_busy(node)) {
		sim_sleep(TICK_MS * SIM_MS);
	}
	locker_free(locker);
	n->is_running = false;
}

void lock_client_up(int node)
{
	if (sim_has_feature(FEATURE_LOCKS) && !sim_is_hard(node)) {
		locks.nodes[node] = (struct lock_node){.is_running = true};
		run_client_reset(node);
		sim_spawn(node, "locker", locker_main, &locks.nodes[node]);
	}
}

bool lock_client_busy(int node)
{
	return locks.nodes[node].is_running;
}

/* --- The recovery phase --------------------------------------------------- */

static void describe_leftover(void *problem, uint64_t,
			      const struct fs_lock *lock, bool is_waiting)
{
	buffer_printf(problem, "LW2 lock %u %s; ", lock->pid,
		      is_waiting ? "still waits" : "is still held");
}

bool lock_client_is_done(struct buffer *problem)
{
	for (int n = 0; n < (int)sim_nodes() && problem->size == 0; n++) {
		const struct lock_client *c = running_client(&locks.nodes[n]);

		if (!sim_healed(n) || !sim_has_feature(FEATURE_LOCKS)) {
			continue;
		}
		if (c != nullptr) {
			buffer_printf(problem,
				      "LW1 %s is not done with lock %u; ",
				      sim_name(n), c->call.lock.pid);
		}
		CHECK(fs_locks(kv_newest(sim_kv(n)), describe_leftover,
			       problem) == 0);
	}
	return run_client_is_done(problem);
}
