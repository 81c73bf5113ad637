/* SPDX-License-Identifier: Apache-2.0 */
/* linear.h - checks whether a history of operations on a few names is
 * linearizable.
 *
 * This is the search of Wing and Gong ("Testing and verifying concurrent
 * objects", 1993) with the memoization of Lowe ("Testing for linearizability",
 * 2017). It tries the orders that respect real time, as long as a model gives
 * each operation its recorded outcome. A configuration is the set of operations
 * taken so far, together with the model's state. The search does not continue
 * twice from the same configuration.
 *
 * The model is a directory of LINEAR_CELLS names. Each name is absent or is a
 * file with content. A name that is never renamed is an object of its own.
 * Names between which files move are the cells of one object.
 *
 *   L1  An operation takes effect at one moment between its call and its end.
 *   L2  An operation with an unknown outcome takes effect at one moment after
 *       its call, or never.
 *   L3  A refused operation never takes effect. The caller leaves it out.
 *
 * If the search exceeds its limits on steps and memory, the verdict is
 * "undecided". The caller can then still check a known order with
 * linear_holds(). Contents are compared by 61-bit digests, and configurations
 * by 127-bit digests. */
#ifndef TESTS_SIM_LINEAR_H
#define TESTS_SIM_LINEAR_H

#include "base/bytes.h"

enum { LINEAR_CELLS = 4 };
constexpr uint64_t LINEAR_NEVER = UINT64_MAX;

enum linear_kind {
	LINEAR_READ,   /* text: what it saw */
	LINEAR_SET,    /* sets the content to text; may create */
	LINEAR_APPEND, /* appends text to an existing file */
	LINEAR_CREATE, /* with content text, only if missing */
	LINEAR_REMOVE,
	LINEAR_RENAME,	   /* cell -> to, replacing what is there */
	LINEAR_RENAME_NEW, /* cell -> to, only if that is missing */
	LINEAR_EXCHANGE,   /* cell <-> to */
};

enum linear_outcome {
	LINEAR_DONE,
	LINEAR_MISSING, /* cell was absent, or `to` in an exchange */
	LINEAR_EXISTS,	/* the name to be created existed */
	LINEAR_UNKNOWN, /* end is LINEAR_NEVER */
};

/* call and end may come from any clock that orders them. Equal times count as
 * concurrent. */
struct linear_op {
	enum linear_kind kind;
	enum linear_outcome outcome;
	unsigned cell;
	unsigned to;
	uint64_t call;
	uint64_t end;
	struct bytes text; /* whole lines; borrowed */
	uint64_t place;	   /* for linear_holds(); 0: none */
};

struct linear_limits {
	uint64_t steps;	     /* operations tried */
	size_t memory_bytes; /* of configurations remembered */
};
/* These limits are enough for hundreds of operations. */
extern const struct linear_limits linear_limits;

enum linear_verdict { LINEAR_YES, LINEAR_NO, LINEAR_UNDECIDED };

struct linear_report {
	uint64_t steps;
	/* For LINEAR_NO: the index of the operation at which the longest
	 * attempt got stuck. */
	size_t stuck;
};

/* All names are absent before the first operation. ops need not be sorted.
 * report may be nullptr. */
enum linear_verdict linear_check(const struct linear_op *ops, size_t count,
				 const struct linear_limits *limits,
				 struct linear_report *report);

/* Check a single order: by ascending place, with reads after the changes of the
 * same place. Every operation needs a place, unless its outcome is unknown and
 * it never took effect. This check is always fast. True is as good as
 * LINEAR_YES, but false says nothing about other orders. */
bool linear_holds(const struct linear_op *ops, size_t count);

#endif
