/* SPDX-License-Identifier: Apache-2.0 */
/* store_scrub_manifest.c - verifies a manifest of RocksDB.
 *
 * The file consists of blocks of 32 KiB. Each is filled with records, and with
 * zeros where no header fits any more:
 *
 *    0  4  masked CRC-32C of the type and the content
 *    4  2  size of the content
 *    6  1  type
 *    7  -  content */
#include "kv/store/store_scrub.h"

enum { BLOCK_BYTES = 32 << 10, SIZE_POS = 4, TYPE_POS = 6, HEADER_BYTES = 7 };

/* The record reaches beyond the end of the file. Either it is being written, or
 * its size is damaged. In that case the checksum fits a part of it. */
static bool is_incomplete(struct bytes record)
{
	uint32_t crc = 0;

	for (size_t pos = TYPE_POS; pos < record.size; pos++) {
		crc = scrub_crc(crc, bytes_of(record.data + pos, 1));
		if (scrub_masked(crc) == get_le32(record.data)) {
			return false;
		}
	}
	return true;
}

/* A block is shorter than BLOCK_BYTES only at the end of the file. */
static bool is_sound_block(struct bytes block)
{
	size_t pos = 0;

	while (pos + HEADER_BYTES <= block.size) {
		const uint8_t *at = block.data + pos;
		size_t size = HEADER_BYTES + (size_t)get_le16(at + SIZE_POS);

		if (pos + size > block.size) {
			return pos + size <= BLOCK_BYTES &&
			       is_incomplete(bytes_of(at, block.size - pos));
		}
		if (scrub_masked(scrub_crc(0, bytes_of(at + TYPE_POS,
						       size - TYPE_POS))) !=
		    get_le32(at)) {
			return false;
		}
		pos += size;
	}
	return true;
}

int scrub_manifest(struct scrubbed_file *f)
{
	int rc = f->size > 0 ? 0 : STATUS_CORRUPT;

	for (uint64_t pos = 0; pos < f->size && rc == 0; pos += BLOCK_BYTES) {
		uint64_t rest = f->size - pos;

		rc = scrub_read(f, pos,
				rest < BLOCK_BYTES ? rest : BLOCK_BYTES);
		if (rc == 0 && !is_sound_block(buffer_bytes(&f->data))) {
			rc = STATUS_CORRUPT;
		}
	}
	return rc;
}
