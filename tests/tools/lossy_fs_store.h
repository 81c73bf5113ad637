/* SPDX-License-Identifier: Apache-2.0 */
/* lossy_fs_store.h - files and directories in two versions: the current one
 * ("live") and the one that a power cut would leave ("kept").
 *
 *   G1  Only forget_sync() of a file makes its bytes and size durable. Its names
 *       become durable by forget_sync() of the directories that hold them.
 *   G2  After forget_cut() exactly the durable version remains.
 *   G3  Bytes after the end of a file are zero in both versions.
 *
 * That is the minimum that POSIX promises, and less than most disks do. Modes
 * and times are never lost. Only one thread may use a store. */
#ifndef TESTS_TOOLS_LOSSY_FS_STORE_H
#define TESTS_TOOLS_LOSSY_FS_STORE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

enum { PAGE_BYTES = 4096 };

struct name {
	struct name *next;
	struct file *file;
	char text[256];
};

struct file {
	struct file *next, *previous; /* the list of all files */
	struct file *parent;	      /* only for directories */
	struct stat st;		      /* the live version, including st_nlink */
	uint64_t lookups;	      /* the kernel's references */
	unsigned kept_links;
	uint8_t *live, *kept; /* each has `space` bytes */
	size_t space, kept_size;
	uint8_t *dirty; /* a byte per page: live differs from kept */
	struct name *names, *kept_names; /* only for directories */
};

struct store {
	struct file *root;
	struct file *files;
	bool ignore_sync; /* simulates a missing sync */
	uint64_t forgotten_bytes, forgotten_names;
};

void store_init(struct store *s);
struct file *store_make(struct store *s, mode_t mode);
/* Free f if nothing refers to it any more. */
void store_release(struct store *s, struct file *f);

struct name *directory_find(struct file *directory, const char *text);
void directory_add(struct file *directory, const char *text, struct file *f);
/* This does not free the file; see store_release(). */
struct file *directory_remove(struct file *directory, const char *text);

void file_resize(struct file *f, size_t size);
void file_write(struct file *f, size_t at, const void *data, size_t size);
void file_zero(struct file *f, size_t at, size_t size);

void forget_sync(struct store *s, struct file *f);
void forget_cut(struct store *s);

#endif
