/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/models/raft_properties.h"

#include <string.h>

#include "base/mem.h"

void record_free(struct cluster_record *r)
{
	mem_free(r->leaders);
	mem_free(r->entries);
	*r = (struct cluster_record){};
}

void *record_space(void *array, size_t *capacity, size_t size, uint64_t at)
{
	size_t old = *capacity;

	if (at < old) {
		return array;
	}
	CHECK(at < 1 << 24);
	while (*capacity <= at) {
		*capacity = 2 * *capacity + 64;
	}
	array = mem_realloc(array, *capacity * size);
	memset((char *)array + old * size, 0, (*capacity - old) * size);
	return array;
}

bool record_leader(struct cluster_record *r, raft_term term, raft_id leader)
{
	r->leaders = record_space(r->leaders, &r->leader_capacity,
				  sizeof *r->leaders, term);
	if (r->leaders[term] != 0 && r->leaders[term] != leader) {
		return false;
	}
	r->leaders[term] = leader;
	return true;
}

bool record_commit(struct cluster_record *r, raft_index index, raft_term term,
		   raft_term committed_in)
{
	if (index <= r->committed) {
		return r->entries[index].term == term;
	}
	CHECK(index == r->committed + 1);
	r->entries = record_space(r->entries, &r->entry_capacity,
				  sizeof *r->entries, index);
	r->entries[index] = (struct committed_entry){
		.term = term,
		.committed_in = committed_in,
	};
	r->committed = index;
	return true;
}

raft_term record_term(const struct cluster_record *r, raft_index index)
{
	return index == 0 || index > r->committed ? 0 : r->entries[index].term;
}

raft_index record_missing(const struct cluster_record *r, raft_term term,
			  raft_index first,
			  bool (*has)(const void *context, raft_index index,
				      raft_term term),
			  const void *context)
{
	for (raft_index i = first;
	     i <= r->committed && r->entries[i].committed_in < term; i++) {
		if (!has(context, i, r->entries[i].term)) {
			return i;
		}
	}
	return 0;
}

static bool has_half(const raft_id *voters, uint32_t count,
		     bool (*has)(const void *context, raft_id voter),
		     const void *context, uint32_t *yes, uint32_t *of)
{
	uint32_t have = 0;

	for (uint32_t i = 0; i < count; i++) {
		have += has(context, voters[i]);
	}
	if (2 * have > count) {
		return true;
	}
	if (yes != nullptr && of != nullptr) {
		*yes = have;
		*of = count;
	}
	return false;
}

bool has_majority(const struct raft_members *members,
		  bool (*has)(const void *context, raft_id voter),
		  const void *context, uint32_t *yes, uint32_t *of)
{
	return has_half(members->voters, members->voter_count, has, context,
			yes, of) &&
	       (members->outgoing_count == 0 ||
		has_half(members->outgoing, members->outgoing_count, has,
			 context, yes, of));
}
