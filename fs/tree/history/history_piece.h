/* SPDX-License-Identifier: Apache-2.0 */
/* history_piece.h - keeps the old content of files that are in blocks, from FS_LEVEL_UNDO
 * on.
 *
 * The blocks and the chunks of a file are objects of the undo log, as names are. Their keys
 * begin with the inode, so that `forget` finds them:
 *
 *   p ino id block    a block of the chunk `id`, copied before it is changed in place
 *   p ino 0 chunk     the chunk of that number. The history inherits it when it leaves
 *                     the file. A major piece also records the arrival of a chunk.
 *   p ino 0 -1        a gap: only minor, and its `previous` is as in PC3
 *
 * A version of the file reads each block from the first piece that is not older than
 * itself, or else from the present. A piece is major if the newest major version needs it.
 * An append changes no byte that a version has, so it copies nothing. For that to hold, a
 * truncation saves all blocks that it cuts, even holes.
 *
 * The major pieces of a large file have a queue and a share of their own. So a busy
 * database cannot evict the versions of small files.
 *
 *   PC1  A file with major pieces has a major version, and likewise for minor ones. So no
 *        content outlasts the names by which `forget` finds it.
 *   PC2  If a version lacks a major piece, the chain of its file says so.
 *   PC3  A block of a large file is copied at most once a minute. If it changes again, a
 *        gap says that the minor versions since the copy are lost.
 *
 * Functions return 0, -EIO or -EUCLEAN (record.h). */
#ifndef FS_TREE_HISTORY_HISTORY_PIECE_H
#define FS_TREE_HISTORY_HISTORY_PIECE_H

#include "fs/tree/content/chunk.h"
#include "fs/tree/history/history.h"
#include "fs/tree/history/revision_reader.h"

enum { HISTORY_PIECE_PREFIX = 'p' };

/* --- Saving (history_piece.c) --------------------------------------------- */

/* Call these when the operation can no longer be refused, and before inode is put. They
 * leave a failure of the store in c->failure. `number` counts blocks from the start of the
 * file, and n counts chunks. */

/* A block of the chunk `id` is about to be overwritten. */
void history_piece_before_write(struct change *c, const struct inode *inode,
				uint64_t id, uint64_t number);
/* The same for a truncation or a punch, whose copies are bounded. */
void history_piece_before_cut(struct change *c, const struct inode *inode,
			      uint64_t id, uint64_t number);
void history_piece_before_new_chunk(struct change *c, const struct inode *inode,
				    uint64_t n);
/* These chunks are about to leave the file. If they cannot fit, none is inherited. */
void history_piece_before_detach(struct change *c, const struct inode *inode,
				 const struct chunk_list *list);
/* Take over a chunk that leaves its file, and has at most `blocks` blocks. False: no
 * version needs it. */
bool history_piece_inherit(struct change *c, const struct inode *inode,
			   uint64_t n, const struct chunk *chunk,
			   uint64_t blocks);

/* --- Dropping (history_piece.c) ------------------------------------------- */

/* Drop one major or minor piece of a file. -ENOENT: it has none. */
[[nodiscard]] int history_piece_drop_first(struct history *h,
					   enum history_table table,
					   uint64_t ino);
/* Drop the oldest of all large pieces, of which there is one. */
[[nodiscard]] int history_piece_evict(struct history *h);
/* Does a major version of the file need this major piece? -ENOENT: no. */
[[nodiscard]] int history_piece_find_user(struct kv_reader *r,
					  struct bytes object,
					  const struct version *version);
/* A major piece is being dropped. Free what it holds, and record the loss (PC2). */
[[nodiscard]] int history_piece_release(struct history *h, struct bytes object,
					const struct version *version,
					struct bytes body);
/* Free the chunk that a version of any object may have inherited. */
void history_piece_free(struct history *h, struct bytes object,
			struct bytes body);

/* --- Records and reading (piece_reader.c) --------------------------------- */

struct piece {
	bool is_large;
	struct bytes block; /* empty: a hole */
	struct chunk chunk; /* id 0: the file had none */
	uint64_t blocks;    /* that the chunk has at most */
};

constexpr uint64_t HISTORY_PIECE_GAP = UINT64_MAX;

struct bytes history_piece_key(struct key *key, uint64_t ino, uint64_t id,
			       uint64_t number);
void history_piece_encode(const struct piece *piece, struct buffer *body);
/* The block points into body. */
[[nodiscard]] int history_piece_decode(struct bytes object, struct bytes body,
				       struct piece *piece);
/* Return the size of the chunk that a version of any object has inherited, or 0. */
uint64_t history_piece_inherited_bytes(struct bytes object, struct bytes body);

/* A version of a file whose content is in pieces. */
struct piece_reader {
	struct kv_reader *present;
	struct fs_old_file file;
};

/* -ENODATA: the version lacks a piece. -ENOENT: it is from before FS_LEVEL_UNDO. */
[[nodiscard]] int piece_reader_check(const struct piece_reader *p);
/* As kv_get() and kv_scan(), for the keys of the file's chunks and blocks. */
[[nodiscard]] int piece_reader_get(const struct piece_reader *p,
				   struct bytes key, struct buffer *value);
[[nodiscard]] int piece_reader_scan(const struct piece_reader *p,
				    struct bytes from, kv_visit visit,
				    void *context);

#endif
