/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/census.h"

#include <sys/param.h>

#include "fs/tree/records/inode.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

struct step {
	struct fs_census *census;
	size_t left;
};

static bool on_inode(void *context, struct bytes key, struct bytes value)
{
	struct step *s = context;
	struct ledger *owners = &s->census->owners;
	struct inode inode = {};

	if (s->left == 0) {
		s->census->next_ino = key_first(key);
		return false;
	}
	s->left -= MIN(s->left, 1 + value.size / 512);
	if (inode_of_head(value, &inode) == 0 && inode.attr.nlink > 0) {
		struct account *a = ledger_open(
			owners, ledger_admit(owners, inode.attr.uid));

		a->amount += inode.charged + inode.xattr_bytes;
		a->inode_count++;
	}
	return true;
}

static void find_tops(struct fs_census *c)
{
	c->bytes = c->inodes = (struct fs_resource){};
	for (size_t i = 0; i < c->owners.count; i++) {
		const struct account *a = &c->owners.at[i];

		fs_resource_consider(&c->bytes, a->uid, a->amount);
		fs_resource_consider(&c->inodes, a->uid, a->inode_count);
	}
}

int fs_census_step(struct fs_census *c, struct kv_reader *r, size_t units)
{
	struct key from, all;
	struct bytes first = key_number(&from, KEY_INODE, c->next_ino);
	int rc;

	if (c->next_ino == 0) {
		c->owners.count = 0;
	}
	c->next_ino = 0;
	rc = kv_scan(r, first, key_all(&all, KEY_INODE), on_inode,
		     &(struct step){c, units});
	if (rc == 0 && (c->next_ino == 0 || !c->is_complete)) {
		c->is_complete = c->next_ino == 0;
		find_tops(c);
	}
	return record_error(rc);
}

void fs_census_reset(struct fs_census *c)
{
	ledger_deinit(&c->owners);
	*c = (struct fs_census){};
}
