/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/paths/name_lists.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>

#include "base/mem.h"
#include "fs/status/local/holdings.h"

enum { SWEEP_COUNT_MIN = 64 };

static_assert(sizeof(struct name_list_record) == 40, "takeover_state.h, LE3");
static_assert(MAX(LIMIT_HIDDEN_OLD_NAMES, LIMIT_WALK_OLD_NAMES) *
			      sizeof(struct old_name) <=
		      LIMIT_WRITE_BYTES,
	      "the longest list fits into the content of a record");

/* --- Lists ---------------------------------------------------------------- */

void name_lists_init(struct name_lists *all, struct takeover_state *state)
{
	*all = (struct name_lists){.state = state};
	holding_set_limits(HOLDING_OLD_NAMES,
			   (struct holding_limits){LIMIT_OLD_NAMES,
						   LIMIT_USER_OLD_NAMES,
						   LIMIT_RESERVE_OLD_NAMES});
}

void name_lists_deinit(struct name_lists *all)
{
	while (all->by_owner != nullptr) {
		name_lists_remove(all, all->by_owner);
	}
}

struct name_list *name_lists_find(const struct name_lists *all, uint64_t owner)
{
	struct name_list *list;

	HASH_FIND(hh, all->by_owner, &owner, sizeof owner, list);
	return list;
}

void name_lists_remove(struct name_lists *all, struct name_list *list)
{
	if (list == nullptr) {
		return;
	}
	takeover_state_remove(all->state, TAKEOVER_STATE_OLD_NAMES, list->slot);
	if (list->record.count > 0) {
		holding_release(HOLDING_OLD_NAMES, list->record.uid,
				list->record.count);
	}
	HASH_DEL(all->by_owner, list);
	all->count--;
	buffer_deinit(&list->names);
	mem_free(list);
}

bool name_list_is_of_exited_thread(const struct name_list *list)
{
	uint64_t owner = list->record.owner;

	return owner != OWNER_HIDDEN && owner < OWNER_HANDLE &&
	       kill((pid_t)owner, 0) != 0 && errno == ESRCH;
}

static void sweep(struct name_lists *all)
{
	struct name_list *list, *next;

	HASH_ITER (hh, all->by_owner, list, next) {
		if (name_list_is_of_exited_thread(list)) {
			name_lists_remove(all, list);
		}
	}
}

struct name_list *name_lists_add(struct name_lists *all, uint64_t owner,
				 uint32_t uid)
{
	struct name_list *list = mem_zalloc(sizeof *list);
	size_t next_count = all->count + all->count / 4 + SWEEP_COUNT_MIN;

	name_lists_remove(all, name_lists_find(all, owner));
	if (all->count >= all->sweep_count) {
		sweep(all);
		all->sweep_count = SIZE_MAX;
	} else {
		all->sweep_count = MIN(all->sweep_count, next_count);
	}
	list->record.owner = owner;
	list->record.uid = owner == OWNER_HIDDEN ? HOLDING_UID_UNKNOWN : uid;
	HASH_ADD(hh, all->by_owner, record.owner, sizeof owner, list);
	all->count++;
	return list;
}

/* --- The takeover state --------------------------------------------------- */

static void report_unsaved(struct saved_old_paths *saved, uint64_t owner)
{
	uint64_t handle = owner - OWNER_HANDLE;

	if (owner < OWNER_HANDLE) {
		saved->lacks_callers = true;
		return;
	}
	if (saved->last_lacking_handle == 0 ||
	    handle < saved->first_lacking_handle) {
		saved->first_lacking_handle = handle;
	}
	saved->last_lacking_handle = MAX(saved->last_lacking_handle, handle);
}

static void put_record(struct name_lists *all, struct name_list *list,
		       const struct name_list_record *record)
{
	takeover_state_put_if_room(all->state, TAKEOVER_STATE_OLD_NAMES,
				   &list->slot,
				   bytes_of(record, sizeof *record));
}

/* The record counts a name only after that is stored. */
static void save(struct name_lists *all, struct name_list *list, size_t pos,
		 struct bytes names)
{
	if (all->state == nullptr || takeover_state_is_frozen(all->state)) {
		return;
	}
	if (list->slot == 0) {
		struct name_list_record empty = list->record;

		empty.count = 0;
		empty.is_incomplete = true;
		put_record(all, list, &empty);
		pos = 0;
		names = buffer_bytes(&list->names);
	}
	if (list->slot != 0 &&
	    (names.size == 0 ||
	     takeover_state_put_content(all->state, TAKEOVER_STATE_OLD_NAMES,
					list->slot, pos, names))) {
		put_record(all, list, &list->record);
		return;
	}
	report_unsaved(&takeover_state_head(all->state)->old_paths,
		       list->record.owner);
	takeover_state_remove(all->state, TAKEOVER_STATE_OLD_NAMES, list->slot);
	list->slot = 0;
}

void name_lists_save(struct name_lists *all, struct name_list *list)
{
	save(all, list, 0, buffer_bytes(&list->names));
}

void name_lists_restore(struct name_lists *all)
{
	const struct name_list_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(all->state,
					     TAKEOVER_STATE_OLD_NAMES,
					     &slot)) != nullptr) {
		struct name_list *list =
			name_lists_add(all, record->owner, record->uid);

		list->record = *record;
		list->slot = slot;
		if (record->count > 0) {
			holding_add(HOLDING_OLD_NAMES, record->uid,
				    record->count);
			takeover_state_content(
				all->state, TAKEOVER_STATE_OLD_NAMES, slot,
				record->count * sizeof(struct old_name),
				&list->names);
		}
	}
}

/* --- Names ---------------------------------------------------------------- */

/* A thread that has examined many links in a row cannot do without any of them (old_names.h).
 * Such long lists leave most of the room to the others. */
static bool may_grow(const struct name_list *list)
{
	size_t count = list->record.count;

	if (list->record.owner == OWNER_HIDDEN) {
		return count < LIMIT_HIDDEN_OLD_NAMES;
	}
	return count < LIMIT_THREAD_OLD_NAMES ||
	       (count < LIMIT_WALK_OLD_NAMES &&
		old_names_are_one_walk(&list->names) &&
		holding_use(HOLDING_OLD_NAMES).total < LIMIT_OLD_NAMES / 4);
}

void name_lists_put(struct name_lists *all, struct name_list *list,
		    const struct old_name *name)
{
	struct name_list_record *record = &list->record;
	size_t i = old_names_find(&list->names, name);

	record->last_number = MAX(record->last_number, name->number);
	if (i == record->count && may_grow(list) &&
	    holding_take(HOLDING_OLD_NAMES, record->uid, 1)) {
		buffer_append(&list->names, name, sizeof *name);
		record->count++;
	} else if (i == record->count) {
		record->is_incomplete = true;
		save(all, list, 0, bytes_of(nullptr, 0));
		i = old_names_oldest(&list->names);
	}
	if (i < record->count) {
		*old_names_at(&list->names, i) = *name;
		save(all, list, i * sizeof *name, bytes_of(name, sizeof *name));
	}
}
