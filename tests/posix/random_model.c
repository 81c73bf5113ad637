/* SPDX-License-Identifier: Apache-2.0 */
/* random_model.c - the model of names and descriptors. Where several errors
 * apply, it gives the one that Linux finds first. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/posix/random_file.h"

struct inode {
	long mode;
	struct inode *children[NAMES];
	struct file file;
};

/* The first is the root, and a step makes at most one more. */
static struct inode inodes[1 + STEPS_MAX];
static size_t inode_count;
static struct inode *slots[SLOTS];

static struct inode *inode_new(long mode)
{
	inodes[inode_count] = (struct inode){.mode = mode};
	return &inodes[inode_count++];
}

void model_reset(void)
{
	while (inode_count > 0) {
		free(inodes[--inode_count].file.data);
	}
	memset(slots, 0, sizeof slots);
	inode_new(S_IFDIR | 0755);
}

/* Find the entry of a path's last name. All symbolic links dangle. */
static long find(const char *path, struct inode ***entry)
{
	*entry = &inodes[0].children[path[0] - 'a'];
	for (; path[1] != 0; path += 2) {
		struct inode *folder = **entry;

		if (folder == NULL || S_ISLNK(folder->mode)) {
			return -ENOENT;
		}
		if (!S_ISDIR(folder->mode)) {
			return -ENOTDIR;
		}
		*entry = &folder->children[path[2] - 'a'];
	}
	return 0;
}

static long list(const struct inode *folder)
{
	long bits = 0;

	for (int i = 0; i < NAMES; i++) {
		bits |= (long)(folder->children[i] != NULL) << i;
	}
	return S_ISDIR(folder->mode) ? bits : -ENOTDIR;
}

static long get_status(const struct inode *inode, struct outcome *o)
{
	o->mode = inode->mode;
	o->size = inode->file.size;
	o->links = S_ISDIR(inode->mode); /* "." */
	for (int name = 0; name < NAMES; name++) {
		const struct inode *child = inode->children[name];

		o->links += child != NULL && S_ISDIR(child->mode); /* ".." */
		for (size_t i = 0; i < inode_count; i++) {
			o->links += inodes[i].children[name] == inode;
		}
	}
	return 0;
}

static long make(struct inode **entry, long mode)
{
	if (*entry != NULL) {
		return -EEXIST;
	}
	*entry = inode_new(mode);
	return 0;
}

static long set_slot(int slot, struct inode *inode)
{
	if (slots[slot] != NULL) {
		file_close(&slots[slot]->file, slot);
	}
	slots[slot] = inode;
	return 0;
}

static long open_entry(struct inode **entry, const struct step *s)
{
	if ((s->flags & O_CREAT) && make(entry, S_IFREG | 0644) != 0 &&
	    (s->flags & O_EXCL)) {
		return -EEXIST;
	}
	if (*entry == NULL) {
		return -ENOENT;
	}
	if (!S_ISREG((*entry)->mode)) {
		return S_ISDIR((*entry)->mode) ? -EISDIR : -ELOOP;
	}
	if (s->flags & O_TRUNC) {
		file_resize(&(*entry)->file, 0);
	}
	return set_slot(s->slot, *entry);
}

static long remove_entry(struct inode **entry, bool is_folder)
{
	if (*entry == NULL) {
		return -ENOENT;
	}
	if (S_ISDIR((*entry)->mode) != is_folder) {
		return is_folder ? -ENOTDIR : -EISDIR;
	}
	if (list(*entry) > 0) {
		return -ENOTEMPTY;
	}
	*entry = NULL;
	return 0;
}

static long add_link(struct inode *inode, const char *path)
{
	struct inode **entry;
	long rc = find(path, &entry);

	if (rc != 0) {
		return rc;
	}
	if (*entry != NULL || S_ISDIR(inode->mode)) {
		return *entry != NULL ? -EEXIST : -EPERM;
	}
	*entry = inode;
	return 0;
}

static bool is_above(const char *a, const char *b)
{
	return strlen(a) < strlen(b) && strncmp(a, b, strlen(a)) == 0;
}

static long rename_entry(struct inode **from, const struct step *s)
{
	bool is_exchange = s->flags == RENAME_EXCHANGE;
	struct inode *moved = *from;
	struct inode **to;
	long rc = find(s->to_path, &to);

	if (rc != 0) {
		return rc;
	}
	if (moved == NULL || (is_exchange && *to == NULL)) {
		return -ENOENT;
	}
	if (s->flags == RENAME_NOREPLACE && *to != NULL) {
		return -EEXIST;
	}
	if (is_above(s->path, s->to_path)) {
		return -EINVAL;
	}
	if (is_above(s->to_path, s->path)) {
		return is_exchange ? -EINVAL : -ENOTEMPTY;
	}
	if (!is_exchange && *to != NULL && *to != moved) {
		rc = remove_entry(to, S_ISDIR(moved->mode));
	}
	if (rc == 0) {
		*from = *to;
		*to = moved;
	}
	return rc;
}

static long apply_to_path(const struct step *s, struct outcome *o)
{
	struct inode **entry;
	long rc = find(s->path, &entry);

	if (rc != 0) {
		return rc;
	}
	switch (s->call) {
	case CALL_OPEN:
		return open_entry(entry, s);
	case CALL_MKDIR:
		return make(entry, S_IFDIR | 0755);
	case CALL_SYMLINK:
		return make(entry, S_IFLNK | 0777);
	case CALL_LINK:
		return *entry != NULL ? add_link(*entry, s->to_path) : -ENOENT;
	case CALL_UNLINK:
	case CALL_RMDIR:
		return remove_entry(entry, s->call == CALL_RMDIR);
	case CALL_RENAME:
		return rename_entry(entry, s);
	case CALL_LSTAT:
		return *entry != NULL ? get_status(*entry, o) : -ENOENT;
	default:
		return *entry != NULL ? list(*entry) : -ENOENT;
	}
}

static long apply_to_descriptor(const struct step *s,
				const struct outcome *seen, struct outcome *o)
{
	struct inode *inode = slots[s->slot], *to = slots[s->to_slot];

	if (inode == NULL) {
		return -EBADF;
	}
	switch (s->call) {
	case CALL_CLOSE:
		return set_slot(s->slot, NULL);
	case CALL_FSTAT:
		return get_status(inode, o);
	case CALL_CHMOD:
		inode->mode = S_IFREG | s->flags;
		return 0;
	case CALL_COPY:
		return to != NULL ? file_copy(&inode->file, &to->file, s)
				  : -EBADF;
	default:
		return file_apply(&inode->file, s, seen, o);
	}
}

struct outcome model_apply(const struct step *s, const struct outcome *seen)
{
	struct outcome o = {0};
	long rc = s->call < CALL_CLOSE ? apply_to_path(s, &o)
				       : apply_to_descriptor(s, seen, &o);

	o.result = rc;
	return o;
}
