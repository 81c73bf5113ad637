/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the control socket tolerates garbage, clients that disconnect, and a
 * stop while requests are in progress. Only its owner can use it. */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/tree/tree.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/server_fixture.h"

#define FIXTURE_TEST(name)                                                     \
	TEST_WITH(name, server_fixture_setup, server_fixture_teardown)

/* --- What peers do -------------------------------------------------------- */

FIXTURE_TEST(one_connection_serves_many_requests)
{
	struct server_fixture *w = *state;
	struct client *client = server_fixture_connect(w);
	struct buffer out = {};

	/* All requests are sent before the first response is read. */
	server_fixture_send(client, "set", "/a", bytes_of_text("1"));
	server_fixture_send(client, "set", "/a", bytes_of_text("2"));
	server_fixture_send(client, "get", "/a", bytes_of(nullptr, 0));

	assert_int_equal(server_fixture_receive(client, nullptr), 0);
	assert_int_equal(server_fixture_receive(client, nullptr), 0);
	assert_int_equal(server_fixture_receive(client, &out), 0);
	assert_string_equal(buffer_text(&out), "2");
	buffer_deinit(&out);
	client_close(client);
}

static int raw_connection(const struct server_fixture *w)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	snprintf(address.sun_path, sizeof address.sun_path, "%s", w->socket);
	assert_int_equal(
		connect(fd, (struct sockaddr *)&address, sizeof address), 0);
	return fd;
}

/* Assert that the daemon closes the connection without a response. */
static void assert_cut_off(const struct server_fixture *w, const void *bytes,
			   size_t size)
{
	int fd = raw_connection(w);
	char byte;

	assert_int_equal(send(fd, bytes, size, MSG_NOSIGNAL), size);
	assert_true(recv(fd, &byte, 1, 0) <= 0);
	close(fd);
}

FIXTURE_TEST(garbage_closes_the_connection_only)
{
	/* Header: size 1 Gi, protocol version 1, kind request. */
	static const uint8_t huge[16] = {0, 0, 0, 0x40, 1, 1};
	struct server_fixture *w = *state;
	struct message_request r = {.command = "status"};
	struct buffer replayed = {};

	/* This frame is numbered as the second, but is sent first. */
	message_encode_request(&r, 1, &replayed);

	assert_cut_off(w, "GET / HTTP/1.1\r\n\r\n", 18);
	assert_cut_off(w, huge, sizeof huge);
	assert_cut_off(w, replayed.data, replayed.size);
	assert_int_equal(server_fixture_do(w, "status", ""), 0);
	buffer_deinit(&replayed);
}

/* The header shows that the frame is too large, so the daemon does not wait for
 * the body. */
FIXTURE_TEST(a_frame_larger_than_any_request_is_cut_off_at_once)
{
	uint8_t header[16] = {};
	struct server_fixture *w = *state;

	put_le32(header, MESSAGE_REQUEST_BYTES + 1);
	header[4] = 1;
	header[5] = MESSAGE_REQUEST;

	assert_cut_off(w, header, sizeof header);
}

FIXTURE_TEST(a_peer_may_leave_at_any_moment)
{
	struct server_fixture *w = *state;
	struct buffer request = {};
	struct message_request r = {.command = "get", .path = "/big"};
	struct buffer big = {};

	memset(buffer_reserve(&big, LIMIT_WRITE_BYTES), 'b', LIMIT_WRITE_BYTES);
	buffer_grow(&big, LIMIT_WRITE_BYTES);
	assert_int_equal(server_fixture_ask(w, "set", "/big",
					    buffer_bytes(&big), nullptr),
			 0);
	message_encode_request(&r, 0, &request);

	for (size_t size = 0; size <= request.size; size++) {
		int fd = raw_connection(w);

		assert_int_equal(send(fd, request.data, size, MSG_NOSIGNAL),
				 size);
		close(fd);
	}

	assert_int_equal(server_fixture_do(w, "get", "/big"), 0);
	buffer_deinit(&big);
	buffer_deinit(&request);
}

FIXTURE_TEST(a_change_goes_on_when_its_peer_has_left)
{
	struct server_fixture *w = *state;
	struct client *client = server_fixture_connect(w);

	fake_kv_hold_proposals(w->kv, true);
	server_fixture_send(client, "set", "/key", bytes_of_text("v"));
	assert_true(fake_kv_wait_held(w->kv, 1));
	client_close(client);
	fake_kv_hold_proposals(w->kv, false);
	assert_int_equal(server_fixture_set(w, "/later", ""), 0); /* in order */

	server_fixture_assert_content(w, "/key", "v");
}

static atomic_int dying_peer = -1;

/* The peer is killed and its run ends, just before the daemon looks for it. */
static void find_no_fence(void *, pid_t, uint32_t,
			  struct fs_caller_fence *fence)
{
	int fd = atomic_exchange(&dying_peer, -1);

	if (fd >= 0) {
		(void)shutdown(fd, SHUT_RDWR);
	}
	fence->count = 0;
}

FIXTURE_TEST(a_change_is_dropped_if_its_fence_cannot_be_known)
{
	struct server_fixture *w = *state;
	struct control_config config = {.kv = w->kv,
					.socket = w->socket,
					.timeout_ms = (unsigned)deadline_ms(),
					.find_fence = find_no_fence};
	struct message_request r = {.command = "set", .path = "/late"};
	struct buffer request = {};
	struct buffer problem = {};
	char byte;
	int fd;

	control_stop(w->control);
	assert_int_equal(control_start(&config, &w->control, &problem), 0);
	message_encode_request(&r, 0, &request);
	dying_peer = fd = raw_connection(w);
	assert_int_equal(send(fd, request.data, request.size, MSG_NOSIGNAL),
			 request.size);
	assert_int_equal(recv(fd, &byte, 1, 0), 0);

	assert_int_equal(server_fixture_set(w, "/other", ""), 0);
	server_fixture_await_holding(HOLDING_COMMANDS, 0);
	assert_int_equal(server_fixture_do(w, "get", "/late"), ENOENT);
	close(fd);
	buffer_deinit(&request);
	buffer_deinit(&problem);
}

FIXTURE_TEST(a_slow_change_holds_up_nobody_else)
{
	struct server_fixture *w = *state;
	struct client *client = server_fixture_connect(w);

	assert_int_equal(server_fixture_set(w, "/other", "o"), 0);
	fake_kv_hold_proposals(w->kv, true);
	server_fixture_send(client, "set", "/key", bytes_of_text("v"));
	assert_true(fake_kv_wait_held(w->kv, 1));

	server_fixture_assert_content(w, "/other", "o");
	fake_kv_hold_proposals(w->kv, false);
	assert_int_equal(server_fixture_receive(client, nullptr), 0);
	client_close(client);
}

FIXTURE_TEST(a_stop_answers_or_drops_what_is_under_way)
{
	struct server_fixture *w = *state;
	struct client *waiting = server_fixture_connect(w);
	struct client *idle = server_fixture_connect(w);
	struct message_response response;

	fake_kv_hold_proposals(w->kv, true);
	server_fixture_send(waiting, "set", "/key", bytes_of_text("v"));
	assert_true(fake_kv_wait_held(w->kv, 1));

	control_stop(w->control);
	w->control = nullptr;

	assert_true(fake_kv_wait_held(w->kv, 0));
	assert_int_equal(client_receive(waiting, &response), -ECONNRESET);
	assert_int_equal(client_receive(idle, &response), -ECONNRESET);
	client_close(waiting);
	client_close(idle);
}

/* --- The socket itself ---------------------------------------------------- */

FIXTURE_TEST(the_socket_is_for_its_owner_only)
{
	struct server_fixture *w = *state;
	struct stat st;

	assert_int_equal(lstat(w->socket, &st), 0);
	assert_int_equal(st.st_mode, S_IFSOCK | 0600);
}

FIXTURE_TEST(a_stale_socket_is_replaced)
{
	struct server_fixture *w = *state;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct buffer problem = {};
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	control_stop(w->control);
	snprintf(address.sun_path, sizeof address.sun_path, "%s", w->socket);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address),
			 0);
	close(fd);

	assert_int_equal(
		control_start(&(struct control_config){.kv = w->kv,
						       .socket = w->socket},
			      &w->control, &problem),
		0);
	assert_int_equal(server_fixture_do(w, "status", ""), 0);
	buffer_deinit(&problem);
}

/* Another daemon may have started in a new directory at the same path. */
FIXTURE_TEST(the_end_removes_the_own_socket_alone)
{
	struct server_fixture *w = *state;
	char *moved = mem_printf("%s.moved", w->directory);
	char *own = mem_printf("%s/%s", moved, strrchr(w->socket, '/') + 1);
	struct buffer problem = {};

	assert_int_equal(rename(w->directory, moved), 0);
	assert_int_equal(mkdir(w->directory, 0700), 0);
	fclose(fopen(w->socket, "w")); /* the other daemon's socket */

	control_stop(w->control);

	assert_int_equal(access(own, F_OK), -1);
	assert_int_equal(unlink(w->socket), 0);
	assert_int_equal(rmdir(moved), 0);
	assert_int_equal(
		control_start(&(struct control_config){.kv = w->kv,
						       .socket = w->socket},
			      &w->control, &problem),
		0);
	buffer_deinit(&problem);
	mem_free(own);
	mem_free(moved);
}

FIXTURE_TEST(what_is_no_socket_is_left_alone)
{
	struct server_fixture *w = *state;
	struct buffer problem = {};
	char *path = mem_printf("%s/file", w->directory);
	struct control *control;

	fclose(fopen(path, "w"));

	assert_int_equal(control_start(&(struct control_config){.kv = w->kv,
								.socket = path},
				       &control, &problem),
			 STATUS_IO);
	assert_non_null(strstr(buffer_text(&problem), path));
	assert_int_equal(unlink(path), 0);
	buffer_deinit(&problem);
	mem_free(path);
}

FIXTURE_TEST(a_path_too_long_for_a_socket_is_refused)
{
	struct server_fixture *w = *state;
	struct buffer problem = {};
	struct control *control;
	char path[128] = "/tmp/";

	memset(path + 5, 'p', sizeof path - 6);

	assert_int_equal(control_start(&(struct control_config){.kv = w->kv,
								.socket = path},
				       &control, &problem),
			 STATUS_INVALID);
	assert_non_null(strstr(buffer_text(&problem), "longer than"));
	buffer_deinit(&problem);
}
