/* SPDX-License-Identifier: Apache-2.0 */
/* orphan.h - how deleted content is removed from the state.
 *
 * Two things wait for a PURGE operation. An orphan is an inode without names
 * that a program may still have open. A detached chunk was cut off its file by
 * a truncation and can no longer be read. Both are identified by a number of
 * the same counter, so one operation can free either.
 *
 * A purge removes the inode of an orphan at once, so that nobody ever sees half
 * a file. The chunks of the orphan become detached chunks. Blocks are deleted
 * in slices of about LIMIT_PURGE_BLOCKS keys per operation. What remains keeps
 * its record and is proposed again. Purging something that no longer exists
 * changes nothing. */
#ifndef FS_TREE_RECORDS_ORPHAN_H
#define FS_TREE_RECORDS_ORPHAN_H

#include "fs/tree/tree.h"

void orphan_put(struct kv_batch *b, uint64_t ino, const struct kv_at *at);
/* Propose to purge what nobody uses any more, in operations of at most
 * FS_PURGE_MAX numbers. Examines at most ORPHANS_PER_GC records of each
 * kind, besides the orphans that are in use. */
void orphan_gc(const struct kv_gc *t);
/* index: of the entry that removed its last name. Return false to stop. */
typedef bool (*orphan_visit)(void *context, uint64_t ino, uint64_t index);
/* Visit the orphans. Return false if they cannot be read. */
[[nodiscard]] bool orphan_each(struct kv_reader *r, orphan_visit visit,
			       void *context);

/* Was the orphan deleted less than this long ago? */
bool orphan_is_younger(const struct kv_gc *t, uint64_t ino, uint64_t limit_ms);

/* These four are for erasure.h. */
/* -ENOENT: ino is no orphan, or is marked already. */
[[nodiscard]] int orphan_mark_forgotten(struct kv_batch *b, uint64_t ino);
/* -ENOENT: ino is not a marked orphan. */
[[nodiscard]] int orphan_find_forgotten(struct kv_reader *r, uint64_t ino);
/* Was an orphan deleted by this index that orphan_gc() may soon purge? One that
 * is known to be in use does not count. True also if the store fails. */
bool orphan_awaits_purge(const struct kv_gc *t, uint64_t index);
/* Is there a detached chunk with an id below id_end? -ENOENT: no. */
[[nodiscard]] int orphan_find_detached(struct kv_reader *r, uint64_t id_end);

enum { ORPHANS_PER_GC = 16384 };

#endif
