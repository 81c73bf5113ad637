/* SPDX-License-Identifier: Apache-2.0 */
/* op_edit.c - applies a list of edits (edits.h). The whole list is checked first, because
 * nothing may be refused once something is staged (change.h).
 *
 * A moved inode keeps its attributes, even its ctime. Putting it would cost its whole
 * record twice, once for the tree and once for the history. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/history/history.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/xattr.h"

static const struct bytes no_name = {};

struct editor {
	struct change *c;
	struct buffer items; /* of the list, as uint32_t */
	struct buffer
		stagings; /* struct staging: those FILLING, except for tags */
	size_t count;	  /* of directories and edits */
	unsigned unlink_count;
	uint64_t
		spare_number; /* of the last retired name that tells no origin */

	/* The directory whose edits are next. */
	struct fs_edited_directory d;
	struct inode dir;
	struct inode staging;
};

/* --- Checking ------------------------------------------------------------- */

static bool add_filling(void *context, const struct staging *record)
{
	if (record->state == STAGING_FILLING && !record->is_tag) {
		buffer_append(context, record, sizeof *record);
	}
	return true;
}

/* Mark the staging directory as one that ends (ED3). nullptr: it is not FILLING. */
static const struct staging *use_staging(struct editor *e, uint64_t ino)
{
	struct staging *all = (void *)e->stagings.data;

	for (size_t i = 0; i < e->stagings.size / sizeof *all; i++) {
		if (all[i].ino == ino) {
			all[i].is_edited = true;
			return &all[i];
		}
	}
	return nullptr;
}

static int check_target(struct editor *e)
{
	const struct fs_op *op = e->c->op;
	const struct staging *own;
	uint64_t top = 0;
	int rc = staging_each(e->c->r, add_filling, &e->stagings);

	if (rc == 0) {
		rc = change_dir(e->c, op->dir, no_name, &e->dir);
	}
	if (rc == 0) {
		rc = staging_find_top(e->c->r, op->dir, &top);
	}
	if (rc != 0 || top != FS_ROOT) {
		return rc != 0 ? rc : -ENOENT;
	}
	own = use_staging(e, op->staging_dir);
	if (own == nullptr) {
		return -ECANCELED;
	}
	return own->rival_index > op->version ? -EAGAIN : 0;
}

static int check_place(struct editor *e)
{
	int rc = change_dir(e->c, e->d.ino, no_name, &e->dir);

	if (rc == 0) {
		rc = staging_require_below(e->c->r, e->c->op->dir, e->d.ino);
	}
	return rc == 0 || record_failed(rc) ? rc : -EAGAIN;
}

/* Give e->dir the rights of the list, in memory. */
static int take_rights(struct editor *e)
{
	struct inode *dir = &e->dir;

	dir->attr.mode = S_IFDIR | (e->d.mode & MODE_BITS);
	dir->attr.uid = e->d.uid;
	dir->attr.gid = e->d.gid;
	if (!xattr_replace_all(dir, e->d.xattrs)) {
		return -EINVAL;
	}
	return dir->attr.is_quota_top
		       ? op_quota_take(&(struct fs_op){.limits = e->d.limits},
				       dir)
		       : 0;
}

/* The staging directory must have the quota of the directories into which its entries move
 * (staging.h, SD4). */
static int check_staging(struct editor *e)
{
	struct fs_attr attr = {};
	int rc = use_staging(e, e->d.staging) != nullptr
			 ? fs_getattr(e->c->r, e->d.staging, &attr)
			 : -ECANCELED;

	if (rc == 0 && (attr.is_quota_top || attr.quota != e->dir.attr.quota)) {
		return -EXDEV;
	}
	return rc == -ESTALE ? -EUCLEAN : rc;
}

static int get_item(struct editor *e, uint32_t item, struct dentry *entry)
{
	struct fs_staged_name memory;
	int rc = dentry_get(e->c->r, e->d.staging,
			    fs_edits_item_name(&memory, item), entry);

	return rc == -ENOENT ? -ECANCELED : rc;
}

/* Its inode number is 0 if the name does not exist. */
static int get_old(struct editor *e, struct bytes name, struct dentry *old)
{
	int rc = dentry_get(e->c->r, e->d.ino, name, old);

	if (rc == -ENOENT) {
		*old = (struct dentry){};
		return 0;
	}
	return rc;
}

/* The subdirectories that are removed do not make room, whatever the order. */
static int check_edit(struct editor *e, struct fs_edit edit)
{
	struct dentry new, old;
	int rc = fs_edits_check_name(e->d.ino, edit.name);

	if (rc != 0 || edit.item == 0) {
		return rc;
	}
	buffer_append(&e->items, &edit.item, sizeof edit.item);
	rc = get_item(e, edit.item, &new);
	if (rc != 0 || !S_ISDIR(new.type)) {
		return rc;
	}
	rc = get_old(e, edit.name, &old);
	return rc == 0 && !S_ISDIR(old.type) &&
			       ++e->dir.attr.nlink > LIMIT_LINKS
		       ? -EMLINK
		       : rc;
}

static int check_directory(struct editor *e, struct bytes *list)
{
	uint64_t previous = e->d.ino;
	struct fs_edit edit;
	int rc;

	if (!fs_edits_take_directory(list, &e->d) || e->d.ino <= previous) {
		return -EINVAL;
	}
	e->count += 1 + (size_t)e->d.name_count;
	rc = e->count > FS_EDITS_MAX ? -EINVAL : check_place(e);
	if (rc == 0 && e->d.has_rights) {
		rc = take_rights(e);
	}
	if (rc == 0 && e->d.name_count > 0) {
		rc = check_staging(e);
	}
	for (uint32_t i = 0; rc == 0 && i < e->d.name_count; i++) {
		rc = fs_edits_take(list, &edit) ? check_edit(e, edit) : -EINVAL;
	}
	return rc;
}

static int by_number(const void *a, const void *b)
{
	const uint32_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static bool uses_an_item_twice(struct editor *e)
{
	uint32_t *items = (void *)e->items.data;
	size_t count = e->items.size / sizeof *items;

	if (count > 0) {
		qsort(items, count, sizeof *items, by_number);
	}
	for (size_t i = 1; i < count; i++) {
		if (items[i] == items[i - 1]) {
			return true;
		}
	}
	return false;
}

static int check(struct editor *e)
{
	struct bytes list = e->c->op->data;
	int rc = check_target(e);

	while (rc == 0 && list.size > 0) {
		rc = check_directory(e, &list);
	}
	if (rc == 0 && uses_an_item_twice(e)) {
		return -EINVAL;
	}
	return rc != 0 ? rc : change_counters(e->c);
}

/* --- Moving names --------------------------------------------------------- */

/* No revision shows the names of a staging directory, so they need no versions. */
static struct kv_batch *unwatched(const struct editor *e)
{
	return e->c->history->b;
}

/* The entry has been put as this name. */
static int attach(struct editor *e, struct inode *dir, struct bytes name,
		  const struct dentry *entry)
{
	CLEANUP(inode_deinit) struct inode moved = {};
	int rc;

	backlink_add(e->c, entry->ino, dir->attr.ino, name);
	dir->attr.size++;
	if (!S_ISDIR(entry->type)) {
		return 0;
	}
	dir->attr.nlink++;
	rc = inode_get(e->c->r, entry->ino, &moved);
	if (rc == 0) {
		moved.parent = dir->attr.ino;
		inode_put(e->c->b, &moved);
	}
	return rc;
}

/* The entry is about to be removed or replaced. */
static void detach(struct editor *e, struct inode *dir, struct bytes name,
		   const struct dentry *entry)
{
	backlink_remove(e->c, entry->ino, dir->attr.ino, name);
	dir->attr.size--;
	dir->attr.nlink -= S_ISDIR(entry->type) ? 1 : 0;
}

static int retire(struct editor *e, struct bytes old_name, struct dentry old)
{
	struct fs_staged_name memory;
	struct bytes name = fs_edits_retired_name(&memory, e->d.ino, old_name);
	struct dentry other;
	int rc = 0;

	while (name.size == 0 ||
	       (rc = dentry_get(e->c->r, e->d.staging, name, &other)) == 0) {
		snprintf(memory.text, sizeof memory.text, "#%" PRIu64,
			 ++e->spare_number);
		name = bytes_of_text(memory.text);
	}
	if (rc != -ENOENT) {
		return rc;
	}
	old.cookie = ++e->staging.cookie;
	dentry_put(unwatched(e), e->d.staging, name, &old);
	return attach(e, &e->staging, name, &old);
}

/* The first files that lose their names are unlinked. The rest move to the staging directory
 * (ED2). */
static int dispose(struct editor *e, struct bytes name, struct dentry old)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc;

	if (S_ISDIR(old.type) || e->unlink_count == FS_EDITS_UNLINKS_MAX) {
		return retire(e, name, old);
	}
	e->unlink_count++;
	rc = inode_get(e->c->r, old.ino, &file);
	if (rc == 0) {
		change_unlink(e->c, &file);
		notification_add_attr(e->c, old.ino);
	}
	return rc;
}

/* A name that exists keeps its cookie (dentry.h). */
static int place(struct editor *e, struct fs_edit edit,
		 const struct dentry *old, struct dentry *new)
{
	struct fs_staged_name memory;
	struct bytes item = fs_edits_item_name(&memory, edit.item);
	int rc = get_item(e, edit.item, new);

	if (rc != 0) {
		return rc;
	}
	detach(e, &e->staging, item, new);
	dentry_remove(unwatched(e), e->d.staging, item, new);
	new->cookie = old->ino != 0 ? old->cookie : ++e->dir.cookie;
	dentry_put(e->c->b, e->d.ino, edit.name, new);
	return attach(e, &e->dir, edit.name, new);
}

static void record_event(struct editor *e, enum fs_event_kind kind,
			 struct bytes name, const struct dentry *entry,
			 uint64_t replaced)
{
	journal_event(e->c,
		      (struct fs_event){.kind = kind,
					.type = entry->type,
					.ino = entry->ino,
					.dir = e->d.ino,
					.replaced = replaced},
		      name, no_name);
}

/* ED5. A name that changes its type is deleted first. */
static void record_events(struct editor *e, struct bytes name,
			  const struct dentry *old, const struct dentry *new)
{
	uint64_t replaced = old->type == new->type ? old->ino : 0;

	if (old->ino != 0 && replaced == 0) {
		record_event(e, FS_EVENT_DELETE, name, old, 0);
		if (S_ISDIR(old->type)) {
			record_event(e, FS_EVENT_REPLACE, name, old, old->ino);
		}
	}
	if (new->ino != 0) {
		record_event(e, FS_EVENT_CREATE, name, new, replaced);
	}
	if (S_ISDIR(new->type)) {
		record_event(e, FS_EVENT_REPLACE, name, new, replaced);
	}
}

static int apply_edit(struct editor *e, struct fs_edit edit)
{
	struct dentry old, new = {};
	int rc = get_old(e, edit.name, &old);

	if (rc != 0 || (old.ino == 0 && edit.item == 0)) {
		return rc;
	}
	if (old.ino != 0) {
		detach(e, &e->dir, edit.name, &old);
	}
	if (edit.item != 0) {
		rc = place(e, edit, &old, &new);
	} else {
		dentry_remove(e->c->b, e->d.ino, edit.name, &old);
	}
	if (rc == 0 && old.ino != 0) {
		rc = dispose(e, edit.name, old);
	}
	if (rc == 0) {
		change_touch_content(e->c, &e->dir);
		notification_add_entry(e->c, e->d.ino, edit.name,
				       new.ino != 0 ? new.ino : old.ino);
		record_events(e, edit.name, &old, &new);
	}
	return rc;
}

/* --- Directories ---------------------------------------------------------- */

/* The attributes may exceed a limit, by at most the size of the list. */
static int apply_rights(struct editor *e)
{
	struct change *c = e->c;
	int64_t more_bytes = (int64_t)e->d.xattrs.size - e->dir.xattr_bytes;
	int rc = take_rights(e);

	c->counters.usage.bytes_used += (uint64_t)more_bytes;
	c->counters_changed = true;
	quota_add(c, &e->dir, more_bytes, 0);
	if (e->dir.attr.is_quota_top) {
		quota_set_top(c, &e->dir);
	}
	change_touch(c, &e->dir);
	notification_add_attr(c, e->d.ino);
	journal_name(c, FS_EVENT_ATTRIB, 0, no_name, e->d.ino, S_IFDIR);
	return rc;
}

static int apply_names(struct editor *e, struct bytes *list)
{
	struct fs_edit edit;
	int rc = inode_get(e->c->r, e->d.staging, &e->staging);

	for (uint32_t i = 0;
	     rc == 0 && i < e->d.name_count && fs_edits_take(list, &edit);
	     i++) {
		rc = apply_edit(e, edit);
	}
	if (rc == 0) {
		inode_put(e->c->b, &e->staging);
	}
	return rc;
}

static int apply_directory(struct editor *e, struct bytes *list)
{
	int rc;

	inode_deinit(&e->dir);
	e->dir = (struct inode){};
	rc = inode_get(e->c->r, e->d.ino, &e->dir);
	if (rc == 0 && e->d.has_rights) {
		rc = apply_rights(e);
	}
	if (rc == 0 && e->d.name_count > 0) {
		rc = apply_names(e, list);
	}
	if (rc == 0) {
		inode_put(e->c->b, &e->dir);
	}
	if (rc == 0 && e->d.has_rights) {
		history_note_rights(e->c, e->d.ino);
	}
	return rc;
}

/* End the staging directories of this edit, and tell all others that they have a rival (ED3,
 * ED4). */
static int settle_staging(struct editor *e, struct staging *record)
{
	struct change *c = e->c;
	int rc;

	if (!record->is_edited) {
		record->rival_index = c->at->index;
		staging_put(c->b, record);
		return 0;
	}
	rc = inode_get(c->r, record->ino, &e->staging);
	if (rc == 0 && e->staging.attr.size == 0) {
		staging_remove(c, &e->staging);
	} else if (rc == 0) {
		record->state = STAGING_RETIRED;
		record->target = c->op->dir;
		record->index = c->at->index;
		record->time_ns = kv_at_stamp_ns(c->at);
		staging_put(c->b, record);
	}
	return rc;
}

/* The list has been checked, so any error is one of the store. */
static int apply(struct editor *e)
{
	struct staging *all = (void *)e->stagings.data;
	const struct history_summary *summary = &e->c->history->summary;
	struct bytes list = e->c->op->data;
	int rc = 0;

	history_cut(e->c);
	while (rc == 0 && fs_edits_take_directory(&list, &e->d)) {
		rc = apply_directory(e, &list);
	}
	for (size_t i = 0; rc == 0 && i < e->stagings.size / sizeof *all; i++) {
		rc = settle_staging(e, &all[i]);
	}
	if (rc == 0) {
		rc = fs_getattr(e->c->r, e->c->op->dir, &e->c->result->attr);
	}
	if (history_summary_is_on(summary)) {
		e->c->result->revision = summary->newest;
	}
	return rc == 0 || record_failed(rc) ? rc : -EUCLEAN;
}

int op_edit(struct change *c)
{
	struct editor e = {.c = c};
	int rc = check(&e);

	if (rc == 0) {
		rc = apply(&e);
	}
	buffer_deinit(&e.items);
	buffer_deinit(&e.stagings);
	inode_deinit(&e.dir);
	inode_deinit(&e.staging);
	return rc;
}
