/* SPDX-License-Identifier: Apache-2.0 */
/* old_disks.c - resets a node's disk to an earlier state, as when a machine is
 * restored from an image.
 *
 * The image holds all files and databases of one moment, and is taken while the
 * node runs. Later the node is killed and restarted from the image, with its
 * wall clock minutes ahead. It has forgotten what it acknowledged in between.
 * So it counts as lost (quorums.h) until its log has reached its former end.
 *
 * raft/core/extensions/voter_wait.h guarantees that no data is lost, provided that the node reaches
 * the other members. So they are all healed when it starts, and no fault is
 * injected until it has caught up and the other voters have connected to it.
 * Nor may the frames of its dead connections block a slow link meanwhile.
 * The logs, the leader and the term are as the earlier faults have left them.
 *
 * In a second variant the node's leader is paused while a reply from the node
 * is in flight. The node helps to elect a new leader, and is then restarted
 * from the image at once. The old leader resumes and still believes that it
 * leads. For a while these two reach only each other.
 *
 * In a third variant the files are put back as a copy, and the wall clock does not show it.
 * If a voter stays away, the node would wait for ever, so its move is confirmed in the end.
 * If it has met all voters instead, the image may be put back once more, as the original.
 * Then only the voters' records of the move show that the disk is outdated.
 *
 * Members may have joined, left or changed their role since the image. Two such cases are not
 * covered (raft/core/extensions/voter_wait.h), and are avoided. If only voters that have joined
 * know what the node has forgotten, no candidate may ask it before they connect. And the image
 * of an only voter is not restored after a change, because that node waits only briefly. */
#include <string.h>
#include <sys/param.h>

#include "kv/members.h"
#include "tests/sim/files.h"
#include "tests/sim/old_disks.h"
#include "tests/sim/quorums.h"
#include "tests/sim/state.h"

enum {
	DISKS_MAX = 256,
	AWAY_S = 600,	     /* the downtime, on the node's wall clock */
	CATCH_UP_MS = 60000, /* the time limit without progress */
};

struct database {
	uint64_t id;
	struct memdisk *memory;
	bool is_held;
};

struct image {
	raft_id id;	 /* the node's incarnation; 0: no image */
	bool is_damaged; /* the node needs a repair after it is restored */
	struct raft_members members;
	struct files *files;
	struct database disks[DISKS_MAX];
	size_t count;
};

static struct {
	struct sim_random random;
	struct image image;
	int node;	  /* the node that is restored */
	bool is_on;	  /* it has not caught up yet */
	bool is_late;	  /* and has made no progress for CATCH_UP_MS */
	int replaced;	  /* the deposed, unaware leader; -1: none */
	bool has_ended;	  /* the node has been killed; see is_apart() */
	bool is_copy;	  /* the third variant */
	bool has_booted;  /* from that copy */
	bool has_moved;	  /* that copy has met all voters */
	bool is_original; /* of that copy */
	bool is_untold;	  /* that original has not heard of it yet */
	bool is_shielded; /* from candidates, until it has met the new voters */
	struct raft_members members; /* that the node had when it was killed */
	bool was_copied[SIM_NODES_MAX]; /* ever */
	bool has_met[SIM_NODES_MAX];	/* since then */
} rewind_state;

static uint64_t up_to_ms(uint64_t ms)
{
	return sim_below(&rewind_state.random, ms * SIM_MS + 1);
}

static uint64_t election_ns(void)
{
	return sim.plan.election_ms * SIM_MS;
}

bool old_disks_is_on(void)
{
	return rewind_state.is_on;
}

/* --- Images --------------------------------------------------------------- */

static void copy_directory(struct files *f, struct vnode *to,
			   const struct vnode *from, bool keeps_births)
{
	for (size_t i = 0; i < from->now.count; i++) {
		const struct files_name *name = &from->now.at[i];
		const struct vnode *v = name->vnode;
		struct vnode *made =
			files_make(f, to, name->text, v->inode == nullptr);

		if (v->inode == nullptr) {
			copy_directory(f, made, v, keeps_births);
			continue;
		}
		writes_add(made->inode, 0, v->inode->now.data,
			   v->inode->now.size);
		made->birth = keeps_births ? v->birth : made->birth;
		made->reserved = v->reserved;
		files_sync(made);
	}
	files_sync_directory(f, to);
}

static struct files *copy_files(const struct files *from, bool keeps_births)
{
	struct files *f = files_new();

	f->births = from->births;
	copy_directory(f, f->root, from->root, keeps_births);
	return f;
}

static void take_image(int node)
{
	struct image *image = &rewind_state.image;
	const struct state *state = sim.hosts[node].store;
	const struct state_disk *d;

	*image = (struct image){
		.id = sim_id(node),
		.is_damaged = sim.hosts[node].is_damaged,
		.members = *raft_members(sim_core(node)),
		.files = copy_files(sim.hosts[node].files, true),
	};
	LIST_FOREACH (d, &state->disks, link) {
		CHECK(image->count < DISKS_MAX);
		image->disks[image->count++] = (struct database){
			.id = d->id,
			.memory = memdisk_copy(d->memory),
			.is_held = d->is_held,
		};
	}
}

static void put_image(int node)
{
	const struct image *image = &rewind_state.image;
	const struct state *state = sim.hosts[node].store;
	struct state_disk *d;

	sim.hosts[node].files = copy_files(image->files, !rewind_state.is_copy);
	for (size_t i = 0; i < image->count; i++) {
		LIST_FOREACH (d, &state->disks, link) {
			if (d->id == image->disks[i].id) {
				d->memory =
					memdisk_copy(image->disks[i].memory);
				d->is_held = image->disks[i].is_held;
			}
		}
	}
}

/* --- Restoring ------------------------------------------------------------ */

static bool is_voter_of(const struct raft_members *m, raft_id id)
{
	return sim_has(m->voters, m->voter_count, id) ||
	       sim_has(m->outgoing, m->outgoing_count, id);
}

/* Has this host become a voter since the image? */
static bool is_new_voter(int host)
{
	return host != rewind_state.node &&
	       is_voter_of(&rewind_state.members, sim_id(host)) &&
	       !is_voter_of(&rewind_state.image.members, sim_id(host));
}

static bool leads(int host)
{
	struct raft_status status = {};

	if (sim_core(host) != nullptr) {
		raft_status(sim_core(host), &status);
	}
	return status.role == RAFT_LEADER;
}

/* A leader may reach the node, because the learner rule must hold against it. */
static bool is_kept_away(int host)
{
	return rewind_state.is_shielded && host != rewind_state.node &&
	       !is_new_voter(host) && !leads(host);
}

/* Must this link be cut? The replaced leader reaches only the node. Once the
 * node has been killed, it in turn reaches only that leader. */
static bool is_apart(int a, int b)
{
	int node = rewind_state.node;
	int replaced = rewind_state.replaced;

	if ((a == node && is_kept_away(b)) || (b == node && is_kept_away(a))) {
		return true;
	}
	if (replaced < 0 || (a == node && b == replaced) ||
	    (a == replaced && b == node)) {
		return false;
	}
	return a == replaced || b == replaced ||
	       (rewind_state.has_ended && (a == node || b == node));
}

static void set_links(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		for (int j = 0; j < (int)sim_nodes(); j++) {
			net_cut(i, j, is_apart(i, j));
		}
	}
}

/* Sleep, but cut off a leader that has stepped down before it can become a candidate. */
static void pass(uint64_t ns)
{
	for (uint64_t end = sim.now + ns; sim.now < end;) {
		sim_sleep(MIN(end - sim.now, 5 * SIM_MS));
		if (rewind_state.is_shielded) {
			set_links();
		}
	}
}

static void heal_links_and_disks(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		struct host *h = &sim.hosts[i];

		h->foreign = 0;
		h->free_bytes_max = 0;
		h->stalled_until = 0;
		h->sync_fails = 0;
		h->death_point = 0;
		if (h->is_held) {
			task_hold(i, false);
		}
		if (h->state == SIM_DOWN && h->back_at != 0) {
			h->back_at = sim.now + 1;
		}
	}
	set_links();
}

static bool has_same_members(int node)
{
	return quorums_are_same(&rewind_state.image.members,
				raft_members(sim_core(node)));
}

/* Does the image list the node, and a voter to wait for? */
static bool knows_a_cluster(const struct image *image)
{
	const struct raft_members *m = &image->members;
	bool is_voter = is_voter_of(m, image->id);

	return is_voter ? m->voter_count > 1 || m->outgoing_count > 1
			: sim_has(m->learners, m->learner_count, image->id);
}

static bool may_restore(int node)
{
	const struct image *image = &rewind_state.image;
	const struct host *h = &sim.hosts[node];
	struct raft_status status;

	if (image->id == 0 || image->id != h->id || h->state != SIM_UP ||
	    h->is_damaged || h->may_end || sim_core(node) == nullptr ||
	    !quorums_can_lose(node)) {
		return false;
	}
	raft_status(sim_core(node), &status);
	return status.members_committed && !status.loading &&
	       (has_same_members(node) || knows_a_cluster(image));
}

static struct raft_pos end_of(int node)
{
	struct raft_status status;

	raft_status(sim_core(node), &status);
	return (struct raft_pos){
		.term = raft_term_at(sim_core(node), status.saved),
		.index = status.saved,
	};
}

static bool has(int node, struct raft_pos pos)
{
	struct raft_pos end;

	if (sim_core(node) == nullptr) {
		return false;
	}
	end = end_of(node);
	return end.term > pos.term ||
	       (end.term == pos.term && end.index >= pos.index);
}

/* Membership changes continue, so the node may be removed or replaced
 * meanwhile. It may never learn of that, if all that its image lists are gone. */
static bool is_still(int node, raft_id id)
{
	return sim.hosts[node].in_use && sim.hosts[node].id == id &&
	       quorums_is_member(node);
}

/* Set the wall clock ahead while the node starts, so that its previous start
 * seems long ago. */
static void start_later(int node, raft_id id)
{
	struct host *h = &sim.hosts[node];
	bool is_recent = rewind_state.is_copy || rewind_state.is_original;
	int64_t away_ns = is_recent ? 0 : AWAY_S * (int64_t)SIM_S;

	h->wall_ns += away_ns;
	while (is_still(node, id) && sim_core(node) == nullptr) {
		pass(SIM_MS);
	}
	h->wall_ns -= away_ns;
}

/* Over a slow link, the backlog of a former leader can take minutes. */
static void await_caught_up(int node, raft_id id, struct raft_pos end)
{
	uint64_t limit = sim.now + CATCH_UP_MS * SIM_MS;
	raft_index saved = 0;

	while (is_still(node, id) && !has(node, end)) {
		if (sim_core(node) != nullptr && end_of(node).index > saved) {
			saved = end_of(node).index;
			limit = sim.now + CATCH_UP_MS * SIM_MS;
		}
		if (sim.now > limit && !rewind_state.is_late) {
			rewind_state.is_late = true;
			heal_bandwidth();
			limit = sim.now + CATCH_UP_MS * SIM_MS;
		} else if (sim.now > limit) {
			sim_fail("%s went back in time, and has not caught up "
				 "to entry %lu of term %lu",
				 sim_name(node), (unsigned long)end.index,
				 (unsigned long)end.term);
		}
		sim_sleep(5 * SIM_MS);
	}
	rewind_state.is_late = false;
}

bool old_disks_is_late(void)
{
	return rewind_state.is_late;
}

/* The first voter that greets an original must have told it of its copy. */
static void check_told(int node, const struct raft_event *ev)
{
	rewind_state.is_untold &= !ev->link.knows_successor;
	if (rewind_state.is_untold &&
	    is_voter_of(&rewind_state.image.members, ev->link.peer)) {
		sim_fail("%s was moved, but a voter accepts its original",
			 sim_name(node));
	}
}

void old_disks_linked(int node, const struct raft_event *ev)
{
	if (node == rewind_state.node) {
		check_told(node, ev);
	}
	for (int i = 0; node == rewind_state.node && i < (int)sim_nodes();
	     i++) {
		rewind_state.has_met[i] |= sim.hosts[i].id == ev->link.peer;
	}
}

/* Is this voter running or about to, but has not connected to the node yet? */
static bool is_awaited(int node, int voter)
{
	const struct raft_members *m = raft_members(sim_core(node));
	const struct host *h = &sim.hosts[voter];

	return voter != node && !rewind_state.has_met[voter] && h->in_use &&
	       h->state != SIM_REFUSED && !upgrade_is_too_old(voter, node) &&
	       (h->state != SIM_DOWN || h->back_at != 0) &&
	       (rewind_state.is_shielded ? is_new_voter(voter)
					 : is_voter_of(m, h->id));
}

/* A node that has forgotten only a vote has caught up at once. It learns of
 * that vote when the candidate connects. */
static void await_voters(int node, raft_id id)
{
	uint64_t limit = sim.now + CATCH_UP_MS * SIM_MS;
	int voter = 0;

	while (is_still(node, id) && voter < (int)sim_nodes()) {
		if (sim_core(node) != nullptr && !is_awaited(node, voter)) {
			voter++;
		} else if (sim.now > limit) {
			sim_fail("%s went back in time, and has not met %s",
				 sim_name(node), sim_name(voter));
		} else {
			pass(5 * SIM_MS);
		}
	}
}

/* Heal all links after a drawn delay. The node may have begun to answer by then
 * (raft/core/extensions/voter_wait.h, VW3). */
static void meet_all(void)
{
	if (rewind_state.replaced >= 0) {
		pass(up_to_ms(3 * (uint64_t)sim.plan.election_ms));
		rewind_state.replaced = -1;
		heal_links_and_disks();
	}
}

static raft_term term_of(int host)
{
	struct raft_status status;

	raft_status(sim_core(host), &status);
	return status.term;
}

/* Will a voter that the image lists tell the node of its term and its entries? */
static bool has_witness(int node)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (i != node &&
		    is_voter_of(&rewind_state.image.members, sim_id(i)) &&
		    is_voter_of(&rewind_state.members, sim_id(i)) &&
		    !sim.hosts[i].is_damaged && has(i, end_of(node)) &&
		    term_of(i) >= term_of(node)) {
			return true;
		}
	}
	return false;
}

static bool has_new_voter(int node)
{
	const struct raft_members *m = raft_members(sim_core(node));

	for (uint32_t i = 0; i < m->voter_count; i++) {
		if (m->voters[i] != sim_id(node) &&
		    !is_voter_of(&rewind_state.image.members, m->voters[i])) {
			return true;
		}
	}
	return false;
}

/* Call this before the node is killed. */
static void compare_members(int node)
{
	rewind_state.members = *raft_members(sim_core(node));
	if (!has_same_members(node)) {
		mark_hit(MARK_OLD_DISKS_OTHER_MEMBERS);
	}
	if (has_new_voter(node)) {
		mark_hit(MARK_OLD_DISKS_NEW_VOTERS);
		rewind_state.is_shielded = !has_witness(node);
	}
}

/* --- Copies --------------------------------------------------------------- */

void old_disks_booted(int node, const struct raft_boot *boot)
{
	if (boot->is_copy && !rewind_state.was_copied[node]) {
		sim_fail("%s takes its own files for a copy", sim_name(node));
	}
	rewind_state.has_booted |= boot->is_copy;
}

static bool is_waiting_copy(int node)
{
	struct raft_status status = {.is_copy = true};

	if (sim_core(node) != nullptr) {
		raft_status(sim_core(node), &status);
	}
	return status.is_copy;
}

static void confirm_move(void *is_done)
{
	int rc = kv_confirm_move(sim_kv(rewind_state.node));

	*(bool *)is_done = rc == 0 || rc == STATUS_NOT_FOUND;
}

static void await_adopted(int node, raft_id id)
{
	uint64_t patience = sim.now + 8 * election_ns();
	bool is_done = !rewind_state.is_copy && !rewind_state.is_original;

	while (is_still(node, id) && !is_done) {
		sim_sleep(5 * SIM_MS);
		if (!is_waiting_copy(node) || sim.now > patience) {
			(void)sim_call(node, confirm_move, &is_done);
		}
	}
	if (is_done && rewind_state.is_copy && rewind_state.has_booted) {
		mark_hit(MARK_OLD_DISKS_COPIES);
		rewind_state.has_moved = sim.now <= patience;
	}
}

static void restore_old_disk(int node)
{
	struct host *h = &sim.hosts[node];
	struct raft_pos end = end_of(node);
	raft_id id = sim_id(node);

	compare_members(node);
	rewind_state.is_copy = !rewind_state.is_original &&
			       has_same_members(node) &&
			       sim_below(&rewind_state.random, 2) == 0;
	rewind_state.was_copied[node] |= rewind_state.is_copy;
	rewind_state.has_booted = false;
	life_end(node, SIM_KILLED, "");
	put_image(node);
	rewind_state.is_untold = rewind_state.is_original;
	h->is_damaged = true;
	h->damaged_life = UINT32_MAX; /* a restart does not clear is_damaged */
	report(SIM_EV_DISK, node, "the disk goes back in time");
	mark_hit(MARK_OLD_DISKS);
	if (rewind_state.replaced >= 0) {
		mark_hit(MARK_OLD_DISKS_REPLACED_LEADER);
	}
	rewind_state.has_ended = true;
	memset(rewind_state.has_met, 0, sizeof rewind_state.has_met);
	net_drop_backlog(node);
	heal_links_and_disks();
	/* Except in the second variant, wait until any candidate that had the
	 * node's vote has given up. */
	h->back_at = sim.now + (rewind_state.replaced >= 0
					? up_to_ms(10)
					: 4 * election_ns() + up_to_ms(2000));
	start_later(node, id);
	meet_all();
	if (rewind_state.is_shielded) {
		await_voters(node, id);
		rewind_state.is_shielded = false;
		set_links();
	}
	await_caught_up(node, id, end);
	await_voters(node, id);
	await_adopted(node, id);
	if (is_still(node, id)) {
		h->is_damaged = h->is_damaged && rewind_state.image.is_damaged;
		report(SIM_EV_DISK, node, "has caught up");
	}
	h->damaged_life = h->life;
}

/* --- Replacing its leader ------------------------------------------------- */

static raft_ms leader_heard(int node)
{
	struct raft_status status;

	raft_status(sim_core(node), &status);
	return status.leader_heard;
}

/* Return the leader that the node follows, or -1. */
static int leader_of(int node)
{
	struct raft_status status;

	raft_status(sim_core(node), &status);
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (i != node && sim_state(i) == SIM_UP &&
		    sim_id(i) == status.leader) {
			return i;
		}
	}
	return -1;
}

static void await_append(int node, uint64_t limit)
{
	raft_ms heard = leader_heard(node);

	while (sim.now < limit && sim_core(node) != nullptr &&
	       leader_heard(node) == heard) {
		sim_sleep(SIM_MS / 20);
	}
}

/* Pause the node's leader while a reply to it is in flight. Then wait until the
 * node follows another leader. */
static void replace_leader(int node)
{
	uint64_t limit = sim.now + 8 * election_ns();
	int leader = leader_of(node);

	if (leader < 0) {
		return;
	}
	heal_links_and_disks();
	await_append(node, limit);
	report(SIM_EV_LIFE, leader, "is paused");
	rewind_state.replaced = leader;
	heal_links_and_disks();
	task_hold(leader, true);
	while (sim.now < limit && sim_core(node) != nullptr &&
	       (leader_of(node) < 0 || leader_of(node) == leader)) {
		sim_sleep(SIM_MS);
	}
	sim_sleep(up_to_ms(200));
}

/* --- The run -------------------------------------------------------------- */

static void begin(int node)
{
	rewind_state.is_on = true;
	rewind_state.node = node;
	rewind_state.replaced = -1;
	rewind_state.has_ended = false;
	rewind_state.is_original = rewind_state.has_moved;
	rewind_state.has_moved = false;
	if (sim_below(&rewind_state.random, 4) != 0) {
		replace_leader(node);
	}
	if (may_restore(node) &&
	    (!rewind_state.is_original || has_same_members(node))) {
		restore_old_disk(node);
	}
	meet_all();
	rewind_state.is_on = rewind_state.is_untold = false;
}

/* Changes of members are rare, so most images of such runs are kept until one has happened, or
 * even until a voter has joined. */
static void let_image_age(int node)
{
	uint64_t choice = sim_below(&rewind_state.random, 4);

	if (choice == 0 || !sim_has_feature(FEATURE_MEMBERS)) {
		sim_sleep(up_to_ms(sim.plan.faults_ms / 2));
		return;
	}
	do {
		sim_sleep(1 + up_to_ms(500));
	} while (sim.phase == SIM_FAULTS &&
		 is_still(node, rewind_state.image.id) &&
		 !(may_restore(node) && (choice == 1 ? !has_same_members(node)
						     : has_new_voter(node))));
}

static void run(void *)
{
	while (sim.phase == SIM_FAULTS) {
		int node = (int)sim_below(&rewind_state.random, sim_nodes());

		sim_sleep(up_to_ms(2000));
		if (sim.phase == SIM_FAULTS && sim_state(node) == SIM_UP &&
		    sim_core(node) != nullptr) {
			take_image(node);
			let_image_age(node);
		}
		if (sim.phase == SIM_FAULTS && may_restore(node)) {
			begin(node);
		}
		if (sim.phase == SIM_FAULTS && rewind_state.has_moved &&
		    may_restore(node)) {
			begin(node);
		}
		rewind_state.has_moved = false;
	}
}

void old_disks_begin(void)
{
	memset(&rewind_state, 0, sizeof rewind_state);
	rewind_state.replaced = -1;
	rewind_state.random = sim_stream();
	if (sim_has_feature(FEATURE_OLD_DISKS)) {
		sim_spawn(SIM_WORLD, "rewind", run, nullptr);
	}
}
