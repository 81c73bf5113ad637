/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/core/sizes.h"

static size_t capacity_of(const struct sizes *z)
{
	return z->lent.at != nullptr ? z->lent.capacity : SIZES_MAX;
}

static uint32_t stored_at(const struct sizes *z, raft_index index)
{
	const uint32_t *ring = z->lent.at != nullptr ? z->lent.at : z->size;

	return ring[index % capacity_of(z)];
}

void sizes_init(struct sizes *z, raft_index low)
{
	z->low = low;
}

void sizes_move(struct sizes *z, struct raft_size_ring ring)
{
	CHECK(ring.capacity % capacity_of(z) == 0);
	for (size_t i = 0; i < ring.capacity; i++) {
		ring.at[i] = stored_at(z, i);
	}
	z->lent = ring;
}

void sizes_append(struct sizes *z, raft_index index, uint32_t size)
{
	uint32_t *ring = z->lent.at != nullptr ? z->lent.at : z->size;
	size_t capacity = capacity_of(z);

	ring[index % capacity] = size;
	if (index > capacity && z->low < index - capacity) {
		z->low = index - capacity;
	}
}

uint32_t sizes_at(const struct sizes *z, raft_index index)
{
	return index > z->low ? stored_at(z, index) : LIMIT_ENTRY_BYTES;
}

uint64_t sizes_sum(const struct sizes *z, raft_index after, raft_index last)
{
	uint64_t sum = 0;
	raft_index i;

	if (after < z->low && after < last) {
		raft_index unknown = last < z->low ? last : z->low;

		sum = (unknown - after) * LIMIT_ENTRY_BYTES;
		after = unknown;
	}
	for (i = after + 1; i <= last; i++) {
		sum += sizes_at(z, i);
	}
	return sum;
}
