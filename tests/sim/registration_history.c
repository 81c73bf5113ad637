/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/registration_history.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "fs/tree/tree.h"
#include "tests/sim/oracle.h"

struct file {
	uint64_t ino;	 /* 0: there is none */
	uint64_t handle; /* 0: it is an ordinary one */
};

/* What a name led to, until the index at which the next state began. */
struct state {
	struct file file;
	raft_index next; /* UINT64_MAX: it is the present one */
	const struct state *older;
};

struct handle {
	int node;
	unsigned life;
	uint64_t opened_ns;
	bool is_open;
	uint64_t session; /* 0: it has no registration */
	unsigned name;
	bool has_left;		      /* its file has been without that name */
	uint64_t elections, installs; /* when it was registered */
};

static struct {
	raft_index newest;
	struct state *names[REGISTRATION_NAMES];
	struct handle handles[REGISTRATION_HANDLES_MAX + 1];
	uint64_t handle_count;
	uint64_t installs[SIM_NODES_MAX];
	struct sim_wait session_end;
} model;

const char *registration_name(unsigned name)
{
	static const char *const names[REGISTRATION_NAMES] = {
		"service0", "service1", "service2",
		"service3", "service4", "service5"};

	return names[name];
}

/* Return REGISTRATION_NAMES for any other name. */
static unsigned number_of(struct bytes text)
{
	unsigned name = 0;

	while (name < REGISTRATION_NAMES &&
	       !bytes_equal(text, bytes_of_text(registration_name(name)))) {
		name++;
	}
	return name;
}

static void set_name(unsigned name, struct file file)
{
	struct state *old = model.names[name];
	struct state now = {file, UINT64_MAX, old};

	if (old != nullptr) {
		old->next = model.newest;
		model.handles[old->file.handle].has_left = true;
	}
	model.names[name] = mem_copy(&now, sizeof now);
}

void registration_history_begin(void)
{
	memset(&model, 0, sizeof model);
	for (unsigned name = 0; name < REGISTRATION_NAMES; name++) {
		set_name(name, (struct file){});
	}
}

/* --- Entries -------------------------------------------------------------- */

static void registered(const struct kv_at *at, const struct fs_op *op,
		       const struct fs_result *result)
{
	unsigned name = number_of(op->name);
	struct file had = model.names[name]->file;
	struct handle *h = &model.handles[op->holder];
	int expected = had.handle != 0 ? EBUSY : had.ino != 0 ? EEXIST : 0;

	if (result->error != expected) {
		sim_fail("RH2 the registration of %s at %lu gets %d, not %d",
			 registration_name(name), (unsigned long)at->index,
			 result->error, expected);
	}
	if (result->error != 0) {
		mark_hit(MARK_REGISTRATIONS_REFUSED);
		return;
	}
	h->session = at->session;
	h->name = name;
	h->elections = mark_hits(MARK_ELECTIONS);
	h->installs = model.installs[h->node];
	set_name(name, (struct file){result->attr.ino, op->holder});
	mark_hit(MARK_REGISTRATIONS);
	if (!h->is_open) {
		mark_hit(MARK_REGISTRATIONS_LATE);
	}
}

static void end_registration(uint64_t handle)
{
	struct handle *h = &model.handles[handle];

	h->session = 0;
	for (unsigned name = 0; name < REGISTRATION_NAMES; name++) {
		if (model.names[name]->file.handle == handle) {
			set_name(name, (struct file){});
		}
	}
	if (h->elections != mark_hits(MARK_ELECTIONS)) {
		mark_hit(MARK_REGISTRATIONS_ELECTION);
	}
	if (h->installs != model.installs[h->node]) {
		mark_hit(MARK_REGISTRATIONS_SNAPSHOT);
	}
}

static void unregistered(const struct kv_at *at, uint64_t handle)
{
	if (model.handles[handle].session != at->session) {
		return;
	}
	if (model.handles[handle].is_open) {
		sim_fail("RH3 the registration of the open handle %lu ends at "
			 "%lu",
			 (unsigned long)handle, (unsigned long)at->index);
	}
	end_registration(handle);
}

/* Follow a successful operation of another program on one of the names. */
static void meddled(const struct fs_op *op, const struct fs_result *result)
{
	unsigned name = number_of(op->name);
	struct file file = model.names[name]->file;

	if (op->kind == FS_OP_SET && result->created) {
		set_name(name, (struct file){.ino = result->attr.ino});
	} else if (op->kind == FS_OP_UNLINK) {
		set_name(name, (struct file){});
	} else if (op->kind == FS_OP_RENAME) {
		set_name(name, (struct file){});
		set_name(number_of(op->new_name), file);
	}
}

static void compare(struct kv_reader *r)
{
	for (unsigned name = 0; r != nullptr && name < REGISTRATION_NAMES;
	     name++) {
		const char *text = registration_name(name);
		struct fs_attr attr = {};
		int rc = fs_lookup(r, FS_ROOT, bytes_of_text(text), &attr);
		uint64_t ino = rc == 0 ? attr.ino : 0;

		if (ino != model.names[name]->file.ino) {
			sim_fail("RH1 at %lu, %s is inode %lu and not %lu",
				 (unsigned long)model.newest, text,
				 (unsigned long)ino,
				 (unsigned long)model.names[name]->file.ino);
		}
	}
}

static bool is_new(const struct kv_at *at)
{
	if (!sim_has_feature(FEATURE_REGISTRATION) ||
	    at->index <= model.newest) {
		return false;
	}
	model.newest = at->index;
	return true;
}

void registration_history_applied(int node, const struct kv_at *at,
				  struct bytes operation, struct bytes result)
{
	struct fs_result outcome;
	struct fs_op op;

	if (!is_new(at)) {
		return;
	}
	CHECK(fs_op_decode(operation, &op) == 0);
	CHECK(fs_result_decode(result, &outcome) == 0);
	if (op.kind == FS_OP_REGISTER) {
		registered(at, &op, &outcome);
	} else if (op.kind == FS_OP_UNREGISTER && outcome.error == 0) {
		unregistered(at, op.holder);
	} else if (outcome.error == 0 &&
		   number_of(op.name) < REGISTRATION_NAMES) {
		meddled(&op, &outcome);
	}
	compare(sim_batch(node));
}

void registration_history_session_ended(const struct kv_at *at)
{
	if (!is_new(at)) {
		return;
	}
	for (uint64_t handle = 1; handle <= model.handle_count; handle++) {
		if (model.handles[handle].session == at->session) {
			end_registration(handle);
			mark_hit(MARK_REGISTRATIONS_LOST);
			sim_wake(&model.session_end);
		}
	}
}

void registration_history_installed(int node)
{
	model.installs[node]++;
}

/* --- Clients -------------------------------------------------------------- */

uint64_t registration_history_open(int node)
{
	if (model.handle_count == REGISTRATION_HANDLES_MAX) {
		return 0;
	}
	model.handles[++model.handle_count] =
		(struct handle){.node = node,
				.life = sim_life(node),
				.opened_ns = sim_now(),
				.is_open = true};
	return model.handle_count;
}

void registration_history_close(uint64_t handle)
{
	model.handles[handle].is_open = false;
}

bool registration_history_is_open(uint64_t handle)
{
	return model.handles[handle].is_open;
}

bool registration_history_is_in_place(uint64_t handle)
{
	return model.names[model.handles[handle].name]->file.handle == handle;
}

void registration_history_wait_ended(uint64_t handle)
{
	const struct handle *h = &model.handles[handle];

	if (!h->has_left && !sim_was_wrong(h->node, h->opened_ns)) {
		sim_fail("RH4 handle %lu is told that its file is gone",
			 (unsigned long)handle);
	}
	mark_hit(MARK_REGISTRATION_WAITS);
}

uint64_t registration_history_leftover(void)
{
	uint64_t handle = model.handle_count;

	while (handle > 0 && model.handles[handle].session == 0) {
		handle--;
	}
	return handle;
}

/* --- Reads ---------------------------------------------------------------- */

bool registration_history_is_doomed(unsigned name, int node)
{
	uint64_t handle = model.names[name]->file.handle;
	const struct handle *h = &model.handles[handle];

	return handle != 0 && h->node != node &&
	       (sim_state(h->node) != SIM_UP || sim_life(h->node) != h->life ||
		!sim_reaches(h->node, node));
}

void registration_history_pause(uint64_t ns)
{
	(void)sim_wait(&model.session_end, ns);
}

raft_index registration_history_newest(void)
{
	return model.newest;
}

static bool has_led_to(unsigned name, uint64_t ino, raft_index floor)
{
	for (const struct state *s = model.names[name];
	     s != nullptr && s->next > floor; s = s->older) {
		if (s->file.ino == ino) {
			return true;
		}
	}
	return false;
}

void registration_history_read(int node, unsigned name, uint64_t ino,
			       raft_index floor)
{
	bool is_any = name == REGISTRATION_NAMES;

	mark_hit(MARK_REGISTRY_READS);
	for (unsigned i = 0; i < REGISTRATION_NAMES; i++) {
		if ((is_any || i == name) && has_led_to(i, ino, floor)) {
			return;
		}
	}
	sim_fail("RH5 %s finds inode %lu under %s, although %lu was applied",
		 sim_name(node), (unsigned long)ino,
		 is_any ? "some name" : registration_name(name),
		 (unsigned long)floor);
}
