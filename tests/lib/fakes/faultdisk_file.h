/* SPDX-License-Identifier: Apache-2.0 */
/* faultdisk_file.h - the parts of a faultdisk: files and lists of names.
 *
 * A file consists of the content that reads return, the durable content, and
 * the unsynced writes by which the two differ. The disk's mutex protects
 * everything. */
#ifndef TESTS_LIB_FAKES_FAULTDISK_FILE_H
#define TESTS_LIB_FAKES_FAULTDISK_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

enum { NAMES_MAX = 256 };

struct write {
	uint64_t at;
	size_t size;
	uint8_t *data;
};

struct content {
	uint8_t *data;
	size_t size;
};

struct inode {
	LIST_ENTRY(inode) link;
	struct content now;
	struct content durable;
	struct write *writes; /* since the last sync */
	size_t write_count;
	unsigned opens;
	unsigned syncs;
};

struct name {
	char *text;
	struct inode *inode;
};

struct names {
	struct name items[NAMES_MAX];
	size_t count;
};

/* A change of a name. from is nullptr for a creation, to is nullptr for a removal. */
struct change {
	char *from;
	char *to;
	struct inode *inode;
};

/* splitmix64 */
uint64_t faultdisk_draw(uint64_t *seed);

void content_put(struct content *c, uint64_t at, const uint8_t *data,
		 size_t size);
void content_copy(struct content *to, const struct content *from);

void writes_add(struct inode *inode, uint64_t at, const void *data,
		size_t size);
void inode_sync(struct inode *inode);
/* The sync fails: some of the writes become durable, the others never will, and
 * the file still reads as if all had. */
void inode_sync_failed(struct inode *inode, uint64_t *seed);
/* Rebuild the readable content from the durable one and the unsynced writes. */
void inode_reread(struct inode *inode);
/* Make some of the unsynced writes durable and discard the others. */
void inode_crash(struct inode *inode, uint64_t *seed);
void inode_free(struct inode *inode);

struct name *names_find(struct names *names, const char *text);
void names_remove(struct names *names, const char *text);
void names_add(struct names *names, const char *text, struct inode *inode);
void names_clear(struct names *names);
void names_copy(struct names *to, const struct names *from);
void names_change(struct names *names, const struct change *c);
bool is_named(const struct names *names, const struct inode *inode);

#endif
