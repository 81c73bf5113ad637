/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/lock/lock_holder.h"

#include "base/check.h"
#include "base/mem.h"

/* --- Processes ------------------------------------------------------------ */

struct lock_process *lock_process_find(const struct lock_processes *all,
				       uint32_t pid)
{
	struct lock_process *p;

	HASH_FIND(hh, all->by_pid, &pid, sizeof pid, p);
	return p;
}

static void count_loss(const struct holder *h)
{
	h->process->loss_count += holder_has_loss(h);
	h->process->all->loss_count += holder_has_loss(h);
}

static void uncount_loss(const struct holder *h)
{
	h->process->loss_count -= holder_has_loss(h);
	h->process->all->loss_count -= holder_has_loss(h);
}

static void join_process(struct lock_processes *all, struct holder *h)
{
	struct lock_process *p = lock_process_find(all, h->pid);

	if (p == nullptr) {
		p = mem_zalloc(sizeof *p);
		p->pid = h->pid;
		p->all = all;
		HASH_ADD(hh, all->by_pid, pid, sizeof p->pid, p);
	}
	LIST_INSERT_HEAD(&p->holders, h, process_link);
	h->process = p;
	count_loss(h);
}

static void leave_process(struct holder *h)
{
	struct lock_process *p = h->process;

	uncount_loss(h);
	LIST_REMOVE(h, process_link);
	if (LIST_EMPTY(&p->holders)) {
		CHECK(p->loss_count == 0);
		HASH_DEL(p->all->by_pid, p);
		mem_free(p);
	}
}

void holder_set_process(struct holder *h, uint32_t pid)
{
	struct lock_processes *all = h->process->all;

	if (h->pid != pid) {
		leave_process(h);
		h->pid = pid;
		join_process(all, h);
	}
}

void holder_note_grant(struct holder *h, bool is_whole)
{
	struct lock_processes *all = h->process->all;
	uint64_t key = (h->ino << 32) ^ (h->pid != 0 ? h->pid : h->owner);
	uint64_t *last = &all->grants[key % COUNT_OF(all->grants)];

	h->is_repeated |= *last == key;
	h->has_whole_file = is_whole;
	*last = key;
}

struct holder *holder_new(struct lock_processes *all,
			  const struct holder *initial)
{
	struct holder *h = mem_alloc(sizeof *h);

	*h = *initial;
	join_process(all, h);
	holder_check(h);
	return h;
}

void holder_free(struct holder *h)
{
	CHECK(h->commands == 0);
	leave_process(h);
	mem_free(h);
}

/* --- States --------------------------------------------------------------- */

enum {
	IDLE = HOLDER_IDLE,
	LISTED = HOLDER_LISTED,
	HELD = HOLDER_HELD,
	CLAIMED = HOLDER_CLAIMED,
	FENCED = HOLDER_ONLY_FENCED,
	LOST = HOLDER_LOST,
	UNLOCKED = HOLDER_LOST_UNLOCKED,
	NEVER = HOLDER_STATES,
};

/* The result of a command concerns all holders of its owner, so `listed` and `unlisted` can
 * arrive in any state. A reclaim concerns all holders of a process, and some may be freed or
 * lost before it returns. */
/* clang-format off */
static const uint8_t next_states[HOLDER_EVENTS][HOLDER_STATES] = {
	/*                      IDLE    LISTED  HELD     CLAIMED  FENCED    LOST      UNLOCKED */
	[HOLDER_ON_LISTED]   = {LISTED, LISTED, HELD,    CLAIMED, HELD,     LOST,     LOST},
	[HOLDER_ON_UNLISTED] = {IDLE,   IDLE,   FENCED,  FENCED,  FENCED,   UNLOCKED, UNLOCKED},
	[HOLDER_ON_GRANTED]  = {HELD,   HELD,   NEVER,   NEVER,   NEVER,    NEVER,    NEVER},
	[HOLDER_ON_BORROWED] = {FENCED, HELD,   HELD,    CLAIMED, FENCED,   LOST,     UNLOCKED},
	[HOLDER_ON_CLAIMED]  = {NEVER,  NEVER,  CLAIMED, CLAIMED, CLAIMED,  LOST,     UNLOCKED},
	[HOLDER_ON_RETURNED] = {NEVER,  NEVER,  HELD,    HELD,    FENCED,   NEVER,    NEVER},
	[HOLDER_ON_DEFEATED] = {NEVER,  NEVER,  LOST,    LOST,    UNLOCKED, LOST,     UNLOCKED},
	[HOLDER_ON_FREED]    = {IDLE,   IDLE,   IDLE,    IDLE,    IDLE,     IDLE,     IDLE},
};
/* clang-format on */

void holder_check(const struct holder *h)
{
	bool has_fence = h->state != HOLDER_IDLE && h->state != HOLDER_LISTED;

	CHECK(h->state < HOLDER_STATES && h->pid == h->process->pid);
	CHECK(has_fence ==
	      (h->fence != 0)); /* IDLE and LISTED have none (HO1) */
	CHECK(has_fence || h->freed_ms == 0); /* only a fence is freed (HO2) */
	CHECK(!h->is_released ||
	      h->closed_ms != 0); /* a release follows a close (HO4) */
	/* An exclusive lock is also held (HO5). */
	CHECK((h->local.exclusive & ~h->local.held) == 0);
}

void holder_step(struct holder *h, enum holder_event event, uint64_t session)
{
	bool must_stay_lost = holder_is_lost(h) && event != HOLDER_ON_FREED;

	uncount_loss(h);
	h->state = (enum holder_state)next_states[event][h->state];
	if (session != 0 || event == HOLDER_ON_FREED) {
		h->fence = session;
	}
	if (event == HOLDER_ON_FREED || event == HOLDER_ON_DEFEATED) {
		h->freed_ms = 0;
	}
	count_loss(h);
	CHECK(holder_is_lost(h) ||
	      !must_stay_lost); /* a lost lock stays lost (HO3) */
	holder_check(h);
}

void holder_set_freed(struct holder *h, uint64_t freed_ms)
{
	uncount_loss(h);
	h->freed_ms = freed_ms;
	count_loss(h);
	holder_check(h);
}
