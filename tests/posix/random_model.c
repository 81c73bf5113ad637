/* SPDX-License-Identifier: Apache-2.0 */
/* random_model.c - the model of names and descriptors. Where several errors
 * apply, it gives the one that Linux finds first. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/posix/random_places.h"

/* The first is the root, and a step makes at most one more. */
static struct inode inodes[1 + STEPS_MAX];
static size_t inode_count;
static struct inode *slots[SLOTS];

static struct inode *inode_new(long mode)
{
	inodes[inode_count] = (struct inode){.mode = mode};
	return &inodes[inode_count++];
}

void model_reset(uint64_t root_inode)
{
	while (inode_count > 0) {
		free(inodes[--inode_count].file.data);
	}
	memset(slots, 0, sizeof slots);
	inode_new(S_IFDIR | 0755)->number = root_inode;
	places_reset(&inodes[0]);
}

static struct inode **entry_of(struct place p)
{
	return &p.directory->children[p.name];
}

static long enter(const struct inode *inode)
{
	if (inode == nullptr || S_ISLNK(inode->mode)) {
		return -ENOENT; /* all symbolic links dangle */
	}
	return S_ISDIR(inode->mode) ? 0 : -ENOTDIR;
}

/* Find the place of a path's last name. */
static long find(struct inode *origin, const char *path, struct place *p)
{
	long rc = enter(origin);

	*p = (struct place){origin, path[0] - 'a'};
	for (; rc == 0 && path[1] != 0; path += 2) {
		*p = (struct place){*entry_of(*p), path[2] - 'a'};
		rc = enter(p->directory);
	}
	return rc;
}

static long list(const struct inode *directory)
{
	long bits = 0;

	for (int i = 0; i < NAMES; i++) {
		bits |= (long)(directory->children[i] != nullptr) << i;
	}
	return S_ISDIR(directory->mode) ? bits : -ENOTDIR;
}

static long get_status(const struct inode *inode, struct outcome *o)
{
	o->mode = inode->mode;
	o->size = inode->file.size;
	o->inode = inode->number;
	o->links = S_ISDIR(inode->mode) && !inode->is_removed; /* "." */
	o->links += inode == &inodes[0]; /* its name outside the model */
	for (int name = 0; name < NAMES; name++) {
		const struct inode *child = inode->children[name];

		o->links += child != nullptr && S_ISDIR(child->mode); /* ".." */
		for (size_t i = 0; i < inode_count; i++) {
			o->links += inodes[i].children[name] == inode;
		}
	}
	return 0;
}

static long make(struct place p, long mode)
{
	if (p.directory->is_removed) {
		return -ENOENT;
	}
	if (*entry_of(p) != nullptr) {
		return -EEXIST;
	}
	*entry_of(p) = inode_new(mode);
	return 0;
}

/* The inode number is the filesystem's choice. */
static long make_directory(struct place p, const struct outcome *seen,
			   struct outcome *o)
{
	long rc = make(p, S_IFDIR | 0755);

	if (rc != 0) {
		return rc;
	}
	(*entry_of(p))->number = seen->inode;
	(*entry_of(p))->place = p;
	return get_status(*entry_of(p), o);
}

static long set_slot(int slot, struct inode *inode)
{
	if (slots[slot] != nullptr) {
		file_close(&slots[slot]->file, slot);
	}
	slots[slot] = inode;
	return 0;
}

static long open_inode(struct inode *inode, const struct step *s)
{
	if (!S_ISREG(inode->mode)) {
		return S_ISDIR(inode->mode) ? -EISDIR : -ELOOP;
	}
	if (s->flags & O_TRUNC) {
		file_resize(&inode->file, 0);
	}
	return set_slot(s->slot, inode);
}

static long remove_entry(struct place p, bool is_directory, int mount)
{
	struct inode **entry = entry_of(p);

	if (*entry == nullptr) {
		return -ENOENT;
	}
	if (S_ISDIR((*entry)->mode) != is_directory) {
		return is_directory ? -ENOTDIR : -EISDIR;
	}
	if (list(*entry) > 0) {
		return -ENOTEMPTY;
	}
	places_remove(mount, p);
	*entry = nullptr;
	return 0;
}

static long add_link(struct inode *inode, const char *path)
{
	struct place p;
	long rc = find(&inodes[0], path, &p);

	if (rc != 0) {
		return rc;
	}
	if (*entry_of(p) != nullptr || S_ISDIR(inode->mode)) {
		return *entry_of(p) != nullptr ? -EEXIST : -EPERM;
	}
	*entry_of(p) = inode;
	return 0;
}

static bool is_above(const char *a, const char *b)
{
	return strlen(a) < strlen(b) && strncmp(a, b, strlen(a)) == 0;
}

static long rename_entry(struct place source, const struct step *s)
{
	bool is_exchange = s->flags == RENAME_EXCHANGE;
	struct inode **from = entry_of(source), **to;
	struct inode *moved = *from;
	struct place target;
	long rc = find(&inodes[0], s->to_path, &target);

	if (rc != 0) {
		return rc;
	}
	to = entry_of(target);
	if (moved == nullptr || (is_exchange && *to == nullptr)) {
		return -ENOENT;
	}
	if (s->flags == RENAME_NOREPLACE && *to != nullptr) {
		return -EEXIST;
	}
	if (is_above(s->path, s->to_path)) {
		return -EINVAL;
	}
	if (is_above(s->to_path, s->path)) {
		return is_exchange ? -EINVAL : -ENOTEMPTY;
	}
	if (*to == moved) {
		return 0;
	}
	if (!is_exchange && *to != nullptr) {
		rc = remove_entry(target, S_ISDIR(moved->mode),
				  s->slot % MOUNTS);
	}
	if (rc == 0) {
		places_exchange(s->slot % MOUNTS, source, target);
		*from = *to;
		*to = moved;
	}
	return rc;
}

/* The step's path has led to this inode. */
static long apply_to_inode(struct inode *inode, const struct step *s,
			   const struct outcome *seen, struct outcome *o)
{
	if (inode == nullptr) {
		return -ENOENT;
	}
	if (s->origin == ORIGIN_ROOT) {
		places_look_up(s->slot % MOUNTS, inode);
	}
	switch (s->call) {
	case CALL_OPEN:
		return open_inode(inode, s);
	case CALL_LINK:
		return add_link(inode, s->to_path);
	case CALL_LSTAT:
		return get_status(inode, o);
	case CALL_LIST:
		return list(inode);
	case CALL_PARENT:
		if (inode == &inodes[0]) {
			*o = *seen; /* the parent is outside the model */
			return 0;
		}
		return enter(inode) != 0
			       ? enter(inode)
			       : get_status(places_parent(s->slot % MOUNTS,
							  inode, seen),
					    o);
	case CALL_CHDIR:
		return enter(inode) != 0 ? enter(inode) : places_hold(s, inode);
	default:
		return S_ISLNK(inode->mode) ? -ENOENT : places_hold(s, inode);
	}
}

static long apply_to_name(struct place p, const struct step *s,
			  const struct outcome *seen, struct outcome *o)
{
	switch (s->call) {
	case CALL_OPEN:
		if ((s->flags & O_CREAT) &&
		    make(p, S_IFREG | 0644) == -EEXIST && (s->flags & O_EXCL)) {
			return -EEXIST;
		}
		return apply_to_inode(*entry_of(p), s, seen, o);
	case CALL_MKDIR:
		return make_directory(p, seen, o);
	case CALL_SYMLINK:
		return make(p, S_IFLNK | 0777);
	case CALL_UNLINK:
	case CALL_RMDIR:
		return remove_entry(p, s->call == CALL_RMDIR, s->slot % MOUNTS);
	case CALL_RENAME:
		return rename_entry(p, s);
	case CALL_COVER:
		if (enter(*entry_of(p)) == -ENOENT) {
			return -ENOENT;
		}
		places_cover(s->slot, p);
		return 0;
	default:
		return apply_to_inode(*entry_of(p), s, seen, o);
	}
}

static long apply_to_path(const struct step *s, const struct outcome *seen,
			  struct outcome *o)
{
	struct inode *origin = places_origin(s);
	struct place p;
	long rc;

	if (s->path[0] == 0) {
		return apply_to_inode(origin, s, seen, o);
	}
	rc = find(origin, s->path, &p);
	return rc != 0 ? rc : apply_to_name(p, s, seen, o);
}

static long apply_to_descriptor(const struct step *s,
				const struct outcome *seen, struct outcome *o)
{
	struct inode *inode = slots[s->slot], *to = slots[s->to_slot];

	if (inode == nullptr) {
		return -EBADF;
	}
	switch (s->call) {
	case CALL_CLOSE:
		return set_slot(s->slot, nullptr);
	case CALL_FSTAT:
		return get_status(inode, o);
	case CALL_CHMOD:
		inode->mode = S_IFREG | s->flags;
		return 0;
	case CALL_COPY:
		return to != nullptr
			       ? file_copy(&inode->file, &to->file, s, seen)
			       : -EBADF;
	default:
		return file_apply(&inode->file, s, seen, o);
	}
}

static long apply(const struct step *s, const struct outcome *seen,
		  struct outcome *o)
{
	switch (s->call) {
	case CALL_GETCWD:
		return places_getcwd(s->slot % MOUNTS, seen, o);
	case CALL_FIND_COVER:
		return places_find_cover(s->slot, seen, o);
	case CALL_PAUSE:
		return 0;
	default:
		return s->call < CALL_CLOSE ? apply_to_path(s, seen, o)
					    : apply_to_descriptor(s, seen, o);
	}
}

struct outcome model_apply(const struct step *s, const struct outcome *seen)
{
	struct outcome o = {};
	long rc = apply(s, seen, &o);

	o.result = rc;
	return o;
}
