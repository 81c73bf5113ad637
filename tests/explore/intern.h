/* SPDX-License-Identifier: Apache-2.0 */
/* intern.h - represents recurring values by small numbers.
 *
 * A pool is an address range that grows at its end and never moves. An intern
 * table gives equal byte strings the same number, counting from 1 in the order
 * of insertion. A memo maps a 64-bit key to a number. All three only grow, and
 * end the process when memory runs out. */
#ifndef TESTS_EXPLORE_INTERN_H
#define TESTS_EXPLORE_INTERN_H

#include <stddef.h>
#include <stdint.h>

struct pool {
	char *base;
	size_t used;
};

void pool_open(struct pool *p);
void pool_close(struct pool *p);
/* Allocate zeroed bytes, aligned to 8. They never move. */
void *pool_take(struct pool *p, size_t bytes);

struct intern {
	struct pool bytes;  /* each string, preceded by its size */
	struct pool offset; /* by number, from 1 on: uint64_t */
	uint64_t *table;    /* hash << 32 | number; 0: free */
	uint32_t mask;
	uint32_t count;
};

void intern_open(struct intern *t);
void intern_close(struct intern *t);
/* Return the number of the string. The string was new if t->count has grown. */
uint32_t intern_add(struct intern *t, const void *bytes, size_t size);
/* The string of a number, borrowed until the table is freed. */
const void *intern_at(const struct intern *t, uint32_t number, size_t *size);

struct memo {
	struct memo_entry {
		uint64_t key;
		uint32_t value;
	} *table;
	uint32_t mask;
	uint32_t count;
};

void memo_open(struct memo *t);
void memo_close(struct memo *t);
/* Return a pointer to the value of key, which is valid until the next call. A
 * new key has the value 0. The key must not be 0. */
uint32_t *memo_at(struct memo *t, uint64_t key);

#endif
