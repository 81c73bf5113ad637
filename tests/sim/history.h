/* SPDX-License-Identifier: Apache-2.0 */
/* history.h - records the operations of clients and checks their results.
 *
 * An operation belongs to one client and lasts from its call to its end. A
 * change carries the operation's number in its proposal, so that it can be
 * recognized when it is applied. Each operation acts on an object. An object is
 * usually one name in the root directory, and otherwise a few names between
 * which files move.
 *
 *   H1  The operations on an object are linearizable (linear.h). This covers
 *       changes, strict reads, and fresh reads that did not fall back.
 *   H2  Such a read sees at least the highest index that was acknowledged to
 *       any client before the read was called. A lease covers single names,
 *       so a read under it must see its name as it was at such an index.
 *   H3  No read sees a lower index than a read or change that the same node has
 *       answered before. The only exceptions are a power cut and the loss of a
 *       disk.
 *   H4  A change is applied at most at one index. If it was acknowledged, it is
 *       applied. If it was refused, it is never applied.
 *   H5  At the end, every healed node holds exactly the result of the applied
 *       changes. So nothing that was acknowledged is lost.
 *
 * The world owns all memory. A violation ends the run (sim_fail()). */
#ifndef TESTS_SIM_HISTORY_H
#define TESTS_SIM_HISTORY_H

#include "tests/sim/linear.h"
#include "tests/sim/sim.h"

enum {
	HISTORY_OBJECTS_MAX = 16,
	HISTORY_NAME_BYTES = 16,
};

/* A register may be removed, and a journal only grows. OBJECT_MOVES has three
 * names between which files move. The names begin with r, j and m. */
enum object_kind { OBJECT_REGISTER, OBJECT_JOURNAL, OBJECT_MOVES };

struct object {
	enum object_kind kind;
	unsigned cells;
	char name[LINEAR_CELLS][HISTORY_NAME_BYTES];
};

enum operation_end {
	OPERATION_OPEN,	   /* not answered yet */
	OPERATION_DONE,	   /* read: saw the text; change: took effect */
	OPERATION_MISSING, /* ENOENT */
	OPERATION_EXISTS,  /* EEXIST */
	OPERATION_VOID,	   /* an append to an unlinked file; not checked */
	OPERATION_REFUSED, /* change: never applied; read: failed */
	OPERATION_UNKNOWN, /* a change that may or may not get applied */
};

struct operation {
	uint64_t number; /* 1 ... */
	enum linear_kind kind;
	unsigned object, cell, to;
	struct bytes text; /* lines written or read */
	enum kv_reads reads;

	int node;
	unsigned client;
	uint64_t call_ns, end_ns;
	uint64_t call, end; /* positions among all calls and ends */
	enum operation_end how;
	bool fell_back;
	/* The reads before and after this one saw the same state, so the search
	 * for H1 leaves it out. */
	bool is_implied;

	raft_index floor; /* highest index acknowledged before the call */
	raft_index shown; /* highest index the node had shown by then */
	raft_index index; /* where it read or was applied; 0: nowhere */
	bool result_ok;	  /* change: applied without an error */
	uint64_t result;  /* change: the hash of its result */
};

/* What a name held from one index to another. */
struct name_state {
	bool exists;
	struct bytes text;
	raft_index first, last; /* last is UINT64_MAX if no end is known */
};

void history_begin(void);
/* Create an object and return its number. */
unsigned history_object(enum object_kind kind);
unsigned history_objects(void);
const struct object *history_object_of(unsigned object);

/* Record a call and give it a number. `what` and its text are copied. */
struct operation *history_call(const struct operation *what);
/* nullptr: no operation has this number. */
const struct operation *history_operation(uint64_t number);
/* Was the change applied, with this result? */
bool history_is_result(const struct operation *d, struct bytes result);
/* Record the answer to a change. If the change was applied, result is what the
 * state machine returned. */
void history_changed(struct operation *d, enum operation_end how,
		     struct bytes result);
/* Record that a read saw the state at index, or was refused. text is copied. */
void history_read(struct operation *d, enum operation_end how, bool fell_back,
		  raft_index index, struct bytes text);
/* Record the answer to a fresh read that tells nothing about other names. The
 * text is lent for ever. */
void history_read_name(struct operation *d, const struct name_state *seen);

/* Record that the operation with this number was applied; ok means without an
 * error. Number 0 is ignored. */
void history_applied(uint64_t number, raft_index index, bool ok,
		     struct bytes result);
/* The node may have lost what it had shown beyond the index kept (H3). */
void history_node_lost(int node, raft_index kept);
/* The operation will never be answered, as when its node has died. */
void history_abandoned(struct operation *d);

/* Compute the content of a name from the applied changes, for H5. Return false
 * if the name should not exist. */
bool history_expected(unsigned object, unsigned cell, struct buffer *text);
/* Check H1 for all objects. */
void history_judge(void);

/* Describe an operation in words, such as "append to r1 'n2.7'". */
void history_text(const struct operation *d, struct buffer *out);
const char *history_end_text(enum operation_end how);

#endif
