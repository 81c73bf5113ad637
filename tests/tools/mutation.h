/* SPDX-License-Identifier: Apache-2.0 */
/* mutation.h - draws one fault of a state, as a bug or bad memory would cause
 * it: a key is changed, removed or added.
 *
 * Each kind of key is as likely as any other, however few there are of it. */
#ifndef TESTS_TOOLS_MUTATION_H
#define TESTS_TOOLS_MUTATION_H

#include "kv/store/batch.h"

enum mutation_kind { MUTATION_CHANGE, MUTATION_REMOVE, MUTATION_ADD };
enum { MUTATION_KINDS = 3 };

struct mutation {
	enum mutation_kind kind;
	struct buffer key;
	struct buffer value; /* the new one */
};

/* The state r must not be empty. The same seed and state give the same fault,
 * and the fault always changes the state. */
void mutation_draw(struct mutation *m, struct kv_reader *r,
		   enum mutation_kind kind, uint64_t seed);
void mutation_deinit(struct mutation *m);
void mutation_stage(const struct mutation *m, struct kv_batch *b);
/* Append "KIND KEY [VALUE]". Key and value are in hexadecimal. */
void mutation_describe(const struct mutation *m, struct buffer *out);

#endif
