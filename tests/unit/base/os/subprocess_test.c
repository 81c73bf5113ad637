/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a subprocess keeps no descriptor of its parent, such as that of the mount. */
#include <fcntl.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os/subprocess.h"
#include "tests/lib/unit.h"

static void tell_if_open(int socket, const void *fd)
{
	bool is_open = fcntl(*(const int *)fd, F_GETFD) >= 0;

	(void)send(socket, &is_open, sizeof is_open, 0);
}

TEST(it_closes_them_if_its_sockets_took_the_last_free_ones)
{
	int kept = open("/dev/null", O_RDONLY);
	struct subprocess child;
	struct rlimit before;
	bool is_open = true;
	int next[2];

	assert_int_equal(pipe(next), 0);
	close(next[0]);
	close(next[1]);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE,
				   &(struct rlimit){(rlim_t)next[1] + 1,
						    before.rlim_max}),
			 0);
	child = subprocess_start(
		&(struct subprocess_task){"child", tell_if_open, &kept});
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);

	assert_int_equal(recv(child.socket, &is_open, sizeof is_open, 0), 1);
	assert_false(is_open);
	subprocess_stop(&child);
	close(kept);
}
