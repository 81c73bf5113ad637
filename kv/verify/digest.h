/* SPDX-License-Identifier: Apache-2.0 */
/* digest.h - a hash of a whole state that also tells where two states differ.
 * Pure.
 *
 * Each key is hashed together with its value, and the hashes are added up. So
 * the digest depends only on the keys and values, and not on how they are
 * stored.
 *
 * Each key also has a subject: a number for the thing that it belongs to, such
 * as a file (kv/apply/machine.h). A sketch of fixed size finds subjects whose
 * keys differ between two states. So a node reads its state only once, and need
 * not keep a view of it until the slowest member has finished.
 *
 * The sketch is a table of cells. A key with the hash h and the subject s adds
 * h, h*s and h*s*s to the three sums of a cell, modulo a prime. If one subject
 * of a cell differs, the differences of the sums are d, d*s and d*s*s, which
 * gives s. If several differ, the sums do not have that form, and the cell is
 * skipped. Half of all subjects have their cell in tier 0, a quarter in tier 1,
 * and so on. However many subjects differ, some tier has only a few of them.
 * (Cormode and Firmani, "A unifying framework for l0-sampling algorithms".)
 *
 * Nodes exchange digests and sketches, so a change of either needs a level. */
#ifndef KV_VERIFY_DIGEST_H
#define KV_VERIFY_DIGEST_H

#include "base/bytes.h"
#include "base/check.h"

enum {
	SKETCH_TIERS = 20,
	/* Each subject has two cells, so that a second difference seldom hides
	 * it. Each choice has cells of its own in every tier. */
	SKETCH_CHOICES = 2,
	SKETCH_SLOTS = 16,
	SKETCH_CELLS = SKETCH_TIERS * SKETCH_CHOICES * SKETCH_SLOTS,
	SKETCH_CELL_BYTES = 3 * 8,
	SKETCH_BYTES = SKETCH_CELLS * SKETCH_CELL_BYTES,
};

struct digest {
	uint64_t low, high;
};

struct sketch {
	uint64_t cells[SKETCH_CELLS][3];
};

/* It begins as all zeros, except for the seed. Only hashes with the same seed
 * can be compared. Another seed gives other collisions. */
struct state_hash {
	uint64_t seed;
	struct digest digest;
	struct sketch sketch;
};

/* Add a key. The order does not matter. subject is below 2^60. */
void state_hash_add(struct state_hash *h, struct bytes key, struct bytes value,
		    uint64_t subject);

static inline bool digest_equal(struct digest a, struct digest b)
{
	return a.low == b.low && a.high == b.high;
}

/* Append at most SKETCH_BYTES. Empty cells at the end are left out. */
void sketch_encode(const struct sketch *s, struct buffer *out);
/* STATUS_MALFORMED: sketch_encode() has not written these bytes. */
[[nodiscard]] int sketch_decode(struct bytes encoded, struct sketch *s);

/* Call `found` for subjects whose keys differ between the two states, perhaps
 * twice. If only one differs, it is always found. Of a few, nearly all are
 * found, and of many, some dozens. */
void sketch_compare(const struct sketch *a, const struct sketch *b,
		    void (*found)(void *context, uint64_t subject),
		    void *context);

#endif
