/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/members_check.h"

#include <xxhash.h>

#include "base/mem.h"
#include "kv/kv_internal.h"
#include "kv/state/unfinished_file.h"

static uint64_t hash_of(struct bytes members)
{
	return XXH3_64bits(members.data, members.size);
}

int members_check_record(struct kv_reader *r, struct state_file *file)
{
	CLEANUP(buffer_deinit) struct buffer members = {};
	int rc = membership_load(r, &file->members_index, &members);

	file->members_hash = hash_of(buffer_bytes(&members));
	return rc;
}

static int compare_with_log(struct kv *kv, const struct state_file *found)
{
	struct entry *e = nullptr;
	int rc = node_read(kv->node, found->members_index, &e);

	if (rc == 0 && (e->kind != ENTRY_MEMBERS ||
			hash_of(entry_bytes(e)) != found->members_hash)) {
		rc = STATUS_CORRUPT;
	}
	entry_unref(e);
	return rc;
}

/* The state file has no record after a snapshot or a flush by an older release.
 * It may also have one of an entry that the state has lost in a crash. */
static bool fits_state_file(const struct state_file *file, uint64_t applied,
			    raft_index base, const struct state_file *found)
{
	if (file->members_index == 0 || file->members_index > applied) {
		return true;
	}
	if (found->members_index == file->members_index) {
		return found->members_hash == file->members_hash;
	}
	return found->members_index > file->members_index &&
	       found->members_index > base;
}

static int compare(struct kv *kv, const struct state_file *found)
{
	uint64_t applied = kv->applier.applied.index;
	raft_index base, commit, last;

	/* An interrupted recovery may have written its new configuration, which is
	 * in no log. No node starts before the recovery has been repeated. */
	if (found->members_index == applied && unfinished_exists(kv->data)) {
		return 0;
	}
	node_log(kv->node, &base, &commit, &last);
	if (found->members_index > applied ||
	    !fits_state_file(&kv->state_file, applied, base, found)) {
		return STATUS_CORRUPT;
	}
	return found->members_index > base ? compare_with_log(kv, found) : 0;
}

int members_check(struct kv *kv, struct buffer *problem)
{
	struct state_file found = {};
	int rc = members_check_record(&kv->store->reader, &found);

	if (rc == 0) {
		rc = compare(kv, &found);
	}
	if (rc != 0) {
		char *path = state_file_directory(kv->data, &kv->state_file);

		buffer_printf(problem,
			      "the state database in %s does not have the "
			      "right list of members: %s",
			      path, status_text(rc));
		mem_free(path);
	}
	return rc;
}
