/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/tags/tag_walk.h"

#include <search.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/records/key.h"
#include "fs/tree/records/overhead.h"
#include "fs/tree/tags/tag_record.h"

struct directory {
	uint64_t source;
	uint64_t copy;
	uint64_t
		cookie; /* of the last name that was visited; 0: not even itself was */
	unsigned depth;
};

struct step {
	struct fs_tag_walk *w;
	struct kv_reader *copies; /* nullptr: the walk measures */
	struct buffer *marks;
	struct directory dir;
	unsigned count; /* of the inodes that were visited */
	int rc;
};

static int by_number(const void *a, const void *b)
{
	return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

static void free_nothing(void *)
{
}

/* False: an earlier name has led to this file. */
static bool note_shared(struct fs_tag_walk *w, uint64_t ino)
{
	const void *number = (const void *)(uintptr_t)ino;
	const void *node;

	if (tfind(number, &w->shared, by_number) != nullptr) {
		return false;
	}
	node = tsearch(number, &w->shared, by_number);
	CHECK(node != nullptr);
	return true;
}

/* A copy stores all that is no hole, also the missing bytes of a short block. */
static int add_content(struct fs_tag_walk *w, const struct inode *inode)
{
	uint64_t ino = inode->attr.ino, hole = 0;
	int rc = 0;

	if (!inode_is_file(inode) || inode->stored == inode->attr.size) {
		w->size.bytes += inode->stored;
		return 0;
	}
	while (rc == 0) {
		uint64_t data = hole;

		rc = fs_seek(w->source, ino, FS_SEEK_DATA, &data);
		hole = data;
		rc = rc != 0 ? rc
			     : fs_seek(w->source, ino, FS_SEEK_HOLE, &hole);
		w->size.bytes += hole - data;
	}
	return rc == -ENXIO ? 0 : rc;
}

/* Each name counts as an inode (overhead.h, OV1). */
static int measure(struct fs_tag_walk *w, const struct inode *inode)
{
	struct usage_part overhead = {};
	uint64_t ino = inode->attr.ino, keys = 0;
	struct key key;
	int rc;

	w->size.inodes++;
	if (!inode_is_dir(inode) && inode->attr.nlink > 1 &&
	    !note_shared(w, ino)) {
		return 0;
	}
	rc = overhead_measure(w->source, key_number(&key, KEY_INODE, ino),
			      buffer_bytes(&inode->record), &overhead, &keys);
	w->size.bytes += inode->xattr_bytes + overhead.bytes;
	return rc != 0 ? rc : add_content(w, inode);
}

static int visit(struct step *s, uint64_t source, uint64_t copy)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	const struct fs_attr *a = &inode.attr;
	int rc = inode_get(s->w->source, source, &inode);

	s->count++;
	if (rc == 0 && s->copies == nullptr) {
		rc = measure(s->w, &inode);
	} else if (rc == 0) {
		tag_mark_encode(&(struct tag_mark){copy, source, a->atime_ns,
						   a->mtime_ns, a->ctime_ns,
						   a->birth_ns},
				s->marks);
	}
	return rc;
}

static int take(struct step *s, const struct fs_dirent *entry)
{
	struct directory below = {.source = entry->ino,
				  .depth = s->dir.depth + 1};
	struct dentry copy = {};
	int rc = s->copies != nullptr ? dentry_get(s->copies, s->dir.copy,
						   entry->name, &copy)
				      : 0;

	if (rc != 0 || below.depth > LIMIT_REPLACE_DEPTH) {
		return rc == 0	       ? -ENAMETOOLONG
		       : rc == -ENOENT ? -ECANCELED
				       : rc;
	}
	if (!S_ISDIR(entry->type)) {
		return visit(s, entry->ino, copy.ino);
	}
	below.copy = copy.ino;
	buffer_append(&s->w->pending, &below, sizeof below);
	return 0;
}

static bool on_entry(void *context, const struct fs_dirent *entry)
{
	struct step *s = context;

	s->dir.cookie = entry->cookie;
	s->rc = entry->is_registered ? 0 : take(s, entry);
	return s->rc == 0 && s->count < TAG_MARKS_MAX;
}

static int advance(struct step *s)
{
	struct buffer *pending = &s->w->pending;
	int rc = 0;

	while (rc == 0 && pending->size > 0 && s->count < TAG_MARKS_MAX) {
		pending->size -= sizeof s->dir;
		memcpy(&s->dir, pending->data + pending->size, sizeof s->dir);
		if (s->dir.cookie == 0) {
			s->dir.cookie = DENTRY_COOKIE_NONE;
			rc = visit(s, s->dir.source, s->dir.copy);
		}
		if (rc == 0 && s->count < TAG_MARKS_MAX) {
			rc = fs_readdir(s->w->source, s->dir.source,
					s->dir.cookie, UINT64_MAX, on_entry, s);
		}
		rc = rc != 0 ? rc : s->rc;
	}
	if (s->count == TAG_MARKS_MAX) {
		buffer_append(pending, &s->dir, sizeof s->dir);
	}
	return rc;
}

void fs_tag_walk_begin(struct fs_tag_walk *w, struct kv_reader *source,
		       uint64_t dir, uint64_t top)
{
	struct directory first = {.source = dir, .copy = top};

	w->source = source;
	buffer_append(&w->pending, &first, sizeof first);
}

void fs_tag_walk_deinit(struct fs_tag_walk *w)
{
	buffer_deinit(&w->pending);
	tdestroy(w->shared, free_nothing);
}

bool fs_tag_walk_has_ended(const struct fs_tag_walk *w)
{
	return w->pending.size == 0;
}

int fs_tag_walk_measure(struct fs_tag_walk *w)
{
	return advance(&(struct step){.w = w});
}

int fs_tag_walk_mark(struct fs_tag_walk *w, struct kv_reader *copies,
		     struct buffer *marks)
{
	buffer_reset(marks);
	return advance(
		&(struct step){.w = w, .copies = copies, .marks = marks});
}
