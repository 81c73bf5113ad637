/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/client.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/read_keys.h"
#include "kv/apply/record.h"
#include "tests/sim/leader_contact.h"
#include "tests/sim/oracle.h"
#include "tests/sim/raft_invariants.h"

enum {
	GRACE_MS = 2500,   /* allowed beyond a deadline (C1) */
	BARRIER_MS = 1000, /* the longest time of a barrier */
	LOOK_BYTES_MAX = 1 << 20,
};

static struct {
	unsigned inside[SIM_NODES_MAX];
	uint64_t lines;
} clients;

void client_begin(void)
{
	memset(&clients, 0, sizeof clients);
}

/* --- Calling -------------------------------------------------------------- */

bool client_enter(struct client *c)
{
	if (sim_state(c->node) != SIM_UP) {
		return false;
	}
	clients.inside[c->node]++;
	return true;
}

void client_leave(struct client *c)
{
	clients.inside[c->node]--;
}

bool client_busy(int node)
{
	return clients.inside[node] > 0;
}

/* A commit may wait for a voter that has yet to get what is committed already. */
static uint64_t caught_up_entries(void)
{
	uint64_t sum = 0;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		const struct raft_status *s = invariants_status(i);

		sum += s != nullptr ? MIN(s->last, invariants_committed()) : 0;
	}
	return sum;
}

/* Return a number that changes whenever entries advance towards this node. */
static uint64_t progress_of(int node)
{
	return sim_parts_sent() + caught_up_entries() + invariants_committed() +
	       (sim_state(node) == SIM_UP ? kv_applied(sim_kv(node)) : 0);
}

/* Wait for the answer and check C1, counting from the last progress. A paused node receives
 * nothing, so the call gets another again_ms after a pause. With 0 it gets no new time. */
static void wait_answer(struct client *c, uint64_t due_ms, uint64_t again_ms)
{
	uint64_t last_ms = clock_ms();
	uint64_t progress =
		UINT64_MAX; /* it may have come just before the call */

	while (!c->answered) {
		uint64_t now_ms;

		sim_wait(&c->wait, 100 * SIM_MS);
		now_ms = clock_ms();
		if (progress != progress_of(c->node)) {
			progress = progress_of(c->node);
			due_ms = MAX(due_ms, now_ms + BARRIER_MS +
						     sim_plan()->timeout_ms);
		}
		if (again_ms > 0 && now_ms - last_ms > 500) {
			due_ms = now_ms + again_ms;
		}
		if (now_ms > due_ms &&
		    (now_ms - last_ms > 500 ||
		     sim_stalled_until(c->node) > sim_now())) {
			due_ms = now_ms; /* a pause or a disk stall */
		}
		last_ms = now_ms;
		if (!c->answered && now_ms > due_ms + GRACE_MS) {
			sim_fail("C1 client %u of %s is not answered",
				 c->slot + 1, sim_name(c->node));
		}
	}
}

static void note(const struct operation *d)
{
	struct buffer text = {};

	history_text(d, &text);
	sim_note(d->node, "%lu %s: %s%s, %lu.%lu ms", (unsigned long)d->number,
		 buffer_text(&text), history_end_text(d->how),
		 d->fell_back ? ", fell back" : "",
		 (unsigned long)((d->end_ns - d->call_ns) / SIM_MS),
		 (unsigned long)((d->end_ns - d->call_ns) % SIM_MS / 100000));
	buffer_deinit(&text);
}

static struct operation *call(struct client *c, struct operation what)
{
	int was = sim_enter(SIM_WORLD);
	struct operation *d;

	what.node = c->node;
	what.client = c->slot;
	d = history_call(&what);
	mark_hit(MARK_OPERATIONS);
	sim_leave(was);
	return d;
}

/* --- Reading -------------------------------------------------------------- */

static void on_ready(void *context, int status, bool fell_back)
{
	struct client *c = context;
	int was = sim_enter(SIM_WORLD);

	c->answered = true;
	c->status = status;
	c->fell_back = fell_back;
	if (status == 0) {
		leader_contact_served(c->node);
	}
	if (fell_back && !c->may_fall_back_at_once) {
		leader_contact_fell_back(c->node);
	} else if (c->reads == KV_READS_FRESH &&
		   (status == STATUS_NO_QUORUM || status == STATUS_NO_SPACE)) {
		leader_contact_failed(c->node, c->began_ms, c->unproven);
	}
	sim_leave(was);
	sim_wake(&c->wait);
}

/* The caller has called client_enter(). This function calls client_leave(). */
static void barrier(struct client *c, enum kv_reads reads, bool has_keys)
{
	const uint64_t timeout_ms = BARRIER_MS + sim_plan()->timeout_ms;
	struct kv *kv = sim_kv(c->node);
	uint64_t id;

	c->answered = false;
	c->reads = reads;
	c->began_ms = sim_clock_ms(c->node);
	c->unproven = leader_contact_is_unproven(c->node);
	/* A leader may be heard between the call's decision and its answer. */
	c->may_fall_back_at_once = leader_contact_is_lost(c->node);
	id = has_keys ? kv_barrier_for_keys(kv, reads, on_ready, c)
		      : kv_barrier(kv, reads, on_ready, c);
	c->may_fall_back_at_once = false;
	client_leave(c);
	if (id != 0 && sim_chance(&c->random, c->habits->signal)) {
		sim_wait(&c->wait, sim_below(&c->random, 500 * SIM_MS));
		if (!c->answered && client_enter(c)) {
			mark_hit(MARK_INTERRUPTS);
			kv_barrier_interrupt(kv, id);
			client_leave(c);
		}
	}
	wait_answer(c, clock_ms() + timeout_ms, timeout_ms);
}

int client_look(struct kv_reader *r, const char *name, struct buffer *text)
{
	char path[HISTORY_NAME_BYTES + 2];
	struct fs_attr attr;
	int rc;

	snprintf(path, sizeof path, "/%s", name);
	rc = fs_resolve(r, path, &attr);
	/* On a wrong replica, the name may lead to a huge sparse file. */
	if (rc == 0) {
		rc = fs_read(r, attr.ino, 0, MIN(attr.size, LOOK_BYTES_MAX),
			     text, nullptr);
	}
	return rc == -ESTALE ? -ENOENT : rc;
}

/* Rot may fail a read, but must not change what it returns. */
static bool is_read_excused(const struct operation *d, int rc)
{
	return sim_was_wrong(d->node, d->call_ns) ||
	       (sim_has_rot(d->node) && rc == -EIO);
}

static void finish_read(struct client *c, struct operation *d, int rc,
			raft_index index, struct bytes text)
{
	int was = sim_enter(SIM_WORLD);
	enum operation_end how = OPERATION_DONE;

	if (is_read_excused(d, rc)) {
		mark_hit(MARK_EXCUSED);
		rc = -EAGAIN;
	}
	if (rc == -ENOENT) {
		how = OPERATION_MISSING;
	} else if (rc != 0) {
		how = OPERATION_REFUSED;
	}
	if (rc != 0 && rc != -ENOENT && rc != -EINTR && rc != -EAGAIN) {
		sim_fail("C1 client %u of %s gets error %d reading",
			 c->slot + 1, sim_name(c->node), -rc);
	}
	history_read(d, how, c->fell_back, index, text);
	if (how == OPERATION_REFUSED) {
		mark_hit(MARK_READS_REFUSED);
	} else if (c->fell_back) {
		mark_hit(MARK_FELL_BACK);
	} else {
		mark_hit(d->reads == KV_READS_STRICT  ? MARK_STRICT
			 : d->reads == KV_READS_FRESH ? MARK_FRESH
						      : MARK_LOCAL);
	}
	note(d);
	sim_leave(was);
}

/* -EAGAIN means that the barrier timed out or that the node is stopping. -EINTR
 * means that it was interrupted. */
static int errno_of_barrier(const struct client *c)
{
	switch (c->status) {
	case 0:
		return 0;
	case STATUS_INTERRUPTED:
		return -EINTR;
	case STATUS_ENDED:
	case STATUS_NO_QUORUM:
		return -EAGAIN;
	case STATUS_NO_SPACE:
		return mark_hits(MARK_FULLS) > 0 ? -EAGAIN : -EIO;
	default:
		return -EIO;
	}
}

/* --- Reading by the lease ------------------------------------------------- */

struct kv_cache_keys client_cache_keys(struct bytes name, uint64_t ino)
{
	struct kv_cache_keys cache_keys = {};

	if (ino != 0) {
		cache_keys = fs_cache_keys_of_inode(ino);
	}
	cache_keys.at[cache_keys.count++] = fs_cache_key_of_name(FS_ROOT, name);
	return cache_keys;
}

/* Return whether what was read into seen and text is covered: by the keys of the backlog if
 * the node lags, and otherwise by the lease. */
static bool look_by_keys(struct kv *kv, bool lags, struct bytes name,
			 struct name_state *seen, struct buffer *text)
{
	uint64_t since = kv_applied(kv);
	struct kv_view *view = kv_view_open(kv);
	struct kv_cache_keys cache_keys;
	struct applied applied;
	struct fs_attr attr;
	int rc = fs_lookup(&view->reader, FS_ROOT, name, &attr);

	CHECK(applied_load(&view->reader, &applied) == 0);
	seen->first = applied.index;
	seen->exists = rc == 0;
	if (seen->exists) {
		rc = fs_read(&view->reader, attr.ino, 0,
			     MIN(attr.size, LOOK_BYTES_MAX), text, nullptr);
	}
	cache_keys = client_cache_keys(name, seen->exists ? attr.ino : 0);
	if (lags && !fs_read_keys(&view->reader, FS_ROOT, name, &cache_keys)) {
		rc = -EIO;
	}
	kv_view_close(kv, view);
	return (rc == 0 || rc == -ENOENT) &&
	       (lags ? kv_is_unchanged : kv_is_fresh)(kv, &cache_keys, since);
}

static void finish_leased(struct operation *d, struct name_state *seen,
			  struct bytes text)
{
	int was = sim_enter(SIM_WORLD);
	struct buffer kept = {};

	buffer_append_bytes(&kept, text);
	seen->text = buffer_bytes(&kept);
	history_read_name(d, seen);
	mark_hit(MARK_FRESH);
	mark_hit(MARK_LEASED_READS);
	if (seen->first < d->floor) {
		mark_hit(MARK_LEASED_READS_BEHIND);
	}
	note(d);
	sim_leave(was);
}

bool client_read_by_lease(struct client *c, struct operation what)
{
	const char *name = history_object_of(what.object)->name[what.cell];
	struct name_state seen = {.last = UINT64_MAX};
	struct buffer text = {};
	struct operation *d;
	bool is_covered;

	if (!client_enter(c)) {
		return false;
	}
	d = call(c, what);
	is_covered = look_by_keys(sim_kv(c->node), false, bytes_of_text(name),
				  &seen, &text);
	client_leave(c);
	if (is_covered && !is_read_excused(d, 0)) {
		finish_leased(d, &seen, buffer_bytes(&text));
	} else {
		history_abandoned(d);
	}
	buffer_deinit(&text);
	return is_covered;
}

/* --- Reading behind a barrier --------------------------------------------- */

/* The barrier has ended early. Return whether that suffices, or else pass a whole one. */
static bool read_unchanged(struct client *c, struct operation *d,
			   const char *name)
{
	struct name_state seen = {.last = UINT64_MAX};
	struct buffer text = {};
	bool is_covered;

	if (!client_enter(c)) {
		c->status = STATUS_ENDED;
		return false;
	}
	is_covered = look_by_keys(sim_kv(c->node), true, bytes_of_text(name),
				  &seen, &text) &&
		     !is_read_excused(d, 0);
	if (is_covered) {
		client_leave(c);
		finish_leased(d, &seen, buffer_bytes(&text));
	} else {
		barrier(c, c->reads, false);
	}
	buffer_deinit(&text);
	return is_covered;
}

bool client_read(struct client *c, struct operation what)
{
	const struct object *o = history_object_of(what.object);
	struct buffer text = {};
	struct applied applied = {};
	struct kv_view *view;
	struct operation *d;
	int rc;

	if (!client_enter(c)) {
		return false;
	}
	d = call(c, what);
	barrier(c, what.reads, true);
	if (c->status == STATUS_PENDING &&
	    read_unchanged(c, d, o->name[what.cell])) {
		return true;
	}
	rc = errno_of_barrier(c);
	if (rc == 0 && !client_enter(c)) {
		rc = -EAGAIN;
	}
	if (rc == 0) {
		view = kv_view_open(sim_kv(c->node));
		rc = applied_load(&view->reader, &applied) != 0
			     ? -EIO
			     : client_look(&view->reader, o->name[what.cell],
					   &text);
		kv_view_close(sim_kv(c->node), view);
		client_leave(c);
	}
	finish_read(c, d, rc, applied.index, buffer_bytes(&text));
	buffer_deinit(&text);
	return (rc == 0 || rc == -ENOENT) && !c->fell_back;
}

/* --- Changing ------------------------------------------------------------- */

/* Only a change that adds data may fail for lack of space, and only after a
 * disk was full. */
static void check_no_space(const struct client *c, enum linear_kind kind)
{
	bool adds = kind == LINEAR_SET || kind == LINEAR_APPEND ||
		    kind == LINEAR_CREATE;

	if (!adds || mark_hits(MARK_FULLS) == 0) {
		sim_fail("C1 client %u of %s: there is no space for what %s",
			 c->slot + 1, sim_name(c->node),
			 adds ? "finds disks that never were full" : "frees");
	}
}

static enum operation_end
end_of(struct client *c, const struct fs_result *result, enum linear_kind kind)
{
	switch (c->status) {
	case 0:
		break;
	case STATUS_NO_SPACE:
		check_no_space(c, kind);
		return OPERATION_REFUSED;
	case STATUS_TIMED_OUT:
	case STATUS_ENDED:
	case STATUS_FULL:
		return OPERATION_REFUSED;
	case STATUS_INTERRUPTED:
		return c->in_interrupt ? OPERATION_REFUSED : OPERATION_UNKNOWN;
	case STATUS_UNKNOWN:
		return OPERATION_UNKNOWN;
	default:
		sim_fail("C1 client %u of %s: a change ends with '%s'",
			 c->slot + 1, sim_name(c->node),
			 status_text(c->status));
		return OPERATION_UNKNOWN;
	}
	switch (result->error) {
	case 0:
		return kind == LINEAR_APPEND && result->attr.nlink == 0
			       ? OPERATION_VOID
			       : OPERATION_DONE;
	case ENOENT:
		return OPERATION_MISSING;
	case EEXIST:
		return OPERATION_EXISTS;
	case ESTALE:
	case ECANCELED: /* the leader has discarded the staging directory */
		return OPERATION_VOID;
	default:
		sim_fail("C1 client %u of %s: a change ends with error %d",
			 c->slot + 1, sim_name(c->node), result->error);
		return OPERATION_VOID;
	}
}

/* Has a wrong replica given another result than the right one? */
static bool is_result_excused(const struct operation *d, struct bytes result)
{
	return sim_was_wrong(d->node, d->call_ns) &&
	       !history_is_result(d, result);
}

/* A replica with a wrong record of its session skips a change that the others
 * apply. */
static bool is_refusal_excused(const struct operation *d)
{
	return d->index != 0 && sim_was_wrong(d->node, d->call_ns);
}

static void on_done(void *context, int status, struct bytes result)
{
	struct client *c = context;
	int was = sim_enter(SIM_WORLD);
	struct operation *d = c->operation;
	struct fs_result decoded = {};
	enum operation_end how;

	if (status == 0 && is_result_excused(d, result)) {
		mark_hit(MARK_EXCUSED);
		status = STATUS_UNKNOWN;
	}
	c->answered = true;
	c->status = status;
	c->operation = nullptr;
	if (status == 0 && fs_result_decode(result, &decoded) != 0) {
		sim_fail("C1 %s: a result is malformed", sim_name(c->node));
	}
	if (status == 0) {
		leader_contact_changed(c->node);
	}
	how = end_of(c, &decoded, d->kind);
	if (how == OPERATION_REFUSED && is_refusal_excused(d)) {
		mark_hit(MARK_EXCUSED);
		how = OPERATION_UNKNOWN;
	}
	history_changed(d, how, result);
	if (how == OPERATION_UNKNOWN) {
		mark_hit(MARK_CHANGES_UNKNOWN);
	} else if (how == OPERATION_REFUSED) {
		mark_hit(MARK_CHANGES_REFUSED);
	} else {
		mark_hit(MARK_CHANGES);
	}
	note(d);
	sim_leave(was);
	sim_wake(&c->wait);
}

/* Propose op, call client_leave() and wait. Return true if the change was
 * acknowledged and took effect. */
static bool propose(struct client *c, struct operation what, struct fs_op *op)
{
	uint64_t timeout_ms = sim_plan()->timeout_ms;
	struct buffer encoded = {};
	uint64_t due_ms;
	uint64_t id;
	struct operation *d;

	if (sim_chance(&c->random, c->habits->impatient)) {
		timeout_ms = sim_below(&c->random, timeout_ms);
	}
	d = call(c, what);
	op->mtime_ns = (int64_t)d->number;
	if (op->kind != FS_OP_EDIT) {
		op->data = d->text;
	}
	fs_op_encode(op, &encoded);
	c->answered = false;
	c->operation = d;
	due_ms = clock_ms() + timeout_ms;
	id = kv_enqueue(sim_kv(c->node), buffer_bytes(&encoded), due_ms,
			on_done, c, nullptr);
	kv_drive(sim_kv(c->node));
	buffer_deinit(&encoded);
	client_leave(c);
	if (!c->answered && sim_chance(&c->random, c->habits->signal)) {
		sim_wait(&c->wait, sim_below(&c->random, SIM_S));
		if (!c->answered && client_enter(c)) {
			mark_hit(MARK_INTERRUPTS);
			c->in_interrupt = true;
			kv_interrupt(sim_kv(c->node), id);
			c->in_interrupt = false;
			client_leave(c);
		}
	}
	wait_answer(c, due_ms, 0);
	return d->how == OPERATION_DONE;
}

/* Make a unique line of text. Some lines are long. */
static struct bytes draw_text(struct client *c, struct buffer *text)
{
	size_t size = 0;

	buffer_printf(text, "%s.%lu", sim_name(c->node),
		      (unsigned long)++clients.lines);
	if (sim_chance(&c->random, c->habits->large)) {
		size = sim_below(&c->random,
				 sim_plan()->entry_bytes_max - 1024);
		buffer_append(text, " ", 1);
		memset(buffer_reserve(text, size), 'x', size);
		buffer_grow(text, size);
	}
	buffer_append(text, "\n", 1);
	return buffer_bytes(text);
}

/* Look the file up as this node sees it, then append. A wrong replica may name
 * another file, which the history could not follow. */
static bool append(struct client *c, struct operation what)
{
	const struct object *o = history_object_of(what.object);
	struct fs_op op = {.kind = FS_OP_WRITE, .flags = FS_APPEND};
	char path[HISTORY_NAME_BYTES + 2];
	struct buffer text = {};
	uint64_t began_ns = sim_now();
	struct fs_attr attr;
	bool done;

	if (!client_enter(c)) {
		return false;
	}
	snprintf(path, sizeof path, "/%s", o->name[what.cell]);
	if (fs_resolve(kv_newest(sim_kv(c->node)), path, &attr) != 0 ||
	    sim_was_wrong(c->node, began_ns)) {
		client_leave(c);
		return false;
	}
	op.ino = attr.ino;
	what.text = draw_text(c, &text);
	done = propose(c, what, &op);
	buffer_deinit(&text);
	return done;
}

static void on_proposed(void *context, int status, struct bytes encoded)
{
	struct client *c = context;
	struct fs_result result;

	if (status == 0 && fs_result_decode(encoded, &result) == 0 &&
	    result.error == 0) {
		c->ino = result.attr.ino;
	}
	c->answered = true;
	sim_wake(&c->wait);
}

uint64_t client_propose(struct client *c, const struct fs_op *op)
{
	uint64_t due_ms = clock_ms() + sim_plan()->timeout_ms;
	struct buffer encoded = {};

	if (!client_enter(c)) {
		return 0;
	}
	fs_op_encode(op, &encoded);
	c->answered = false;
	c->ino = 0;
	(void)kv_propose(sim_kv(c->node), buffer_bytes(&encoded), due_ms,
			 on_proposed, c);
	buffer_deinit(&encoded);
	client_leave(c);
	wait_answer(c, due_ms, 0);
	return c->ino;
}

bool client_has_level(struct client *c, uint32_t level)
{
	return sim_state(c->node) == SIM_UP &&
	       kv_level(sim_kv(c->node)) >= level;
}

/* Stage the file that `set` describes, and put it in place by an edit that ignores rivals. */
static bool set_by_edit(struct client *c, struct operation what,
			struct fs_op set)
{
	struct fs_op op = {
		.kind = FS_OP_EDIT, .dir = FS_ROOT, .version = UINT64_MAX};
	struct fs_edit edit = {1, set.name};
	struct fs_staged_name memory;
	struct buffer list = {};
	bool done;

	op.staging_dir =
		client_propose(c, &(struct fs_op){.kind = FS_OP_STAGE});
	set.dir = op.staging_dir;
	set.name = fs_edits_item_name(&memory, edit.item);
	set.data = what.text;
	if (set.dir == 0 || client_propose(c, &set) == 0 || !client_enter(c)) {
		return false;
	}
	fs_edits_add_directory(
		&list, &(struct fs_edited_directory){.ino = FS_ROOT,
						     .staging = op.staging_dir,
						     .name_count = 1});
	fs_edits_add(&list, edit);
	op.data = buffer_bytes(&list);
	done = propose(c, what, &op);
	buffer_deinit(&list);
	return done;
}

/* An edit replaces the inode, which the history of a file with appends could not follow. */
static bool draws_edit(struct client *c, struct operation what)
{
	return sim_has_feature(FEATURE_UNDO) && what.kind == LINEAR_SET &&
	       history_object_of(what.object)->kind == OBJECT_MOVES &&
	       client_has_level(c, FS_LEVEL_UNDO);
}

static bool change_name(struct client *c, struct operation what)
{
	static const struct {
		enum fs_op_kind kind;
		uint32_t flags;
	} kinds[] = {
		[LINEAR_SET] = {FS_OP_SET, 0},
		[LINEAR_CREATE] = {FS_OP_CREATE, FS_EXCL},
		[LINEAR_REMOVE] = {FS_OP_UNLINK, 0},
		[LINEAR_RENAME] = {FS_OP_RENAME, 0},
		[LINEAR_RENAME_NEW] = {FS_OP_RENAME, FS_NOREPLACE},
		[LINEAR_EXCHANGE] = {FS_OP_RENAME, FS_EXCHANGE},
	};
	const struct object *o = history_object_of(what.object);
	struct fs_op op = {.kind = kinds[what.kind].kind,
			   .flags = kinds[what.kind].flags,
			   .dir = FS_ROOT,
			   .name = bytes_of_text(o->name[what.cell])};
	struct buffer text = {};
	bool done = false;

	if (op.kind == FS_OP_RENAME) {
		op.new_dir = FS_ROOT;
		op.new_name = bytes_of_text(o->name[what.to]);
	}
	if (what.kind == LINEAR_SET || what.kind == LINEAR_CREATE) {
		op.mode = 0644;
	}
	if (what.kind == LINEAR_SET) {
		what.text = draw_text(c, &text);
	}
	if (draws_edit(c, what)) {
		done = set_by_edit(c, what, op);
	} else if (client_enter(c)) {
		done = propose(c, what, &op);
	}
	buffer_deinit(&text);
	return done;
}

bool client_change(struct client *c, struct operation what)
{
	return what.kind == LINEAR_APPEND ? append(c, what)
					  : change_name(c, what);
}

/* --- The death of a node -------------------------------------------------- */

void client_died(int node)
{
	clients.inside[node] = 0;
}

void client_gone(struct client *c)
{
	if (c->operation != nullptr) {
		mark_hit(MARK_CHANGES_UNKNOWN);
		history_abandoned(c->operation);
		c->operation = nullptr;
	}
}
