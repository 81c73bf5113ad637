/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the kernel gets the same reply to INIT with any libfuse, and no reply of a handler once
 * the mount is left to the next daemon. A socket stands for an inherited /dev/fuse. */
#include <errno.h>
#include <linux/fuse.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fs/mount/kernel/fuse_device.h"
#include "fs/mount/serve/init.h"
#include "fs/mount/serve/kernel_session.h"
#include "tests/lib/unit.h"

static struct mount m;
static int kernel;

static struct {
	struct fuse_out_header header;
	struct fuse_init_out init;
} message;

static int set_up(void **)
{
	struct buffer problem = {};
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
	kernel = ends[0];
	m = (struct mount){.config = {.source = "n1",
				      .takeover_state = takeover_state_create(),
				      .inherited_device = ends[1]},
			   .common.config = &m.config};
	return kernel_session_open(&m, &problem);
}

/* No descriptor of the device may stay open. */
static int tear_down(void **)
{
	kernel_session_leave(&m);
	kernel_session_close(&m);
	takeover_state_close(m.config.takeover_state);
	assert_int_equal(recv(kernel, &message, sizeof message, MSG_DONTWAIT),
			 0);
	return close(kernel);
}

#define SESSION_TEST(name) TEST_WITH(name, set_up, tear_down)

static bool kernel_receives(void)
{
	return recv(kernel, &message, sizeof message, MSG_DONTWAIT) > 0;
}

/* size: of the offer. libfuse answers first, but not this request. */
static void negotiate(uint32_t minor, uint32_t flags, size_t size)
{
	struct {
		struct fuse_in_header header;
		struct fuse_init_in offer;
	} request = {{.opcode = FUSE_INIT, .unique = 2},
		     {.major = 7,
		      .minor = minor,
		      .max_readahead = 131072,
		      .flags = flags,
		      .flags2 = UINT32_MAX}};

	assert_int_equal(
		init_answer(&m,
			    bytes_of(&request, sizeof request.header + size)),
		0);
	assert_true(kernel_receives());
	assert_int_not_equal(message.header.unique, 2);
	assert_true(kernel_receives());
	assert_int_equal(message.header.unique, 2);
	assert_int_equal(message.header.len, 80);
}

/* raftfs has no handler for it, so libfuse answers ENOSYS. */
static void serve_bmap(uint64_t unique)
{
	struct {
		struct fuse_in_header header;
		struct fuse_bmap_in in;
	} request = {.header = {.len = sizeof request,
				.opcode = FUSE_BMAP,
				.unique = unique}};
	struct fuse_buf buf = {.mem = &request, .size = sizeof request};

	fuse_session_process_buf(m.common.session, &buf);
}

SESSION_TEST(a_kernel_that_offers_everything_gets_the_chosen_features)
{
	negotiate(45, UINT32_MAX, sizeof(struct fuse_init_in));
	assert_int_equal(message.init.minor, 31);
	assert_int_equal(message.init.flags, 0x4054b473);
	assert_int_equal(message.init.flags2, 0x10);
	assert_int_equal(message.init.max_readahead, 131072);
	assert_int_equal(message.init.max_background, 64);
	assert_int_equal(message.init.congestion_threshold, 48);
	assert_int_equal(message.init.max_write, 1048576);
	assert_int_equal(message.init.max_pages, 2304);
	assert_int_equal(message.init.time_gran, 1);
	assert_true(m.maps_direct_io);
	assert_false(m.close_locks_inode);
}

SESSION_TEST(the_short_request_of_linux_5_10_gets_no_later_features)
{
	negotiate(32, 0x03fffffb, 16);
	assert_int_equal(message.init.flags, 0x0054b473);
	assert_int_equal(message.init.flags2, 0);
	assert_false(m.maps_direct_io);
	assert_true(m.close_locks_inode);
}

SESSION_TEST(a_mount_that_is_left_sends_notifications_but_no_replies)
{
	negotiate(45, UINT32_MAX, sizeof(struct fuse_init_in));
	serve_bmap(4);
	assert_true(kernel_receives());
	assert_int_equal(message.header.unique, 4);
	assert_int_equal(message.header.error, -ENOSYS);

	kernel_session_leave(&m);
	serve_bmap(6);
	assert_false(kernel_receives());
	assert_int_equal(fuse_device_invalidate_attributes(mount_device(&m), 1),
			 0);
	assert_true(kernel_receives());
	assert_int_equal(message.header.error, FUSE_NOTIFY_INVAL_INODE);
}
