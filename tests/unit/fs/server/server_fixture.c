/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/server/server_fixture.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/mem.h"
#include "tests/lib/deadline.h"

struct applied {
	struct fs_result result;
	sem_t done;
};

int server_fixture_setup(void **state)
{
	struct server_fixture *w = mem_zalloc(sizeof *w);
	struct kv_config config = {
		.name = "n1", .data = w->directory, .machine = &w->machine};
	struct control_config control = {.timeout_ms = (unsigned)deadline_ms()};
	struct buffer problem = {};

	strcpy(w->directory, "/tmp/control-XXXXXX");
	assert_non_null(mkdtemp(w->directory));
	fs_machine(0, 0, &w->machine);
	assert_int_equal(kv_open(&config, &w->kv, &problem), 0);
	w->socket = mem_printf("%s/control", w->directory);
	control.kv = w->kv;
	control.socket = w->socket;
	assert_int_equal(control_start(&control, &w->control, &problem), 0);
	buffer_deinit(&problem);
	*state = w;
	return 0;
}

int server_fixture_setup_rootless(void **state)
{
	int rc;

	setenv("FAKE_KV_UNBORN", "1", 1);
	rc = server_fixture_setup(state);
	unsetenv("FAKE_KV_UNBORN");
	return rc;
}

int server_fixture_teardown(void **state)
{
	struct server_fixture *w = *state;

	if (w->control) {
		control_stop(w->control);
	}
	kv_close(w->kv);
	rmdir(w->directory); /* proves that the socket is gone */
	assert_int_not_equal(access(w->directory, F_OK), 0);
	mem_free(w->socket);
	mem_free(w);
	return 0;
}

static void on_applied(void *context, int status, struct bytes result)
{
	struct applied *a = context;

	assert_int_equal(status, 0);
	assert_int_equal(fs_result_decode(result, &a->result), 0);
	assert_int_equal(sem_post(&a->done), 0);
}

int server_fixture_apply(const struct server_fixture *w, const struct fs_op *op)
{
	struct applied a;
	struct buffer operation = {};

	assert_int_equal(sem_init(&a.done, 0, 0), 0);
	fs_op_encode(op, &operation);
	kv_propose(w->kv, buffer_bytes(&operation), UINT64_MAX, on_applied, &a);
	assert_int_equal(sem_wait(&a.done), 0);
	sem_destroy(&a.done);
	buffer_deinit(&operation);
	return a.result.error;
}

void server_fixture_await_holding(enum holding kind, uint64_t count)
{
	for (int ms = 0; ms < deadline_ms() && holding_use(kind).total != count;
	     ms++) {
		usleep(1000);
	}
	assert_int_equal(holding_use(kind).total, count);
}

void server_fixture_await_views(const struct server_fixture *w, long count)
{
	for (int ms = 0;
	     ms < deadline_ms() && fake_kv_opened_views(w->kv) < count; ms++) {
		usleep(1000);
	}
	assert_true(fake_kv_opened_views(w->kv) >= count);
}

struct client *server_fixture_connect(const struct server_fixture *w)
{
	struct client *client = nullptr;

	assert_int_equal(client_open(w->socket, (unsigned)deadline_seconds(),
				     &client),
			 0);
	return client;
}

void server_fixture_send(struct client *client, const char *command,
			 const char *path, struct bytes data)
{
	struct message_request r = {.data = data};

	snprintf(r.command, sizeof r.command, "%s", command);
	snprintf(r.path, sizeof r.path, "%s", path);
	assert_int_equal(client_send(client, &r), 0);
}

int server_fixture_receive(struct client *client, struct buffer *out)
{
	struct message_response response;

	do {
		assert_int_equal(client_receive(client, &response), 0);
		if (out) {
			buffer_append_bytes(out, response.data);
		}
	} while (response.more);
	return response.error;
}

int server_fixture_ask(const struct server_fixture *w, const char *command,
		       const char *path, struct bytes data, struct buffer *out)
{
	struct client *client = server_fixture_connect(w);
	int error;

	server_fixture_send(client, command, path, data);
	error = server_fixture_receive(client, out);
	client_close(client);
	return error;
}

int server_fixture_do(const struct server_fixture *w, const char *command,
		      const char *path)
{
	return server_fixture_ask(w, command, path, bytes_of(nullptr, 0),
				  nullptr);
}

int server_fixture_set(const struct server_fixture *w, const char *path,
		       const char *text)
{
	return server_fixture_ask(w, "set", path, bytes_of_text(text), nullptr);
}

void server_fixture_assert_content(const struct server_fixture *w,
				   const char *path, const char *text)
{
	struct buffer out = {};

	assert_int_equal(server_fixture_ask(w, "get", path,
					    bytes_of(nullptr, 0), &out),
			 0);
	assert_string_equal(buffer_text(&out), text);
	buffer_deinit(&out);
}
