/* SPDX-License-Identifier: Apache-2.0 */
/* staging_quota.c - what the proposer of an EDIT (edits.h) must know of quotas.
 * quota.h declares it. */
#include <stdlib.h>

#include "fs/tree/ops/staging.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/overhead.h"
#include "fs/tree/records/record.h"

/* One name of a file that has several. */
struct shared_name {
	uint64_t ino;
	uint64_t nlink;
	uint64_t bytes;
};

struct measure {
	struct kv_reader *r;
	uint64_t quota;
	struct buffer pending; /* inode numbers, one for each name */
	struct buffer shared;  /* an array of struct shared_name */
	struct usage_part sum;
};

static bool on_entry(void *context, const struct fs_dirent *entry)
{
	struct measure *m = context;

	buffer_append(&m->pending, &entry->ino, sizeof entry->ino);
	return true;
}

static int add_entries(struct measure *m, uint64_t dir)
{
	return fs_readdir(m->r, dir, 0, UINT64_MAX, on_entry, m);
}

static bool on_staging(void *context, const struct staging *record)
{
	struct measure *m = context;

	if (record->state == STAGING_RETIRED ||
	    record->state == STAGING_DISCARDED) {
		buffer_append(&m->pending, &record->ino, sizeof record->ino);
	}
	return true;
}

static int count(struct measure *m, const struct inode *inode)
{
	const struct fs_attr *attr = &inode->attr;
	struct usage_part own = {.bytes = inode->charged + inode->xattr_bytes};
	uint64_t keys = 0;
	struct key key;
	int rc = overhead_measure(m->r, key_number(&key, KEY_INODE, attr->ino),
				  buffer_bytes(&inode->record), &own, &keys);
	struct shared_name name = {attr->ino, attr->nlink, own.bytes};

	m->sum.inodes++;
	if (!inode_is_dir(inode) && attr->nlink > 1) {
		buffer_append(&m->shared, &name, sizeof name);
		return rc;
	}
	m->sum.bytes += own.bytes;
	return rc == 0 && inode_is_dir(inode) ? add_entries(m, attr->ino) : rc;
}

static int count_pending(struct measure *m)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = 0;

	while (rc == 0 && m->pending.size > 0) {
		m->pending.size -= sizeof(uint64_t);
		rc = inode_get(m->r,
			       *(uint64_t *)(void *)(m->pending.data +
						     m->pending.size),
			       &inode);
		if (rc == 0 && fs_quota_charged(&inode.attr) == m->quota) {
			rc = count(m, &inode);
		}
	}
	return rc;
}

static int by_ino(const void *a, const void *b)
{
	const struct shared_name *x = a, *y = b;

	return (x->ino > y->ino) - (x->ino < y->ino);
}

/* The bytes of a file are freed only with its last name. */
static void count_shared(struct measure *m)
{
	struct shared_name *names = (void *)m->shared.data;
	size_t name_count = m->shared.size / sizeof *names;

	if (name_count > 0) {
		qsort(names, name_count, sizeof *names, by_ino);
	}
	for (size_t i = 0; i < name_count; i++) {
		size_t last = i + names[i].nlink - 1;

		if (last < name_count && names[last].ino == names[i].ino) {
			m->sum.bytes += names[i].bytes;
		}
	}
}

int fs_quota_retired(struct kv_reader *r, uint64_t number,
		     struct usage_part *freed)
{
	struct measure m = {.r = r, .quota = number};
	int rc = staging_each(r, on_staging, &m);

	if (rc == 0) {
		rc = count_pending(&m);
	}
	count_shared(&m);
	*freed = m.sum;
	buffer_deinit(&m.pending);
	buffer_deinit(&m.shared);
	return rc;
}
