/* SPDX-License-Identifier: Apache-2.0 */
/* origin.h - who made an operation. It is only reported, and grants nothing. */
#ifndef FS_TREE_ORIGIN_H
#define FS_TREE_ORIGIN_H

#include "base/bytes.h"
#include "base/limits.h"

enum {
	FS_PROCESS_BYTES = 15, /* as in /proc/PID/comm */
	FS_ORIGIN_BYTES_MAX = 7 + LIMIT_NODE_NAME_BYTES + FS_PROCESS_BYTES,
};

constexpr uint32_t FS_UID_UNKNOWN = UINT32_MAX;

/* If `node` is empty, the whole origin is unknown. */
struct fs_origin {
	char node[LIMIT_NODE_NAME_BYTES + 1];
	char process[FS_PROCESS_BYTES + 1]; /* any bytes; "": not known */
	uint32_t uid;
	bool is_mount; /* it came through the mount, not from raftfsctl */
};

/* The result points into memory. It is empty if nothing is known. */
struct bytes fs_origin_encode(const struct fs_origin *origin,
			      uint8_t memory[FS_ORIGIN_BYTES_MAX]);
/* Bytes that cannot be decoded give an unknown origin. That is not an error,
 * because builds below FS_LEVEL_HISTORY ignore these bytes. */
void fs_origin_decode(struct bytes encoded, struct fs_origin *origin);

#endif
