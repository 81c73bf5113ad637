/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/sqlite_files.h"

#include <uthash.h>

#include "base/mem.h"

struct sqlite_inode {
	uint64_t ino;
	uint64_t lookups;
	enum sqlite_file kind;
	UT_hash_handle hh;
};

static bool ends_with(struct bytes name, const char *suffix)
{
	size_t size = strlen(suffix);

	return name.size > size &&
	       memcmp(name.data + name.size - size, suffix, size) == 0;
}

enum sqlite_file sqlite_files_kind_of(struct bytes name)
{
	if (ends_with(name, "-wal") || ends_with(name, "-journal")) {
		return SQLITE_JOURNAL;
	}
	return ends_with(name, "-shm") ? SQLITE_SHARED_MEMORY : SQLITE_OTHER;
}

static struct sqlite_inode *find(struct sqlite_files *s, uint64_t ino)
{
	struct sqlite_inode *inode;

	HASH_FIND(hh, s->inodes, &ino, sizeof ino, inode);
	return inode;
}

void sqlite_files_init(struct sqlite_files *s)
{
	s->inodes = NULL;
	pthread_mutex_init(&s->lock, NULL);
}

void sqlite_files_deinit(struct sqlite_files *s)
{
	while (s->inodes != NULL) {
		sqlite_files_forget(s, s->inodes->ino, UINT64_MAX);
	}
	pthread_mutex_destroy(&s->lock);
}

void sqlite_files_learn(struct sqlite_files *s, uint64_t ino, struct bytes name)
{
	sqlite_files_add(s, ino, sqlite_files_kind_of(name));
}

void sqlite_files_add(struct sqlite_files *s, uint64_t ino,
		      enum sqlite_file kind)
{
	struct sqlite_inode *inode;

	if (kind == SQLITE_OTHER) {
		return;
	}
	pthread_mutex_lock(&s->lock);
	inode = find(s, ino);
	if (inode == NULL) {
		inode = mem_zalloc(sizeof *inode);
		inode->ino = ino;
		HASH_ADD(hh, s->inodes, ino, sizeof inode->ino, inode);
	}
	inode->kind = kind;
	inode->lookups++;
	pthread_mutex_unlock(&s->lock);
}

void sqlite_files_forget(struct sqlite_files *s, uint64_t ino, uint64_t count)
{
	struct sqlite_inode *inode;

	pthread_mutex_lock(&s->lock);
	inode = find(s, ino);
	if (inode != NULL && inode->lookups > count) {
		inode->lookups -= count;
	} else if (inode != NULL) {
		HASH_DEL(s->inodes, inode);
		mem_free(inode);
	}
	pthread_mutex_unlock(&s->lock);
}

enum sqlite_file sqlite_files_kind(struct sqlite_files *s, uint64_t ino)
{
	const struct sqlite_inode *inode;
	enum sqlite_file kind;

	pthread_mutex_lock(&s->lock);
	inode = find(s, ino);
	kind = inode != NULL ? inode->kind : SQLITE_OTHER;
	pthread_mutex_unlock(&s->lock);
	return kind;
}
