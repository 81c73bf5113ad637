/* SPDX-License-Identifier: Apache-2.0 */
/* chunk_check.c - the part of fs_check() that verifies chunks and blocks.
 *
 * The blocks are scanned once. Their keys do not tell the file, so the scan
 * cannot compare them with its size (T5). It tells instead whether the chunk is
 * dense, that is, has no hole before its last byte. A chunk that stores as many
 * bytes as the file has room for in it lies within the file exactly if it is
 * dense. Only for another chunk are up to four blocks read a second time. */
#include <stdlib.h>

#include "fs/tree/content/block.h"
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/history/history_record.h"

/* A chunk without blocks is what a truncation may leave of a sparse one. Only
 * so many of them are compared with each other (T11). */
enum { EMPTY_CHUNKS_MAX = 16384 };

static uint64_t chunk_subject(uint64_t id)
{
	return subject_make(SUBJECT_CHUNK, id);
}

static bool is_only_in_history(struct check *k, uint64_t id)
{
	struct share share;

	return history_share_get(k->r, id, &share) == 0 && !share.is_live;
}

static bool needs_no_file(struct check *k, uint64_t id)
{
	return check_has_key(k, KEY_DETACHED, id) || is_only_in_history(k, id);
}

/* Return the position in its chunk after the last byte of a block. */
static uint64_t end_of(struct bytes key, struct bytes value)
{
	return key_second(key) * LIMIT_BLOCK_BYTES + value.size;
}

/* --- Owners --------------------------------------------------------------- */

struct probe {
	uint64_t pos;
	bool is_found;
};

static bool on_probe(void *context, struct bytes key, struct bytes value)
{
	struct probe *p = context;

	p->is_found =
		key.size != CHECK_PAIR_KEY_BYTES || end_of(key, value) > p->pos;
	return !p->is_found;
}

static bool has_bytes_from(struct check *k, uint64_t id, uint64_t pos)
{
	struct probe p = {.pos = pos};
	struct key from, prefix;

	(void)!kv_scan(k->r,
		       key_pair(&from, KEY_BLOCK, id, pos / LIMIT_BLOCK_BYTES),
		       key_number(&prefix, KEY_BLOCK, id), on_probe, &p);
	return p.is_found;
}

/* Return how many bytes of chunk n lie within the file. */
static uint64_t room_in(const struct inode *inode, uint64_t n)
{
	uint64_t last = inode->attr.size / CHUNK_BYTES;

	return n < last	   ? CHUNK_BYTES
	       : n == last ? inode->attr.size % CHUNK_BYTES
			   : 0;
}

static bool check_empty(struct check *k, uint64_t id, uint64_t subject)
{
	if (has_bytes_from(k, id, 0) || needs_no_file(k, id)) {
		return check_fail(k, subject,
				  "T6, T11: an empty chunk has blocks or "
				  "another owner");
	}
	if (k->empty_ids.size < EMPTY_CHUNKS_MAX * sizeof id) {
		buffer_append(&k->empty_ids, &id, sizeof id);
	}
	return true;
}

bool chunk_check_id(struct check *k, uint64_t id, uint64_t subject)
{
	if (id == 0 || id >= k->counters.next ||
	    check_has_key(k, KEY_INODE, id)) {
		return check_fail(k, subject, "T10: a bad id of a chunk");
	}
	return true;
}

bool chunk_check_owned(struct check *k, const struct inode *inode, uint64_t n,
		       const struct chunk *chunk)
{
	uint64_t subject = check_inode(inode->attr.ino);
	uint64_t room = room_in(inode, n);
	bool is_dense;

	if (!chunk_check_id(k, chunk->id, subject)) {
		return false;
	}
	if (chunk->stored == 0) {
		return check_empty(k, chunk->id, subject);
	}
	is_dense = chunk->stored >= room ||
		   !has_bytes_from(k, chunk->id, chunk->stored);
	if (chunk->stored > room ||
	    (!is_dense && has_bytes_from(k, chunk->id, room))) {
		return check_fail(k, subject, "T5: bytes lie beyond the end");
	}
	balance_add(&k->owners, chunk->id, 0, 1);
	balance_add(&k->bytes, chunk->id, 0, (int64_t)chunk->stored);
	balance_add(&k->dense, chunk->id, 0, is_dense);
	return true;
}

static bool on_chunk(void *context, struct bytes key, struct bytes value)
{
	struct check *k = context;
	CLEANUP(inode_deinit) struct inode file = {};
	struct chunk chunk;

	if (key.size != CHECK_PAIR_KEY_BYTES || key_second(key) == 0 ||
	    chunk_of_record(value, &chunk) != 0) {
		return check_fail_record(k, key, value,
					 "a bad record of a chunk");
	}
	balance_add(&k->stored, key_first(key), 0, (int64_t)(0 - chunk.stored));
	return inode_get(k->r, key_first(key), &file) == 0 && file.in_blocks
		       ? chunk_check_owned(k, &file, key_second(key), &chunk)
		       : check_fail_record(k, key, value,
					   "T11: a chunk of no such file");
}

static bool on_detached(void *context, struct bytes key, struct bytes value)
{
	struct check *k = context;

	if (key.size != CHECK_NUMBER_KEY_BYTES || value.size == 0) {
		return check_fail_record(k, key, value,
					 "a bad record of a detached chunk");
	}
	if (is_only_in_history(k, key_first(key))) {
		return check_fail_record(k, key, value,
					 "T11: a chunk has two owners");
	}
	return chunk_check_id(k, key_first(key), chunk_subject(key_first(key)));
}

static int by_number(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static void compare_empty_chunks(struct check *k)
{
	uint64_t *ids = (void *)k->empty_ids.data;
	size_t count = k->empty_ids.size / sizeof *ids;

	if (count > 1) {
		qsort(ids, count, sizeof *ids, by_number);
	}
	for (size_t i = 1; i < count; i++) {
		if (ids[i] == ids[i - 1]) {
			check_fail(k, chunk_subject(ids[i]),
				   "T11: a chunk has two owners");
		}
	}
}

/* --- Blocks --------------------------------------------------------------- */

/* The blocks of one chunk that the scan has seen. */
struct run {
	struct check *k;
	uint64_t id;
	uint64_t bytes; /* 0: there is none */
	uint64_t end;
};

static void end_run(struct run *run)
{
	struct check *k = run->k;

	if (run->bytes > 0 && !needs_no_file(k, run->id)) {
		balance_add(&k->owners, run->id, 0, -1);
		balance_add(&k->bytes, run->id, 0, -(int64_t)run->bytes);
		balance_add(&k->dense, run->id, 0, -(run->end == run->bytes));
	}
	run->bytes = 0;
}

static bool on_block(void *context, struct bytes key, struct bytes value)
{
	struct run *run = context;

	if (key.size != CHECK_PAIR_KEY_BYTES ||
	    key_second(key) >= CHUNK_BLOCKS) {
		return check_fail_record(run->k, key, value,
					 "T11: a block of no chunk");
	}
	if (value.size == 0 || value.size > LIMIT_BLOCK_BYTES) {
		return check_fail_record(run->k, key, value,
					 "T5: a block is empty or too large");
	}
	if (key_first(key) != run->id) {
		end_run(run);
	}
	run->id = key_first(key);
	run->bytes += value.size;
	run->end = end_of(key, value);
	return true;
}

void chunk_check(struct check *k)
{
	struct run run = {.k = k};

	check_table(k, KEY_CHUNK, on_chunk, k);
	check_table(k, KEY_DETACHED, on_detached, k);
	compare_empty_chunks(k);
	check_balance(k, &k->stored, SUBJECT_INODE,
		      "T2: the stored bytes are not the sum of the chunks");
	check_table(k, KEY_BLOCK, on_block, &run);
	end_run(&run);
	check_balance(k, &k->owners, SUBJECT_CHUNK,
		      "T11: a chunk has no owner, two owners, or no blocks");
	check_balance(k, &k->bytes, SUBJECT_CHUNK,
		      "T6: the size of a chunk is not the sum of its blocks");
	check_balance(k, &k->dense, SUBJECT_CHUNK,
		      "T5: bytes lie beyond the end");
}
