/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/workload.h"

#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "tests/sim/final_checks.h"
#include "tests/sim/undo_client.h"

enum {
	CLIENTS_MAX = 4, /* per node, at a time */
	REST_MS = 50,
};

static struct {
	unsigned clients; /* per node */
	uint64_t think_ns;
	unsigned
		operations_max; /* for all clients, before the recovery phase */
	unsigned read;		/* chances, in parts per million */
	unsigned strict, local;
	struct client_habits habits;
	unsigned shared_register;

	struct client *at[SIM_NODES_MAX][CLIENTS_MAX];
	unsigned operations;
} load;

unsigned workload_register(void)
{
	return load.shared_register;
}

/* --- Drawing the settings ------------------------------------------------- */

static void draw_objects(struct sim_random *r)
{
	unsigned registers = (unsigned)sim_below(r, 4);
	unsigned journals = (unsigned)sim_below(r, 3);
	unsigned moves = (unsigned)sim_below(r, 3);

	if (sim_has_feature(FEATURE_UNDO)) {
		moves = 2; /* only these are set by edits */
	}
	load.shared_register = history_object(OBJECT_REGISTER);
	for (unsigned i = 0; i < registers; i++) {
		history_object(OBJECT_REGISTER);
	}
	for (unsigned i = 0; i < journals; i++) {
		history_object(OBJECT_JOURNAL);
	}
	for (unsigned i = 0; i < moves; i++) {
		history_object(OBJECT_MOVES);
	}
}

void workload_begin(void)
{
	struct sim_random r = sim_stream();

	memset(&load, 0, sizeof load);
	load.clients = 1 + (unsigned)sim_below(&r, 3);
	load.operations_max = 200 + (unsigned)sim_below(&r, 500);
	if (sim_has_feature(FEATURE_TAKEOVERS)) {
		load.operations_max /= 4; /* those runs are for the locks */
	}
	load.think_ns = sim_plan()->faults_ms * SIM_MS * load.clients *
			sim_plan()->nodes / load.operations_max;
	load.read = 200000 + (unsigned)sim_below(&r, 500000);
	load.strict = (unsigned)sim_below(&r, 400000);
	load.local = (unsigned)sim_below(&r, 200000);
	load.habits.impatient = (unsigned)sim_below(&r, 200000);
	load.habits.signal = (unsigned)sim_below(&r, 60000);
	load.habits.large = (unsigned)sim_below(&r, 30000);
	if (sim_has_feature(FEATURE_SLOW_LINES)) {
		/* Calls are small and patient, and go on however long the copies take. */
		load.habits = (struct client_habits){};
		load.operations_max = UINT32_MAX;
		load.think_ns = MIN(load.think_ns, 2 * SIM_S);
	}
	draw_objects(&r);
}

/* --- Drawing an operation ------------------------------------------------- */

static enum linear_kind draw_change(struct sim_random *r, enum object_kind kind)
{
	static const enum linear_kind registers[] = {
		LINEAR_SET,    LINEAR_SET,    LINEAR_APPEND,
		LINEAR_APPEND, LINEAR_CREATE, LINEAR_REMOVE,
	};
	static const enum linear_kind journals[] = {
		LINEAR_CREATE, LINEAR_APPEND, LINEAR_APPEND, LINEAR_APPEND,
		LINEAR_APPEND, LINEAR_APPEND, LINEAR_APPEND, LINEAR_APPEND,
	};
	static const enum linear_kind moves[] = {
		LINEAR_SET,	   LINEAR_SET,	    LINEAR_CREATE,
		LINEAR_REMOVE,	   LINEAR_RENAME,   LINEAR_RENAME,
		LINEAR_RENAME_NEW, LINEAR_EXCHANGE,
	};

	switch (kind) {
	case OBJECT_REGISTER:
		return registers[sim_below(r, COUNT_OF(registers))];
	case OBJECT_JOURNAL:
		return journals[sim_below(r, COUNT_OF(journals))];
	default:
		return moves[sim_below(r, COUNT_OF(moves))];
	}
}

/* Half of the fresh reads try the lease first. */
static void do_read(struct client *c, struct operation what)
{
	bool tries_lease =
		what.reads == KV_READS_FRESH && sim_chance(&c->random, 500000);

	if (!tries_lease || !client_read_by_lease(c, what)) {
		client_read(c, what);
	}
}

static void do_anything(struct client *c)
{
	struct sim_random *r = &c->random;
	struct operation what = {
		.object = (unsigned)sim_below(r, history_objects())};
	const struct object *o = history_object_of(what.object);

	if (sim_has_feature(FEATURE_UNDO) && sim_chance(r, 150000)) {
		undo_client_play(c);
		return;
	}
	what.cell = (unsigned)sim_below(r, o->cells);
	if (sim_chance(r, load.read)) {
		what.kind = LINEAR_READ;
		what.reads = sim_chance(r, load.strict)	 ? KV_READS_STRICT
			     : sim_chance(r, load.local) ? KV_READS_LOCAL
							 : KV_READS_FRESH;
		do_read(c, what);
		return;
	}
	what.kind = draw_change(r, o->kind);
	if (o->cells > 1) {
		what.to =
			(what.cell + 1 + (unsigned)sim_below(r, o->cells - 1)) %
			o->cells;
	}
	client_change(c, what);
}

/* --- The client tasks ----------------------------------------------------- */

/* Calls come in bursts, with long pauses between them. */
static uint64_t draw_pause(struct sim_random *r)
{
	uint64_t ns =
		sim_chance(r, 700000) ? load.think_ns / 4 : 6 * load.think_ns;

	return 1 + sim_below(r, ns);
}

static void client_main(void *context)
{
	struct client *c = context;

	for (;;) {
		if (sim_phase() != SIM_RECOVERY) {
			sim_sleep(draw_pause(&c->random));
			if (load.operations < load.operations_max) {
				load.operations++;
				do_anything(c);
			}
			continue;
		}
		sim_sleep(1 + sim_below(&c->random, REST_MS * SIM_MS));
		if (!sim_healed(c->node) && !final_checks_is_given()) {
			sim_sleep(draw_pause(&c->random));
			do_anything(c);
		} else if (sim_healed(c->node) && c->slot == 0) {
			final_checks_step(c);
		}
	}
}

void workload_up(int node)
{
	for (unsigned i = 0; i < load.clients; i++) {
		struct client *c = mem_zalloc(sizeof *c);

		*c = (struct client){
			.node = node, .slot = i, .habits = &load.habits};
		c->random = sim_stream();
		load.at[node][i] = c;
		sim_spawn(node, "client", client_main, c);
	}
}

void workload_died(int node)
{
	for (unsigned i = 0; i < CLIENTS_MAX; i++) {
		if (load.at[node][i] != nullptr) {
			client_gone(load.at[node][i]);
		}
		load.at[node][i] = nullptr;
	}
	client_died(node);
}

bool workload_rests(void)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		for (unsigned i = 0; i < CLIENTS_MAX; i++) {
			const struct client *c = load.at[n][i];

			if (c != nullptr && c->operation != nullptr &&
			    sim_state(n) == SIM_UP) {
				return false;
			}
		}
	}
	return true;
}
