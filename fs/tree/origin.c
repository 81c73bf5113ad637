/* SPDX-License-Identifier: Apache-2.0 */
/* origin.c - an encoded origin:
 *
 *    0  4  uid                     6  1  bytes of the process name
 *    4  1  1: through the mount    7  -  both names
 *    5  1  bytes of the node name */
#include "fs/tree/origin.h"

#include <string.h>

enum { HEAD_BYTES = 7 };

struct bytes fs_origin_encode(const struct fs_origin *origin,
			      uint8_t memory[FS_ORIGIN_BYTES_MAX])
{
	size_t node = strnlen(origin->node, LIMIT_NODE_NAME_BYTES);
	size_t process = strnlen(origin->process, FS_PROCESS_BYTES);

	put_le32(memory, origin->uid);
	memory[4] = origin->is_mount;
	memory[5] = (uint8_t)node;
	memory[6] = (uint8_t)process;
	memcpy(memory + HEAD_BYTES, origin->node, node);
	memcpy(memory + HEAD_BYTES + node, origin->process, process);
	return bytes_of(memory, node > 0 ? HEAD_BYTES + node + process : 0);
}

void fs_origin_decode(struct bytes encoded, struct fs_origin *origin)
{
	const uint8_t *head = encoded.data;

	*origin = (struct fs_origin){.uid = FS_UID_UNKNOWN};
	if (encoded.size < HEAD_BYTES || head[5] > LIMIT_NODE_NAME_BYTES ||
	    head[6] > FS_PROCESS_BYTES ||
	    encoded.size != (size_t)HEAD_BYTES + head[5] + head[6]) {
		return;
	}
	origin->uid = get_le32(head);
	origin->is_mount = head[4] != 0;
	memcpy(origin->node, head + HEAD_BYTES, head[5]);
	memcpy(origin->process, head + HEAD_BYTES + head[5], head[6]);
}
