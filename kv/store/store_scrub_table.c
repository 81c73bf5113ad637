/* SPDX-License-Identifier: Apache-2.0 */
/* store_scrub_table.c - verifies a table of RocksDB in format 5.
 *
 *   data blocks | filter | index | properties | metaindex | footer
 *
 * A block is followed by its kind of compression (1 byte) and its checksum (4).
 * A handle is the offset and the size of a block, as two varints. The footer
 * has the kind of checksum, the handles of metaindex and index, zeros, the
 * format and a magic number. The index has the handles of the data blocks, and
 * the metaindex those of the others.
 *
 * Damage is a wrong checksum or a wrong footer, nothing else. A block with a
 * right checksum that is not understood has another format. */
#include <limits.h>
#include <lz4.h>
#include <string.h>
#include <xxhash.h>

#include "kv/store/store_scrub.h"

enum {
	TRAILER_BYTES = 5,
	FOOTER_BYTES = 53,
	FORMAT_POS = 41,
	MAGIC_POS = 45,
	FORMAT = 5,
	CHECKSUM_CRC32C = 1, /* release 0.1.0 with RocksDB 7.7 */
	CHECKSUM_XXH3 = 4,
	COMPRESSION_NONE = 0,
	COMPRESSION_LZ4 = 4,
	LZ4_RATIO_MAX = 255,
};

constexpr uint64_t MAGIC = 0x88e241b785f4cff7;
/* Later formats have this in the place of the handles. Release 0.1.0 wrote
 * them with RocksDB 9. */
constexpr uint32_t LATER_MAGIC = 0x007a003e;

struct handle {
	uint64_t offset;
	uint64_t size;
};

struct table {
	struct scrubbed_file *f;
	uint8_t checksum_kind;
	struct handle metaindex;
	struct handle index;
	uint64_t data_end; /* of the data blocks that were verified */
};

/* --- Decoding ------------------------------------------------------------- */

static bool skip(struct bytes *rest, uint64_t size)
{
	if (size > rest->size) {
		return false;
	}
	*rest = bytes_of(rest->data + size, rest->size - size);
	return true;
}

static bool take_varint(struct bytes *rest, uint64_t *number)
{
	*number = 0;
	for (size_t i = 0; i < rest->size && 7 * i < 64; i++) {
		*number |= (uint64_t)(rest->data[i] & 0x7f) << (7 * i);
		if (rest->data[i] < 0x80) {
			return skip(rest, i + 1);
		}
	}
	return false;
}

static bool take_handle(struct bytes *rest, struct handle *handle)
{
	return take_varint(rest, &handle->offset) &&
	       take_varint(rest, &handle->size);
}

/* An entry has the sizes of the shared and the own part of its key, in the
 * metaindex also that of its value, and then the own part and a handle. In an
 * index, each entry is a restart point and shares nothing. */
static bool take_entry(struct bytes *rest, bool is_index, struct handle *handle)
{
	uint64_t shared, own, value_size;

	return take_varint(rest, &shared) && take_varint(rest, &own) &&
	       (is_index ? shared == 0 : take_varint(rest, &value_size)) &&
	       skip(rest, own) && take_handle(rest, handle);
}

/* A block ends with its restart points and their number, 4 bytes each. */
static bool find_entries(struct bytes block, struct bytes *entries)
{
	uint64_t tail;

	if (block.size < 4) {
		return false;
	}
	tail = 4 + 4 * (uint64_t)get_le32(block.data + block.size - 4);
	*entries = bytes_of(block.data, block.size - tail);
	return tail <= block.size;
}

/* The size of the result stands before the compressed bytes. */
static bool decompress(struct bytes block, struct buffer *out)
{
	uint64_t size;

	if (!take_varint(&block, &size) || block.size > INT_MAX ||
	    size > INT_MAX || size > LZ4_RATIO_MAX * block.size ||
	    LZ4_decompress_safe((const char *)block.data,
				(char *)buffer_reserve(out, size),
				(int)block.size, (int)size) != (int)size) {
		return false;
	}
	buffer_grow(out, size);
	return true;
}

/* --- Blocks --------------------------------------------------------------- */

/* The checksum also covers the byte after the block. */
static uint32_t checksum(const struct table *t, const uint8_t *data,
			 size_t size)
{
	if (t->checksum_kind == CHECKSUM_CRC32C) {
		return scrub_masked(scrub_crc(0, bytes_of(data, size + 1)));
	}
	return (uint32_t)XXH3_64bits(data, size) ^
	       data[size] * UINT32_C(0x6b9083d9);
}

static int verify_block(struct table *t, struct handle h)
{
	const struct buffer *block = &t->f->data;
	int rc = h.size < t->f->size
			 ? scrub_read(t->f, h.offset, h.size + TRAILER_BYTES)
			 : STATUS_CORRUPT;

	if (rc == 0 && checksum(t, block->data, h.size) !=
			       get_le32(block->data + h.size + 1)) {
		return STATUS_CORRUPT;
	}
	return rc;
}

static int load_block(struct table *t, struct handle h, struct buffer *out)
{
	int rc = verify_block(t, h);
	struct bytes block = bytes_of(t->f->data.data, h.size);

	if (rc != 0) {
		return rc;
	}
	if (block.data[h.size] == COMPRESSION_NONE) {
		buffer_append_bytes(out, block);
		return 0;
	}
	return block.data[h.size] == COMPRESSION_LZ4 && decompress(block, out)
		       ? 0
		       : STATUS_VERSION;
}

/* Data blocks follow each other without gaps. If they seem not to, the index
 * was misread. */
static int verify_entries(struct table *t, struct bytes entries, bool is_index)
{
	int rc = 0;

	while (entries.size > 0 && rc == 0) {
		struct handle h;

		if (!take_entry(&entries, is_index, &h) ||
		    (is_index && h.offset != t->data_end)) {
			return STATUS_VERSION;
		}
		t->data_end += is_index ? h.size + TRAILER_BYTES : 0;
		rc = verify_block(t, h);
	}
	return rc;
}

/* Verify the index or the metaindex, and the blocks that it lists. */
static int verify_list(struct table *t, bool is_index)
{
	CLEANUP(buffer_deinit) struct buffer list = {};
	struct bytes entries;
	int rc = load_block(t, is_index ? t->index : t->metaindex, &list);

	return rc != 0 ? rc
	       : find_entries(buffer_bytes(&list), &entries)
		       ? verify_entries(t, entries, is_index)
		       : STATUS_VERSION;
}

/* --- The footer ----------------------------------------------------------- */

/* The footer has no checksum. A wrong handle or kind of checksum makes the
 * checksum of a block fail. */
static int decode_footer(struct table *t, const uint8_t *footer)
{
	static const uint8_t zeros[FORMAT_POS];
	struct bytes rest = bytes_of(footer + 1, FORMAT_POS - 1);
	uint32_t format = get_le32(footer + FORMAT_POS);

	t->checksum_kind = footer[0];
	if (get_le64(footer + MAGIC_POS) != MAGIC) {
		return STATUS_CORRUPT;
	}
	if (format > FORMAT && get_le32(rest.data) == LATER_MAGIC) {
		return STATUS_VERSION;
	}
	if (format != FORMAT ||
	    (footer[0] != CHECKSUM_XXH3 && footer[0] != CHECKSUM_CRC32C) ||
	    !take_handle(&rest, &t->metaindex) ||
	    !take_handle(&rest, &t->index) ||
	    memcmp(rest.data, zeros, rest.size) != 0) {
		return STATUS_CORRUPT;
	}
	return 0;
}

int scrub_table(struct scrubbed_file *f)
{
	struct table t = {.f = f};
	int rc = f->size >= FOOTER_BYTES
			 ? scrub_read(f, f->size - FOOTER_BYTES, FOOTER_BYTES)
			 : STATUS_CORRUPT;

	if (rc == 0) {
		rc = decode_footer(&t, f->data.data);
	}
	if (rc == 0) {
		rc = verify_list(&t, false);
	}
	return rc != 0 ? rc : verify_list(&t, true);
}
