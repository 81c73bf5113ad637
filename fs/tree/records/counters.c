/* SPDX-License-Identifier: Apache-2.0 */
/* counters.c - the record:
 *
 *    0  1  version                       40  8  limit of bytes
 *    1  1  1: it has the fields from 56  48  8  limit of inodes
 *    2  1  1: has_quotas                 56  8  bytes of orphans
 *    3  5  zero                          64  8  orphans
 *    8  8  next number                   72  8  bytes of overhead
 *   16  8  bytes used                    80  8  inodes of overhead
 *   24  8  inodes used                   88  8  counted_below
 *   32  8  limit of a file */
#include "fs/tree/records/counters.h"

#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum { COUNTERS_BYTES = 56, WITH_PARTS_BYTES = 96 };

void counters_init(struct counters *counters)
{
	*counters = (struct counters){
		.next = FS_ROOT + 1,
		.file_bytes_max = LIMIT_FILE_BYTES,
		.usage = {.bytes_max = LIMIT_TOTAL_BYTES,
			  .inodes_max = LIMIT_INODES},
	};
}

struct fs_usage counters_total(const struct counters *counters)
{
	struct fs_usage total = counters->usage;

	total.bytes_used += counters->orphans.bytes;
	total.inodes_used += counters->orphans.inodes;
	if (counters->counted_below == COUNTERS_ALL) {
		total.bytes_used += counters->overhead.bytes;
		total.inodes_used += counters->overhead.inodes;
	}
	return total;
}

static int decode_parts(struct bytes value, struct counters *counters)
{
	if (value.size < WITH_PARTS_BYTES) {
		return -EUCLEAN;
	}
	counters->orphans.bytes = get_le64(value.data + 56);
	counters->orphans.inodes = get_le64(value.data + 64);
	counters->overhead.bytes = get_le64(value.data + 72);
	counters->overhead.inodes = get_le64(value.data + 80);
	counters->counted_below = get_le64(value.data + 88);
	return 0;
}

int counters_get(struct kv_reader *r, struct counters *counters)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_COUNTERS), COUNTERS_BYTES,
			    &value, -ESTALE);

	if (rc == 0) {
		const uint8_t *at = value.data;

		*counters = (struct counters){.next = get_le64(at + 8)};
		counters->usage.bytes_used = get_le64(at + 16);
		counters->usage.inodes_used = get_le64(at + 24);
		counters->file_bytes_max = get_le64(at + 32);
		counters->usage.bytes_max = get_le64(at + 40);
		counters->usage.inodes_max = get_le64(at + 48);
		counters->has_quotas = at[2] != 0;
		if (at[1] != 0) {
			rc = decode_parts(buffer_bytes(&value), counters);
		}
	}
	return rc;
}

void counters_put(struct kv_batch *b, const struct counters *counters)
{
	bool has_parts = counters->counted_below != 0 ||
			 counters->orphans.inodes != 0 ||
			 counters->orphans.bytes != 0;
	uint8_t value[WITH_PARTS_BYTES] = {RECORD_VERSION, has_parts,
					   counters->has_quotas};
	struct key key;

	put_le64(value + 8, counters->next);
	put_le64(value + 16, counters->usage.bytes_used);
	put_le64(value + 24, counters->usage.inodes_used);
	put_le64(value + 32, counters->file_bytes_max);
	put_le64(value + 40, counters->usage.bytes_max);
	put_le64(value + 48, counters->usage.inodes_max);
	put_le64(value + 56, counters->orphans.bytes);
	put_le64(value + 64, counters->orphans.inodes);
	put_le64(value + 72, counters->overhead.bytes);
	put_le64(value + 80, counters->overhead.inodes);
	put_le64(value + 88, counters->counted_below);
	kv_put(b, key_all(&key, KEY_COUNTERS),
	       bytes_of(value, has_parts ? WITH_PARTS_BYTES : COUNTERS_BYTES));
}
