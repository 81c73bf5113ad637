/* SPDX-License-Identifier: Apache-2.0 */
/* linear_model.h - the model for linear.h: what the names hold, and how an
 * operation changes them.
 *
 * A content is represented by a digest, which is a polynomial over its bytes
 * modulo 2^61 - 1. So the digest of a concatenation can be computed from the
 * digests of its parts. */
#ifndef TESTS_SIM_LINEAR_MODEL_H
#define TESTS_SIM_LINEAR_MODEL_H

#include "tests/sim/linear.h"

struct digest {
	uint64_t sum;
	uint64_t scale;
};
extern const struct digest digest_empty;

struct digest digest_append(struct digest head, struct digest tail);
struct digest digest_add(struct digest head, uint8_t byte);
struct digest digest_of(struct bytes content);
bool digest_equal(struct digest a, struct digest b);

struct linear_cell {
	bool exists;
	struct digest text;
};

struct linear_state {
	struct linear_cell cell[LINEAR_CELLS];
};

enum linear_effect { EFFECT_IMPOSSIBLE, EFFECT_NONE, EFFECT_CHANGE };

/* Apply op with its recorded outcome. An unknown outcome is treated as success.
 * text is the digest of op->text. */
enum linear_effect linear_apply(struct linear_state *s,
				const struct linear_op *op, struct digest text);

#endif
