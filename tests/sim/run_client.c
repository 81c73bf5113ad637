/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/run_client.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "fs/tree/lock/run.h"
#include "fs/tree/tree.h"
#include "tests/sim/oracle.h"

enum { DELAY_MS_MIN = 200 };

struct run_client {
	int node;
	struct locker *locker;
	bool is_running;
	uint64_t ino; /* 0: not known yet */
	/* Of this round. As in the mount, other nodes use the same numbers. */
	uint64_t handle;
	uint64_t began_ns;
	uint32_t delay_ms;
	uint64_t fence; /* of its run; 0: it has none */
	struct locker_call call;
	struct fs_result result;
	int status;
	bool is_answered;
	struct sim_wait wait;
};

/* The last command that has lived. RC1 makes earlier ones irrelevant. */
struct command {
	int node;
	uint64_t fence;
	uint64_t since_ns, until_ns;
};

static struct {
	struct sim_random random;
	unsigned delay_ms_max;
	unsigned abandon; /* a chance, in percent */
	struct command last;
	bool has_recovered; /* it has begun a run after the healing (RC4) */
	struct run_client clients[SIM_NODES_MAX];
} runs;

static unsigned below(unsigned bound)
{
	return (unsigned)sim_below(&runs.random, bound);
}

static bool maybe(unsigned percent)
{
	return below(100) < percent;
}

void run_client_begin(void)
{
	memset(&runs, 0, sizeof runs);
	runs.random = sim_stream();
	runs.delay_ms_max = 500U << below(4);
	runs.abandon = 10 + below(60);
}

/* --- The checks ----------------------------------------------------------- */

/* A wrong replica (state_faults.h) may grant a lock that another node holds. */
static bool is_excused(const struct run_client *c)
{
	return sim_was_wrong(c->node, c->began_ns);
}

/* A call that was made at called_ms has promised the delay. */
static void live(const struct run_client *c, uint64_t called_ms)
{
	uint64_t until_ns = sim_time_of(c->node, called_ms + c->delay_ms);
	struct command *last = &runs.last;

	if (until_ns == 0) {
		return; /* the answer is too late to be of use */
	}
	if (is_excused(c)) {
		return;
	}
	if (last->fence == c->fence && last->node == c->node) {
		last->until_ns = until_ns;
		return;
	}
	if (last->until_ns > sim_now()) {
		sim_fail("RC1 a command runs on %s, but the one on %s has "
			 "%" PRIu64 " ms left",
			 sim_name(c->node), sim_name(last->node),
			 (uint64_t)((last->until_ns - sim_now()) / SIM_MS));
	}
	if (last->fence >= c->fence) {
		sim_fail("RC3 the fence %" PRIu64 " of %s follows %" PRIu64,
			 c->fence, sim_name(c->node), last->fence);
	}
	if (last->until_ns != 0) {
		mark_hit(MARK_RUNS_AFTER_LOSS);
	}
	*last = (struct command){c->node, c->fence, sim_now(), until_ns};
	mark_hit(MARK_RUNS);
}

static void stop_command(const struct run_client *c)
{
	if (runs.last.fence == c->fence && runs.last.node == c->node) {
		runs.last.until_ns = 0;
	}
}

/* The client has held the lock at some moment since since_ns. */
static void check_alone(const struct run_client *c, uint64_t since_ns)
{
	if (!is_excused(c) && runs.last.since_ns < since_ns &&
	    runs.last.until_ns > sim_now()) {
		sim_fail("RC2 %s holds the lock while a command runs on %s",
			 sim_name(c->node), sim_name(runs.last.node));
	}
}

/* --- Calls ---------------------------------------------------------------- */

static bool is_stopping(const struct run_client *c)
{
	return sim_state(c->node) == SIM_STOPPING;
}

static void answer(struct run_client *c, int status)
{
	c->status = status;
	c->is_answered = true;
	sim_wake(&c->wait);
}

static bool await_success(struct run_client *c)
{
	while (!c->is_answered) {
		sim_wait(&c->wait, UINT64_MAX);
	}
	c->is_answered = false;
	return c->status == 0;
}

static void on_locked(struct locker_call *call)
{
	answer(CONTAINER_OF(call, struct run_client, call), call->error);
}

static bool set_lock(struct run_client *c, enum fs_lock_type type,
		     uint32_t flags)
{
	c->call = (struct locker_call){
		.ino = c->ino,
		.lock = {.type = type,
			 .flags = FS_LOCK_FLOCK | flags,
			 .last = FS_LOCK_END,
			 .owner = c->handle,
			 .handle = c->handle},
		.may_wait = type != FS_UNLOCKED && maybe(70),
		.done = on_locked,
	};
	locker_set(c->locker, &c->call);
	return await_success(c);
}

static void on_applied(void *context, int status, struct bytes encoded)
{
	struct run_client *c = context;

	if (status == 0) {
		CHECK(fs_result_decode(encoded, &c->result) == 0);
		status = c->result.error;
	}
	answer(c, status);
}

static bool propose(struct run_client *c, const struct fs_op *op)
{
	struct buffer encoded = {};

	fs_op_encode(op, &encoded);
	(void)kv_propose(sim_kv(c->node), buffer_bytes(&encoded),
			 clock_ms() + sim_plan()->timeout_ms, on_applied, c);
	buffer_deinit(&encoded);
	return await_success(c);
}

/* Propose op with the fence of the lock. A stopped locker has no fences. */
static bool propose_under_lock(struct run_client *c, struct fs_op op)
{
	op.ino = c->ino;
	op.fence = locker_fence(c->locker, c->ino, c->handle);
	return op.fence != 0 && propose(c, &op);
}

static void on_ready(void *context, int status, bool)
{
	answer(context, status);
}

/* --- Rounds --------------------------------------------------------------- */

static bool begin_run(struct run_client *c)
{
	uint64_t called_ms = clock_ms();

	if (!propose_under_lock(c, (struct fs_op){.kind = FS_OP_RUN_BEGIN,
						  .handle = c->handle,
						  .delay_ms = c->delay_ms})) {
		return false;
	}
	c->fence = c->result.run_fence;
	live(c, called_ms);
	runs.has_recovered |=
		sim_phase() == SIM_RECOVERY && sim_healed(c->node);
	return true;
}

/* Return false if the lock is known to be lost. */
static bool confirm_run(struct run_client *c)
{
	struct kv *kv = sim_kv(c->node);
	uint64_t called_ms = clock_ms();

	(void)kv_barrier(kv, KV_READS_STRICT, on_ready, c);
	if (!await_success(c)) {
		return true;
	}
	if (fs_run_confirm(kv_newest(kv), c->ino,
			   locker_fence(c->locker, c->ino, c->handle),
			   c->handle) != 0) {
		return false;
	}
	live(c, called_ms);
	return true;
}

static void run_command(struct run_client *c)
{
	bool is_held = begin_run(c);

	if (!is_held) {
		is_held = begin_run(c); /* the first may have taken effect */
	}
	for (unsigned n = below(8); n > 0 && is_held; n--) {
		sim_sleep((1 + below(c->delay_ms / 3)) * SIM_MS);
		is_held = sim_phase() != SIM_RECOVERY && !is_stopping(c) &&
			  (maybe(10) ? begin_run(c) : confirm_run(c));
	}
}

static void write_alone(struct run_client *c)
{
	struct fs_op op = {.kind = FS_OP_WRITE, .data = bytes_of_text("x")};
	uint64_t since_ns = sim_now();

	if (propose_under_lock(c, op)) {
		check_alone(c, since_ns);
	}
}

static void free_lock(struct run_client *c)
{
	if (sim_phase() == SIM_RECOVERY || !maybe(runs.abandon)) {
		stop_command(c);
		(void)set_lock(c, FS_UNLOCKED, FS_LOCK_RUN);
	} else if (maybe(40)) {
		(void)set_lock(c, maybe(50) ? FS_UNLOCKED : FS_SHARED, 0);
	}
	locker_release(c->locker, c->ino, c->handle);
}

static void play_round(struct run_client *c)
{
	bool is_plain = maybe(20) && sim_phase() != SIM_RECOVERY;

	c->handle++;
	c->began_ns = sim_now();
	c->delay_ms = DELAY_MS_MIN + below(runs.delay_ms_max);
	c->fence = 0;
	if (set_lock(c, is_plain && maybe(50) ? FS_SHARED : FS_EXCLUSIVE, 0)) {
		if (is_plain) {
			write_alone(c);
		} else {
			run_command(c);
		}
	}
	free_lock(c);
}

/* --- The task ------------------------------------------------------------- */

static bool wants_round(const struct run_client *c)
{
	return !is_stopping(c) &&
	       (sim_phase() != SIM_RECOVERY ||
		(sim_healed(c->node) && !runs.has_recovered));
}

/* A wrong replica may answer with the number of another client's file. */
static void open_file(struct run_client *c)
{
	uint64_t began_ns = sim_now();
	struct fs_op create = {.kind = FS_OP_CREATE,
			       .dir = FS_ROOT,
			       .name = bytes_of_text("job"),
			       .mode = 0644};

	if (propose(c, &create) && !sim_was_wrong(c->node, began_ns)) {
		c->ino = c->result.attr.ino;
	}
}

static void client_main(void *context)
{
	struct run_client *c = context;

	while (wants_round(c)) {
		if (c->ino != 0) {
			play_round(c);
		} else {
			open_file(c);
		}
		sim_sleep((1 + below(300)) * SIM_MS);
	}
	c->is_running = false;
}

void run_client_reset(int node)
{
	runs.clients[node].is_running = false;
}

void run_client_up(int node, struct locker *locker)
{
	runs.clients[node] = (struct run_client){
		.node = node, .locker = locker, .is_running = true};
	sim_spawn(node, "run client", client_main, &runs.clients[node]);
}

bool run_client_busy(int node)
{
	return runs.clients[node].is_running;
}

bool run_client_is_done(struct buffer *problem)
{
	for (int n = 0; n < (int)sim_nodes() && problem->size == 0; n++) {
		if (sim_has_feature(FEATURE_LOCKS) && sim_healed(n) &&
		    runs.clients[n].is_running) {
			buffer_printf(problem, "RC4 %s still wants to run; ",
				      sim_name(n));
		}
	}
	return problem->size == 0;
}
