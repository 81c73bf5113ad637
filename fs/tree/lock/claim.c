/* SPDX-License-Identifier: Apache-2.0 */
/* The locks in a claim, and the ranges that meet them, have no session. So they all
 * have the same owner for lock_rules.h. */
#include "fs/tree/lock/claim.h"

#include "base/mem.h"
#include "fs/tree/lock/lock_rules.h"

int claim_file_get(struct kv_reader *r, uint64_t ino, uint64_t session,
		   struct claim_file *file)
{
	int rc = dormant_get(r, ino, &file->dormant);

	file->r = r;
	file->session = session;
	if (rc == 0) {
		rc = lock_table_get(r, ino, &file->table);
	}
	return rc == 0 ? dormant_find_name(r, ino, &file->has_name) : rc;
}

void claim_file_deinit(struct claim_file *file)
{
	dormant_deinit(&file->dormant);
	lock_table_deinit(&file->table);
}

uint64_t claim_file_defeats(const struct claim_file *file, uint64_t session)
{
	return dormant_count_defeats(&file->dormant, session);
}

int claim_find_conflict(struct kv_reader *r, uint64_t ino,
			const struct fs_lock *wanted, bool *is_found)
{
	CLEANUP(dormant_deinit) struct dormant d = {};
	int rc = dormant_get(r, ino, &d);

	*is_found = false;
	for (size_t i = 0; i < d.intact.count && rc == 0 && !*is_found; i++) {
		*is_found = lock_conflicts(&d.intact.at[i], wanted);
	}
	return rc;
}

/* --- Sorting -------------------------------------------------------------- */

/* Other nodes use the same numbers for their owners. */
static bool is_of(const struct claim_file *file, const struct fs_lock *owner,
		  const struct fs_lock *lock)
{
	return lock->owner == owner->owner &&
	       ((lock->flags ^ owner->flags) & FS_LOCK_FLOCK) == 0 &&
	       (lock->session == file->session ||
		(lock->session >= owner->session &&
		 kv_session_find_kept(file->r, lock->session, file->session) !=
			 STATUS_NOT_FOUND));
}

uint64_t claim_last_session(const struct claim_file *file,
			    const struct fs_lock *owner)
{
	const struct lock_list *lists[] = {&file->dormant.intact,
					   &file->dormant.defeated};
	uint64_t last = owner->session;

	for (size_t n = 0; n < COUNT_OF(lists); n++) {
		for (size_t i = 0; i < lists[n]->count; i++) {
			const struct fs_lock *lock = &lists[n]->at[i];

			if (lock->session > last &&
			    lock->session < file->session &&
			    is_of(file, owner, lock)) {
				last = lock->session;
			}
		}
	}
	return last;
}

/* Only the locks of intact_session are intact. */
static void sort(struct claim *c, const struct claim_file *file,
		 const struct fs_lock *owner, const struct lock_list *list,
		 uint64_t intact_session)
{
	for (size_t i = 0; i < list->count; i++) {
		if (is_of(file, owner, &list->at[i])) {
			struct fs_lock lock = list->at[i];
			bool is_intact = lock.session == intact_session;

			lock.session = 0;
			lock_list_add(is_intact ? &c->intact : &c->lost, lock);
		}
	}
}

void claim_init(struct claim *c, const struct claim_file *file,
		const struct fs_lock *owner, uint64_t source)
{
	sort(c, file, owner, &file->table.held, file->session);
	sort(c, file, owner, &file->dormant.intact, source);
	sort(c, file, owner, &file->dormant.defeated, 0);
}

void claim_deinit(struct claim *c)
{
	mem_free(c->intact.at);
	mem_free(c->lost.at);
}

void claim_lose_all(struct claim *c)
{
	for (size_t i = 0; i < c->intact.count; i++) {
		lock_list_add(&c->lost, c->intact.at[i]);
	}
	c->intact.count = 0;
}

/* --- Calls that the state has not seen ------------------------------------ */

static bool unlock(struct lock_list *list, struct fs_lock range)
{
	range.session = 0;
	return lock_weaken(list, &range, FS_UNLOCKED);
}

bool claim_unlock(struct claim *c, const struct fs_lock *range)
{
	(void)unlock(&c->intact, *range);
	return unlock(&c->lost, *range);
}

/* Remove the locks with this handle or this ticket. 0 matches none. */
static bool remove_from(struct lock_list *list, uint64_t handle,
			uint64_t ticket)
{
	size_t count = list->count;

	for (size_t i = 0; i < count; i++) {
		if ((handle != 0 && list->at[i].handle == handle) ||
		    (ticket != 0 && list->at[i].ticket == ticket)) {
			list->at[i].type = FS_UNLOCKED;
		}
	}
	lock_list_compact(list);
	return list->count < count;
}

bool claim_release(struct claim *c, uint64_t handle)
{
	(void)remove_from(&c->intact, handle, 0);
	return remove_from(&c->lost, handle, 0);
}

bool claim_withdraw(struct claim *c, uint64_t ticket)
{
	(void)remove_from(&c->intact, 0, ticket);
	return remove_from(&c->lost, 0, ticket);
}

static bool is_intact(const struct claim *c, struct fs_lock range)
{
	struct lock_list missing = {};

	range.session = 0;
	lock_list_add(&missing, range);
	for (size_t i = 0; i < c->intact.count; i++) {
		(void)unlock(&missing, c->intact.at[i]);
	}
	mem_free(missing.at);
	return missing.count == 0;
}

bool claim_downgrade(struct claim *c, const struct fs_lock *range)
{
	return is_intact(c, *range) && unlock(&c->lost, *range);
}
