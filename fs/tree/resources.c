/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/resources.h"

#include "fs/tree/history/history_record.h"
#include "fs/tree/lock/lock_record.h"

void fs_resource_consider(struct fs_resource *resource, uint32_t uid,
			  uint64_t used)
{
	if (used > resource->top_used) {
		resource->top_uid = uid;
		resource->top_used = used;
	}
}

static int read_deleted(struct kv_reader *r, struct fs_resources *all)
{
	CLEANUP(ledger_deinit) struct ledger l = {};
	int rc = ledger_get(r, LEDGER_ORPHANS, &l);

	all->deleted_bytes.max = all->usage.bytes_max;
	all->deleted_inodes.max = all->usage.inodes_max;
	for (size_t i = 0; i < l.count; i++) {
		const struct account *a = &l.at[i];

		all->deleted_bytes.used += a->amount;
		all->deleted_inodes.used += a->inode_count;
		fs_resource_consider(&all->deleted_bytes, a->uid, a->amount);
		fs_resource_consider(&all->deleted_inodes, a->uid,
				     a->inode_count);
	}
	return rc;
}

static int read_locks(struct kv_reader *r, struct fs_resources *all)
{
	CLEANUP(lock_summary_deinit) struct lock_summary s = {};
	int rc = lock_summary_get(r, &s);

	all->locks = (struct fs_resource){.used = s.count, .max = LIMIT_LOCKS};
	all->contended_files = (struct fs_resource){
		.used = s.contended_count, .max = LIMIT_CONTENDED_FILES};
	for (size_t i = 0; i < s.accounts.count; i++) {
		const struct account *a = &s.accounts.at[i];

		fs_resource_consider(&all->locks, a->uid, a->amount);
		fs_resource_consider(&all->contended_files, a->uid,
				     a->waiting_count);
	}
	return rc;
}

static int read_registrations(struct kv_reader *r, struct fs_resources *all)
{
	CLEANUP(ledger_deinit) struct ledger l = {};
	int rc = ledger_get(r, LEDGER_REGISTRATIONS, &l);

	all->registrations.max = LIMIT_REGISTRATIONS;
	for (size_t i = 0; i < l.count; i++) {
		all->registrations.used += l.at[i].amount;
		fs_resource_consider(&all->registrations, l.at[i].uid,
				     l.at[i].amount);
	}
	return rc;
}

static int read_history(struct kv_reader *r, struct fs_resources *all)
{
	struct history_summary s;
	CLEANUP(ledger_deinit) struct ledger l = {};
	int rc = history_summary_get(r, &s);

	all->history_bytes.used = s.bytes;
	all->history_bytes.max =
		history_summary_limit(&s, all->usage.bytes_max);
	if (rc == 0) {
		rc = ledger_get(r, LEDGER_HISTORY, &l);
	}
	for (size_t i = 0; i < l.count; i++) {
		fs_resource_consider(&all->history_bytes, l.at[i].uid,
				     l.at[i].amount);
		all->history_owner_count += l.at[i].amount > 0 ? 1 : 0;
	}
	return rc;
}

int fs_resources(struct kv_reader *r, struct fs_resources *resources)
{
	struct fs_attr root = {};
	int rc = fs_getattr(r, FS_ROOT, &root);

	*resources = (struct fs_resources){.tree_uid = root.uid};
	if (rc == 0) {
		rc = fs_usage(r, &resources->usage);
	}
	if (rc == 0) {
		rc = read_deleted(r, resources);
	}
	if (rc == 0) {
		rc = read_locks(r, resources);
	}
	if (rc == 0) {
		rc = read_registrations(r, resources);
	}
	return rc != 0 ? rc : read_history(r, resources);
}
