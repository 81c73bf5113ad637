/* SPDX-License-Identifier: Apache-2.0 */
/* treegen.h - generates random operations from a seed.
 *
 * The operations use few names and recently created inodes, so they often
 * affect the same files. Some name a deleted inode or one that never existed.
 * Thus most errors of tree.h occur, while most operations succeed. */
#ifndef TESTS_LIB_MODELS_TREEGEN_H
#define TESTS_LIB_MODELS_TREEGEN_H

#include "fs/tree/tree.h"

enum { TREEGEN_INOS = 48, TREEGEN_OPENS = 6 };

struct treegen {
	uint64_t random;
	uint64_t inos[TREEGEN_INOS]; /* 0: none */
	uint64_t dirs[TREEGEN_INOS];
	uint64_t size_max; /* offsets and sizes are below this */
	/* The caller may set these two from FS_LEVEL_QUOTAS on. */
	bool has_quotas;
	uint64_t quota_bytes_max; /* 0: only inodes are limited */
	uint64_t new_dir;	  /* that the last operation has made, or 0 */
	/* The caller may set this from FS_LEVEL_EMPTYING on. */
	bool has_empties;
	struct fs_attr
		opens[TREEGEN_OPENS]; /* what recent results said of files */
	char name[2][8];
	struct buffer data;
};

void treegen_init(struct treegen *g, uint64_t seed, uint64_t size_max);
void treegen_deinit(struct treegen *g);
/* Return the next operation. It is lent until the next call. */
struct fs_op treegen_next(struct treegen *g);
/* Report the result of op, so that later operations mostly name existing
 * files. */
void treegen_learn(struct treegen *g, const struct fs_op *op,
		   const struct fs_result *result);
/* Return a number from 0 to below - 1. */
uint64_t treegen_random(struct treegen *g, uint64_t below);

#endif
