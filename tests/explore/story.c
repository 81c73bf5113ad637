/* SPDX-License-Identifier: Apache-2.0 */
/* story.c - prints the counterexample that leads to a violation (search.h).
 *
 * The search stores each state in its canonical permutation, but in a
 * counterexample the nodes must keep their names. So the path is replayed. Each
 * step takes the choice whose result is a permutation of the next stored
 * state. */
#include "tests/explore/search.h"

#include <string.h>

#include "base/mem.h"
#include "tests/explore/node.h"
#include "tests/explore/step.h"

/* Collect the path from the initial state to `state`, and return its length. */
static uint32_t way_to(const struct search *s, uint32_t state, uint32_t **way)
{
	const uint32_t *parents = (const void *)s->parents.base;
	uint32_t count = 1, at, i;

	for (at = state; at != 0; at = parents[at]) {
		count++;
	}
	*way = mem_alloc(count * sizeof(**way));
	for (at = state, i = count; i > 0; at = parents[at]) {
		(*way)[--i] = at;
	}
	return count;
}

static void print_site(struct search *s, uint32_t site, uint32_t choice,
		       FILE *out)
{
	s->model->say = out;
	step_print(s->model, site_at(s->model, site)->node, choice);
	s->model->say = nullptr;
}

/* Take and print the choice that leads from *actual to `next`. If next is nullptr,
 * take the choice that leads to the violation. */
static void take(struct search *s, uint32_t *actual, const uint32_t *next,
		 FILE *out)
{
	struct model *m = s->model;
	uint32_t to[STRIDE_MAX], least[STRIDE_MAX], slot, i;

	for (slot = 0; slot < m->bounds.nodes; slot++) {
		const struct site *site = site_open(m, actual[slot]);

		for (i = 0; i < site->edge_count; i++) {
			const struct edge *edge = &site->edges[i];

			s->broken = nullptr;
			if (!search_follow(s, actual, slot, edge, to)) {
				continue;
			}
			if (next == nullptr && s->broken == nullptr) {
				continue;
			}
			if (next != nullptr) {
				if (s->broken != nullptr) {
					continue;
				}
				search_canonical(s, to, least);
				if (memcmp(least, next,
					   s->stride * sizeof(least[0])) != 0) {
					continue;
				}
			}
			print_site(s, actual[slot], edge->choice, out);
			memcpy(actual, to, s->stride * sizeof(to[0]));
			return;
		}
	}
	check_failed("the way is lost", __FILE__, __LINE__);
}

void search_story(struct search *s, FILE *out)
{
	struct model *m = s->model;
	uint32_t actual[STRIDE_MAX] = {};
	const char *broken = s->broken;
	uint32_t *way;
	uint32_t count = way_to(s, s->broken_parent, &way), i;

	memcpy(actual, m->start, m->bounds.nodes * sizeof(actual[0]));
	actual[m->bounds.nodes] = 1;
	for (i = 1; i <= count; i++) {
		fprintf(out, "%u. ", i);
		take(s, actual, i < count ? search_state(s, way[i]) : nullptr,
		     out);
	}
	fprintf(out, "broken: %s\n", broken);
	mem_free(way);
}
