/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/acked_index_file.h"

#include <string.h>

#include "raft/log/record_file.h"

static const char FILE_NAME[] = "notes";

/* A slot, little-endian: number of the write, wall clock, count; the acked
 * indexes, of four numbers each; zeros; a checksum of all this. */
enum {
	HEAD_BYTES = 24,
	ACKED_INDEX_BYTES = 32,
	FIELDS_BYTES = HEAD_BYTES + LIMIT_PEERS * ACKED_INDEX_BYTES,
	SLOT_BYTES = 4096,
	SLOTS = 2,
};
static_assert(FIELDS_BYTES + RECORD_CHECKSUM_BYTES <= SLOT_BYTES,
	      "all acked indexes fit in a slot");
static const struct record_layout LAYOUT = {FIELDS_BYTES, SLOT_BYTES};

static void parse(struct acked_index_file *f, const uint8_t *slot)
{
	uint64_t writes = get_le64(slot);
	uint64_t count = get_le64(slot + 16);

	if (count > LIMIT_PEERS || writes <= f->writes) {
		return;
	}
	f->writes = writes;
	f->written_s = get_le64(slot + 8);
	f->count = (size_t)count;
	for (size_t i = 0; i < f->count; i++) {
		const uint8_t *at = slot + HEAD_BYTES + i * ACKED_INDEX_BYTES;

		f->acked_indexes[i] = (struct raft_acked_index){
			.id = get_le64(at),
			.term = get_le64(at + 8),
			.pos = {get_le64(at + 16), get_le64(at + 24)},
		};
	}
}

static void load(struct acked_index_file *f)
{
	uint8_t slot[SLOT_BYTES];

	for (unsigned i = 0; i < SLOTS; i++) {
		if (record_file_read(f->disk, f->file, LAYOUT, i, slot)) {
			parse(f, slot);
		}
	}
}

int acked_index_file_open(struct acked_index_file *f, struct disk *disk)
{
	int rc;

	*f = (struct acked_index_file){.disk = disk};
	rc = record_file_open(disk, FILE_NAME, &f->file, nullptr);
	if (rc == 0) {
		load(f);
	}
	return rc;
}

void acked_index_file_close(struct acked_index_file *f)
{
	record_file_close(f->disk, &f->file);
}

void acked_index_file_write(struct acked_index_file *f,
			    const struct raft_acked_index *acked_indexes,
			    size_t count, uint64_t now_s)
{
	uint64_t next = (f->writes + 1) % SLOTS;
	uint8_t slot[SLOT_BYTES] = {};

	CHECK(f->file != nullptr && count <= LIMIT_PEERS);
	put_le64(slot, f->writes + 1);
	put_le64(slot + 8, now_s);
	put_le64(slot + 16, count);
	for (size_t i = 0; i < count; i++) {
		uint8_t *to = slot + HEAD_BYTES + i * ACKED_INDEX_BYTES;

		put_le64(to, acked_indexes[i].id);
		put_le64(to + 8, acked_indexes[i].term);
		put_le64(to + 16, acked_indexes[i].pos.term);
		put_le64(to + 24, acked_indexes[i].pos.index);
	}
	if (record_file_write(f->disk, f->file, LAYOUT, next, slot) != 0) {
		return;
	}
	f->writes++;
	f->written_s = now_s;
	f->count = count;
	memmove(f->acked_indexes, acked_indexes, count * sizeof *acked_indexes);
}

void acked_index_file_sync(struct acked_index_file *f)
{
	CHECK(f->file != nullptr);
	(void)f->disk->ops->sync(f->file);
}
