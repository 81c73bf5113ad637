/* SPDX-License-Identifier: Apache-2.0 */
/* search.h - visits every reachable state.
 *
 * States are stored in the order of discovery, each with its parent. They are
 * stored whole, so no hash collision can hide one.
 *
 * States with the same nodes and the same global state form a kind. Within a
 * kind, a state is dropped if its inboxes are subsets of another state's
 * inboxes. The other state has all its behaviors. To find that state early, the
 * search first expands the states with the least progress. With nearest_first
 * the search is breadth-first instead, which gives the shortest
 * counterexample. */
#ifndef TESTS_EXPLORE_SEARCH_H
#define TESTS_EXPLORE_SEARCH_H

#include "tests/explore/model.h"
#include "tests/explore/oracle.h"

enum { RANKS_MAX = 65536, STRIDE_MAX = NODES_MAX + 1 };

struct search {
	struct model *model;
	bool nearest_first;
	uint32_t stride; /* words per state: its sites and its global state */
	struct pool states;
	struct pool parents; /* by state: its parent */
	uint32_t count;	     /* of states; the first is 0 */
	uint32_t expanded;
	uint32_t dropped;
	struct intern globals;
	struct witnesses witnesses; /* among the expanded states */

	struct intern kinds;
	struct pool heads; /* by kind: its first state + 1, and padding */
	struct pool nexts; /* by state: the next one of its kind + 1 */

	/* The states to expand, in one queue for each rank. */
	struct pool queue; /* by state: the next one + 1 */
	struct rank {
		uint32_t head, tail;
	} ranks[RANKS_MAX];
	uint32_t rank;	 /* the queues of lower ranks are empty */
	uint32_t queued; /* dropped ones included */

	/* These are set when an invariant is violated. */
	const char *broken;
	uint32_t broken_parent;
};

struct search *search_new(struct model *m, bool nearest_first);
void search_free(struct search *s);

/* Take the steps of an opening (opening.h) from the initial state, and begin the
 * search there. Return the first step that is not possible, or nullptr. */
const char *search_begin(struct search *s, const char *const *steps);
/* Expand at most this many states. Return false if none is left or a violation
 * was found. */
bool search_go(struct search *s, uint32_t states);

/* Print the steps from the initial state to the violation (story.c). */
void search_story(struct search *s, FILE *out);

/* The remaining functions are for story.c. */
const uint32_t *search_state(const struct search *s, uint32_t state);
/* Compute the least permutation of a state. The nodes are symmetric, so it
 * represents all permutations. */
void search_canonical(const struct search *s, const uint32_t *state,
		      uint32_t *least);
/* Follow an edge of node `slot` to the state `to`. Return false if the edge
 * exceeds the bounds or changes nothing. A violation sets s->broken. */
bool search_follow(struct search *s, const uint32_t *from, uint32_t slot,
		   const struct edge *edge, uint32_t *to);

#endif
