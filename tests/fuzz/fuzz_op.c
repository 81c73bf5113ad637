/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_op.c - applying any entry neither crashes nor leaves an inconsistent
 * tree.
 *
 * The input is a list of entries. Each is a size (2 bytes, little-endian) and
 * its bytes. The list is applied at the levels 1, 3, 5 and 6, and at the newest. From
 * level 6 on, an empty entry replaces the two sessions that propose the entries in turn. */
#include "fs/tree/tree.h"
#include "kv/apply/session.h"
#include "raft/configuration/level.h"
#include "tests/lib/fakes/memstore.h"

enum { ENTRIES_MAX = 256 };

static uint64_t first_session;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ignore(void *, struct bytes note)
{
	struct fs_notification decoded;

	CHECK(fs_notification_decode(note, &decoded) == 0);
}

static void apply(const struct kv_machine *machine, struct kv_batch *b,
		  uint32_t level, uint64_t index, struct bytes operation)
{
	struct kv_at at = {.index = index,
			   .time_ns = index * 1000,
			   .level = level,
			   .session = first_session + index % 2};
	struct buffer result = {};
	struct fs_result decoded;
	int rc = machine->apply(machine->context, b, &at, operation, &result);

	if (rc == 0) {
		CHECK(fs_result_decode(buffer_bytes(&result), &decoded) == 0);
	} else {
		CHECK(rc == STATUS_VERSION && level > 1);
	}
	buffer_deinit(&result);
}

static void replace_sessions(const struct kv_machine *machine,
			     struct kv_batch *b, uint32_t level, uint64_t index)
{
	for (uint64_t id = first_session; id < first_session + 2; id++) {
		struct kv_at at = {index, index * 1000, level, id, 0};
		struct session_change change;

		session_stage(b, &(struct session){.id = id, .low = 1});
		CHECK(session_end(b, &at, &change) == 0);
		CHECK(machine->end_session(machine->context, b, &at) == 0);
		session_stage(b, &(struct session){.id = id + 2, .low = 1});
	}
	first_session += 2;
}

static void check(struct kv_reader *r)
{
	struct buffer problem = {};

	CHECK(fs_check(r, &problem) == 0);
	buffer_deinit(&problem);
}

static void apply_all(uint32_t level, struct bytes left)
{
	struct store *store = memstore_open(nullptr);
	struct kv_batch *b = store->ops->begin(store, ignore, nullptr);
	struct buffer init_root = {};
	struct kv_machine machine;
	uint64_t index = 1;

	first_session = 1;
	fs_machine(0, 0, &machine);
	machine.init_root(machine.context, &init_root);
	apply(&machine, b, level, index++, buffer_bytes(&init_root));
	while (left.size >= 2 && index < ENTRIES_MAX) {
		size_t entry = get_le16(left.data);

		left = bytes_of(left.data + 2, left.size - 2);
		entry = entry < left.size ? entry : left.size;
		if (entry == 0 && level >= FS_LEVEL_HARD_MOUNTS) {
			replace_sessions(&machine, b, level, index++);
		}
		apply(&machine, b, level, index++, bytes_of(left.data, entry));
		left = bytes_of(left.data + entry, left.size - entry);
	}
	check(&b->reader);
	buffer_deinit(&init_root);
	CHECK(store->ops->commit(store, b) == 0);
	store->ops->close(store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	apply_all(1, bytes_of(data, size));
	apply_all(FS_LEVEL_POSIX, bytes_of(data, size));
	apply_all(FS_LEVEL_CONDITIONS, bytes_of(data, size));
	apply_all(FS_LEVEL_HARD_MOUNTS, bytes_of(data, size));
	apply_all(LEVEL_NEWEST, bytes_of(data, size));
	return 0;
}
