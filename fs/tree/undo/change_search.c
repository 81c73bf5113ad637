/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/undo/change_search.h"

#include <sys/param.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/tree/history/history_record.h"
#include "fs/tree/undo/inode_set.h"

enum { STEP_INODES = 256 };

struct fs_change_search {
	struct kv_reader *r;
	struct fs_revisions revisions;
	struct inode_set inodes;
	size_t done_count;
	uint8_t is_changed[]; /* a bit for each revision */
};

struct fs_change_search *fs_change_search_new(struct kv_reader *r,
					      const char *path,
					      struct fs_revisions revisions)
{
	struct fs_change_search *s = mem_zalloc(
		sizeof *s + (revisions.present - revisions.oldest) / NBBY + 1);

	s->r = r;
	s->revisions = revisions;
	inode_set_resolve(r, path, &s->inodes);
	return s;
}

void fs_change_search_free(struct fs_change_search *s)
{
	if (s != nullptr) {
		inode_set_deinit(&s->inodes);
		mem_free(s);
	}
}

static bool on_version(void *context, struct bytes key, struct bytes)
{
	struct fs_change_search *s = context;
	struct bytes object;
	uint64_t revision;

	s->inodes.rc = history_key_split(key, &object, &revision);
	if (s->inodes.rc == 0 && revision >= s->revisions.oldest &&
	    revision < s->revisions.present) {
		uint64_t i = revision - s->revisions.oldest;

		s->is_changed[i / NBBY] |= (uint8_t)(1U << i % NBBY);
	}
	return s->inodes.rc == 0;
}

static void scan(struct fs_change_search *s, enum history_table table,
		 uint64_t ino)
{
	struct history_key all;
	struct key key;
	struct bytes prefix = history_key_objects(
		&all, table, key_number(&key, KEY_INODE, ino));
	int rc = s->inodes.rc == 0
			 ? kv_scan(s->r, prefix, prefix, on_version, s)
			 : 0;

	s->inodes.rc = rc != 0 ? record_error(rc) : s->inodes.rc;
}

int fs_change_search_step(struct fs_change_search *s)
{
	struct dentry entry;

	for (int i = 0; i < STEP_INODES; i++) {
		if (!inode_set_get(&s->inodes, s->done_count++, &entry)) {
			return s->inodes.rc == -ENOENT ? 0 : s->inodes.rc;
		}
		if (S_ISDIR(entry.type)) {
			inode_set_add_children(s->r, entry.ino, &s->inodes);
		}
		scan(s, HISTORY_VERSION, entry.ino);
		scan(s, HISTORY_MINOR_VERSION, entry.ino);
	}
	return -EAGAIN;
}

uint64_t fs_change_search_next(const struct fs_change_search *s, uint64_t first,
			       uint64_t last)
{
	while (first < last &&
	       isclr(s->is_changed, first - s->revisions.oldest)) {
		first++;
	}
	return first;
}
