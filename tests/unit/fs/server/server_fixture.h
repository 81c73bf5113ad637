/* SPDX-License-Identifier: Apache-2.0 */
/* server_fixture.h - a control socket on top of a fake kv, for cmocka tests. */
#ifndef TESTS_UNIT_FS_SERVER_SERVER_FIXTURE_H
#define TESTS_UNIT_FS_SERVER_SERVER_FIXTURE_H

#include "fs/cli/client.h"
#include "fs/server/control.h"
#include "fs/status/local/holdings.h"
#include "fs/tree/tree.h"
#include "tests/lib/fakes/fake_kv.h"

struct server_fixture {
	char directory[32];
	char *socket;
	struct kv_machine machine;
	struct kv *kv;
	struct control *control; /* nullptr: a test has stopped it */
};

/* cmocka fixtures whose state is a struct server_fixture. After the "rootless"
 * setup the tree has no root yet. */
int server_fixture_setup(void **state);
int server_fixture_setup_rootless(void **state);
int server_fixture_teardown(void **state);

/* Apply an operation to the tree. Return its errno. */
int server_fixture_apply(const struct server_fixture *w,
			 const struct fs_op *op);

/* Wait until all users together hold this many. */
void server_fixture_await_holding(enum holding kind, uint64_t count);
/* Wait until fake_kv_opened_views() has reached the count. */
void server_fixture_await_views(const struct server_fixture *w, long count);

struct client *server_fixture_connect(const struct server_fixture *w);
void server_fixture_send(struct client *client, const char *command,
			 const char *path, struct bytes data);
/* Receive a complete response and return its errno. Its data is appended to
 * out, which may be nullptr. */
int server_fixture_receive(struct client *client, struct buffer *out);

/* Send a request on a new connection and receive the response. */
int server_fixture_ask(const struct server_fixture *w, const char *command,
		       const char *path, struct bytes data, struct buffer *out);
int server_fixture_do(const struct server_fixture *w, const char *command,
		      const char *path);
int server_fixture_set(const struct server_fixture *w, const char *path,
		       const char *text);
void server_fixture_assert_content(const struct server_fixture *w,
				   const char *path, const char *text);

#endif
