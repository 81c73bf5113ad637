/* SPDX-License-Identifier: Apache-2.0 */
/* The state does not depend on how entries are grouped into batches, or on
 * crashes between the batches. */
#include <stdlib.h>

#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/apply/apply_fixture.h"

static bool print_item(void *context, struct bytes key, struct bytes value)
{
	struct buffer *out = context;

	buffer_append_bytes(out, key);
	buffer_append(out, "=", 1);
	buffer_append_bytes(out, value);
	return true;
}

static void dump(struct replica *r, struct buffer *out)
{
	assert_int_equal(kv_scan(&r->store->reader, bytes_of("", 0),
				 bytes_of("", 0), print_item, out),
			 0);
}

enum { HISTORY = 600 };

static struct entry *random_entry(uint64_t index, uint64_t *opened)
{
	uint64_t number = index / 4 + 1;
	uint64_t low = number > 20 ? number - (uint64_t)(rand() % 20) : 1;
	struct session_owner owner = {
		.incarnation = NODE + (uint64_t)(rand() % 3),
		.boot = index - (uint64_t)(rand() % 5),
	};

	switch (rand() % 20) {
	case 0:
		opened[rand() % 4] = index;
		return command_open(&owner, 0);
	case 1:
		return command_end(opened[rand() % 4]);
	case 2:
		return entry_new(ENTRY_COMMAND, "junk", 4);
	case 3:
		return command_init_root(bytes_of_text("root"));
	default:
		return operation(opened[rand() % 4], number, low, "x");
	}
}

static void GIVEN_HISTORY(struct entry **entries)
{
	uint64_t opened[4] = {1, 1, 1, 1};

	for (uint64_t i = 1; i <= HISTORY; i++) {
		struct entry *e =
			i == 1 ? opening(1, 1) : random_entry(i, opened);

		e->index = i;
		e->term = 1;
		e->time_ns = (uint64_t)(rand() % 30) * SECOND_NS;
		entries[i - 1] = e;
	}
}

TEST(the_state_does_not_depend_on_batches_or_restarts)
{
	struct entry *entries[HISTORY];
	struct replica one;
	struct replica other;
	struct buffer left = {};
	struct buffer right = {};

	srand(3);
	GIVEN_REPLICA(&one);
	GIVEN_REPLICA(&other);
	GIVEN_HISTORY(entries);

	for (size_t i = 0; i < HISTORY; i++) {
		assert_int_equal(applier_apply(&one.applier, &entries[i], 1),
				 0);
	}
	for (size_t i = 0; i < HISTORY;) {
		size_t part = (size_t)(rand() % 40) + 1;

		part = part < HISTORY - i ? part : HISTORY - i;
		assert_int_equal(
			applier_apply(&other.applier, &entries[i], part), 0);
		i += part;
		applier_deinit(&other.applier);
		assert_int_equal(applier_init(&other.applier, other.store,
					      &other.machine, &other.feed),
				 0);
	}

	dump(&one, &left);
	dump(&other, &right);
	assert_true(left.size > 500);
	assert_true(bytes_equal(buffer_bytes(&left), buffer_bytes(&right)));
	for (size_t i = 0; i < HISTORY; i++) {
		entry_unref(entries[i]);
	}
	buffer_deinit(&left);
	buffer_deinit(&right);
	drop(&one);
	drop(&other);
}

static void apply_each(struct replica *r, struct entry **entries, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		assert_int_equal(applier_apply(&r->applier, &entries[i], 1), 0);
	}
}

/* Apply the entries and crash, keeping only the first `kept` commits. Return
 * the number of commits before the crash. */
static size_t crash_after(struct entry **entries, size_t count, size_t kept,
			  struct memdisk *disk)
{
	struct replica r;
	size_t commits;

	memdisk_remember(disk);
	GIVEN_REPLICA_ON(&r, disk);
	apply_each(&r, entries, count);
	commits = memdisk_unflushed(disk);
	drop(&r);
	memdisk_crash(disk, kept < commits ? kept : commits);
	return commits;
}

/* Whichever commits survive a crash, the state matches its applied index. */
TEST(row_41_an_index_is_kept_only_with_what_it_covers)
{
	enum { ENTRIES = 60 };
	struct entry *entries[HISTORY];
	struct buffer left = {};
	struct buffer right = {};
	size_t commits = ENTRIES;

	srand(41);
	GIVEN_HISTORY(entries);
	for (size_t kept = 0; kept <= commits; kept++) {
		struct memdisk *disk = memdisk_new();
		struct replica crashed;
		struct replica other;

		commits = crash_after(entries, ENTRIES, kept, disk);
		GIVEN_REPLICA_ON(&crashed, disk);
		GIVEN_REPLICA(&other);
		apply_each(&other, entries, crashed.applier.applied.index);

		buffer_reset(&left);
		buffer_reset(&right);
		dump(&crashed, &left);
		dump(&other, &right);
		assert_true(
			bytes_equal(buffer_bytes(&left), buffer_bytes(&right)));
		drop(&crashed);
		drop(&other);
		memdisk_free(disk);
	}
	assert_true(commits >= ENTRIES && left.size > 100);

	for (size_t i = 0; i < HISTORY; i++) {
		entry_unref(entries[i]);
	}
	buffer_deinit(&left);
	buffer_deinit(&right);
}

TEST(a_batch_that_fails_leaves_the_state_as_it_was)
{
	struct replica r;
	struct entry *e;
	struct applied stored;

	GIVEN_REPLICA(&r);
	apply(&r, command_init_root(bytes_of_text("root")));
	memstore_fail(r.store, 1);
	e = command_init_root(bytes_of_text("more"));
	e->index = 2;
	e->term = 1;

	assert_int_equal(applier_apply(&r.applier, &e, 1), STATUS_IO);

	assert_int_equal(applied_load(&r.store->reader, &stored), 0);
	assert_int_equal(stored.index, 1);
	entry_unref(e);
	drop(&r);
}

TEST(a_batch_is_bounded_in_entries_and_bytes)
{
	struct entry *small = entry_new(ENTRY_NOOP, "", 0);
	struct entry *big =
		entry_new(ENTRY_COMMAND, nullptr, LIMIT_ENTRY_BYTES);
	struct entry *many[LIMIT_APPLY_ENTRIES + 1];
	struct entry *bulk[] = {big, big, big, big, big};
	struct applier a = {.machine = &(struct kv_machine){}};
	size_t bytes;

	for (size_t i = 0; i < COUNT_OF(many); i++) {
		many[i] = small;
	}

	assert_int_equal(applier_batch(&a, many, COUNT_OF(many), &bytes),
			 LIMIT_APPLY_ENTRIES);
	assert_int_equal(applier_batch(&a, bulk, COUNT_OF(bulk), &bytes), 3);
	assert_int_equal(applier_batch(&a, bulk, 1, &bytes), 1);
	entry_unref(small);
	entry_unref(big);
}

static size_t one_mib(void *, struct bytes)
{
	return 1 << 20;
}

TEST(a_batch_counts_what_short_operations_write)
{
	struct kv_machine machine = {.extra_bytes = one_mib};
	struct applier a = {.machine = &machine};
	struct entry *copy = operation(1, 1, 1, "copy");
	struct entry *copies[] = {copy, copy, copy, copy, copy};
	size_t bytes;

	assert_int_equal(applier_batch(&a, copies, COUNT_OF(copies), &bytes),
			 3);
	assert_int_equal(bytes, 3 * (copy->size + (1 << 20)));
	entry_unref(copy);
}

/* --- A store that cannot be read ------------------------------------------ */

static struct {
	const struct store_ops *ops; /* of the real store */
	struct kv_batch *below;
	struct failing_batch batch;
	unsigned nth;
} failing;

static struct kv_batch *begin_failing(struct store *s,
				      void (*notify)(void *context,
						     struct bytes notification),
				      void *context)
{
	failing.below = failing.ops->begin(s, notify, context);
	failing_batch_init(&failing.batch, failing.below);
	failing.batch.nth = failing.nth;
	return &failing.batch.batch;
}

static int commit_failing(struct store *s, struct kv_batch *)
{
	return failing.ops->commit(s, failing.below);
}

static void abort_failing(struct store *s, struct kv_batch *)
{
	failing.ops->abort(s, failing.below);
}

/* The sessions are 3 and 7. */
TEST(whichever_read_fails_nothing_is_applied)
{
	struct entry *batch[] = {
		members_at(KV_LEVEL_KEPT_SESSIONS),
		command_init_root(bytes_of_text("root")),
		opening(1, 1),
		operation(3, 1, 1, "a"),
		operation(3, 1, 1, "a"),
		operation(3, 2, 2, "b"),
		opening(1, 2),
		command_end(7),
	};
	struct buffer text = {};
	struct store_ops ops;
	struct replica r;

	GIVEN_REPLICA(&r);
	failing.ops = r.store->ops;
	ops = *failing.ops;
	ops.begin = begin_failing;
	ops.commit = commit_failing;
	ops.abort = abort_failing;
	r.store->ops = &ops;
	for (size_t i = 0; i < COUNT_OF(batch); i++) {
		batch[i]->index = 1 + i;
		batch[i]->term = 1;
	}

	for (failing.nth = 1;
	     applier_apply(&r.applier, batch, COUNT_OF(batch)) == STATUS_IO;
	     failing.nth++) {
		assert_int_equal(r.applier.applied.index, 0);
		assert_int_equal(r.applier.level, 1);
		assert_int_equal(r.applier.event_count, 0);
		assert_int_equal(ops.bytes(r.store), 0);
	}

	assert_int_equal(failing.batch.calls, failing.nth - 1);
	assert_string_equal(test_machine_log(&r.store->reader, &text),
			    "root;a;b;");
	for (size_t i = 0; i < COUNT_OF(batch); i++) {
		entry_unref(batch[i]);
	}
	buffer_deinit(&text);
	drop(&r);
}

TEST(a_damaged_record_of_kv_is_reported)
{
	static const char *const keys[] = {"mapplied", "mmembersat", "sh1",
					   "sh12345678"};

	for (size_t i = 0; i < COUNT_OF(keys); i++) {
		struct kv_batch *b;
		struct replica r;
		uint64_t sum;

		GIVEN_REPLICA(&r);
		b = r.store->ops->begin(r.store, nullptr, nullptr);
		kv_put(b, bytes_of_text(keys[i]), bytes_of_text("\377"));
		assert_int_equal(r.store->ops->commit(r.store, b), 0);

		assert_int_equal(keys[i][0] == 'm'
					 ? applier_reload(&r.applier)
					 : kv_sessions_sum(&r.store->reader,
							   &sum),
				 STATUS_CORRUPT);
		drop(&r);
	}
}
