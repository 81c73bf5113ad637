/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/stat_client.h"

#include <string.h>

#include "base/mem.h"
#include "fs/mount/cache/dentry_cache.h"
#include "tests/sim/mount_model.h"
#include "tests/sim/name_record.h"
#include "tests/sim/oracle.h"

enum {
	BURSTS = 32,	   /* in a run, if they took no time */
	BURST_CALLS = 300, /* at most, once the name is in constant use */
	GAP_MS = 8,
};

struct program {
	struct kernel_caller *caller;
	bool has_ended;
	bool keeps_open; /* in this burst */
	/* The last answer, and its read if that repeated the answer before. */
	const struct name_state *seen;
	struct operation *repeat;
	struct program *next;
};

static struct {
	struct program *of[SIM_NODES_MAX]; /* those of all its lives */
} programs;

void stat_client_begin(void)
{
	memset(&programs, 0, sizeof programs);
}

/* --- One call ------------------------------------------------------------- */

static void count(const struct kernel_caller *c)
{
	mark_hit(MARK_STATS);
	if (c->has_asked) {
		return;
	}
	mark_hit(MARK_STATS_CACHED);
	if (c->kernel->is_aborted) {
		mark_hit(MARK_STATS_DEAD);
	} else if (sim_state(c->kernel->node) == SIM_PAUSED) {
		mark_hit(MARK_STATS_PAUSED);
	}
}

static void judge(struct program *p, struct operation *d, const char *name,
		  const struct fs_attr *attr)
{
	const struct name_state *state = name_record_find(d, attr);

	if (state == nullptr) {
		sim_fail("H1 %s: %s never was inode %lu of version %lu",
			 sim_name(d->node), name, (unsigned long)attr->ino,
			 (unsigned long)attr->version);
		return;
	}
	if (state != p->seen) {
		sim_note(d->node, "%lu stat %s: inode %lu of version %lu",
			 (unsigned long)d->number, name,
			 (unsigned long)attr->ino,
			 (unsigned long)attr->version);
	} else if (p->repeat != nullptr) {
		p->repeat->is_implied = true;
	}
	p->repeat = state == p->seen ? d : nullptr;
	p->seen = state;
	history_read_name(d, state);
	count(p->caller);
}

/* Return whether the call got an answer that must be fresh. */
static bool call_stat(struct program *p, const struct operation *what)
{
	const char *name = history_object_of(what->object)->name[what->cell];
	struct operation *d = history_call(what);
	struct kernel_caller *c = p->caller;
	bool was_open = c->file != nullptr;
	struct fs_attr attr;
	bool is_fresh = kernel_stat(c, name, &attr) && !c->fell_back &&
			!p->has_ended && !kernel_is_misled(c->kernel);

	/* An open file that is unlinked tells nothing about the name. */
	if (is_fresh && (!was_open || attr.nlink > 0)) {
		judge(p, d, name, &attr);
	} else {
		history_abandoned(d);
	}
	if (!p->keeps_open || attr.nlink == 0) {
		kernel_close(c);
	}
	p->has_ended = !is_fresh && c->kernel->is_aborted;
	return is_fresh;
}

/* --- Bursts --------------------------------------------------------------- */

static bool goes_on(const struct program *p)
{
	return !p->has_ended && sim_phase() != SIM_RECOVERY;
}

static void play_burst(struct program *p)
{
	static const unsigned shrinks[] = {0, 20000, 300000};
	struct kernel *k = p->caller->kernel;
	struct sim_random *r = &k->random;
	unsigned shrink = shrinks[sim_below(r, COUNT_OF(shrinks))];
	uint64_t calls = NAME_USES + sim_below(r, BURST_CALLS);
	struct operation what = {
		.kind = LINEAR_READ,
		.reads = KV_READS_FRESH,
		.node = k->node,
		.object = (unsigned)sim_below(r, history_objects()),
	};
	unsigned cells = history_object_of(what.object)->cells;

	what.cell = (unsigned)sim_below(r, cells);
	p->keeps_open = cells == 1 && sim_chance(r, 400000);
	for (uint64_t i = 0; i < calls && goes_on(p) && call_stat(p, &what);
	     i++) {
		sim_sleep(sim_below(r, (i < NAME_USES ? 1 : GAP_MS) * SIM_MS));
		if (sim_chance(r, shrink)) {
			kernel_shrink(k);
		}
	}
	kernel_close(p->caller);
}

static void program_main(void *context)
{
	struct program *p = context;
	uint64_t rest_ns = sim_plan()->faults_ms * SIM_MS * sim_plan()->nodes *
			   KERNEL_CALLERS / BURSTS;

	while (goes_on(p)) {
		sim_sleep(sim_below(&p->caller->kernel->random, 2 * rest_ns));
		play_burst(p);
	}
}

/* --- The life of a node --------------------------------------------------- */

/* If registration_client.h runs too, it has started the kernel and uses its
 * first caller. */
void stat_client_up(int node)
{
	bool is_shared = sim_has_feature(FEATURE_REGISTRATION);
	struct kernel *k;

	if (!sim_has_feature(FEATURE_KERNEL_CACHE)) {
		return;
	}
	if (!is_shared) {
		mount_model_start(kernel_new(node, sim_stream()));
	}
	k = mount_model_kernel(node);
	for (unsigned i = is_shared ? 1 : 0; i < KERNEL_CALLERS; i++) {
		struct program *p = mem_zalloc(sizeof *p);

		p->caller = &k->callers[i];
		p->next = programs.of[node];
		programs.of[node] = p;
		sim_spawn(SIM_WORLD, "stat client", program_main, p);
	}
}

bool stat_client_busy(int node)
{
	return sim_has_feature(FEATURE_KERNEL_CACHE) && !mount_model_stop(node);
}

void stat_client_died(int node, enum sim_death why)
{
	for (struct program *p = programs.of[node]; p != nullptr; p = p->next) {
		kernel_abort(p->caller->kernel);
		p->has_ended = p->has_ended || why == SIM_POWER_CUT;
	}
}
