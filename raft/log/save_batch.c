/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/save_batch.h"

#include "base/mem.h"

enum { ENTRY_OVERHEAD_BYTES = 64 };

static size_t entry_cost(const struct entry *e)
{
	return e->size + (size_t)ENTRY_OVERHEAD_BYTES;
}

size_t save_batch_cost(const struct log_record *record)
{
	size_t bytes = 0;

	for (size_t i = 0; i < record->count; i++) {
		bytes += entry_cost(record->entries[i]);
	}
	return bytes;
}

static void discard_after(struct save_batch *b, raft_index keep)
{
	struct log_record *r = &b->record;
	size_t count = keep > r->keep ? (size_t)(keep - r->keep) : 0;

	CHECK(count <= r->count); /* no gap */
	while (r->count > count) {
		struct entry *e = r->entries[--r->count];

		b->bytes -= entry_cost(e);
		entry_unref(e);
	}
	if (keep < r->keep) {
		r->keep = keep;
	}
}

static void append(struct save_batch *b, struct entry *e)
{
	struct log_record *r = &b->record;

	CHECK(e->index == r->keep + r->count + 1);
	r->entries = mem_grow(r->entries, &b->capacity, r->count + 1,
			      sizeof(struct entry *));
	r->entries[r->count++] = e;
	b->bytes += entry_cost(e);
}

void save_batch_add(struct save_batch *b, raft_seq seq,
		    const struct log_record *record)
{
	if (b->seq == 0) {
		b->record.keep = record->keep;
	}
	CHECK(seq > b->seq);
	discard_after(b, record->keep);
	for (size_t i = 0; i < record->count; i++) {
		append(b, record->entries[i]);
	}
	b->record.hard = record->hard;
	if (record->commit > b->record.commit) {
		b->record.commit = record->commit;
	}
	b->seq = seq;
}

void save_batch_reset(struct save_batch *b)
{
	for (size_t i = 0; i < b->record.count; i++) {
		entry_unref(b->record.entries[i]);
	}
	*b = (struct save_batch){.record.entries = b->record.entries,
				 .capacity = b->capacity};
}

void save_batch_deinit(struct save_batch *b)
{
	CHECK(b->seq == 0);
	mem_free(b->record.entries);
	*b = (struct save_batch){};
}
