/* SPDX-License-Identifier: Apache-2.0 */
/* change_table.h - the last change of each key, in the order of the keys.
 *
 * A table is a small value that may be copied. It refers to a tree in an arena,
 * which it shares with the tables that it was derived from.
 *
 *   CT1  What is in the arena when it is sealed never changes. So a copy of a
 *        sealed table stays frozen, and any thread may read it without a lock.
 *   CT2  A table has one change for each key, however often the key was changed.
 *   CT3  A sealed arena has a fixed size. Until it is sealed, it grows as needed.
 *
 * One thread at a time may change the tables of an arena. */
#ifndef KV_STORE_CHANGE_TABLE_H
#define KV_STORE_CHANGE_TABLE_H

#include "base/bytes.h"

enum { CHANGE_ARENA_BYTES = 256 << 10 };

/* What a key has become. */
struct key_change {
	struct bytes key;
	struct bytes value;
	bool exists; /* false: it is removed, and value is empty */
};

/* All zero is empty. */
struct change_table {
	struct change_node *root;
	size_t count;
	size_t bytes; /* of the keys and values */
};

struct change_arena {
	size_t sealed_bytes; /* of the block */
	size_t used_bytes;
	struct change_overflow *overflow; /* what did not fit into the block */
	uint64_t random;
	alignas(max_align_t) uint8_t block[CHANGE_ARENA_BYTES];
};

void change_arena_init(struct change_arena *a);
/* Freeze all tables (CT1). The arena must have no overflow. */
void change_arena_seal(struct change_arena *a);
/* Free what was added since the last seal. The tables that were changed since
 * then must not be used again. */
void change_arena_rewind(struct change_arena *a);

/* Add or replace the change of a key. Its bytes are copied. */
void change_table_set(struct change_table *t, struct change_arena *a,
		      struct key_change change);
/* Return the change of the key, lent by the arena, or nullptr. */
const struct key_change *change_table_find(const struct change_table *t,
					   struct bytes key);

/* Return false to end the visit. */
typedef bool (*change_visit)(void *context, const struct key_change *change);

/* Visit the changes whose keys are not less than `from`, in rising order. Return
 * false if visit() has. */
bool change_table_each(const struct change_table *t, struct bytes from,
		       change_visit visit, void *context);

#endif
