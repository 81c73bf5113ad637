/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/tree/tree_gc.h"

#include "base/mem.h"

struct leader {
	struct kv_gc calls;
	uint64_t held_ino;
	struct buffer *operations; /* each is an 8-byte size and the data */
};

static bool on_held(const struct kv_gc *t, uint64_t id)
{
	return CONTAINER_OF(t, const struct leader, calls)->held_ino == id;
}

static void on_propose(const struct kv_gc *t, struct bytes operation)
{
	const struct leader *l = CONTAINER_OF(t, const struct leader, calls);
	uint8_t size[8];

	put_le64(size, operation.size);
	buffer_append(l->operations, size, sizeof size);
	buffer_append_bytes(l->operations, operation);
}

unsigned tree_gc_run(struct tree_fixture *k, struct tree_gc *gc)
{
	struct buffer all = {};
	struct leader l = {
		.calls = {.reader = fixture_reader(k),
			  .now_ns = gc->now_ns != 0 ? gc->now_ns : k->time_ns,
			  .applied_everywhere = k->index,
			  .held = on_held,
			  .propose = on_propose},
		.held_ino = gc->held_ino,
		.operations = &all,
	};

	fixture_raise_for_gc(k);
	k->machine.gc(k->machine.context, &l.calls);
	gc->proposal_count = gc->refused_count = gc->gets_max = 0;
	for (size_t pos = 0; pos < all.size; gc->proposal_count++) {
		struct bytes operation = bytes_of(
			all.data + pos + 8, (size_t)get_le64(all.data + pos));

		gc->refused_count += fixture_apply_bytes(k, operation) != 0;
		gc->gets_max = k->gets > gc->gets_max ? k->gets : gc->gets_max;
		pos += 8 + operation.size;
	}
	buffer_deinit(&all);
	return gc->proposal_count;
}
