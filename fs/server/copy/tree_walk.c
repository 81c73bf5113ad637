/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/tree_walk.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/tree/records/quota.h"

/* An inode on the way from the top to the present step. */
struct level {
	struct fs_attr attr;
	size_t path_size;
	bool owes_limits;  /* its step COPY_LIMITS is yet to come */
	bool is_at_xattrs; /* `names` has those of attributes, not of entries */
	uint64_t offset;   /* in a file */
	uint64_t hole;	   /* where the data at offset ends, once known */
	struct buffer names; /* each with a NUL */
	size_t pos;	     /* in names */
};

struct tree_walk {
	struct kv_reader *r;
	struct fs_attr top;
	struct bytes omitted;
	bool has_begun;
	struct buffer path;
	struct buffer data;
	uint32_t depth; /* levels in use */
	struct level levels[LIMIT_REPLACE_DEPTH + 1];
};

struct tree_walk *tree_walk_new(struct kv_reader *r, const struct fs_attr *top,
				struct bytes omitted)
{
	struct tree_walk *w = mem_zalloc(sizeof *w);

	w->r = r;
	w->top = *top;
	w->omitted = omitted;
	return w;
}

void tree_walk_free(struct tree_walk *w)
{
	if (w == nullptr) {
		return;
	}
	while (w->depth > 0) {
		buffer_deinit(&w->levels[--w->depth].names);
	}
	buffer_deinit(&w->path);
	buffer_deinit(&w->data);
	mem_free(w);
}

const char *tree_walk_path(struct tree_walk *w)
{
	return buffer_text(&w->path);
}

/* --- Content -------------------------------------------------------------- */

/* Read one piece from l->offset, but not beyond the next hole. */
static int read_content(struct tree_walk *w, struct level *l)
{
	int rc = 0;

	if (l->hole <= l->offset && l->offset < l->attr.size) {
		l->hole = l->offset;
		rc = fs_seek(w->r, l->attr.ino, FS_SEEK_HOLE, &l->hole);
	}
	if (rc == 0) {
		rc = fs_read(w->r, l->attr.ino, l->offset,
			     MIN(l->hole - l->offset, LIMIT_WRITE_BYTES),
			     &w->data, nullptr);
	}
	l->offset += w->data.size;
	return rc;
}

/* Describe the next data of a file, or the hole at its end. */
static int continue_content(struct tree_walk *w, struct level *l,
			    struct copy_step *step)
{
	int rc = l->offset < l->hole
			 ? 0
			 : fs_seek(w->r, l->attr.ino, FS_SEEK_DATA, &l->offset);

	if (rc == -ENXIO || (rc == 0 && l->offset == l->attr.size)) {
		step->kind = COPY_EXTEND;
		step->offset = l->offset = l->attr.size;
		return 0;
	}
	step->kind = COPY_WRITE;
	step->offset = l->offset;
	return rc != 0 ? rc : read_content(w, l);
}

void tree_walk_skip_content(struct tree_walk *w)
{
	struct level *l = &w->levels[w->depth - 1];

	l->offset = l->attr.size;
}

/* --- Names ---------------------------------------------------------------- */

static bool add_name(void *context, const struct fs_dirent *entry)
{
	if (!entry->is_registered) {
		buffer_append_bytes(context, entry->name);
		buffer_append(context, "", 1);
	}
	return true;
}

static int list(struct kv_reader *r, uint64_t dir, struct buffer *names)
{
	uint64_t end;
	int rc = fs_dir_end(r, dir, &end);

	return rc != 0 ? rc : fs_readdir(r, dir, 0, end, add_name, names);
}

static int enter(struct tree_walk *w, const struct fs_attr *attr,
		 struct copy_step *step)
{
	struct level *l;

	if (w->depth > LIMIT_REPLACE_DEPTH) {
		return -ENAMETOOLONG;
	}
	l = &w->levels[w->depth];
	*l = (struct level){.attr = *attr,
			    .path_size = w->path.size,
			    .owes_limits = attr->is_quota_top};
	step->kind = w->depth == 0 ? COPY_BEGIN : COPY_MAKE;
	step->depth = w->depth++;
	step->mode = attr->mode;
	step->uid = attr->uid;
	step->gid = attr->gid;
	step->rdev = attr->rdev;
	step->source = &l->attr;
	if (S_ISDIR(attr->mode)) {
		return list(w->r, attr->ino, &l->names);
	}
	if (S_ISLNK(attr->mode)) {
		return fs_readlink(w->r, attr->ino, &w->data);
	}
	return S_ISREG(attr->mode) ? read_content(w, l) : 0;
}

static bool is_omitted(struct tree_walk *w)
{
	const char *all = (const char *)w->omitted.data;

	for (size_t pos = 0; pos < w->omitted.size;
	     pos += strlen(all + pos) + 1) {
		if (strcmp(all + pos, tree_walk_path(w)) == 0) {
			return true;
		}
	}
	return false;
}

static int visit_name(struct tree_walk *w, const struct level *l,
		      struct copy_step *step)
{
	struct fs_attr attr;
	int rc;

	buffer_printf(&w->path, "/%s", step->name);
	if (is_omitted(w)) {
		return 0;
	}
	rc = fs_lookup(w->r, l->attr.ino, bytes_of_text(step->name), &attr);
	return rc != 0 ? rc : enter(w, &attr, step);
}

/* --- The walk ------------------------------------------------------------- */

static int end_names(struct tree_walk *w, struct level *l)
{
	buffer_deinit(&l->names);
	l->pos = 0;
	if (l->is_at_xattrs) {
		w->depth--;
		return 0;
	}
	l->is_at_xattrs = true;
	return fs_listxattr(w->r, l->attr.ino, &l->names);
}

/* Continue in the deepest level. The kind of the step stays 0 if there is none yet. */
static int advance(struct tree_walk *w, struct copy_step *step)
{
	struct level *l = &w->levels[w->depth - 1];

	*step = (struct copy_step){.depth = w->depth - 1};
	w->path.size = l->path_size;
	if (l->owes_limits) {
		l->owes_limits = false;
		step->kind = COPY_LIMITS;
		return fs_quota_limits(w->r, l->attr.ino, &step->limits);
	}
	if (S_ISREG(l->attr.mode) && l->offset < l->attr.size) {
		return continue_content(w, l, step);
	}
	if (l->pos == l->names.size) {
		return end_names(w, l);
	}
	step->name = (const char *)l->names.data + l->pos;
	l->pos += strlen(step->name) + 1;
	if (!l->is_at_xattrs) {
		return visit_name(w, l, step);
	}
	step->kind = COPY_XATTR;
	return fs_getxattr(w->r, l->attr.ino, bytes_of_text(step->name),
			   &w->data);
}

int tree_walk_next(struct tree_walk *w, struct copy_step *step)
{
	int rc = 0;

	*step = (struct copy_step){};
	buffer_reset(&w->data);
	if (!w->has_begun) {
		w->has_begun = true;
		rc = enter(w, &w->top, step);
	}
	while (rc == 0 && step->kind == 0 && w->depth > 0) {
		rc = advance(w, step);
	}
	if (step->kind == 0) {
		step->kind = COPY_COMMIT;
	}
	step->data = buffer_bytes(&w->data);
	return rc;
}
