/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/capacity.h"

#include "fs/tree/block.h"
#include "fs/tree/change.h"

enum { ENCODED_BYTES = 24 }; /* three numbers, little-endian */

static_assert(LIMIT_FILE_BYTES_MAX == (uint64_t)LIMIT_FILE_CHUNKS * CHUNK_BYTES,
	      "the largest file fills all its chunks");

void fs_capacity_encode(const struct fs_capacity *capacity, struct buffer *out)
{
	uint8_t encoded[ENCODED_BYTES];

	put_le64(encoded, capacity->file_bytes);
	put_le64(encoded + 8, capacity->bytes);
	put_le64(encoded + 16, capacity->inodes);
	buffer_append(out, encoded, sizeof encoded);
}

int fs_capacity(struct kv_reader *r, struct fs_capacity *capacity)
{
	struct counters counters;
	int rc = counters_get(r, &counters);

	if (rc == 0) {
		capacity->file_bytes = counters.file_bytes_max;
		capacity->bytes = counters.usage.bytes_max;
		capacity->inodes = counters.usage.inodes_max;
	}
	return rc;
}

/* False: the encoded number is outside the bounds. */
static bool take(const uint8_t *at, uint64_t min, uint64_t max, uint64_t *limit)
{
	uint64_t wanted = get_le64(at);

	if (wanted == 0) {
		return true;
	}
	*limit = wanted;
	return wanted >= min && wanted <= max;
}

int op_limits(struct change *c)
{
	const uint8_t *at = c->op->data.data;
	int rc = change_counters(c);

	if (rc != 0) {
		return rc;
	}
	if (c->op->data.size != ENCODED_BYTES ||
	    !take(at, LIMIT_FILE_BYTES_MIN, LIMIT_FILE_BYTES_MAX,
		  &c->counters.file_bytes_max) ||
	    !take(at + 8, LIMIT_TOTAL_BYTES_MIN, LIMIT_TOTAL_BYTES_MAX,
		  &c->counters.usage.bytes_max) ||
	    !take(at + 16, LIMIT_INODES_MIN, LIMIT_INODES_MAX,
		  &c->counters.usage.inodes_max)) {
		return -EINVAL;
	}
	c->counters_changed = true;
	return 0;
}
