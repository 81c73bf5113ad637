/* SPDX-License-Identifier: Apache-2.0 */
/* op_replace.c - exchanges the entries of a directory and of a staging
 * directory (staging.h).
 *
 * Only the names directly in the two move. A subdirectory moves as a whole, so
 * a program that has it open keeps all of its old content.
 *
 * The attributes of the moved inodes stay as they are, even the ctime. The
 * operation cannot list their cache keys, so kernels may go on caching them. */
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/history/history.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/ops/staging_keep.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/xattr.h"

struct moved {
	struct dentry entry;
	struct dentry rival; /* same name on the other side; ino 0: none */
	size_t name_size;
	uint8_t name[LIMIT_NAME_BYTES];
};

struct side {
	struct inode dir;
	struct buffer leaving; /* an array of struct moved */
};

struct replace {
	struct staging record;
	struct side target;
	struct side staging;
	uint64_t boundary;
	bool merges;
};

static size_t count_of(const struct side *s)
{
	return s->leaving.size / sizeof(struct moved);
}

static struct moved *moved_at(const struct side *s, size_t i)
{
	return (struct moved *)(void *)s->leaving.data + i;
}

static struct bytes name_of(const struct moved *m)
{
	return bytes_of(m->name, m->name_size);
}

/* --- Reading and checking ------------------------------------------------- */

static int get_dirs(struct change *c, struct replace *p)
{
	const struct fs_op *op = c->op;
	struct bytes no_name = bytes_of("", 0);
	uint64_t top = 0;
	int rc = staging_get(c->r, op->staging_dir, &p->record);

	if (rc == 0 && p->record.state != STAGING_FILLING) {
		rc = -ECANCELED; /* its content may be incomplete (staging.h, SD2) */
	}
	if (rc == 0) {
		rc = change_dir(c, op->staging_dir, no_name, &p->staging.dir);
	}
	if (rc == 0) {
		rc = change_dir(c, op->dir, no_name, &p->target.dir);
	}
	if (rc == 0) {
		rc = staging_get_boundary(c->r, op->dir, &p->boundary);
	}
	if (rc == 0) {
		rc = staging_find_top(c->r, op->dir, &top);
	}
	return rc == 0 && top != FS_ROOT ? -ENOENT : rc;
}

/* The staging directory must have the quota of the target, or hand its own over (staging.h,
 * SD4). */
static int check_quotas(struct change *c, struct replace *p)
{
	const struct fs_attr *from = &p->staging.dir.attr;
	const struct fs_attr *to = &p->target.dir.attr;
	bool fits = from->is_quota_top
			    ? to->quota == 0 && to->ino != FS_ROOT &&
				      !p->merges && (c->op->flags & FS_RIGHTS)
			    : from->quota == to->quota;

	if (!fits || !(c->op->flags & FS_QUOTA)) {
		return fits ? 0 : -EXDEV;
	}
	return to->is_quota_top ? op_quota_take(c->op, &p->target.dir) : -EXDEV;
}

static bool on_entry(void *context, const struct fs_dirent *entry)
{
	struct moved m = {.entry = {entry->ino, entry->type, entry->cookie,
				    entry->is_registered},
			  .name_size = entry->name.size};

	memcpy(m.name, entry->name.data, m.name_size);
	buffer_append(context, &m, sizeof m);
	return true;
}

static int collect_all(struct change *c, struct side *s, uint64_t other)
{
	int rc;

	if (s->dir.attr.size > LIMIT_REPLACE_NAMES) {
		return -E2BIG;
	}
	rc = fs_readdir(c->r, s->dir.attr.ino, 0, s->dir.cookie, on_entry,
			&s->leaving);
	for (size_t i = 0; rc == 0 && i < count_of(s); i++) {
		struct moved *m = moved_at(s, i);

		if (name_is_reserved(other, name_of(m))) {
			return -EPERM;
		}
		rc = dentry_get(c->r, other, name_of(m), &m->rival);
		rc = rc == -ENOENT ? 0 : rc;
	}
	return rc;
}

/* In a merge, a name leaves the target only if the staging directory has it
 * too. */
static int collect_rivals(struct replace *p)
{
	if (p->target.dir.attr.nlink + p->staging.dir.attr.nlink - 2 >
	    LIMIT_LINKS) {
		return -EMLINK;
	}
	for (size_t i = 0; i < count_of(&p->staging); i++) {
		const struct moved *m = moved_at(&p->staging, i);
		struct moved rival = *m;

		if (m->rival.ino == 0) {
			continue;
		}
		if (S_ISDIR(m->entry.type) || S_ISDIR(m->rival.type)) {
			return -EEXIST;
		}
		rival.entry = m->rival;
		rival.rival = m->entry;
		buffer_append(&p->target.leaving, &rival, sizeof rival);
	}
	return 0;
}

static int collect(struct change *c, struct replace *p)
{
	int rc;

	buffer_reset(&p->staging.leaving);
	buffer_reset(&p->target.leaving);
	rc = collect_all(c, &p->staging, c->op->dir);
	if (rc != 0) {
		return rc;
	}
	return p->merges ? collect_rivals(p)
			 : collect_all(c, &p->target, c->op->staging_dir);
}

/* --- Staging -------------------------------------------------------------- */

static void take_out(struct change *c, struct side *s)
{
	uint64_t dir = s->dir.attr.ino;

	for (size_t i = 0; i < count_of(s); i++) {
		const struct moved *m = moved_at(s, i);

		dentry_remove(c->b, dir, name_of(m), &m->entry);
		backlink_remove(c, m->entry.ino, dir, name_of(m));
		s->dir.attr.size--;
		s->dir.attr.nlink -= S_ISDIR(m->entry.type) ? 1 : 0;
	}
}

static void set_parent(struct change *c, uint64_t ino, uint64_t parent)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get(c->r, ino, &inode);

	if (rc == 0) {
		inode.parent = parent;
		inode_put(c->b, &inode);
	}
	change_keep_failure(c, rc == -ESTALE ? -EUCLEAN : rc);
}

static void put_in(struct change *c, const struct side *from, struct inode *dir)
{
	for (size_t i = 0; i < count_of(from); i++) {
		const struct moved *m = moved_at(from, i);

		dentry_put(c->b, dir->attr.ino, name_of(m), &m->entry);
		backlink_add(c, m->entry.ino, dir->attr.ino, name_of(m));
		dir->attr.size++;
		if (S_ISDIR(m->entry.type)) {
			dir->attr.nlink++;
			set_parent(c, m->entry.ino, dir->attr.ino);
		}
		notification_add_entry(c, c->op->dir, name_of(m), m->entry.ino);
	}
	change_touch_content(c, dir);
	inode_put(c->b, dir);
}

/* staging.h, SD3. One cookie is skipped, so that the end of a listing rises
 * even if the new content is empty. In a merge a name keeps its cookie
 * (dentry.h). */
static void give_cookies(struct change *c, struct replace *p)
{
	struct inode *target = &p->target.dir;

	p->staging.dir.cookie = target->cookie;
	if (!p->merges) {
		p->record.end_above = p->boundary;
		p->record.end_max = target->cookie++;
		staging_put_boundary(c->b, c->op->dir, p->record.end_max);
	}
	for (size_t i = 0; i < count_of(&p->staging); i++) {
		struct moved *m = moved_at(&p->staging, i);

		m->entry.cookie = p->merges && m->rival.ino != 0
					  ? m->rival.cookie
					  : ++target->cookie;
	}
}

static void set_rights(struct change *c, struct inode *to,
		       const struct inode *from)
{
	quota_add(c, to, from->xattr_bytes - to->xattr_bytes, 0);
	to->attr.mode = from->attr.mode;
	to->attr.uid = from->attr.uid;
	to->attr.gid = from->attr.gid;
	to->xattrs = from->xattrs;
	to->xattr_bytes = from->xattr_bytes;
	to->xattrs_changed = true;
}

static int exchange_rights(struct change *c, struct replace *p)
{
	int rc = xattr_load(c->r, &p->target.dir);
	struct inode old = p->target.dir;

	if (rc == 0) {
		rc = xattr_load(c->r, &p->staging.dir);
	}
	if (rc == 0) {
		set_rights(c, &p->target.dir, &p->staging.dir);
		set_rights(c, &p->staging.dir, &old);
		notification_add_attr(c, c->op->dir);
	}
	return rc;
}

static void record_event(struct change *c, enum fs_event_kind kind,
			 const struct moved *m)
{
	struct fs_event event = {.kind = kind,
				 .type = m->entry.type,
				 .ino = m->entry.ino,
				 .dir = c->op->dir};

	if (m->rival.type == m->entry.type) {
		event.replaced = m->rival.ino;
	}
	journal_event(c, event, name_of(m), bytes_of("", 0));
}

/* Each name has an event, and one REPLACE stands for all that is below them. A
 * name that changes its type is deleted first. */
static void record_events(struct change *c, const struct replace *p)
{
	for (size_t i = 0; i < count_of(&p->target); i++) {
		const struct moved *m = moved_at(&p->target, i);

		if (m->rival.type != m->entry.type) {
			record_event(c, FS_EVENT_DELETE, m);
		}
	}
	for (size_t i = 0; i < count_of(&p->staging); i++) {
		const struct moved *m = moved_at(&p->staging, i);

		if (m->rival.ino != m->entry.ino) {
			record_event(c, FS_EVENT_CREATE, m);
		}
		if (p->merges && S_ISDIR(m->entry.type)) {
			record_event(c, FS_EVENT_REPLACE, m);
		}
	}
	if (!p->merges) {
		journal_name(c, FS_EVENT_REPLACE, 0, bytes_of("", 0),
			     c->op->dir, S_IFDIR);
	}
}

static void give_limits(struct change *c, struct inode *target,
			struct inode *staging)
{
	bool hands_over = staging->attr.is_quota_top;

	if (hands_over) {
		inode_set_quota(target, staging->attr.quota, true);
		inode_set_quota(staging, 0, false);
		target->quota_max = staging->quota_max;
	}
	if (hands_over || (c->op->flags & FS_QUOTA)) {
		quota_set_top(c, target);
	}
}

static void exchange(struct change *c, struct replace *p)
{
	give_limits(c, &p->target.dir, &p->staging.dir);
	take_out(c, &p->target);
	take_out(c, &p->staging);
	give_cookies(c, p);
	put_in(c, &p->target, &p->staging.dir);
	put_in(c, &p->staging, &p->target.dir);
	p->record.state = STAGING_RETIRED;
	p->record.target = c->op->dir;
	p->record.index = c->at->index;
	p->record.time_ns = kv_at_stamp_ns(c->at);
	staging_put(c->b, &p->record);
	record_events(c, p);
	change_result(c, &p->target.dir);
}

/* The names and their types stay, so the second collect() refuses nothing. */
static int keep_files(struct change *c, struct replace *p)
{
	int rc = staging_keep_apply(c);

	return rc != 0 ? rc : collect(c, p);
}

int op_replace(struct change *c)
{
	struct replace p = {.merges = (c->op->flags & FS_MERGE) != 0};
	bool has_claims = c->op->claims.size > 0;
	int rc = get_dirs(c, &p);

	if (rc == 0) {
		rc = check_quotas(c, &p);
	}
	if (rc == 0 && has_claims) {
		rc = staging_keep_check(c);
	}
	if (rc == 0) {
		rc = collect(c, &p);
	}
	if (rc == 0 && (c->op->flags & FS_RIGHTS)) {
		rc = exchange_rights(c, &p);
	}
	if (rc == 0) {
		history_cut(c);
		rc = has_claims ? keep_files(c, &p) : 0;
	}
	if (rc == 0) {
		exchange(c, &p);
	}
	inode_deinit(&p.target.dir);
	inode_deinit(&p.staging.dir);
	buffer_deinit(&p.target.leaving);
	buffer_deinit(&p.staging.leaving);
	return rc;
}
