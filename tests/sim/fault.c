/* SPDX-License-Identifier: Apache-2.0 */
/* fault.c - decides which faults are injected, and when.
 *
 * One task of the world takes the run through its phases (sim.h). In the fault
 * phase, each kind of fault occurs at drawn times, independently of the others.
 * The recovery phase heals a drawn quorum and the links within it. All other
 * faults remain.
 *
 * A fault that no protocol could survive is never injected (quorums.h). So only
 * a minority of the nodes is corrupted, and each of them counts as lost until
 * it has repaired itself. */
#include <string.h>

#include "tests/sim/old_disks.h"
#include "tests/sim/quorums.h"
#include "tests/sim/rollbacks.h"
#include "tests/sim/slow_lines.h"
#include "tests/sim/state_faults.h"

enum {
	FOUND_LIMIT_MS = 120000,
	DEATH_POINTS = 3000,
};

static struct sim_random *r(void)
{
	return &sim.fault;
}

static bool leads_or_wants_to(int node)
{
	struct raft_status status;

	if (sim_core(node) == nullptr) {
		return false;
	}
	raft_status(sim_core(node), &status);
	return status.role == RAFT_LEADER || status.role == RAFT_CANDIDATE;
}

/* Draw a node that is in use. Some runs prefer a leader or candidate. */
static int any_node(void)
{
	int first = (int)sim_below(r(), sim_nodes());
	bool aims = sim_chance(r(), sim.rates.aim);
	int any = 0;

	for (int i = (int)sim_nodes() - 1; i >= 0; i--) {
		int node = (first + i) % (int)sim_nodes();

		if (sim.hosts[node].in_use) {
			any = node;
		}
	}
	for (int i = 0; aims && i < (int)sim_nodes(); i++) {
		int node = (first + i) % (int)sim_nodes();

		if (leads_or_wants_to(node)) {
			return node;
		}
	}
	return any;
}

static uint64_t up_to_ms(uint64_t ms)
{
	return sim_below(r(), ms * SIM_MS + 1);
}

static bool is_up(int node)
{
	return sim_state(node) == SIM_UP;
}

/* No fault is injected while a machine comes back from an image. */
static bool is_restoring(void)
{
	return old_disks_is_on() || rollbacks_is_on();
}

/* --- Deaths and restarts -------------------------------------------------- */

/* End the node at once or at a later switch point, which can lie between any
 * two acts. */
static void end_node(int node, enum sim_death death)
{
	struct host *h = &sim.hosts[node];

	if (h->state == SIM_DOWN || h->death_point != 0) {
		return;
	}
	if (sim_below(r(), 4) == 0) {
		life_end(node, death, "");
	} else {
		h->death_point = h->points + 1 + sim_below(r(), DEATH_POINTS);
		h->death_kind = death;
	}
}

void sim_kill_soon(int node, unsigned points)
{
	struct host *h = &sim.hosts[node];

	if (h->death_point == 0) {
		h->death_point = h->points + points;
		h->death_kind = SIM_KILLED;
	}
}

static void count_death(enum sim_death death)
{
	switch (death) {
	case SIM_KILLED:
		mark_hit(MARK_KILLS);
		break;
	case SIM_POWER_CUT:
		mark_hit(MARK_POWER_CUTS);
		break;
	case SIM_STOPPED:
		mark_hit(MARK_STOPS);
		break;
	default:
		break;
	}
}

void fault_died(int node, enum sim_death death)
{
	struct host *h = &sim.hosts[node];
	uint64_t ns = SIM_MS + up_to_ms(sim.rates.down_ms);

	count_death(death);
	if (sim.phase == SIM_FAULTS && sim_chance(r(), sim.rates.outage)) {
		ns = up_to_ms(sim.rates.outage_ms);
		mark_hit(MARK_OUTAGES);
	}
	if (death == SIM_NOT_STARTED) {
		ns += SIM_S / 2; /* back off, as a supervisor would */
	}
	h->back_at = sim.now + ns;
	if (h->sync_fails == 0) {
		h->may_end = false;
	}
	if (death == SIM_DENIED) {
		/* The node stays down until an administrator acts. */
		h->back_at = 0;
		h->in_use = h->is_lost;
		sim.healed[node] = false;
	}
	if (sim.phase == SIM_RECOVERY && !sim.healed[node]) {
		h->back_at = 0;
	}
}

void fault_start_due(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		struct host *h = &sim.hosts[i];

		if (h->state == SIM_DOWN && h->back_at != 0 &&
		    h->back_at <= sim.now) {
			life_start(i);
		}
	}
}

/* --- Kinds of faults ------------------------------------------------------ */

static void do_kill(void)
{
	end_node(any_node(), SIM_KILLED);
}

static void do_power(void)
{
	end_node(any_node(), SIM_POWER_CUT);
}

static void do_all(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		life_end(i, SIM_POWER_CUT, "");
	}
}

static void do_stop(void)
{
	int node = any_node();

	if (is_up(node)) {
		report(SIM_EV_LIFE, node, "is told to stop");
		life_stop(node);
	}
}

static void on_resume(void *context, uint64_t life)
{
	int node = (int)((struct host *)context - sim.hosts);

	if (sim.hosts[node].life == life && sim.hosts[node].is_held) {
		report(SIM_EV_LIFE, node, "goes on");
		task_hold(node, false);
	}
}

static void do_pause(void)
{
	int node = any_node();
	struct host *h = &sim.hosts[node];

	if (h->state == SIM_DOWN || h->is_held) {
		return;
	}
	report(SIM_EV_LIFE, node, "is paused");
	mark_hit(MARK_PAUSES);
	task_hold(node, true);
	task_after(up_to_ms(sim_below(r(), 2) == 0 ? 500 : 6000), on_resume, h,
		   h->life);
}

static void do_break(void)
{
	int from = any_node();
	int to = any_node();

	if (from != to) {
		net_break(from, to);
	}
}

static void do_stall(void)
{
	int node = any_node();

	sim.hosts[node].stalled_until = sim.now + up_to_ms(6000);
	mark_hit(MARK_STALLS);
	report(SIM_EV_DISK, node, "the disk stalls");
}

static void on_free_space(void *context, uint64_t)
{
	struct host *h = context;

	h->freed_life = h->life;
	h->foreign = 0;
	h->free_bytes_max = 0;
	report(SIM_EV_DISK, (int)(h - sim.hosts), "the disk has room");
}

/* Another program fills the disk. If several such faults overlap, the first one
 * that ends frees all their space. In half of the cases the program also takes
 * whatever the node frees, so the node's reserve does not help. */
static void do_full(void)
{
	int node = any_node();
	struct host *h = &sim.hosts[node];
	uint64_t space = disk_free(node);
	uint64_t left = sim_below(r(), 3) == 0 ? sim_below(r(), space + 1)
					       : sim_below(r(), 65536);

	if (left < space) {
		h->foreign += space - left;
		h->free_bytes_max = left % 2 * left;
	}
	mark_hit(MARK_FULLS);
	report(SIM_EV_DISK, node, "the disk is full but for %llu bytes",
	       (unsigned long long)(left < space ? left : space));
	task_after(up_to_ms(6000), on_free_space, h, 0);
}

static void do_sync_fail(void)
{
	struct host *h = &sim.hosts[any_node()];

	if (h->sync_fails == 0) {
		h->sync_fails = 1;
	}
}

static void do_corrupt(void)
{
	int node = any_node();

	if (!sim.hosts[node].is_damaged && quorums_can_lose(node) &&
	    disk_corrupt(node)) {
		sim.hosts[node].is_damaged = true;
		sim.hosts[node].damaged_life = sim.hosts[node].life;
		mark_hit(MARK_CORRUPTIONS);
	}
}

static void do_change(void)
{
	state_faults_change(any_node());
}

static void do_rot(void)
{
	state_faults_rot(any_node());
}

static void do_jump(void)
{
	int node = any_node();
	int64_t ms = (int64_t)sim_below(r(), 2 * (uint64_t)JUMP_MAX_MS) -
		     JUMP_MAX_MS;

	/* It may also be wrong by hours or years. */
	if (sim_below(r(), 2) == 0) {
		ms = ms * (sim_below(r(), 2) == 0 ? 1000 : 10000000) -
		     sim.hosts[node].wall_ns / (int64_t)SIM_MS;
	}
	sim.hosts[node].wall_ns += ms * (int64_t)SIM_MS;
	mark_hit(MARK_CLOCK_JUMPS);
	report(SIM_EV_CLOCK, node, "the wall clock is set %+ld ms", (long)ms);
}

/* --- Partitions ----------------------------------------------------------- */

static struct {
	const char *name;
	bool cut[SIM_NODES_MAX][SIM_NODES_MAX];
	uint64_t number;
	uint64_t lapse_until; /* ns */
} partition;

static void cut_both(int a, int b)
{
	partition.cut[a][b] = partition.cut[b][a] = true;
}

static void apply_partition(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		for (int j = 0; j < (int)sim_nodes(); j++) {
			net_cut(i, j, partition.cut[i][j]);
		}
	}
}

static void isolate(bool to, bool from)
{
	int node = any_node();

	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (i != node) {
			partition.cut[i][node] = to;
			partition.cut[node][i] = from;
		}
	}
}

static void split(void)
{
	uint64_t side = sim_draw(r());

	for (int i = 0; i < (int)sim_nodes(); i++) {
		for (int j = 0; j < i; j++) {
			if ((side >> i & 1) != (side >> j & 1)) {
				cut_both(i, j);
			}
		}
	}
}

/* Split the cluster in two, but let one node reach both sides. */
static void bridge(void)
{
	int node = any_node();

	split();
	for (int i = 0; i < (int)sim_nodes(); i++) {
		partition.cut[i][node] = partition.cut[node][i] = false;
	}
}

static void scatter(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		for (int j = 0; j < (int)sim_nodes(); j++) {
			partition.cut[i][j] = i != j && sim_below(r(), 3) == 0;
		}
	}
}

static const char *draw_partition(void)
{
	switch (sim_below(r(), 7)) {
	case 0:
		isolate(true, true);
		return "one is cut off";
	case 1:
		isolate(true, false);
		return "one hears nothing";
	case 2:
		isolate(false, true);
		return "one is not heard";
	case 3:
		split();
		return "two sides";
	case 4:
		bridge();
		return "two sides and a bridge";
	case 5:
		partition.cut[any_node()][any_node()] = true;
		return "one direction of a link";
	default:
		scatter();
		return "links here and there";
	}
}

static void on_heal(void *, uint64_t number)
{
	if (number == partition.number && sim.phase != SIM_RECOVERY &&
	    !old_disks_is_on()) {
		memset(partition.cut, 0, sizeof partition.cut);
		apply_partition();
		report(SIM_EV_CUT, SIM_WORLD, "all links are whole");
	}
}

static void do_cut(void)
{
	const char *name;

	memset(partition.cut, 0, sizeof partition.cut);
	name = draw_partition();
	apply_partition();
	partition.number++;
	mark_hit(MARK_PARTITIONS);
	report(SIM_EV_CUT, SIM_WORLD, "%s", name);
	task_after(sim.plan.election_ms / 4 * SIM_MS +
			   up_to_ms((uint64_t)sim.plan.election_ms *
				    (sim_below(r(), 2) == 0 ? 3 : 16)),
		   on_heal, nullptr, partition.number);
}

/* Cut the host off until its session has probably expired. Half of the time that
 * is repeated just after the links are back, which may hit its next session. */
static void on_lapse(void *host, uint64_t number)
{
	int node = (int)((struct host *)host - sim.hosts);
	uint64_t ns = sim.plan.session_ms * SIM_MS +
		      up_to_ms(3 * (uint64_t)sim.plan.election_ms);

	if (number != partition.number || sim.phase == SIM_RECOVERY ||
	    is_restoring()) {
		return;
	}
	memset(partition.cut, 0, sizeof partition.cut);
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (i != node) {
			cut_both(i, node);
		}
	}
	apply_partition();
	partition.number++;
	mark_hit(MARK_PARTITIONS);
	report(SIM_EV_CUT, SIM_WORLD, "%s is cut off for a session",
	       sim_name(node));
	task_after(ns, on_heal, nullptr, partition.number);
	ns += up_to_ms(sim.plan.election_ms);
	partition.lapse_until = sim.now + ns;
	if (sim_below(r(), 2) == 0) {
		task_after(ns, on_lapse, host, partition.number);
	}
}

static void do_lapse(void)
{
	if (sim.now > partition.lapse_until) {
		on_lapse(&sim.hosts[any_node()], partition.number);
	}
}

/* --- The fault phase ------------------------------------------------------ */

struct kind {
	uint32_t mean_ms;
	void (*action)(void);
	uint64_t next; /* ns */
};

static void draw_next(struct kind *k)
{
	k->next = k->mean_ms == 0
			  ? UINT64_MAX
			  : sim.now + up_to_ms(2 * (uint64_t)k->mean_ms);
}

static void inject_faults(void)
{
	const struct sim_rates *s = &sim.rates;
	struct kind kinds[] = {
		{s->kill_ms, do_kill, 0},
		{s->power_ms, do_power, 0},
		{s->all_ms, do_all, 0},
		{s->stop_ms, do_stop, 0},
		{s->pause_ms, do_pause, 0},
		{s->cut_ms, do_cut, 0},
		{s->break_ms, do_break, 0},
		{s->stall_ms, do_stall, 0},
		{s->full_ms, do_full, 0},
		{s->sync_fail_ms, do_sync_fail, 0},
		{s->corrupt_ms, do_corrupt, 0},
		{s->jump_ms, do_jump, 0},
		{s->change_ms, do_change, 0},
		{s->rot_ms, do_rot, 0},
		{s->lapse_ms, do_lapse, 0},
	};
	uint64_t end = sim.now + sim.plan.faults_ms * SIM_MS;

	partition.lapse_until = 0;
	for (size_t i = 0; i < COUNT_OF(kinds); i++) {
		draw_next(&kinds[i]);
	}
	while (sim.now < end || is_restoring()) {
		for (size_t i = 0; i < COUNT_OF(kinds); i++) {
			if (kinds[i].next <= sim.now && !is_restoring()) {
				kinds[i].action();
				draw_next(&kinds[i]);
			}
		}
		fault_start_due();
		sim_sleep(SIM_MS + up_to_ms(10));
	}
}

/* --- Founding ------------------------------------------------------------- */

static bool all_founded(void)
{
	for (unsigned i = 0; i < sim.plan.nodes; i++) {
		if (!sim.hosts[i].is_founded) {
			return false;
		}
	}
	return true;
}

static void found(void)
{
	bool crashes =
		sim_below(r(), 3) == 0 && !sim_has_feature(FEATURE_SLOW_LINES);
	uint64_t limit = sim.now + FOUND_LIMIT_MS * SIM_MS;

	for (unsigned i = 0; i < sim.plan.nodes; i++) {
		sim.hosts[i].in_use = true;
		sim.hosts[i].back_at = sim.now + 1 + up_to_ms(1000);
	}
	while (!all_founded() && sim.now < limit) {
		fault_start_due();
		if (crashes && sim_below(r(), 40) == 0) {
			end_node(any_node(), sim_below(r(), 2) == 0
						     ? SIM_KILLED
						     : SIM_POWER_CUT);
		}
		sim_sleep(up_to_ms(20));
	}
	if (!all_founded()) {
		sim_fail("the cluster was not founded in time");
	}
}

/* --- The run -------------------------------------------------------------- */

static void finish(void)
{
	if (life_oracle()->end != nullptr) {
		life_oracle()->end();
	}
	sim.over = true;
}

void fault_give_up(void)
{
	report(SIM_EV_PHASE, SIM_WORLD, "given up");
	mark_hit(MARK_GIVEN_UP);
	finish();
	task_abandon();
}

void fault_main(void *)
{
	found();
	sim.phase = SIM_FAULTS;
	report(SIM_EV_PHASE, SIM_WORLD, "faults");
	old_disks_begin();
	rollbacks_begin();
	if (sim_has_feature(FEATURE_SLOW_LINES)) {
		slow_lines_run();
	} else {
		inject_faults();
	}
	if (sim.has_damaged_quorum) {
		fault_give_up();
	}
	recovery_begin();
	recovery_await();
	finish();
}
