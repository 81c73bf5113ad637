/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the last close of a truncating handle is recognized beside any number of
 * other descriptors of the file, and the cost does not grow with that number. */
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

#include "fs/mount/kernel/descriptors.h"
#include "fs/mount/truncate/truncate_wait.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

static int descriptor_count, examined_count;

int descriptors_count_writable(pid_t, uint32_t, uint64_t, int count_max)
{
	examined_count += MIN(descriptor_count, count_max);
	return MIN(descriptor_count, count_max);
}

/* Only reads call these two. */
pid_t request_caller(fuse_req_t)
{
	CHECK(false);
}

void request_barrier(struct request *, enum kv_reads, request_next)
{
	CHECK(false);
}

/* The opener has so many descriptors before the open, and after its first close. */
static bool close_waits(int before_count, int after_count)
{
	struct mount m;
	struct request r = {.mount = &m, .ino = 7};
	struct handle *other;
	bool waits;

	GIVEN_MOUNT(&m);
	other = handle_new(&m.handles, 7, false, 1);
	handle_set_writable(&m.handles, other, true);
	r.handle = GIVEN_TRUNCATING(&m, 7);
	examined_count = 0;
	descriptor_count = before_count;
	truncate_wait_opening(&r, r.handle);
	descriptor_count = after_count;
	/* The fixture gives each call the next thread. */
	r.handle->opening.caller = fuse_req_ctx(nullptr)->pid + 1;
	waits = truncate_wait_is_last_close(&r);
	truncate_order_abandon(&m, r.handle);
	truncate_order_close(&m, other);
	handles_deinit(&m.handles);
	return waits;
}

TEST(the_last_close_waits)
{
	for (int count = 0; count < 100; count++) {
		assert_true(close_waits(count, count));
	}
}

TEST(the_close_after_a_redirection_does_not_wait)
{
	assert_false(close_waits(0, 1));
	assert_false(close_waits(31, 32));
}

TEST(few_of_many_descriptors_are_examined)
{
	assert_true(close_waits(1000, 1000));
	assert_int_equal(examined_count, 64);
}
