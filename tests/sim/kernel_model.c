/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/kernel_model.h"

#include <string.h>

#include "base/mem.h"
#include "tests/sim/oracle.h"

struct kernel_inode {
	struct fs_attr attr;
	uint64_t until_ms;
	uint64_t changed; /* kernel.changes at its last change */
	uint64_t lookups;
	unsigned names;
	LIST_ENTRY(kernel_inode) link;
};

struct kernel_name {
	const char *text;
	struct kernel_inode *inode; /* nullptr: the name is absent */
	uint64_t until_ms;
	unsigned users;
	bool is_new;	 /* its first LOOKUP is in progress */
	bool is_dropped; /* it ends with its last user */
	LIST_ENTRY(kernel_name) link;
};

/* --- Timeouts and requests (KM2) ------------------------------------------ */

/* A timeout includes the tick in which it ends. */
static uint64_t end_of(const struct kernel *k, uint32_t timeout_ms)
{
	uint64_t now = sim_clock_ms(k->node) / k->tick_ms;
	uint64_t ticks = (timeout_ms + k->tick_ms - 1) / k->tick_ms;

	return timeout_ms == 0 ? 0 : (now + ticks + 1) * k->tick_ms;
}

static bool is_valid(const struct kernel *k, uint64_t until_ms)
{
	return sim_clock_ms(k->node) < until_ms;
}

/* Send a request and wait. Return whether c->reply has an answer. */
static bool ask(struct kernel_caller *c, uint64_t ino, const char *name)
{
	struct kernel *k = c->kernel;

	c->ino = ino;
	c->name = name;
	c->has_asked = true;
	c->reply = (struct kernel_reply){.has_failed = true};
	c->state = CALLER_ASKING;
	sim_wake(&c->asked);
	while (c->state == CALLER_ASKING && !k->is_aborted) {
		sim_wait(&c->answered, UINT64_MAX);
	}
	if (sim_chance(&k->random, k->late)) {
		sim_sleep(sim_below(&k->random, KERNEL_LATE_MS * SIM_MS));
	}
	c->state = CALLER_IDLE;
	c->fell_back = c->fell_back || c->reply.fell_back;
	return !c->reply.has_failed;
}

void kernel_answer(struct kernel_caller *c, const struct kernel_reply *reply)
{
	c->reply = *reply;
	c->state = CALLER_WOKEN;
	sim_wake(&c->answered);
}

void kernel_abort(struct kernel *k)
{
	k->is_aborted = true;
	for (unsigned i = 0; i < KERNEL_CALLERS; i++) {
		sim_wake(&k->callers[i].answered);
	}
}

static void forget(struct kernel *k, uint64_t ino, uint64_t count)
{
	struct kernel_forget f = {ino, count, k->forgets};

	k->forgets = mem_copy(&f, sizeof f);
	sim_wake(&k->forgot);
	mark_hit(MARK_FORGETS);
}

/* --- Inodes --------------------------------------------------------------- */

static struct kernel_inode *find_inode(struct kernel *k, uint64_t ino)
{
	struct kernel_inode *inode = LIST_FIRST(&k->inodes);

	while (inode != nullptr && inode->attr.ino != ino) {
		inode = LIST_NEXT(inode, link);
	}
	return inode;
}

static struct kernel_inode *hold_inode(struct kernel *k, uint64_t ino)
{
	struct kernel_inode *inode = find_inode(k, ino);

	if (inode == nullptr) {
		inode = mem_zalloc(sizeof *inode);
		inode->attr.ino = ino;
		LIST_INSERT_HEAD(&k->inodes, inode, link);
	}
	inode->names++;
	return inode;
}

/* An inode is forgotten when no name refers to it any more (KM4). */
static void release_inode(struct kernel *k, struct kernel_inode *inode)
{
	if (inode != nullptr && --inode->names == 0) {
		forget(k, inode->attr.ino, inode->lookups);
		LIST_REMOVE(inode, link);
		mem_free(inode);
	}
}

/* KM3. asked is kernel.changes at the time of the request. */
static void keep_attr(struct kernel_caller *c, struct kernel_inode *inode,
		      uint64_t asked)
{
	if (inode->changed <= asked) {
		inode->changed = ++c->kernel->changes;
		inode->attr = c->reply.attr;
		inode->until_ms = end_of(c->kernel, c->reply.attr_ms);
	} else if (c->reply.attr_ms != 0) {
		mark_hit(MARK_DISCARDS);
	}
}

static bool get_attr(struct kernel_caller *c, struct kernel_inode *inode,
		     struct fs_attr *attr)
{
	uint64_t asked = c->kernel->changes;

	if (is_valid(c->kernel, inode->until_ms)) {
		*attr = inode->attr;
		return true;
	}
	if (!ask(c, inode->attr.ino, nullptr)) {
		return false;
	}
	keep_attr(c, inode, asked);
	*attr = c->reply.attr;
	return true;
}

bool kernel_revoke(void *context, uint64_t ino)
{
	struct kernel *k = context;
	struct kernel_inode *inode = find_inode(k, ino);

	if (inode == nullptr) {
		mark_hit(MARK_REVOCATIONS_MISSED);
		return false;
	}
	inode->changed = ++k->changes;
	inode->until_ms = 0;
	mark_hit(MARK_REVOCATIONS);
	return true;
}

/* --- Names ---------------------------------------------------------------- */

static struct kernel_name *find_name(struct kernel *k, const char *text)
{
	struct kernel_name *n = LIST_FIRST(&k->names);

	while (n != nullptr && (n->is_dropped || strcmp(n->text, text) != 0)) {
		n = LIST_NEXT(n, link);
	}
	return n;
}

/* Only one caller at a time looks up a name that is not cached. */
static struct kernel_name *hold_name(struct kernel *k, const char *text)
{
	struct kernel_name *n;

	while ((n = find_name(k, text)) != nullptr && n->is_new) {
		sim_wait(&k->looked_up, UINT64_MAX);
	}
	if (n == nullptr) {
		n = mem_zalloc(sizeof *n);
		n->text = text;
		n->is_new = true;
		LIST_INSERT_HEAD(&k->names, n, link);
	}
	n->users++;
	return n;
}

static void free_name(struct kernel *k, struct kernel_name *n)
{
	release_inode(k, n->inode);
	LIST_REMOVE(n, link);
	mem_free(n);
}

static void release_name(struct kernel *k, struct kernel_name *n)
{
	if (--n->users == 0 && n->is_dropped) {
		free_name(k, n);
	}
}

void kernel_shrink(struct kernel *k)
{
	struct kernel_name *next;

	for (struct kernel_name *n = LIST_FIRST(&k->names); n != nullptr;
	     n = next) {
		next = LIST_NEXT(n, link);
		if (n->users == 0) {
			free_name(k, n);
		}
	}
}

static void keep_name(struct kernel_caller *c, struct kernel_name *n,
		      uint64_t asked)
{
	n->until_ms = end_of(c->kernel, c->reply.name_ms);
	if (n->inode != nullptr) {
		n->inode->lookups++;
		keep_attr(c, n->inode, asked);
	}
}

static bool look_up(struct kernel_caller *c, struct kernel_name *n)
{
	struct kernel *k = c->kernel;
	uint64_t asked = k->changes;
	bool is_answered = ask(c, FS_ROOT, n->text);

	n->is_new = false;
	sim_wake(&k->looked_up);
	if (!is_answered) {
		return false;
	}
	if (c->reply.attr.ino != 0) {
		n->inode = hold_inode(k, c->reply.attr.ino);
	}
	keep_name(c, n, asked);
	return true;
}

static bool revalidate(struct kernel_caller *c, struct kernel_name *n)
{
	struct kernel *k = c->kernel;
	uint64_t asked = k->changes;

	if (is_valid(k, n->until_ms)) {
		return true;
	}
	if (n->inode == nullptr || !ask(c, FS_ROOT, n->text) ||
	    c->reply.attr.ino == 0) {
		return false;
	}
	if (c->reply.attr.ino != n->inode->attr.ino) {
		forget(k, c->reply.attr.ino, 1);
		return false;
	}
	keep_name(c, n, asked);
	return true;
}

/* Return the name, held for the caller; nullptr: its look-up has failed. */
static struct kernel_name *walk(struct kernel_caller *c, const char *text)
{
	bool is_new = false;

	while (!is_new) {
		struct kernel_name *n = hold_name(c->kernel, text);

		is_new = n->is_new;
		if (is_new ? look_up(c, n) : revalidate(c, n)) {
			return n;
		}
		n->is_dropped = true;
		release_name(c->kernel, n);
	}
	return nullptr;
}

/* --- The mount ------------------------------------------------------------ */

bool kernel_stat(struct kernel_caller *c, const char *name,
		 struct fs_attr *attr)
{
	c->has_asked = c->fell_back = false;
	/* A walk needs valid attributes of the root (KM1). */
	if (c->file == nullptr && get_attr(c, c->kernel->root, attr)) {
		c->file = walk(c, name);
	}
	*attr = (struct fs_attr){};
	return c->file != nullptr &&
	       (c->file->inode == nullptr || get_attr(c, c->file->inode, attr));
}

void kernel_close(struct kernel_caller *c)
{
	if (c->file != nullptr) {
		release_name(c->kernel, c->file);
		c->file = nullptr;
	}
}

bool kernel_is_misled(const struct kernel *k)
{
	return sim_was_wrong(k->node, k->began_ns);
}

struct kernel *kernel_new(int node, struct sim_random random)
{
	static const unsigned ticks_ms[] = {1, 4, 10};
	static const unsigned lates[] = {0, 5000, 30000, 300000};
	struct kernel *k = mem_zalloc(sizeof *k);

	k->node = node;
	k->began_ns = sim_now();
	k->tick_ms = ticks_ms[sim_below(&random, COUNT_OF(ticks_ms))];
	k->late = lates[sim_below(&random, COUNT_OF(lates))];
	k->random = random;
	k->root = hold_inode(k, FS_ROOT);
	for (unsigned i = 0; i < KERNEL_CALLERS; i++) {
		k->callers[i].kernel = k;
	}
	return k;
}
