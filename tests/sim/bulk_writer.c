/* SPDX-License-Identifier: Apache-2.0 */
/* bulk_writer.c - overwrites a few files again and again, and ignores the
 * results. This forces log compaction and makes the state large enough to
 * exercise snapshot transfers. In some runs it also forgets now and then, which
 * makes the nodes cut their logs at any point and delays snapshots. */
#include <stdio.h>
#include <string.h>

#include "fs/tree/tree.h"
#include "tests/sim/sim_internal.h"

/* The faults can last many times as long as planned. Without a bound, a slow
 * link could then not carry the backlog within the time for the recovery. */
enum { WRITES_MAX = 2000 };
static const char PREFIX[] = "bulk"; /* of the files */

static struct {
	unsigned files;
	uint32_t bytes; /* the maximum size of a write */
	uint64_t gap_ns, written_ns;
	unsigned count; /* of operations */
	int node;	/* the node that makes the next write */
	struct sim_random random;
} bulk;

static void on_written(void *, int status, struct bytes)
{
	if (status == 0) {
		bulk.written_ns = sim.now;
	}
}

void bulk_committed(struct bytes operation)
{
	struct fs_op op;

	if (fs_op_decode(operation, &op) == 0 && op.kind == FS_OP_SET &&
	    op.name.size > strlen(PREFIX) &&
	    memcmp(op.name.data, PREFIX, strlen(PREFIX)) == 0) {
		bulk.written_ns = sim.now;
	}
}

uint64_t bulk_written_ns(void)
{
	return bulk.written_ns;
}

static void write_one(void *)
{
	struct kv *kv = sim_kv(bulk.node);
	struct fs_op op = {.kind = FS_OP_SET, .dir = FS_ROOT, .mode = 0644};
	struct buffer operation = {};
	struct buffer data = {};
	size_t size = (size_t)sim_below(&bulk.random, bulk.bytes);
	char name[16];

	(void)snprintf(name, sizeof name, "%s%u", PREFIX,
		       (unsigned)sim_below(&bulk.random, bulk.files));
	while (data.size < size) {
		uint64_t word = sim_draw(&bulk.random);

		buffer_append(&data, &word, sizeof word);
	}
	op.name = bytes_of_text(name);
	op.data = buffer_bytes(&data);
	if (bulk.files % 4 == 0 && ++bulk.count % 64 == 0) {
		op = (struct fs_op){.kind = FS_OP_FORGET};
	}
	fs_op_encode(&op, &operation);
	(void)kv_propose(kv, buffer_bytes(&operation),
			 clock_ms() + sim.plan.timeout_ms, on_written, nullptr);
	buffer_deinit(&operation);
	buffer_deinit(&data);
}

static void run(void *)
{
	for (unsigned left = WRITES_MAX; left > 0 && sim.phase != SIM_RECOVERY;
	     left--) {
		sim_sleep(1 + sim_below(&bulk.random, 2 * bulk.gap_ns));
		bulk.node = (int)sim_below(&bulk.random, sim_nodes());
		(void)sim_call(bulk.node, write_one, nullptr);
	}
}

void bulk_begin(void)
{
	bulk.random = sim_stream();
	bulk.count = 0;
	bulk.written_ns = 0;
	bulk.files = 1 + (unsigned)sim_below(&bulk.random, 40);
	bulk.bytes = sim.plan.entry_bytes_max - 1024;
	bulk.gap_ns = sim.plan.faults_ms * SIM_MS /
		      (100 + sim_below(&bulk.random, 1400));
	if (sim_below(&bulk.random, 2) == 0 &&
	    !sim_has_feature(FEATURE_SLOW_LINES)) {
		sim_spawn(SIM_WORLD, "bulk", run, nullptr);
	}
}
