/* SPDX-License-Identifier: Apache-2.0 */
/* snap_wire.h - the messages by which a snapshot is sent. Pure.
 *
 * They are bodies of frames, on a connection whose HELLO has the purpose
 * WIRE_FOR_SNAPSHOT. The sender S is the leader, the receiver R a follower:
 *
 *   S OFFER    describes the snapshot: position, members, files
 *   R HAVE     the pieces of it that R has from an earlier attempt, with hashes
 *   S CHUNK    the files in their order, each from its beginning, or from the
 *              end of a piece that S has found to be the same
 *   R ACK      how many bytes have been written; S is never far ahead of it
 *   S DONE     the end: pieces that were not sent again are right
 *   R VERDICT  the result, at any time; S then closes the connection
 *
 * Both sides send a PING now and then. A PING of R tells whether R's disk is
 * making progress (enum snap_ping). To hash the pieces can take longer than S
 * waits for an answer, but a disk that hangs must not keep S waiting. As in
 * wire.h, decoders allocate no memory. After one has returned 0:
 *
 *   SW1  Counts and sizes are within the bounds below, and sums do not
 *        overflow.
 *   SW2  Names are plain file names in strictly rising order. The file numbers
 *        of pieces rise strictly, too.
 *   SW3  The data of a chunk matches its checksum. */
#ifndef RAFT_SNAPSHOT_SNAP_WIRE_H
#define RAFT_SNAPSHOT_SNAP_WIRE_H

#include "base/bytes.h"
#include "raft/core/raft.h"

/* Above every enum wire_kind; see enum bulk_queue_kind. */
enum snap_kind {
	SNAP_OFFER = 64,
	SNAP_HAVE,
	SNAP_CHUNK,
	SNAP_ACK,
	SNAP_DONE, /* one byte */
	SNAP_VERDICT,
};

/* The only byte of a PING. */
enum snap_ping {
	SNAP_IS_HERE = 1,
	/* The disk has made progress since the last PING. */
	SNAP_WORKS,
};

enum {
	SNAP_FILES_MAX = 4096,
	SNAP_NAME_BYTES = 63,
	SNAP_MEMBERS_BYTES_MAX = 65536,
	SNAP_CHUNK_BYTES = 256 << 10,
	SNAP_WINDOW_BYTES = 4 << 20, /* of chunks not yet acknowledged */
	SNAP_FRAME_BYTES_MAX = 1 << 20,
};
constexpr uint64_t SNAP_BYTES_MAX = 1ULL << 40; /* of all files together */

struct snap_file {
	char name[SNAP_NAME_BYTES + 1];
	uint64_t size;
};

struct snap_offer {
	raft_term term; /* of the leader that sends it */
	struct raft_pos pos;
	raft_index members_index; /* 1 ... pos.index */
	struct bytes members;	  /* points into the body */
	size_t count;		  /* of files, at least 1 */
	uint64_t bytes;		  /* of all files */
};

struct snap_piece {
	uint32_t file;
	uint64_t size; /* not 0 */
	uint64_t hash;
};

struct snap_chunk {
	uint32_t file;
	uint64_t at;
	uint64_t hash;	   /* of the whole file, in its last chunk */
	struct bytes data; /* points into the body */
};

struct snap_verdict {
	int status;
	raft_index index;
};

/* About 300 KiB. */
struct snap_message {
	enum snap_kind kind;
	union {
		struct snap_offer offer;
		size_t pieces; /* HAVE */
		struct snap_chunk chunk;
		uint64_t ack;
		struct snap_verdict verdict;
	};
	union {
		struct snap_file files[SNAP_FILES_MAX];	 /* OFFER */
		struct snap_piece piece[SNAP_FILES_MAX]; /* HAVE */
	};
};

/* Decode and check the body of a frame of that kind. Slices in *out are valid
 * as long as body is. STATUS_MALFORMED; STATUS_CORRUPT: SW3 does not hold. */
[[nodiscard]] int snap_decode(struct bytes body, uint8_t kind,
			      struct snap_message *out);

/* May a file of a snapshot have this name? */
bool snap_name_valid(const char *name);

/* Append a body to out. The caller must respect the bounds. */
void snap_encode_offer(struct buffer *out, const struct snap_offer *offer,
		       const struct snap_file *files);
void snap_encode_have(struct buffer *out, const struct snap_piece *pieces,
		      size_t count);
void snap_encode_chunk(struct buffer *out, const struct snap_chunk *chunk,
		       uint64_t sum);
void snap_encode_ack(struct buffer *out, uint64_t bytes);
void snap_encode_done(struct buffer *out);
void snap_encode_verdict(struct buffer *out,
			 const struct snap_verdict *verdict);

#endif
