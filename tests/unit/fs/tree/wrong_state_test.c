/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: whichever key of a state is changed, missing or added, operations,
 * reads and gc() neither crash nor hang. An operation gets a result or reports
 * damage, which begins a repair. What gc() proposes from such a state takes
 * nothing from a right one.
 *
 * FAULTS=N draws so many faults in each tree. */
#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fs/tree/history/revision_reader.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/inode.h"
#include "kv/apply/session.h"
#include "tests/lib/deadline.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/unit.h"
#include "tests/tools/mutation.h"
#include "tests/tools/replay_ops.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum {
	TREES = 4,
	TREE_OPERATIONS = 300,
	FAULTS = 250,
	OPERATIONS = 40, /* after each fault */
	SESSIONS = 3,
	INOS = 150, /* those below it are examined */
	LEVEL = FS_LEVEL_UNDO,
};
constexpr uint64_t SECOND_NS = 1000000000;

static struct kv_machine machine;
static struct store *store;
static struct replay_ops generator;
static struct kv_at at;
static uint64_t first_session; /* of those that propose */
static struct buffer fault;    /* describes the present one */

static void tell_fault(int number)
{
	if (write(STDERR_FILENO, fault.data, fault.size) >= 0) {
		(void)signal(number, SIG_DFL);
	}
	(void)raise(number);
}

/* --- Operations ----------------------------------------------------------- */

static void ignore(void *, struct bytes notification)
{
	struct fs_notification decoded;

	assert_int_equal(fs_notification_decode(notification, &decoded), 0);
}

static struct kv_batch *begin(void)
{
	return store->ops->begin(store, ignore, nullptr);
}

/* Return false if the operation reports damage. */
static bool apply(struct kv_batch *b, struct bytes operation,
		  struct fs_result *result)
{
	struct buffer encoded = {};
	int rc;

	at.index++;
	at.time_ns += 7 * SECOND_NS;
	at.session = first_session + at.index % SESSIONS;
	rc = machine.apply(machine.context, b, &at, operation, &encoded);
	if (rc == 0) {
		assert_int_equal(
			fs_result_decode(buffer_bytes(&encoded), result), 0);
	} else if (rc != STATUS_CORRUPT) {
		fail_msg("%s after %s", status_text(rc), buffer_text(&fault));
	}
	buffer_deinit(&encoded);
	return rc == 0;
}

static bool apply_random(struct kv_batch *b, bool learns)
{
	struct fs_op op =
		replay_ops_next(&generator, &b->reader, LEVEL,
				first_session + (at.index + 1) % SESSIONS);
	struct buffer operation = {};
	struct fs_result result;
	bool is_applied;

	fs_op_encode(&op, &operation);
	is_applied = apply(b, buffer_bytes(&operation), &result);
	if (learns) {
		replay_ops_learn(&generator, &op, &result);
	}
	buffer_deinit(&operation);
	return is_applied;
}

/* The sessions that have made the first part of the tree leave dormant locks. */
static void replace_sessions(struct kv_batch *b)
{
	for (uint64_t i = 0; i < SESSIONS; i++) {
		struct session_change change;

		at.session = first_session + i;
		assert_int_equal(session_end(b, &at, &change), 0);
		assert_int_equal(machine.end_session(machine.context, b, &at),
				 0);
		session_stage(b, &(struct session){.id = 1 + i, .low = 1});
	}
	first_session = 1;
}

static void GIVEN_TREE(uint64_t seed)
{
	struct buffer root = {};
	struct fs_result result;
	struct kv_batch *b;

	store = memstore_open(nullptr);
	at = (struct kv_at){.time_ns = 1700000000 * SECOND_NS, .level = LEVEL};
	replay_ops_init(&generator, seed);
	b = begin();
	first_session = 1 + SESSIONS;
	for (uint64_t id = first_session; id < first_session + SESSIONS; id++) {
		session_stage(b, &(struct session){.id = id, .low = 1});
	}
	machine.init_root(machine.context, &root);
	assert_true(apply(b, buffer_bytes(&root), &result));
	for (int i = 0; i < TREE_OPERATIONS; i++) {
		if (i == TREE_OPERATIONS * 3 / 4) {
			replace_sessions(b);
		}
		assert_true(apply_random(b, true));
	}
	assert_int_equal(store->ops->commit(store, b), 0);
	buffer_deinit(&root);
}

/* --- Reads ---------------------------------------------------------------- */

static bool look_up(void *context, const struct fs_dirent *entry)
{
	struct fs_attr attr;

	return fs_lookup(context, FS_ROOT, entry->name, &attr) <= 0;
}

static void skip_lock(void *, uint64_t, const struct fs_lock *, bool)
{
}

static void read_inode(struct kv_reader *r, uint64_t ino, struct buffer *out)
{
	uint64_t offset = 0;

	assert_true(fs_read(r, ino, 0, 4096, out, nullptr) <= 0);
	assert_true(fs_readlink(r, ino, out) <= 0);
	assert_true(fs_listxattr(r, ino, out) <= 0);
	assert_true(fs_readdir(r, ino, 0, UINT64_MAX, look_up, r) <= 0);
	assert_true(fs_seek(r, ino, FS_SEEK_HOLE, &offset) <= 0);
}

static void read_all(struct kv_reader *r)
{
	struct fs_revisions revisions = {};
	struct fs_journal_span span = {};
	struct fs_revision_reader old;
	struct buffer out = {};
	bool has_old = fs_revisions(r, &revisions) == 0 &&
		       fs_revision_reader_init(&old, r, revisions.oldest) == 0;
	uint64_t number;

	for (uint64_t ino = FS_ROOT; ino < INOS; ino++) {
		buffer_reset(&out);
		read_inode(r, ino, &out);
		assert_true(fs_display_path(r, ino, &out) <= 0);
		if (has_old) {
			read_inode(&old.reader, ino, &out);
		}
	}
	assert_true(fs_locks(r, skip_lock, nullptr) <= 0);
	assert_true(fs_journal_find(r, (struct fs_position){}, &number) <= 0);
	if (fs_journal_span(r, &span) == 0) {
		assert_in_range(span.next - span.first, 0,
				LIMIT_JOURNAL_EVENTS);
	}
	buffer_deinit(&out);
}

/* --- A leader with a wrong state ------------------------------------------ */

struct leader {
	struct kv_gc gc;
	struct buffer operations; /* each is its size and its bytes */
};

/* A node reports nothing to a leader that does not know its session. */
static bool is_held(const struct kv_gc *t, uint64_t id)
{
	struct session holder;

	return session_load(t->reader, 1 + id % SESSIONS, &holder) == 0;
}

static void collect(const struct kv_gc *t, struct bytes operation)
{
	struct leader *l = CONTAINER_OF((uintptr_t)t, struct leader, gc);

	buffer_append(&l->operations, &operation.size, sizeof operation.size);
	buffer_append_bytes(&l->operations, operation);
}

static void run_gc(struct leader *l, struct kv_reader *r)
{
	*l = (struct leader){.gc = {.reader = r,
				    .now_ns = at.time_ns,
				    .applied_everywhere = at.index,
				    .held = is_held,
				    .propose = collect}};
	machine.gc(machine.context, &l->gc);
}

static bool apply_all(struct kv_batch *b, const struct buffer *operations)
{
	struct fs_result result;
	bool is_applied = true;
	size_t size;

	for (size_t pos = 0; pos < operations->size && is_applied;
	     pos += sizeof size + size) {
		memcpy(&size, operations->data + pos, sizeof size);
		is_applied = apply(
			b, bytes_of(operations->data + pos + sizeof size, size),
			&result);
	}
	return is_applied;
}

/* Every inode is in use and every revision is young, so only names in staging
 * directories may go. */
static void assert_nothing_is_lost(struct kv_reader *after)
{
	struct kv_reader *before = &store->reader;
	struct fs_revisions had, has;
	struct buffer path = {};
	struct fs_attr attr;

	assert_int_equal(fs_revisions(before, &had), 0);
	assert_int_equal(fs_revisions(after, &has), 0);
	if (has.oldest != had.oldest) {
		fail_msg("revisions expire after %s", buffer_text(&fault));
	}
	for (uint64_t ino = FS_ROOT; ino < INOS; ino++) {
		if ((fs_getattr(before, ino, &attr) == 0 &&
		     fs_getattr(after, ino, &attr) != 0) ||
		    fs_display_path(before, ino, &path) !=
			    fs_display_path(after, ino, &path)) {
			fail_msg("inode %d is lost after %s", (int)ino,
				 buffer_text(&fault));
		}
	}
	buffer_deinit(&path);
}

/* --- Faults --------------------------------------------------------------- */

static void GIVEN_NO_GARBAGE(void)
{
	for (int i = 0; i < 5; i++) {
		struct kv_batch *b = begin();
		struct leader leader;

		run_gc(&leader, &b->reader);
		assert_true(apply_all(b, &leader.operations));
		assert_int_equal(store->ops->commit(store, b), 0);
		buffer_deinit(&leader.operations);
	}
}

static void survive(const struct mutation *m)
{
	struct kv_batch *b = begin();
	struct kv_at before = at;
	struct leader leader;
	bool runs;
	int rc;

	mutation_stage(m, b);
	read_all(&b->reader);
	run_gc(&leader, &b->reader);
	runs = apply_all(b, &leader.operations);
	for (int i = 0; i < OPERATIONS && runs; i++) {
		runs = apply_random(b, false);
	}
	rc = machine.end_session(machine.context, b, &at);
	assert_true(rc == 0 || rc == STATUS_CORRUPT);
	rc = machine.forget_session(machine.context, b, &at);
	assert_true(rc == 0 || rc == STATUS_CORRUPT);
	store->ops->abort(store, b);

	at = before;
	b = begin();
	assert_true(apply_all(b, &leader.operations));
	assert_nothing_is_lost(&b->reader);
	store->ops->abort(store, b);
	at = before;
	buffer_deinit(&leader.operations);
}

TEST(any_single_fault_is_survived)
{
	const char *wanted = getenv("FAULTS");
	uint64_t count =
		wanted != nullptr ? strtoull(wanted, nullptr, 10) : FAULTS;

	(void)signal(SIGABRT, tell_fault);
	(void)signal(SIGALRM, tell_fault);
	for (uint64_t tree = 1; tree <= TREES; tree++) {
		GIVEN_TREE(tree);
		GIVEN_NO_GARBAGE();
		for (uint64_t seed = 0; seed < count; seed++) {
			struct mutation m;

			mutation_draw(&m, &store->reader,
				      seed % 2 ? MUTATION_CHANGE
					       : seed / 2 % MUTATION_KINDS,
				      seed << 8 | tree);
			buffer_reset(&fault);
			mutation_describe(&m, &fault);
			buffer_printf(&fault, "\n");
			(void)alarm((unsigned)deadline_seconds());
			survive(&m);
			mutation_deinit(&m);
		}
		replay_ops_deinit(&generator);
		store->ops->close(store);
	}
	(void)alarm(0);
	buffer_deinit(&fault);
}

/* --- Faults that are rarely drawn ----------------------------------------- */

static int status_with_inode(struct tree_fixture *k, struct fs_attr wrong,
			     const struct fs_op *op)
{
	struct inode inode = {};
	struct fs_attr right;
	struct kv_batch *b;
	int rc = 0;

	assert_int_equal(inode_get(fixture_reader(k), wrong.ino, &inode), 0);
	right = inode.attr;
	for (int is_right = 0; is_right <= 1; is_right++) {
		inode.attr = is_right ? right : wrong;
		b = k->store->ops->begin(k->store, nullptr, nullptr);
		inode_put(b, &inode);
		assert_int_equal(k->store->ops->commit(k->store, b), 0);
		rc = is_right ? rc : fixture_apply_failing(k, op, UINT_MAX);
	}
	inode_deinit(&inode);
	return rc;
}

TREE_TEST(a_name_of_an_inode_without_links_is_damage)
{
	struct fs_op op = {.kind = FS_OP_UNLINK,
			   .dir = FS_ROOT,
			   .name = bytes_of_text("f")};
	struct fs_attr attr =
		fixture_attr(*state, GIVEN_FILE(*state, FS_ROOT, "f"));

	attr.nlink = 0;
	assert_int_equal(status_with_inode(*state, attr, &op), STATUS_CORRUPT);
}

TREE_TEST(a_size_at_which_an_append_overflows_is_damage)
{
	struct fs_attr attr =
		fixture_attr(*state, GIVEN_FILE(*state, FS_ROOT, "f"));
	struct fs_op op = {.kind = FS_OP_WRITE,
			   .ino = attr.ino,
			   .flags = FS_APPEND,
			   .data = bytes_of_text("text")};

	attr.size = UINT64_MAX - 1;
	assert_int_equal(status_with_inode(*state, attr, &op), STATUS_CORRUPT);
}

static uint64_t oldest_after_expiry(struct tree_fixture *k)
{
	struct fs_op op = {.kind = FS_OP_EXPIRE, .oldest_revision = 3};
	struct fs_revisions revisions;

	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	return revisions.oldest;
}

TREE_TEST(young_revisions_stay_whatever_the_leader_proposes)
{
	struct tree_fixture *k = *state;

	k->level = LEVEL;
	for (int i = 0; i < 4; i++) {
		assert_int_equal(fixture_set(k, FS_ROOT, "f", "text"), 0);
		k->time_ns += 3600 * SECOND_NS;
	}
	assert_int_equal(oldest_after_expiry(k), 1);

	k->time_ns += SECOND_NS * 24 * 3600 * LIMIT_HISTORY_DAYS;
	assert_int_equal(oldest_after_expiry(k), 3);
}

int main(void)
{
	fs_machine(0, 0, &machine);
	return unit_run(nullptr, nullptr);
}
