/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/entry_record.h"

#include <string.h>
#include <xxhash.h>

#include "base/mem.h"
#include "tests/lib/models/raft_properties.h"
#include "tests/sim/sim.h"

/* An entry that was seen in some log. Its log index is the index in places. */
struct seen_entry {
	raft_term term;
	raft_term before; /* of the entry before it */
	uint64_t members; /* hash of its configuration; 0: none is known */
};

struct place {
	struct seen_entry *seen; /* one for each term: few */
	uint32_t count;
	uint32_t capacity;
};

static struct place *places; /* by index */
static size_t place_capacity;

void entries_reset(void)
{
	places = nullptr;
	place_capacity = 0;
}

static struct place *place_of(raft_index index)
{
	places = record_space(places, &place_capacity, sizeof *places, index);
	return &places[index];
}

static struct seen_entry *seen_entry_of(raft_index index, raft_term term)
{
	struct place *p = place_of(index);

	for (uint32_t i = 0; i < p->count; i++) {
		if (p->seen[i].term == term) {
			return &p->seen[i];
		}
	}
	return nullptr;
}

void entries_add(int node, raft_index index, raft_term term, raft_term before)
{
	struct place *p = place_of(index);
	struct seen_entry *seen = seen_entry_of(index, term);

	if (seen != nullptr) {
		if (seen->before != before) {
			sim_fail("RP3 %s: entry %lu of term %lu follows one of "
				 "term %lu, elsewhere one of term %lu",
				 sim_name(node), (unsigned long)index,
				 (unsigned long)term, (unsigned long)before,
				 (unsigned long)seen->before);
		}
		return;
	}
	if (p->count == p->capacity) {
		p->capacity = 2 * p->capacity + 1;
		p->seen = mem_realloc(p->seen, p->capacity * sizeof *p->seen);
	}
	p->seen[p->count++] =
		(struct seen_entry){.term = term, .before = before};
}

static uint64_t hash_members(const struct raft_members *m)
{
	uint64_t hash =
		XXH3_64bits(m->voters, m->voter_count * sizeof m->voters[0]) ^
		m->marked;

	hash = XXH3_64bits_withSeed(
		m->outgoing, m->outgoing_count * sizeof m->outgoing[0], hash);
	return XXH3_64bits_withSeed(m->learners,
				    m->learner_count * sizeof m->learners[0],
				    hash) |
	       1;
}

void entries_add_members(int node, raft_index index, raft_term term,
			 const struct raft_members *members)
{
	uint64_t hash = hash_members(members);
	struct seen_entry *seen =
		index != 0 ? seen_entry_of(index, term) : nullptr;

	if (seen == nullptr) {
		return; /* no node had it as an entry since the run began */
	}
	if (seen->members != 0 && seen->members != hash) {
		sim_fail("RI5 %s takes another configuration from entry %lu "
			 "than others",
			 sim_name(node), (unsigned long)index);
	}
	seen->members = hash;
}
