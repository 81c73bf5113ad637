/* SPDX-License-Identifier: Apache-2.0 */
/* rules.c - decides what the injector may be told (inotify.h, MI3).
 *
 * If a LOOKUP contradicts the kernel's entry, the kernel drops that entry. It
 * detaches the mounts on and below it in every mount namespace, and getcwd(3)
 * fails below it. If a LOOKUP finds a directory that the kernel has elsewhere,
 * the kernel moves that. */
#include <errno.h>

#include "fs/mount/inotify/inotify_internal.h"
#include "fs/tree/records/backlink.h"

bool rules_kernel_has(struct inotify *inotify, uint64_t ino)
{
	return ino != 0 && invalidate_finds_inode(inotify->invalidator, ino);
}

bool rules_has_hidden_watches(const struct inotify *inotify)
{
	enum mount_inotify mode = inotify->common->config->inotify;

	return mode == MOUNT_INOTIFY_ALL ||
	       (mode == MOUNT_INOTIFY_WATCHED &&
		inotify->saved->has_hidden_callers);
}

bool rules_may_be_watched(struct inotify *inotify, const struct fs_event *e)
{
	return rules_kernel_has(inotify, e->dir) ||
	       rules_kernel_has(inotify, e->ino) ||
	       rules_kernel_has(inotify, e->old_dir) ||
	       rules_kernel_has(inotify, e->replaced);
}

bool rules_is_in_tree(struct inotify *inotify, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	int rc = fs_display_path(kv_newest(inotify->kv), ino, &path);

	return rc != -ENOENT;
}

static bool is_deleted(struct inotify *inotify, uint64_t ino)
{
	struct fs_attr attr;

	return fs_getattr(kv_newest(inotify->kv), ino, &attr) != 0 ||
	       attr.nlink == 0;
}

/* Would this rename give a name back to a deleted directory? If the directory was
 * removed on this node, no later event takes that name away again. This counts only
 * if the kernel is known to have lost the old name. Otherwise a placeholder would
 * make it drop that name, and detach the mounts below it. */
static bool would_revive(struct inotify *inotify,
			 const struct script_name *name)
{
	return name->is_moved && !name->is_removed &&
	       kernel_inodes_last_dir(inotify->inodes, name->ino) != 0 &&
	       is_deleted(inotify, name->ino);
}

bool rules_would_move(struct inotify *inotify, const struct script_name *name)
{
	struct kernel_name cached;

	if (!S_ISDIR(name->type)) {
		return false;
	}
	if (!kernel_inodes_name(inotify->inodes, name->ino, 0, &cached)) {
		return would_revive(inotify, name);
	}
	return (cached.dir != name->at.dir ||
		strcmp(cached.text, name->at.text) != 0) &&
	       rules_is_in_tree(inotify, name->ino);
}

/* Return what the kernel has cached under the name. `current` is the inode that
 * has the name now. If an earlier daemon has seen the change, it may have given
 * the kernel that inode under this name. */
static struct kernel_entry find_entry(struct inotify *inotify,
				      const struct script *s,
				      const struct kernel_name *at,
				      const struct fs_attr *current)
{
	struct kernel_entry entry = kernel_inodes_at(inotify->inodes, at->dir,
						     bytes_of_text(at->text));

	if (entry.ino == 0 && s->index <= inotify->inherited_index &&
	    rules_kernel_has(inotify, current->ino)) {
		entry = (struct kernel_entry){.ino = current->ino,
					      .is_dir = S_ISDIR(current->mode)};
	}
	return entry;
}

/* If a process outside this PID namespace uses the inode, its mounts cannot be
 * searched. */
static bool may_be_mounted(struct inotify *inotify,
			   const struct kernel_entry *entry, const char *name)
{
	return entry->has_hidden_user ||
	       mount_search_cached(&inotify->mounts,
				   inotify->common->watch.mount.device, name);
}

/* May the kernel drop this entry? For a deleted inode it may, because any
 * program's next look-up would drop it, too. But a mount below a directory that
 * `raftfsctl apply` has replaced may still be in use. A directory that
 * loses its name to INJECT_FOLLOW has moved, too, and is followed next. */
static bool may_lose_name(struct inotify *inotify, const struct script *s,
			  const struct kernel_entry *entry, const char *name)
{
	if (is_deleted(inotify, entry->ino)) {
		return true;
	}
	if (s->call != INJECT_FOLLOW && rules_is_in_tree(inotify, entry->ino) &&
	    (entry->is_dir || s->call == INJECT_LOOK_UP)) {
		return false;
	}
	return !may_be_mounted(inotify, entry, name);
}

enum script_refusal rules_check(struct inotify *inotify, const struct script *s,
				const struct script_name *name)
{
	bool follows = s->call == INJECT_FOLLOW && !name->is_on_path;
	struct kernel_entry entry;
	struct fs_attr current;

	if (!follows && rules_would_move(inotify, name)) {
		return REFUSAL_OUTDATED;
	}
	if (fs_lookup(kv_newest(inotify->kv), name->at.dir,
		      bytes_of_text(name->at.text), &current) != 0) {
		current.ino = 0;
	}
	entry = find_entry(inotify, s, &name->at, &current);
	if (follows && (current.ino != name->ino ||
			(entry.ino == 0 && inotify->inodes->is_incomplete &&
			 may_be_mounted(inotify, &entry, name->at.text)))) {
		return REFUSAL_HARMFUL;
	}
	if (entry.ino == 0 || (entry.ino == name->ino &&
			       !(name->is_moved && entry.ino == current.ino))) {
		return REFUSAL_NONE;
	}
	if (may_lose_name(inotify, s, &entry, name->at.text)) {
		return REFUSAL_NONE;
	}
	/* A removed directory can be reached without the name that it has lost. */
	return name->is_on_path && !rules_is_in_tree(inotify, name->ino)
		       ? REFUSAL_OUTDATED
		       : REFUSAL_HARMFUL;
}
