/* SPDX-License-Identifier: Apache-2.0 */
/* resources.h - how much of what all users share is in use, and who has most.
 *
 * This reads a few records, however large the tree is. Who has how many of the
 * tree's own bytes and inodes is left to census.h. */
#ifndef FS_TREE_RESOURCES_H
#define FS_TREE_RESOURCES_H

#include "fs/tree/tree.h"

struct fs_resource {
	uint64_t used;
	uint64_t max; /* without reserves */
	/* The user who has most, and how much; 0 if that is not known.
	 * FS_UID_UNKNOWN stands for all users beyond LIMIT_ACCOUNTS. */
	uint32_t top_uid;
	uint64_t top_used;
};

struct fs_resources {
	struct fs_usage usage;
	/* The part of `usage` that deleted files in use take, by their
	 * owners. */
	struct fs_resource deleted_bytes;
	struct fs_resource deleted_inodes;
	struct fs_resource locks; /* with waiting requests */
	/* The files for which requests wait. top_used counts requests. */
	struct fs_resource contended_files;
	struct fs_resource registrations;
	struct fs_resource history_bytes;
	size_t history_owner_count; /* of users who have versions */
	uint32_t tree_uid;	    /* the owner of the root directory */
};

/* Make this user the one who has most, if `used` is more than the present one has. */
void fs_resource_consider(struct fs_resource *resource, uint32_t uid,
			  uint64_t used);
/* Errors as for fs_getattr() of the root. */
[[nodiscard]] int fs_resources(struct kv_reader *r,
			       struct fs_resources *resources);

#endif
