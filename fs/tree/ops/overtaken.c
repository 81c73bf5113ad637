/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/ops/overtaken.h"

#include <string.h>

#include "fs/tree/journal/journal.h"
#include "fs/tree/records/dentry.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/record.h"

/* Only a regular file records when it was last moved. For others, the directory must tell. */
static int has_changed(struct kv_reader *r, uint64_t dir,
		       const struct inode *target, uint64_t since, bool *has)
{
	struct fs_attr parent = {};
	int rc = inode_is_file(target) || dir == 0
			 ? 0
			 : fs_getattr(r, dir, &parent);

	*has = target->attr.version > since || target->change_index > since ||
	       parent.version > since;
	return rc;
}

/* Get the attributes of the target if it may have changed. Otherwise attr->ino is 0. A target
 * that is missing is left to the operation. */
static int find_changed(struct kv_reader *r, const struct fs_op *op,
			uint64_t since, struct fs_attr *attr)
{
	bool renames = op->kind == FS_OP_RENAME;
	uint64_t dir = renames ? op->new_dir : op->dir;
	struct bytes name = renames ? op->new_name : op->name;
	struct dentry entry = {.ino = op->ino};
	CLEANUP(inode_deinit) struct inode target = {};
	bool has = false;
	int rc = name.size > 0 ? dentry_get(r, dir, name, &entry) : 0;

	if (rc == 0) {
		rc = inode_get(r, entry.ino, &target);
	}
	if (rc == 0) {
		rc = has_changed(r, dir, &target, since, &has);
	}
	*attr = rc == 0 && has ? target.attr : (struct fs_attr){};
	return record_failed(rc) ? rc : 0;
}

int overtaken_check(struct kv_reader *r, const struct kv_at *at,
		    const struct fs_op *op)
{
	const struct fs_wait *wait = &op->wait;
	struct fs_attr target;
	int rc;

	if (wait->since == 0 ||
	    (at->clock_ns < wait->due_ns && at->session <= wait->since)) {
		return 0;
	}
	rc = find_changed(r, op, wait->since, &target);
	return rc == 0 && target.ino != 0 ? -FS_OVERTAKEN : rc;
}

/* --- Who has changed it? -------------------------------------------------- */

/* A descriptor does not miss one name of several, such as that in a backup of hard links. */
static bool overtakes(const struct fs_event *event,
		      const struct fs_attr *target, bool is_by_path)
{
	if (event->ino != target->ino) {
		return event->replaced == target->ino;
	}
	return event->kind == FS_EVENT_WRITE ||
	       (event->kind == FS_EVENT_DELETE && target->nlink == 0) ||
	       (is_by_path && event->kind != FS_EVENT_ATTRIB);
}

/* *is_mentioned: the inode has any event after `since`. */
static int search_journal(struct kv_reader *r, const struct fs_attr *target,
			  uint64_t since, const char *node, bool is_by_path,
			  bool *is_mentioned)
{
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_journal_span span = {};
	struct fs_event event;
	uint64_t number = 0;
	int rc = fs_journal_find(r, (struct fs_position){since, 0}, &number);

	if (rc == 0) {
		rc = fs_journal_span(r, &span);
	}
	for (; rc == 0 && number < span.next; number++) {
		rc = fs_journal_get(r, number, &memory, &event);
		if (rc == 0 && overtakes(&event, target, is_by_path) &&
		    strcmp(event.origin.node, node) != 0) {
			rc = -FS_OVERTAKEN;
		}
		*is_mentioned |= rc == 0 && (event.ino == target->ino ||
					     event.dir == target->ino);
	}
	return rc == -ERANGE ? -FS_OVERTAKEN : rc;
}

/* What `raftfsctl apply` brings in a new directory has no event of its own. */
int fs_examine_overtaken(struct kv_reader *r, const struct fs_op *op,
			 uint64_t since, const char *node, bool is_by_path)
{
	bool is_mentioned = false;
	struct fs_attr target;
	int rc = find_changed(r, op, since, &target);

	if (rc != 0 || target.ino == 0) {
		return rc;
	}
	rc = search_journal(r, &target, since, node, is_by_path, &is_mentioned);
	return rc == 0 && is_by_path && !is_mentioned && target.version > since
		       ? -FS_OVERTAKEN
		       : rc;
}
