/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/registration_client.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "fs/mount/registrar/registrar.h"
#include "tests/sim/mount_model.h"
#include "tests/sim/registration_history.h"

enum {
	SERVICES = 2, /* per node */
	TICK_MS = 20,
	BURST_CALLS = 40,
	GAP_MS = 24,
};

struct service {
	int node;
	struct registrar *registrar;
	bool is_running;
	uint64_t handle;
	struct registrar_wait call;
	bool is_answered;
	bool has_succeeded; /* its last change */
	struct sim_wait wait;
};

struct reader {
	struct kernel_caller *caller;
	bool has_ended;
	struct reader *next;
};

/* What stands for the mount in one life of a node. */
struct service_node {
	bool is_running;
	bool is_tick_due;
	struct service services[SERVICES];
};

static struct {
	struct sim_random random;
	uint64_t pause_ns, life_ns; /* the longest of a service */
	unsigned meddle, impatient; /* chances, in percent */
	struct service_node nodes[SIM_NODES_MAX];
	struct reader *readers[SIM_NODES_MAX]; /* of all its lives */
} registry;

static uint64_t below(uint64_t bound)
{
	return sim_below(&registry.random, bound);
}

void registration_client_begin(void)
{
	memset(&registry, 0, sizeof registry);
	registry.random = sim_stream();
	registry.pause_ns = (100 + below(500)) * SIM_MS;
	registry.life_ns = 250 * SIM_MS << below(6);
	registry.meddle = 20 * (unsigned)below(3);
	registry.impatient = 15 * (unsigned)below(3);
}

/* --- Services ------------------------------------------------------------- */

static bool is_stopping(int node)
{
	return sim_state(node) == SIM_STOPPING;
}

static void on_changed(void *context, int status, struct bytes encoded)
{
	struct service *s = context;
	struct fs_result result;

	s->has_succeeded = status == 0 &&
			   fs_result_decode(encoded, &result) == 0 &&
			   result.error == 0;
	s->is_answered = true;
	sim_wake(&s->wait);
}

/* A short deadline leaves the outcome unknown. */
static bool change(struct service *s, const struct fs_op *op)
{
	uint64_t timeout_ms = below(100) < registry.impatient
				      ? below(30)
				      : sim_plan()->timeout_ms;
	struct buffer encoded = {};

	fs_op_encode(op, &encoded);
	s->is_answered = false;
	(void)kv_propose(sim_kv(s->node), buffer_bytes(&encoded),
			 clock_ms() + timeout_ms, on_changed, s);
	buffer_deinit(&encoded);
	while (!s->is_answered) {
		sim_wait(&s->wait, UINT64_MAX);
	}
	return s->has_succeeded;
}

static struct bytes name_of(uint64_t number)
{
	return bytes_of_text(
		registration_name((unsigned)(number % REGISTRATION_NAMES)));
}

static void meddle(struct service *s)
{
	static const enum fs_op_kind kinds[] = {FS_OP_SET, FS_OP_UNLINK,
						FS_OP_UNLINK, FS_OP_RENAME};
	uint64_t name = below(REGISTRATION_NAMES);
	struct fs_op op = {.kind = kinds[below(COUNT_OF(kinds))],
			   .dir = FS_ROOT,
			   .name = name_of(name),
			   .mode = 0644};

	if (op.kind == FS_OP_RENAME) {
		op.new_dir = FS_ROOT;
		op.new_name = name_of(name + 1);
	}
	(void)change(s, &op);
}

static void on_waited(struct registrar_wait *call)
{
	struct service *s = CONTAINER_OF(call, struct service, call);

	CHECK(!s->is_answered);
	s->is_answered = true;
	sim_wake(&s->wait);
}

/* The service ends by a signal, unless its file is gone by then (RC1). */
static void serve(struct service *s)
{
	uint64_t until_ns = sim_now() + below(registry.life_ns);

	s->call =
		(struct registrar_wait){.handle = s->handle, .done = on_waited};
	s->is_answered = false;
	registrar_wait(s->registrar, &s->call);
	while (!s->is_answered) {
		if ((sim_now() >= until_ns || sim_phase() == SIM_RECOVERY) &&
		    registration_history_is_in_place(s->handle)) {
			registrar_interrupt(s->registrar, &s->call);
		}
		if (!s->is_answered) {
			sim_wait(&s->wait, 100 * SIM_MS);
		}
	}
	if (s->call.error == 0) {
		registration_history_wait_ended(s->handle);
	}
}

static void play_round(struct service *s)
{
	struct fs_op op = {.kind = FS_OP_REGISTER,
			   .dir = FS_ROOT,
			   .name = name_of(below(REGISTRATION_NAMES)),
			   .data = bytes_of_text(sim_name(s->node)),
			   .mode = 0644};

	op.holder = s->handle = registration_history_open(s->node);
	if (s->handle == 0) {
		return;
	}
	if (change(s, &op)) {
		serve(s);
	}
	registration_history_close(s->handle);
	registrar_release(s->registrar, s->handle);
}

static void service_main(void *context)
{
	struct service *s = context;

	while (!is_stopping(s->node) && sim_phase() != SIM_RECOVERY) {
		if (below(100) < registry.meddle) {
			meddle(s);
		} else {
			play_round(s);
		}
		sim_sleep(1 + below(registry.pause_ns));
	}
	s->is_running = false;
}

/* --- The registrar -------------------------------------------------------- */

static void on_wake(void *context)
{
	struct service_node *n = context;

	n->is_tick_due = true;
}

static bool is_open(void *, uint64_t handle)
{
	return registration_history_is_open(handle);
}

static const struct service *running_service(const struct service_node *n)
{
	for (unsigned i = 0; i < SERVICES; i++) {
		if (n->services[i].is_running) {
			return &n->services[i];
		}
	}
	return nullptr;
}

static void registrar_main(void *context)
{
	struct service_node *n = context;
	int node = (int)(n - registry.nodes);
	struct registrar *registrar = registrar_new(&(struct registrar_config){
		.kv = sim_kv(node),
		.timeout_ms = sim_plan()->timeout_ms,
		.node = sim_name(node),
		.wake = on_wake,
		.is_open = is_open,
		.context = n,
	});

	registrar_start(registrar);
	for (unsigned i = 0; i < SERVICES && !is_stopping(node); i++) {
		n->services[i] = (struct service){.node = node,
						  .registrar = registrar,
						  .is_running = true};
		sim_spawn(node, "service", service_main, &n->services[i]);
	}
	while (!is_stopping(node)) {
		sim_sleep(TICK_MS * SIM_MS);
		if (n->is_tick_due) {
			n->is_tick_due = false;
			registrar_tick(registrar);
		}
	}
	registrar_stop(registrar);
	while (running_service(n) != nullptr) {
		sim_sleep(TICK_MS * SIM_MS);
	}
	registrar_free(registrar);
	n->is_running = false;
}

/* --- Readers -------------------------------------------------------------- */

/* Return whether the call got an answer that must be fresh. An open file only
 * tells whether it still has a name. */
static bool call_stat(struct reader *r, unsigned name, bool keeps_open)
{
	raft_index floor = registration_history_newest();
	struct kernel_caller *c = r->caller;
	bool was_open = c->file != nullptr;
	struct fs_attr attr;
	bool is_fresh = kernel_stat(c, registration_name(name), &attr) &&
			!c->fell_back && !r->has_ended &&
			!kernel_is_misled(c->kernel);

	if (is_fresh && (!was_open || attr.nlink > 0)) {
		registration_history_read(c->kernel->node,
					  was_open ? REGISTRATION_NAMES : name,
					  attr.ino, floor);
	}
	if (!keeps_open || attr.nlink == 0) {
		kernel_close(c);
	}
	r->has_ended = r->has_ended || (!is_fresh && c->kernel->is_aborted);
	return is_fresh;
}

static bool goes_on(const struct reader *r)
{
	return !r->has_ended && sim_phase() != SIM_RECOVERY;
}

/* Prefer a file that is about to go with its session. */
static unsigned draw_name(struct kernel *k)
{
	unsigned first = (unsigned)sim_below(&k->random, REGISTRATION_NAMES);

	for (unsigned i = 0; i < REGISTRATION_NAMES; i++) {
		unsigned name = (first + i) % REGISTRATION_NAMES;

		if (registration_history_is_doomed(name, k->node)) {
			return name;
		}
	}
	return first;
}

/* A call follows each end of a session at once, before most nodes have applied it. */
static void reader_main(void *context)
{
	struct reader *r = context;
	struct kernel *k = r->caller->kernel;

	while (goes_on(r)) {
		unsigned name = draw_name(k);
		bool keeps_open = sim_chance(&k->random, 400000);
		int calls = 0;

		while (goes_on(r) && call_stat(r, name, keeps_open) &&
		       ++calls < BURST_CALLS) {
			registration_history_pause(
				sim_below(&k->random, GAP_MS * SIM_MS));
		}
		kernel_close(r->caller);
		if (calls < BURST_CALLS) {
			sim_sleep(sim_below(&k->random, 200 * SIM_MS));
		}
	}
}

/* If stat_client.h runs too, it gets all callers but the first. */
static void start_readers(int node)
{
	unsigned count =
		sim_has_feature(FEATURE_KERNEL_CACHE) ? 1 : KERNEL_CALLERS;
	struct kernel *k = kernel_new(node, sim_stream());

	mount_model_start(k);
	for (unsigned i = 0; i < count; i++) {
		struct reader r = {.caller = &k->callers[i],
				   .next = registry.readers[node]};

		registry.readers[node] = mem_copy(&r, sizeof r);
		sim_spawn(SIM_WORLD, "registry reader", reader_main,
			  registry.readers[node]);
	}
}

/* --- The life of a node --------------------------------------------------- */

void registration_client_up(int node)
{
	if (sim_has_feature(FEATURE_REGISTRATION)) {
		registry.nodes[node] =
			(struct service_node){.is_running = true};
		sim_spawn(node, "registrar", registrar_main,
			  &registry.nodes[node]);
		start_readers(node);
	}
}

bool registration_client_busy(int node)
{
	return sim_has_feature(FEATURE_REGISTRATION) &&
	       (!mount_model_stop(node) || registry.nodes[node].is_running);
}

void registration_client_died(int node, enum sim_death why)
{
	for (struct reader *r = registry.readers[node]; r != nullptr;
	     r = r->next) {
		kernel_abort(r->caller->kernel);
		r->has_ended = r->has_ended || why == SIM_POWER_CUT;
	}
}

bool registration_client_is_done(struct buffer *problem)
{
	uint64_t handle = registration_history_leftover();

	for (int n = 0; n < (int)sim_nodes(); n++) {
		const struct service *s = running_service(&registry.nodes[n]);

		if (sim_healed(n) && s != nullptr) {
			buffer_printf(problem,
				      "RC1 %s is not done with handle %lu",
				      sim_name(n), (unsigned long)s->handle);
			return false;
		}
	}
	if (handle != 0) {
		buffer_printf(problem, "RC2 handle %lu is still registered",
			      (unsigned long)handle);
	}
	return handle == 0;
}
