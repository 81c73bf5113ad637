/* SPDX-License-Identifier: Apache-2.0 */
/* plan.c - compares the steps of the source with the view. An inode is judged when the
 * steps leave it, because its size and its attributes come last. */
#include "fs/server/copy/plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/server/copy/file_compare.h"
#include "fs/server/copy/files_in_use.h"
#include "fs/tree/capacity.h"
#include "fs/tree/records/acl.h"
#include "fs/tree/records/quota.h"

enum { SECTOR_BYTES = 512, SUFFIX_BYTES = sizeof "-shm" - 1 };

struct plan *plan_new(struct kv_reader *r, const struct plan_request *request)
{
	struct plan *p = mem_zalloc(sizeof *p);

	p->r = r;
	p->request = *request;
	buffer_printf(&p->path, "%s", request->path);
	return p;
}

static void pop(struct plan *p)
{
	struct plan_level *l = &p->levels[--p->depth];

	buffer_deinit(&l->xattrs);
	buffer_deinit(&l->met);
	buffer_deinit(&l->databases);
}

void plan_free(struct plan *p)
{
	if (p == nullptr) {
		return;
	}
	while (p->depth > 0) {
		pop(p);
	}
	buffer_deinit(&p->staying);
	buffer_deinit(&p->nodes);
	buffer_deinit(&p->edits);
	buffer_deinit(&p->texts);
	buffer_deinit(&p->quotas);
	buffer_deinit(&p->shared);
	plan_drop_pairs(p);
	buffer_deinit(&p->victims);
	buffer_deinit(&p->listing);
	buffer_deinit(&p->losses.text);
	buffer_deinit(&p->closed.text);
	buffer_deinit(&p->renewed.text);
	buffer_deinit(&p->relimited.text);
	buffer_deinit(&p->path);
	mem_free(p);
}

const char *plan_path(struct plan *p)
{
	return p->path.size > 0 ? buffer_text(&p->path) : "/";
}

static struct bytes last_name(struct plan *p)
{
	return bytes_of_text(strrchr(plan_path(p), '/') + 1);
}

static void enter_path(struct plan *p, const struct plan_level *dir,
		       struct bytes name)
{
	p->path.size = dir->path_size;
	buffer_append(&p->path, "/", 1);
	buffer_append_bytes(&p->path, name);
}

static bool is_kept(const struct plan *p, const struct plan_level *l)
{
	return !plan_node_at(p, l->node)->is_copied;
}

/* --- Databases in use (PL5) ----------------------------------------------- */

static bool ends_with(struct bytes name, const char *suffix)
{
	return name.size > SUFFIX_BYTES &&
	       memcmp(name.data + name.size - SUFFIX_BYTES, suffix,
		      SUFFIX_BYTES) == 0;
}

/* Find NAME, NAME-wal or NAME-shm. *attr is all zeros if there is no such file. */
static int find_part(struct plan *p, uint64_t dir, struct bytes database,
		     const char *suffix, struct fs_attr *attr)
{
	CLEANUP(buffer_deinit) struct buffer name = {};
	int rc;

	buffer_append_bytes(&name, database);
	buffer_printf(&name, "%s", suffix);
	rc = fs_lookup(p->r, dir, buffer_bytes(&name), attr);
	if (rc != 0 || !S_ISREG(attr->mode)) {
		*attr = (struct fs_attr){};
	}
	return rc == -EIO || rc == -EUCLEAN ? rc : 0;
}

/* The name is edited. Remember its database, if it has one that is in use. */
static int note_database(struct plan *p, struct plan_level *dir,
			 struct bytes name)
{
	struct fs_attr memory;
	bool is_locked = false;
	int rc;

	if (ends_with(name, "-wal") || ends_with(name, "-shm")) {
		name.size -= SUFFIX_BYTES;
	}
	rc = find_part(p, dir->old.ino, name, "-shm", &memory);
	if (rc == 0 && memory.ino != 0) {
		rc = files_in_use_is_database_memory(p->r, memory.ino,
						     &is_locked);
	}
	if (is_locked) {
		buffer_append_bytes(&dir->databases, name);
		buffer_append(&dir->databases, "", 1);
	}
	return rc;
}

/* --- Edits ---------------------------------------------------------------- */

/* The present path gets an item or none, and loses `old` unless that is 0. dir is nullptr
 * for the top. */
static int edit_name(struct plan *p, const struct plan_level *dir,
		     uint32_t item, uint64_t old)
{
	const struct fs_attr *attr = dir != nullptr ? &dir->old : &p->parent;
	int rc = plan_is_above(p, buffer_bytes(&p->staying))
			 ? -ENOTEMPTY
			 : plan_may_edit(p, attr, old);

	if (rc != 0) {
		return rc;
	}
	plan_add_edit(p,
		      (struct plan_edit){.dir = attr->ino,
					 .quota = attr->quota,
					 .dir_node =
						 dir != nullptr ? dir->node : 0,
					 .item = item},
		      last_name(p));
	return old != 0
		       ? plan_take_away(p, old,
					item != 0 ? COPY_CHANGES : COPY_REMOVES)
		       : 0;
}

/* Copy the file with the present path after all, if it was kept. */
static int copy_kept_file(struct plan *p, const struct plan_level *dir,
			  const struct fs_attr *file)
{
	for (uint32_t i = dir->node + 1; i < plan_node_count(p); i++) {
		struct plan_node *n = plan_node_at(p, i);

		if (n->parent == dir->node && !n->is_copied &&
		    n->ino == file->ino && file->nlink == 1) {
			n->is_copied = true;
			n->ino = 0;
			plan_add_copy(p, n->quota, file->size);
			return edit_name(p, dir, i + 1, file->ino);
		}
	}
	return 0;
}

static int copy_databases(struct plan *p, const struct plan_level *dir)
{
	static const char *const suffixes[] = {"", "-wal", "-shm"};
	const char *all = (const char *)dir->databases.data;
	int rc = 0;

	for (size_t pos = 0; pos < dir->databases.size;
	     pos += strlen(all + pos) + 1) {
		for (size_t i = 0; rc == 0 && i < COUNT_OF(suffixes); i++) {
			struct bytes name = bytes_of_text(all + pos);
			struct fs_attr file;

			enter_path(p, dir, name);
			buffer_printf(&p->path, "%s", suffixes[i]);
			rc = find_part(p, dir->old.ino, name, suffixes[i],
				       &file);
			if (rc == 0 && file.ino != 0) {
				rc = copy_kept_file(p, dir, &file);
			}
		}
	}
	return rc;
}

/* --- Leaving a kept directory --------------------------------------------- */

static int by_name(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a,
			     *(const struct bytes *)b);
}

struct removal {
	struct plan *p;
	struct plan_level *dir;
	struct buffer met; /* struct bytes, sorted */
	int rc;
};

static bool remove_unless_met(void *context, const struct fs_dirent *entry)
{
	struct removal *m = context;
	size_t count = m->met.size / sizeof entry->name;

	enter_path(m->p, m->dir, entry->name);
	if ((count > 0 && bsearch(&entry->name, m->met.data, count,
				  sizeof entry->name, by_name) != nullptr) ||
	    plan_is_at(m->p, m->p->request.excepted)) {
		return true;
	}
	m->rc = note_database(m->p, m->dir, entry->name);
	if (m->rc == 0) {
		m->rc = edit_name(m->p, m->dir, 0, entry->ino);
	}
	return m->rc == 0;
}

static int remove_other_names(struct plan *p, struct plan_level *dir)
{
	struct removal m = {.p = p, .dir = dir};
	struct bytes name;
	int rc;

	for (size_t pos = 0; pos < dir->met.size; pos += name.size + 1) {
		name = bytes_of_text((const char *)dir->met.data + pos);
		buffer_append(&m.met, &name, sizeof name);
	}
	if (m.met.size > 0) {
		qsort(m.met.data, m.met.size / sizeof name, sizeof name,
		      by_name);
	}
	rc = fs_readdir(p->r, dir->old.ino, 0, UINT64_MAX, remove_unless_met,
			&m);
	buffer_deinit(&m.met);
	return rc != 0 ? rc : m.rc;
}

/* PL6. A directory guards its files by the permission to search it. */
static int find_opening(struct plan *p, const struct plan_level *l, bool *opens)
{
	struct bytes access = bytes_of_text(FS_ACL_ACCESS);
	struct acl_rights new = {l->mode, l->uid, l->gid, {}, S_IXOTH};
	struct acl_rights old = {
		l->old.mode, l->old.uid, l->old.gid, {}, S_IXOTH};
	CLEANUP(buffer_deinit) struct buffer acl = {};
	int rc = fs_getxattr(p->r, l->old.ino, access, &acl);

	(void)fs_edits_find_xattr(&l->xattrs, access, &new.acl);
	old.acl = buffer_bytes(&acl);
	*opens = acl_admits_more(&new, &old);
	return rc == -ENODATA ? 0 : rc;
}

/* Take a present ACL, or compare any other present attribute. */
static int keep_xattr(struct plan *p, struct plan_level *l, const char *text)
{
	struct bytes name = bytes_of_text(text), then;
	CLEANUP(buffer_deinit) struct buffer now = {};
	int rc = fs_getxattr(p->r, l->old.ino, name, &now);

	if (rc == 0 && (strcmp(text, FS_ACL_ACCESS) == 0 ||
			strcmp(text, FS_ACL_DEFAULT) == 0)) {
		rc = fs_edits_add_xattr(&l->xattrs, l->mode, name,
					buffer_bytes(&now));
		l->xattr_name_bytes += name.size + 1;
	} else if (!fs_edits_find_xattr(&l->xattrs, name, &then) ||
		   !bytes_equal(buffer_bytes(&now), then)) {
		l->has_other_rights = true;
	}
	return rc;
}

/* PL6. Put the present mode, owner and ACLs in place of those of the source, and find whether
 * anything else still differs. */
static int keep_closed(struct plan *p, struct plan_level *l)
{
	static const char *const acls[] = {FS_ACL_ACCESS, FS_ACL_DEFAULT};
	CLEANUP(buffer_deinit) struct buffer names = {};
	struct bytes value;
	int rc = fs_listxattr(p->r, l->old.ino, &names);
	const char *all = (const char *)names.data;

	l->mode = l->old.mode;
	l->uid = l->old.uid;
	l->gid = l->old.gid;
	for (size_t i = 0; i < COUNT_OF(acls); i++) {
		if (fs_edits_find_xattr(&l->xattrs, bytes_of_text(acls[i]),
					&value)) {
			fs_edits_remove_xattr(&l->xattrs,
					      bytes_of_text(acls[i]));
			l->xattr_name_bytes -= strlen(acls[i]) + 1;
		}
	}
	l->has_other_rights = l->has_other_limits;
	for (size_t pos = 0; rc == 0 && pos < names.size;
	     pos += strlen(all + pos) + 1) {
		rc = keep_xattr(p, l, all + pos);
	}
	l->has_other_rights |= names.size != l->xattr_name_bytes;
	plan_list(p, &p->closed);
	return rc;
}

static int edit_rights(struct plan *p, struct plan_level *l)
{
	struct fs_edited_directory d;
	CLEANUP(buffer_deinit) struct buffer encoded = {};
	bool opens = false;
	int rc = plan_is_above(p, buffer_bytes(&p->staying))
			 ? find_opening(p, l, &opens)
			 : 0;

	if (rc == 0 && opens) {
		rc = keep_closed(p, l);
	}
	if (rc == 0 && l->has_other_rights) {
		rc = plan_may_give_rights(p, l, false);
	}
	if (rc != 0 || !l->has_other_rights) {
		return rc;
	}
	d = (struct fs_edited_directory){.has_rights = true,
					 .mode = l->mode,
					 .uid = l->uid,
					 .gid = l->gid,
					 .limits = l->limits,
					 .xattrs = buffer_bytes(&l->xattrs)};
	fs_edits_add_directory(&encoded, &d);
	plan_add_edit(p,
		      (struct plan_edit){.dir = l->old.ino,
					 .dir_node = l->node,
					 .is_rights = true},
		      buffer_bytes(&encoded));
	plan_note(p, COPY_CHANGES, l->mode, false);
	return rc;
}

static int leave_kept_directory(struct plan *p, struct plan_level *l)
{
	struct plan_node *n = plan_node_at(p, l->node);
	int rc = remove_other_names(p, l);

	if (rc == 0) {
		rc = copy_databases(p, l);
	}
	if (rc != 0) {
		return rc;
	}
	p->path.size = l->path_size;
	n->is_pinned |= l->old.is_quota_top ||
			!scope_is_admin(p->request.scope) ||
			plan_is_above(p, buffer_bytes(&p->staying));
	plan_node_at(p, n->parent)->is_pinned |= n->is_pinned;
	return l->has_other_rights &&
			       (l->node > 0 || p->request.sets_top_rights)
		       ? edit_rights(p, l)
		       : 0;
}

/* --- Leaving any inode ---------------------------------------------------- */

static bool may_be_same_file(const struct plan_level *l)
{
	return !l->has_other_content && !l->has_other_rights;
}

/* The view may have more content or more attributes than the steps have compared. */
static int compare_ends(struct plan *p, struct plan_level *l)
{
	CLEANUP(buffer_deinit) struct buffer names = {};
	int rc = 0;

	if (S_ISREG(l->mode) && !l->ignores_content) {
		l->has_other_content |= l->size != l->old.size;
	}
	if (may_be_same_file(l)) {
		rc = fs_listxattr(p->r, l->old.ino, &names);
		l->has_other_rights = names.size != l->xattr_name_bytes;
	}
	return rc;
}

static int leave_copy(struct plan *p, struct plan_level *l)
{
	struct plan_level *dir = l->node > 0 ? l - 1 : nullptr;
	struct plan_node *n = plan_node_at(p, l->node);
	int rc = plan_may_give_rights(p, l, true);

	if (rc != 0) {
		return rc;
	}
	if (S_ISREG(l->mode) && l->stored_bytes > p->file_bytes_max) {
		return -EFBIG;
	}
	n->is_copied = true;
	n->ino = 0;
	plan_add_copy(p, n->quota, l->stored_bytes + l->xattrs.size);
	if (p->added.inodes > p->usage.inodes_max) {
		return -ENOSPC; /* before the nodes fill the memory */
	}
	if (l->old.ino == 0) {
		plan_note(p, COPY_ADDS, l->mode, false);
	}
	if (dir != nullptr && !is_kept(p, dir)) {
		return 0;
	}
	if (dir != nullptr) {
		rc = note_database(p, dir, last_name(p));
	}
	return rc != 0 ? rc : edit_name(p, dir, l->node + 1, l->old.ino);
}

static int leave(struct plan *p)
{
	struct plan_level *l = &p->levels[p->depth - 1];
	struct plan_shared_name shared = {l->source_ino, l->stored_bytes,
					  l->node};
	int rc;

	p->path.size = l->path_size;
	rc = compare_ends(p, l);
	if (l->source_ino != 0 && (l->is_shared || l->old.nlink > 1) &&
	    may_be_same_file(l)) {
		l->has_other_content = !plan_pair(p, l->source_ino, l->old.ino);
	}
	if (rc == 0 && S_ISDIR(l->mode) && is_kept(p, l)) {
		rc = leave_kept_directory(p, l);
	} else if (rc == 0 && !may_be_same_file(l)) {
		rc = leave_copy(p, l);
	}
	if (l->is_shared) {
		buffer_append(&p->shared, &shared, sizeof shared);
	}
	pop(p);
	return rc;
}

/* --- Content and attributes ----------------------------------------------- */

/* The file has zeros from its size so far up to offset, and then the data. */
static int take_content(struct plan *p, struct plan_level *l, uint64_t offset,
			struct bytes data)
{
	uint64_t from = l->size;
	bool is_same = false;
	int rc = 0;

	if (!S_ISREG(l->mode) || offset < from) {
		return -EINVAL;
	}
	l->size = offset + data.size;
	p->ignores_content = l->ignores_content;
	if (l->ignores_content) {
		return 0;
	}
	l->stored_bytes += data.size;
	if (may_be_same_file(l) && l->size <= l->old.size) {
		rc = file_compare(p->r, l->old.ino, from, offset, data,
				  &is_same);
	}
	l->has_other_content |= !is_same;
	return rc;
}

static int take_xattr(struct plan *p, struct plan_level *l, struct bytes name,
		      struct bytes value)
{
	CLEANUP(buffer_deinit) struct buffer old = {};
	int rc = plan_may_set_xattr(p, name);

	if (rc == 0) {
		rc = fs_edits_add_xattr(&l->xattrs, l->mode, name, value);
	}
	l->xattr_name_bytes += name.size + 1;
	if (rc == 0 && may_be_same_file(l)) {
		rc = fs_getxattr(p->r, l->old.ino, name, &old);
		l->has_other_rights =
			rc != 0 || !bytes_equal(buffer_bytes(&old), value);
	}
	return rc == -ENODATA ? 0 : rc;
}

static int take_limits(struct plan *p, struct plan_level *l,
		       struct usage_part limits)
{
	struct usage_part old = {};
	int rc = l->old.is_quota_top ? fs_quota_limits(p->r, l->old.ino, &old)
				     : 0;

	if (!scope_is_admin(p->request.scope)) {
		return is_kept(p, l) ? 0 : -EACCES;
	}
	l->limits = limits;
	if (is_kept(p, l)) {
		plan_quota_of(p, l->quota)->is_exempt = true;
	}
	if (S_ISDIR(l->old.mode) &&
	    (old.bytes != limits.bytes || old.inodes != limits.inodes)) {
		l->has_other_rights = l->has_other_limits = true;
		plan_list(p, &p->relimited);
	}
	return rc;
}

/* --- Entering an inode ---------------------------------------------------- */

/* The mount takes any name with that suffix for shared memory, so the WAL must exist, too. */
static int is_open_memory(struct plan *p, const struct plan_level *l, bool *is)
{
	struct bytes name = last_name(p);
	struct fs_attr wal = {};
	int rc = 0;

	if (ends_with(name, "-shm")) {
		name.size -= SUFFIX_BYTES;
		rc = find_part(p, l->node > 0 ? l[-1].old.ino : p->parent.ino,
			       name, "-wal", &wal);
	}
	return rc == 0 && wal.ino != 0
		       ? files_in_use_is_database_memory(p->r, l->old.ino, is)
		       : rc;
}

/* Shared memory that is in use holds nothing that its WAL lacks, so it alone is no reason
 * to copy a database. A source in the tree tells the size of a copy without being read. */
static int begin_file(struct plan *p, struct plan_level *l,
		      const struct copy_step *step)
{
	const struct fs_attr *source = step->source;
	int rc = 0;

	if (may_be_same_file(l)) {
		rc = is_open_memory(p, l, &l->ignores_content);
	}
	if (source != nullptr && !l->ignores_content) {
		l->has_other_content |= source->size != l->old.size;
		l->ignores_content = !may_be_same_file(l) ||
				     (source->ino == l->old.ino &&
				      source->version == l->old.version);
	}
	if (source != nullptr && l->ignores_content) {
		l->stored_bytes =
			MIN(source->size, source->blocks * SECTOR_BYTES);
	}
	return rc != 0 ? rc : take_content(p, l, 0, step->data);
}

static int begin_link(struct plan *p, struct plan_level *l, struct bytes target)
{
	CLEANUP(buffer_deinit) struct buffer old = {};
	int rc = may_be_same_file(l) ? fs_readlink(p->r, l->old.ino, &old) : 0;

	l->has_other_content |= !bytes_equal(buffer_bytes(&old), target);
	l->stored_bytes = target.size;
	return rc;
}

static int begin_directory(struct plan *p, struct plan_level *l,
			   const struct copy_step *step)
{
	struct plan_node *n = plan_node_at(p, l->node);
	bool has_limits = step->source != nullptr && step->source->is_quota_top;

	/* Only an empty directory can get its first limits (PL2). */
	if (has_limits && !l->old.is_quota_top) {
		if (S_ISDIR(l->old.mode)) {
			plan_list(p, &p->renewed);
		}
		l->has_other_content = true;
	}
	n->is_copied = l->has_other_content;
	if (!n->is_copied &&
	    !scope_permits(p->request.scope, p->r, &l->old, R_OK | X_OK)) {
		return -EACCES;
	}
	if (!n->is_copied) {
		l->quota = l->old.quota;
	} else if (has_limits) {
		l->quota = PLAN_NEW_QUOTA | l->node;
	}
	return n->is_copied && has_limits && n->quota != 0 ? -EXDEV : 0;
}

/* A registered file is never kept, because it would vanish with its registrant. */
static int enter(struct plan *p, const struct copy_step *step,
		 const struct fs_attr *old, struct plan_node node)
{
	struct plan_level *l = &p->levels[p->depth++];
	const struct fs_attr *source = step->source;

	*l = (struct plan_level){
		.node = (uint32_t)plan_node_count(p),
		.path_size = p->path.size,
		.quota = node.quota,
		.mode = step->mode,
		.uid = step->uid,
		.gid = step->gid,
		.limits = {FS_QUOTA_KEEP, FS_QUOTA_KEEP},
		.is_in_tree = source != nullptr,
		.old = *old,
		.has_other_content = old->ino == 0 || old->is_registered ||
				     ((old->mode ^ step->mode) & S_IFMT) != 0 ||
				     old->rdev != step->rdev,
		.has_other_rights = old->mode != step->mode ||
				    old->uid != step->uid ||
				    old->gid != step->gid};
	node.ino = old->ino;
	node.is_dir = S_ISDIR(step->mode);
	node.name_size = (uint8_t)last_name(p).size;
	buffer_append(&p->nodes, &node, sizeof node);
	if (node.is_dir) {
		return begin_directory(p, l, step);
	}
	l->has_other_content |=
		S_ISREG(old->mode) &&
		!scope_permits(p->request.scope, p->r, old, R_OK);
	l->source_ino = source != nullptr ? source->ino : 0;
	l->is_shared = source != nullptr && source->nlink > 1;
	return S_ISREG(l->mode)	  ? begin_file(p, l, step)
	       : S_ISLNK(l->mode) ? begin_link(p, l, step->data)
				  : 0;
}

static int enter_name(struct plan *p, const struct copy_step *step)
{
	struct plan_level *dir = &p->levels[p->depth - 1];
	struct bytes name = bytes_of_text(step->name);
	struct fs_attr old = {};
	int rc = S_ISDIR(dir->mode) ? fs_edits_check_name(dir->old.ino, name)
				    : -EINVAL;

	enter_path(p, dir, name);
	if (rc == 0 && is_kept(p, dir)) {
		rc = fs_lookup(p->r, dir->old.ino, name, &old);
		if (rc == 0) {
			buffer_append(&dir->met, step->name, name.size + 1);
		}
		if (rc == 0 && ++dir->met_count > dir->old.size) {
			return -EINVAL; /* repeated names would fill the memory */
		}
	}
	if (rc != 0 && rc != -ENOENT) {
		return rc;
	}
	return enter(p, step, &old,
		     (struct plan_node){.parent = dir->node,
					.quota = dir->quota});
}

/* --- The top -------------------------------------------------------------- */

static int read_limits(struct plan *p)
{
	struct fs_capacity capacity = {};
	int rc = fs_capacity(p->r, &capacity);

	p->file_bytes_max = capacity.file_bytes;
	if (rc == 0) {
		rc = fs_usage(p->r, &p->usage);
	}
	return rc != 0 ? rc : fs_undo_room(p->r, &p->undo_room);
}

static int find_staying(struct plan *p)
{
	const char *all = (const char *)p->request.excepted.data;
	struct fs_attr attr;

	for (size_t pos = 0; pos < p->request.excepted.size;
	     pos += strlen(all + pos) + 1) {
		int rc = fs_resolve(p->r, all + pos, &attr);

		if (rc == -EIO || rc == -EUCLEAN) {
			return rc;
		}
		if (rc == 0) {
			buffer_append(&p->staying, all + pos,
				      strlen(all + pos) + 1);
		}
	}
	return 0;
}

static int find_top(struct plan *p, struct fs_attr *top)
{
	struct bytes name = last_name(p);
	char *above;
	int rc;

	if (p->path.size == 0) {
		return fs_getattr(p->r, FS_ROOT, top);
	}
	rc = fs_resolve(p->r, plan_path(p), top);
	if (rc != 0 && rc != -ENOENT) {
		return rc;
	}
	*top = rc == 0 ? *top : (struct fs_attr){};
	above = mem_printf("%.*s", (int)(p->path.size - name.size),
			   plan_path(p));
	rc = fs_resolve(p->r, above, &p->parent);
	mem_free(above);
	return rc != 0 ? rc : fs_edits_check_name(p->parent.ino, name);
}

static int enter_top(struct plan *p, const struct copy_step *step)
{
	struct fs_attr top = {};
	int rc = read_limits(p);

	if (rc == 0) {
		rc = find_staying(p);
	}
	if (rc == 0) {
		rc = find_top(p, &top);
	}
	if (rc == 0) {
		rc = plan_may_begin(p, &top);
	}
	if (rc != 0) {
		return rc;
	}
	p->top_exists = top.ino != 0;
	if (p->top_exists && S_ISDIR(top.mode) != S_ISDIR(step->mode)) {
		return S_ISDIR(top.mode) ? -EISDIR : -ENOTDIR;
	}
	rc = enter(p, step, &top, (struct plan_node){.quota = p->parent.quota});
	p->anchor = S_ISDIR(step->mode) && is_kept(p, &p->levels[0])
			    ? top.ino
			    : p->parent.ino;
	return rc;
}

/* --- Steps ---------------------------------------------------------------- */

static int take_part(struct plan *p, const struct copy_step *step)
{
	struct plan_level *l = &p->levels[p->depth - 1];

	p->path.size = l->path_size;
	if (step->kind == COPY_XATTR) {
		return take_xattr(p, l, bytes_of_text(step->name), step->data);
	}
	return step->kind == COPY_LIMITS
		       ? take_limits(p, l, step->limits)
		       : take_content(p, l, step->offset, step->data);
}

int plan_take(struct plan *p, const struct copy_step *step)
{
	uint32_t open_count = step->kind == COPY_COMMIT ? 0
			      : step->kind == COPY_MAKE ? step->depth
							: step->depth + 1;
	int rc = 0;

	p->ignores_content = false;
	if (step->kind == COPY_BEGIN) {
		return p->nodes.size == 0 && step->depth == 0
			       ? enter_top(p, step)
			       : -EINVAL;
	}
	if (p->depth == 0 || open_count > p->depth ||
	    step->depth > LIMIT_REPLACE_DEPTH ||
	    (step->kind == COPY_MAKE && step->depth == 0)) {
		return -EINVAL;
	}
	while (rc == 0 && p->depth > open_count) {
		rc = leave(p);
	}
	if (rc != 0 || step->kind == COPY_COMMIT) {
		return rc;
	}
	return step->kind == COPY_MAKE ? enter_name(p, step)
				       : take_part(p, step);
}
