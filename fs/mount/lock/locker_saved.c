/* SPDX-License-Identifier: Apache-2.0 */
/* locker_saved.c - the records of the locker in the takeover state, and how the next
 * daemon continues with them.
 *
 * A call that is not answered yet needs no record: the next daemon repeats it
 * with the same ticket, which changes nothing if it was applied. So there are
 * records only of holders, and of commands that outlive their calls (locker.h,
 * LC2 and LC3). All of those remove locks, so their order does not matter.
 * But the end of a run needs the fence, so it must precede the release. */
#include "fs/mount/lock/holder_record.h"
#include "fs/mount/lock/locker_internal.h"

/* The freed_ms of the command is attached. */
struct unlock_record {
	uint64_t ino, handle, owner, ticket, first, last;
	uint32_t flags;
	bool withdraws;
};
static_assert(sizeof(struct unlock_record) == 56, "takeover_state.h, LE3");

static struct holder_record record_of(const struct lock_file *f,
				      const struct holder *h)
{
	struct holder_record record = holder_record_of(h);

	holder_check(h);
	record.needs_no_name = f->needs_no_name;
	return record;
}

bool holder_is_saved(const struct lock_file *f, const struct holder *h)
{
	const struct takeover_state *state = f->locker->config.takeover_state;
	struct holder_record record = record_of(f, h);
	uint32_t slot = h->slot - 1;
	const void *saved;

	if (state == nullptr) {
		return true;
	}
	saved = h->slot != 0
			? takeover_state_next(state, TAKEOVER_STATE_HOLDERS,
					      &slot)
			: nullptr;
	return saved == nullptr ||
	       bytes_equal(bytes_of(saved, sizeof record),
			   bytes_of(&record, sizeof record)) ||
	       takeover_state_is_frozen(state);
}

void holder_save(struct lock_file *f, struct holder *h)
{
	struct holder_record record = record_of(f, h);

	takeover_state_put(f->locker->config.takeover_state,
			   TAKEOVER_STATE_HOLDERS, &h->slot,
			   bytes_of(&record, sizeof record));
}

void command_save(struct lock_file *f, struct lock_command *c)
{
	struct unlock_record record = {
		.ino = f->ino,
		.handle = c->lock.handle,
		.owner = c->lock.owner,
		.ticket = c->lock.ticket,
		.first = c->lock.first,
		.last = c->lock.last,
		.flags = c->lock.flags,
		.withdraws = c->kind != COMMAND_UNLOCK,
	};

	if (c->slot == 0) {
		(void)takeover_state_add(f->locker->config.takeover_state,
					 TAKEOVER_STATE_UNLOCKS, &c->slot,
					 bytes_of(&record, sizeof record),
					 bytes_of(&c->freed_ms,
						  sizeof c->freed_ms));
	}
}

/* --- The next daemon ------------------------------------------------------ */

/* A lock whose session goes on is not lost, although the last daemon had given that up. */
static void restore_holder(struct lock_file *f, struct holder_record record,
			   uint32_t slot)
{
	const struct locker *l = f->locker;
	struct holder restored;

	if (record.fate == FATE_LOST &&
	    record.fence == kv_session(l->config.kv)) {
		record.fate = 0;
	}
	restored = holder_record_restore(&record);
	f->needs_no_name = f->needs_no_name || record.needs_no_name;
	f->may_have_local = f->may_have_local || record.held != 0;
	holders_add(f, &restored)->slot = slot;
}

/* Return `otherwise` if the record has no time. */
static uint64_t restore_freed_ms(struct locker *l, uint32_t slot,
				 uint64_t otherwise)
{
	CLEANUP(buffer_deinit) struct buffer attachment = {};
	uint64_t freed_ms = otherwise;

	takeover_state_attachment(l->config.takeover_state,
				  TAKEOVER_STATE_UNLOCKS, slot, &attachment);
	if (attachment.size == sizeof freed_ms) {
		memcpy(&freed_ms, attachment.data, sizeof freed_ms);
	}
	return freed_ms;
}

static void restore_unlock(struct lock_file *f,
			   const struct unlock_record *record, uint32_t slot)
{
	struct fs_lock lock = {.handle = record->handle,
			       .owner = record->owner,
			       .ticket = record->ticket,
			       .first = record->first,
			       .last = record->last,
			       .flags = record->flags};
	struct lock_command *c = command_add(
		f, record->withdraws ? COMMAND_WITHDRAW : COMMAND_UNLOCK,
		holders_get(f, &lock), nullptr);

	c->lock = lock;
	c->slot = slot;
	c->freed_ms = restore_freed_ms(f->locker, slot, c->began_ms + 1);
}

static void restore(struct locker *l)
{
	struct takeover_state *takeover_state = l->config.takeover_state;
	const struct holder_record *holder;
	const struct unlock_record *unlock;
	uint32_t slot = 0;

	l->kept_session = takeover_state_head(takeover_state)->kept_session;
	while ((holder = takeover_state_next(takeover_state,
					     TAKEOVER_STATE_HOLDERS, &slot)) !=
	       nullptr) {
		restore_holder(lock_file_get(l, holder->ino), *holder, slot);
	}
	slot = 0;
	while ((unlock = takeover_state_next(takeover_state,
					     TAKEOVER_STATE_UNLOCKS, &slot)) !=
	       nullptr) {
		restore_unlock(lock_file_get(l, unlock->ino), unlock, slot);
	}
}

/* If the time of the close is not known, the calls that are repeated now count as
 * earlier. */
static void resume_holder(struct lock_file *f, struct holder *h, bool is_open)
{
	if (!is_open && !h->is_released) {
		h->closed_ms = clock_ms() + 1;
		h->is_released = true;
	}
	holder_announce_loss(f->locker, h);
	/* A reclaim may have brought its locks back. */
	if (h->state == HOLDER_LOST) {
		holder_free_locks(f, h);
	}
	if (!is_open) {
		command_add(f, COMMAND_RELEASE, h, nullptr);
	}
}

static void resume_holders(struct locker *l,
			   bool (*is_open)(void *context, uint64_t handle))
{
	struct holder *h;

	for (struct lock_file *f = l->files; f != nullptr; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (h->slot != 0) {
				resume_holder(f, h,
					      is_open(l->config.context,
						      h->handle));
			}
		}
	}
}

void locker_disown(struct locker *l, uint64_t ino,
		   const struct fs_lock *request)
{
	command_save(&(struct lock_file){.locker = l, .ino = ino},
		     &(struct lock_command){.kind = COMMAND_WITHDRAW,
					    .lock = *request,
					    .freed_ms = clock_ms()});
}

void locker_resume(struct locker *l,
		   bool (*is_open)(void *context, uint64_t handle))
{
	pthread_mutex_lock(&l->mutex);
	restore(l);
	resume_holders(l, is_open);
	l->is_resuming = true;
	locker_want_tick(l);
	l->settled_session = 0;
	locker_advance_all(l);
	locker_unlock_and_act(l);
}
