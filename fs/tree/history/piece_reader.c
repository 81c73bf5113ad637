/* SPDX-License-Identifier: Apache-2.0 */
/* piece_reader.c - reads the old content of a file from its pieces (history_piece.h).
 *
 * The body of a piece begins with a byte that is 1 if it is large. The bytes of a block
 * follow, or the record of a chunk and then, in 8 bytes, how many blocks that has at most.
 * Nothing follows for a hole. A gap has no body. */
#include <stdlib.h>
#include <string.h>

#include "fs/tree/content/block.h"
#include "fs/tree/history/history_piece.h"
#include "fs/tree/history/revision_time.h"

enum {
	ID_POS = 9,
	NUMBER_POS = 17,
	OBJECT_BYTES = 25,
	CHUNK_PIECE_BYTES = 1 + CHUNK_RECORD_BYTES + 8
};

/* --- Records -------------------------------------------------------------- */

struct bytes history_piece_key(struct key *key, uint64_t ino, uint64_t id,
			       uint64_t number)
{
	key->data[0] = HISTORY_PIECE_PREFIX;
	put_be64(key->data + 1, ino);
	put_be64(key->data + ID_POS, id);
	put_be64(key->data + NUMBER_POS, number);
	return bytes_of(key->data, OBJECT_BYTES);
}

void history_piece_encode(const struct piece *piece, struct buffer *body)
{
	uint8_t head[CHUNK_PIECE_BYTES] = {piece->is_large};

	chunk_record(head + 1, &piece->chunk);
	put_le64(head + 1 + CHUNK_RECORD_BYTES, piece->blocks);
	buffer_append(body, head, piece->chunk.id != 0 ? sizeof head : 1);
	buffer_append_bytes(body, piece->block);
}

int history_piece_decode(struct bytes object, struct bytes body,
			 struct piece *piece)
{
	*piece = (struct piece){.is_large = body.size > 0 && body.data[0] != 0};
	if (object.size != OBJECT_BYTES || body.size > 1 + LIMIT_BLOCK_BYTES) {
		return -EUCLEAN;
	}
	if (body.size <= 1) {
		return 0;
	}
	if (key_second(object) != 0) {
		piece->block = bytes_of(body.data + 1, body.size - 1);
		return 0;
	}
	if (body.size != CHUNK_PIECE_BYTES) {
		return -EUCLEAN;
	}
	piece->blocks = get_le64(body.data + 1 + CHUNK_RECORD_BYTES);
	return chunk_of_record(bytes_of(body.data + 1, CHUNK_RECORD_BYTES),
			       &piece->chunk);
}

uint64_t history_piece_inherited_bytes(struct bytes object, struct bytes body)
{
	struct piece piece;

	return object.data[0] == HISTORY_PIECE_PREFIX &&
			       history_piece_decode(object, body, &piece) == 0
		       ? piece.chunk.stored
		       : 0;
}

/* --- Whether a version is whole ------------------------------------------- */

/* PC3. A later minute begins with major pieces, so only its first gap can matter: that of
 * a file which has been deleted. */
static int check_gaps(const struct piece_reader *p)
{
	struct key key;
	struct bytes object =
		history_piece_key(&key, p->file.ino, 0, HISTORY_PIECE_GAP);
	struct version gap = {.revision = p->file.revision - 1};
	struct history_minute minute;
	struct history_summary s;
	uint64_t end = 0;
	int rc = history_summary_get(p->present, &s);

	if (rc == 0) {
		rc = history_minute_get(p->present, &s, p->file.revision,
					&minute, &end);
	}
	while (rc == 0 && gap.revision < end) {
		rc = history_version_get(p->present, HISTORY_MINOR_VERSION,
					 object, gap.revision + 1, &gap,
					 nullptr);
		if (rc == 0 && gap.previous < p->file.revision) {
			return -ENODATA;
		}
	}
	return rc == -ENOENT ? 0 : rc;
}

int piece_reader_check(const struct piece_reader *p)
{
	struct chain chain;
	struct key key;
	int rc = history_chain_get(
		p->present, key_number(&key, KEY_INODE, p->file.ino), &chain);

	if (rc != 0) {
		return rc;
	}
	if (!p->file.is_minor &&
	    (chain.pieces_from == 0 || p->file.revision < chain.pieces_from)) {
		return -ENOENT;
	}
	if (p->file.revision <= chain.lost_through ||
	    (p->file.is_minor &&
	     p->file.revision <= chain.minor_lost_through)) {
		return -ENODATA;
	}
	return p->file.is_minor ? check_gaps(p) : 0;
}

/* --- Reading -------------------------------------------------------------- */

/* -ENOENT: the object has not changed since the version. */
static int get_body(const struct piece_reader *p, struct bytes object,
		    struct buffer *body)
{
	struct version major = {.revision = UINT64_MAX}, minor = major;
	CLEANUP(buffer_deinit) struct buffer other = {};
	int rc = history_version_get(p->present, HISTORY_VERSION, object,
				     p->file.revision, &major, body);

	if (p->file.is_minor && !record_failed(rc)) {
		int minor_rc =
			history_version_get(p->present, HISTORY_MINOR_VERSION,
					    object, p->file.revision, &minor,
					    &other);

		if (record_failed(minor_rc) ||
		    minor.revision < major.revision) {
			rc = minor_rc;
			buffer_reset(body);
			buffer_append_bytes(body, buffer_bytes(&other));
		}
	}
	return rc;
}

int piece_reader_get(const struct piece_reader *p, struct bytes key,
		     struct buffer *value)
{
	bool is_block = key.data[0] == KEY_BLOCK;
	struct key memory;
	struct bytes object = history_piece_key(&memory, p->file.ino,
						is_block ? key_first(key) : 0,
						key_second(key));
	uint8_t record[CHUNK_RECORD_BYTES];
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct piece piece = {};
	int rc = get_body(p, object, &body);

	CHECK(is_block || key_first(key) == p->file.ino);
	if (rc == 0) {
		rc = history_piece_decode(object, buffer_bytes(&body), &piece);
	}
	buffer_reset(value);
	buffer_append_bytes(value, piece.chunk.id != 0
					   ? chunk_record(record, &piece.chunk)
					   : piece.block);
	if (rc != 0) {
		rc = rc == -ENOENT ? kv_get(p->present, key, value)
				   : record_status(rc);
	}
	if (rc == 0 && !is_block && p->file.is_minor &&
	    chunk_of_record(buffer_bytes(value), &piece.chunk) == 0 &&
	    piece.chunk.id >= p->file.id_end) {
		return STATUS_NOT_FOUND;
	}
	return rc == 0 && value->size == 0 ? STATUS_NOT_FOUND : rc;
}

/* The numbers of the chunks that the version may have. */
struct numbers {
	size_t pos; /* of the number in a key */
	struct buffer all;
};

static bool add_number(void *context, struct bytes key, struct bytes)
{
	struct numbers *n = context;
	uint64_t number = key.size >= n->pos + sizeof number
				  ? get_be64(key.data + n->pos)
				  : 0;

	if (number != 0 && number != HISTORY_PIECE_GAP) {
		buffer_append(&n->all, &number, sizeof number);
	}
	return number != HISTORY_PIECE_GAP;
}

static int by_number(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Collect the chunks that the file has now, and those that have pieces. */
static int find_chunks(const struct piece_reader *p, struct bytes from,
		       struct numbers *n)
{
	static const enum history_table tables[] = {HISTORY_CHAIN,
						    HISTORY_MINOR_VERSION};
	uint64_t number = key_second(from);
	struct key key;
	struct bytes object = history_piece_key(&key, p->file.ino, 0,
						number > 0 ? number : 1);
	int rc;

	n->pos = ID_POS;
	rc = kv_scan(p->present, from, bytes_of(from.data, ID_POS), add_number,
		     n);
	n->pos = HISTORY_TABLE_BYTES + NUMBER_POS;
	for (size_t i = 0; i <= p->file.is_minor && rc == 0; i++) {
		struct history_key first;

		history_key_objects(&first, tables[i], object);
		rc = kv_scan(p->present, bytes_of(first.data, first.size),
			     bytes_of(first.data, n->pos), add_number, n);
	}
	if (n->all.size > 0) {
		qsort(n->all.data, n->all.size / sizeof number, sizeof number,
		      by_number);
	}
	return rc;
}

int piece_reader_scan(const struct piece_reader *p, struct bytes from,
		      kv_visit visit, void *context)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct numbers n = {};
	const uint64_t *all;
	int rc = 0;

	if (from.data[0] == KEY_CHUNK) {
		rc = find_chunks(p, from, &n);
	}
	for (uint64_t i = key_second(from);
	     from.data[0] == KEY_BLOCK && i < CHUNK_BLOCKS; i++) {
		buffer_append(&n.all, &i, sizeof i);
	}
	all = (const void *)n.all.data;
	for (size_t i = 0; i < n.all.size / sizeof *all && rc == 0; i++) {
		struct key memory;
		struct bytes key = key_pair(&memory, from.data[0],
					    key_first(from), all[i]);

		rc = i > 0 && all[i] == all[i - 1]
			     ? STATUS_NOT_FOUND
			     : piece_reader_get(p, key, &value);
		if (rc == 0 && !visit(context, key, buffer_bytes(&value))) {
			break;
		}
		rc = rc == STATUS_NOT_FOUND ? 0 : rc;
	}
	buffer_deinit(&n.all);
	return rc;
}
