/* SPDX-License-Identifier: Apache-2.0 */
/* replay - applies one log with this build of kv and the tree.
 *
 *   replay make SEED COUNT LEVEL >LOG   write random entries, as nodes propose
 *                                       them, while the level rises to LEVEL
 *   replay play <LOG                    apply them; print hashes regularly
 *
 * Its builds of all releases read the same logs. While they know the level in
 * force, they must print the same. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/apply/apply.h"
#include "kv/apply/command.h"
#include "raft/transport/wire.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/tools/replay_ops.h"

enum {
	SESSIONS = 3,
	HEAD_BYTES = 20, /* kind, time, size */
	PRINT_EVERY = 100,
};

struct replica {
	struct store *store;
	struct kv_machine machine;
	struct feed feed;
	struct applier applier;
	uint64_t results; /* a hash of all results */
	bool says;	  /* it prints its hashes */
};

static void open_replica(struct replica *r)
{
	*r = (struct replica){.store = memstore_open(nullptr)};
	feed_init(&r->feed);
	fs_machine(0, 0, &r->machine);
	CHECK(applier_init(&r->applier, r->store, &r->machine, &r->feed) == 0);
}

static void close_replica(struct replica *r)
{
	applier_deinit(&r->applier);
	feed_deinit(&r->feed);
	r->store->ops->close(r->store);
}

static void mix(uint64_t *hash, struct bytes data)
{
	for (size_t i = 0; i < data.size; i++) {
		*hash = (*hash ^ data.data[i]) * 1099511628211ULL;
	}
}

/* This takes over the caller's reference to e. */
static void apply(struct replica *r, struct entry *e)
{
	e->index = r->applier.applied.index + 1;
	e->term = 1;
	CHECK(applier_apply(&r->applier, &e, 1) == 0);
	for (size_t i = 0; i < r->applier.event_count; i++) {
		const struct apply_event *event = &r->applier.events[i];

		mix(&r->results, applier_result(&r->applier, event));
	}
	if (r->says && e->index % PRINT_EVERY == 0) {
		printf("%" PRIu64 " %016" PRIx64 " %016" PRIx64 "\n", e->index,
		       memstore_hash(&r->store->reader, bytes_of("", 0)),
		       r->results);
	}
	entry_unref(e);
}

/* --- Making --------------------------------------------------------------- */

static void write_entry(const struct entry *e)
{
	uint8_t head[HEAD_BYTES];

	put_le32(head, (uint32_t)e->kind);
	put_le64(head + 4, e->time_ns);
	put_le64(head + 12, e->size);
	CHECK(fwrite(head, sizeof head, 1, stdout) == 1);
	CHECK(e->size == 0 || fwrite(e->data, e->size, 1, stdout) == 1);
}

static struct entry *configuration(uint32_t level)
{
	struct wire_config config = {
		.level = level,
		.count = 1,
		.members = {{.name = "n1", .id = 7, .address = "a:1"}},
	};
	struct buffer record = {};
	struct entry *e;

	config.cluster[0] = 1;
	wire_encode_config(&record, &config);
	e = entry_new(ENTRY_MEMBERS, record.data, record.size);
	buffer_deinit(&record);
	return e;
}

struct maker {
	struct replica replica;
	struct replay_ops generate;
	uint32_t level;
	uint64_t time_ns;
	uint64_t sessions[SESSIONS]; /* the log indexes that opened them */
	uint64_t numbers[SESSIONS];
	uint64_t openings[SESSIONS];
};

static uint64_t below(struct maker *m, uint64_t bound)
{
	return treegen_random(&m->generate.tree, bound);
}

static void add(struct maker *m, struct entry *e)
{
	m->time_ns += below(m, 3) * 400000000;
	e->time_ns = m->time_ns;
	write_entry(e);
	apply(&m->replica, e);
}

static void open_session(struct maker *m, size_t i)
{
	struct session_owner owner = {100 + i, 1, ++m->openings[i]};

	add(m,
	    command_open(&owner, owner.opening % 4 != 0 ? m->sessions[i] : 0));
	m->sessions[i] = m->replica.applier.applied.index;
	m->numbers[i] = 0;
}

/* Sometimes corrupt the operation, or give it an unknown kind. Such operations
 * have a result too, unless they end the node. */
static void spoil(struct maker *m, struct buffer *operation)
{
	uint64_t chance = below(m, 40);

	if (chance == 0 && operation->size > 0) {
		operation->data[below(m, operation->size)] ^= 0x11;
	} else if (chance == 1) {
		struct fs_op op = {.kind = (enum fs_op_kind)99};

		buffer_reset(operation);
		fs_op_encode(&op, operation);
	}
}

static void add_operation(struct maker *m)
{
	size_t i = below(m, SESSIONS);
	struct fs_op op =
		replay_ops_next(&m->generate, &m->replica.store->reader,
				m->level, m->sessions[i]);
	struct buffer operation = {};
	struct fs_result result;
	struct entry *e;

	fs_op_encode(&op, &operation);
	spoil(m, &operation);
	if (replay_ops_is_fatal(buffer_bytes(&operation), m->level)) {
		buffer_deinit(&operation);
		return;
	}
	e = command_operation(buffer_bytes(&operation));
	m->numbers[i]++;
	command_stamp(e, m->sessions[i], m->numbers[i], m->numbers[i]);
	add(m, e);
	if (m->replica.applier.event_count > 0 &&
	    fs_result_decode(applier_result(&m->replica.applier,
					    &m->replica.applier.events[0]),
			     &result) == 0) {
		replay_ops_learn(&m->generate, &op, &result);
	}
	buffer_deinit(&operation);
}

static void add_any(struct maker *m)
{
	uint64_t chance = below(m, 200);

	if (chance == 0) {
		open_session(m, below(m, SESSIONS));
	} else if (chance == 1) {
		add(m, entry_new(ENTRY_NOOP, nullptr, 0));
	} else if (chance == 2 && m->level == 1) { /* of no known kind */
		add(m, entry_new(ENTRY_COMMAND, "\x42\x01x", 3));
	} else if (chance == 3) {
		size_t i = below(m, SESSIONS);

		add(m, command_end(m->sessions[i]));
		open_session(m, i);
	} else {
		add_operation(m);
	}
}

/* Each level below the last gets a tenth of the entries. Return false if the log
 * lacks a kind of operation. */
static bool make(uint64_t seed, uint64_t count, uint64_t last_level)
{
	struct maker m = {.level = 1, .time_ns = 1700000000ULL * 1000000000};
	struct buffer init_root = {};
	int missed;

	open_replica(&m.replica);
	replay_ops_init(&m.generate, seed);
	add(&m, configuration(m.level));
	m.replica.machine.init_root(m.replica.machine.context, &init_root);
	add(&m, command_init_root(buffer_bytes(&init_root)));
	for (size_t i = 0; i < SESSIONS; i++) {
		open_session(&m, i);
	}
	for (uint64_t i = 0; i < count; i++) {
		if (m.level < last_level && i >= m.level * count / 10) {
			add(&m, configuration(++m.level));
		}
		add_any(&m);
	}
	missed = replay_ops_missed(&m.generate, m.level);
	if (missed != 0) {
		fprintf(stderr, "no operation of kind %d succeeded\n", missed);
	}
	buffer_deinit(&init_root);
	replay_ops_deinit(&m.generate);
	close_replica(&m.replica);
	return missed == 0;
}

/* --- Playing -------------------------------------------------------------- */

static bool next_entry(struct entry **e)
{
	uint8_t head[HEAD_BYTES];
	size_t size;

	if (fread(head, sizeof head, 1, stdin) != 1) {
		return false;
	}
	size = (size_t)get_le64(head + 12);
	CHECK(size <= LIMIT_ENTRY_BYTES);
	*e = entry_new((enum entry_kind)get_le32(head), nullptr, size);
	(*e)->time_ns = get_le64(head + 4);
	return size == 0 || fread((*e)->data, size, 1, stdin) == 1;
}

static void play(void)
{
	struct replica r;
	struct entry *e;

	open_replica(&r);
	r.says = true;
	while (next_entry(&e)) {
		apply(&r, e);
	}
	printf("%" PRIu64 " entries\n", r.applier.applied.index);
	close_replica(&r);
}

int main(int argc, char **argv)
{
	if (argc == 5 && strcmp(argv[1], "make") == 0) {
		return !make(strtoull(argv[2], nullptr, 10),
			     strtoull(argv[3], nullptr, 10),
			     strtoull(argv[4], nullptr, 10));
	}
	if (argc == 2 && strcmp(argv[1], "play") == 0) {
		play();
		return 0;
	}
	fprintf(stderr, "usage: replay make SEED COUNT LEVEL | replay play\n");
	return 2;
}
