/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the heap is trimmed once after work, and only rarely while the process is busy,
 * unless free memory makes the process too large. */
#include <malloc.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/heap_trim.h"
#include "tests/lib/unit.h"

TEST(work_is_followed_by_one_trim)
{
	struct heap_trim t = {};

	assert_false(heap_trim_watch(&t, 5000, 20));
	assert_false(heap_trim_watch(&t, 10000, 270)); /* busy */
	assert_false(heap_trim_watch(&t, 15000, 520)); /* still busy */
	assert_false(heap_trim_watch(&t, 19999, 520)); /* only a pause */
	assert_true(heap_trim_watch(&t, 20000, 769));
	assert_false(heap_trim_watch(&t, 25000, 790));
	assert_false(heap_trim_watch(&t, 3600000, 20000));
}

TEST(a_request_waits_for_an_idle_period)
{
	struct heap_trim t = {};

	heap_trim_request(&t);
	assert_true(heap_trim_watch(&t, 5000, 20));
	heap_trim_request(&t);
	assert_false(heap_trim_watch(&t, 10000, 3000));
	assert_true(heap_trim_watch(&t, 15000, 3020));
	assert_false(heap_trim_watch(&t, 20000, 3040));
}

TEST(endless_work_is_trimmed_twice_a_minute)
{
	struct heap_trim t = {};

	for (uint64_t ms = 5000; ms <= 60000; ms += 5000) {
		assert_int_equal(heap_trim_watch(&t, ms, ms), ms % 30000 == 0);
	}
	assert_true(
		heap_trim_watch(&t, 65000, 60000)); /* it has ended after all */
}

enum { MIB = 1 << 20 };

static char *blocks[280];
static size_t block_count;

static void grow_to(size_t mib)
{
	while (block_count < mib) {
		blocks[block_count++] = memset(mem_alloc(MIB), 1, MIB);
	}
}

/* Free a block amid the heap, grow the heap, and return whether the block was trimmed. */
static bool is_trimmed_on_the_way_to(size_t mib)
{
	char *hole = memset(mem_alloc(MIB * 3 / 4), 1, MIB * 3 / 4);
	char *page = hole + MIB / 2 - (uintptr_t)hole % (size_t)getpagesize();
	unsigned char residency;

	grow_to(block_count + 1);
	mem_free(hole);
	grow_to(mib);
	assert_int_equal(mincore(page, 1, &residency), 0);
	return (residency & 1) == 0;
}

TEST(only_a_large_process_that_has_grown_is_trimmed)
{
	if (mallinfo2().arena == 0) {
		return; /* a sanitizer has its own allocator */
	}
	assert_int_equal(mallopt(M_MMAP_THRESHOLD, 2 * MIB), 1);
	/* A huge page could fill a hole again. */
	(void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
	heap_trim_limit_growth();
	for (int round = 0; round < 2; round++) {
		assert_false(is_trimmed_on_the_way_to(150));
		assert_true(is_trimmed_on_the_way_to(193));
		assert_false(is_trimmed_on_the_way_to(202));
		assert_true(is_trimmed_on_the_way_to(280));
		while (block_count > 0) {
			mem_free(blocks[--block_count]);
		}
		(void)malloc_trim(0);
	}
}
