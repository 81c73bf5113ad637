/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the control socket answers `health` whatever else it is asked to do,
 * and serves many watches without reading the state for each. */
#include <errno.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "fs/control/watch_protocol.h"
#include "fs/status/local/holdings.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/server_fixture.h"

static const struct bytes nothing;

static void restart(struct server_fixture *w, struct control_config config)
{
	struct buffer problem = {};

	config.kv = w->kv;
	config.socket = w->socket;
	config.timeout_ms = (unsigned)deadline_ms();
	control_stop(w->control);
	assert_int_equal(control_start(&config, &w->control, &problem), 0);
	buffer_deinit(&problem);
}

static void assert_answers_health(const struct server_fixture *w)
{
	assert_int_equal(server_fixture_do(w, "health", ""), 0);
	assert_int_equal(server_fixture_do(w, "status", ""), 0);
	assert_int_equal(server_fixture_do(w, "metrics", ""), 0);
}

static void assert_refused(struct client *client, const char *reason)
{
	struct message_response response;

	assert_int_equal(client_receive(client, &response), 0);
	assert_int_equal(response.error, EAGAIN);
	assert_non_null(strstr(response.reason, reason));
	client_close(client);
}

static void close_all(struct client **clients, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		client_close(clients[i]);
	}
}

/* Return the request of a watch that is up to date and waits. */
static struct message_request waiting_request(const struct server_fixture *w)
{
	struct message_request r = {.command = "watch",
				    .path = "/",
				    .arg_count = WATCH_ARG_COUNT,
				    .args = {"now", "-", "look", "forever"}};
	struct client *client = server_fixture_connect(w);
	struct buffer out = {};

	assert_int_equal(server_fixture_set(w, "/first", ""), 0);
	assert_int_equal(client_send(client, &r), 0);
	assert_int_equal(server_fixture_receive(client, &out), 0);
	assert_int_equal(sscanf(buffer_text(&out), "%63s %63s",
				r.args[WATCH_ARG_POSITION],
				r.args[WATCH_ARG_CLUSTER]),
			 2);
	strcpy(r.args[WATCH_ARG_MODE], "wait");
	buffer_deinit(&out);
	client_close(client);
	return r;
}

/* Watch /fNUMBER. */
static struct client *watch(const struct server_fixture *w,
			    struct message_request *r, size_t number)
{
	struct client *client = server_fixture_connect(w);

	snprintf(r->path, sizeof r->path, "/f%zu", number);
	assert_int_equal(client_send(client, r), 0);
	return client;
}

/* --- Long steps ----------------------------------------------------------- */

static sem_t has_begun, may_end;

/* It stands for any step that takes long. */
static void upgrade_slowly(void *, const struct control_upgrade *request)
{
	sem_post(&has_begun);
	sem_wait(&may_end);
	request->done(request->context, 0, "done");
}

#define FIXTURE_TEST(name)                                                     \
	TEST_WITH(name, server_fixture_setup, server_fixture_teardown)

FIXTURE_TEST(long_steps_delay_neither_health_nor_watches)
{
	struct server_fixture *w = *state;
	struct message_request r = waiting_request(w);
	struct client *slow[8], *watcher;

	sem_init(&has_begun, 0, 0);
	sem_init(&may_end, 0, 0);
	restart(w, (struct control_config){.upgrade = upgrade_slowly});
	assert_int_equal(server_fixture_set(w, "/f1", ""), 0);
	for (size_t i = 0; i < COUNT_OF(slow); i++) {
		slow[i] = server_fixture_connect(w);
		server_fixture_send(slow[i], "upgrade", "", nothing);
	}
	sem_wait(&has_begun);

	assert_answers_health(w);
	watcher = watch(w, &r, 1);
	assert_int_equal(server_fixture_receive(watcher, nullptr), 0);

	for (size_t i = 0; i < COUNT_OF(slow); i++) {
		sem_post(&may_end);
	}
	for (size_t i = 0; i < COUNT_OF(slow); i++) {
		assert_int_equal(server_fixture_receive(slow[i], nullptr), 0);
	}
	close_all(slow, COUNT_OF(slow));
	client_close(watcher);
}

/* --- Places --------------------------------------------------------------- */

/* 16 descriptors are 10 watches, 4 commands and 2 spare ones. */
FIXTURE_TEST(health_is_answered_when_all_places_are_taken)
{
	struct server_fixture *w = *state;
	struct message_request r = waiting_request(w);
	struct client *clients[10 + 4 + 3], *surplus;

	restart(w, (struct control_config){.descriptors_max = 16});
	fake_kv_hold_proposals(w->kv, true);
	for (size_t i = 0; i < 14; i++) {
		clients[i] =
			i < 10 ? watch(w, &r, i) : server_fixture_connect(w);
		if (i >= 10) {
			server_fixture_send(clients[i], "set", "/a", nothing);
		}
	}
	server_fixture_await_holding(HOLDING_WATCHES, 10);
	server_fixture_await_holding(HOLDING_COMMANDS, 4);

	assert_refused(watch(w, &r, 10), "maximum of 10 watches");
	surplus = server_fixture_connect(w);
	server_fixture_send(surplus, "get", "/a", nothing);
	assert_refused(surplus, "maximum of 4 commands");
	for (size_t i = 14; i < COUNT_OF(clients); i++) {
		clients[i] = server_fixture_connect(w); /* and stay silent */
	}
	assert_answers_health(w);

	assert_int_equal(holding_use(HOLDING_WATCHES).total, 10);
	fake_kv_hold_proposals(w->kv, false);
	assert_int_equal(server_fixture_receive(clients[10], nullptr), 0);
	close_all(clients, COUNT_OF(clients));
	server_fixture_await_holding(HOLDING_WATCHES, 0);
}

/* --- Watches -------------------------------------------------------------- */

FIXTURE_TEST(each_of_1000_watches_gets_its_event_and_no_other)
{
	static struct client *clients[1000];
	struct server_fixture *w = *state;
	struct message_request r = waiting_request(w);
	struct buffer out = {};
	char path[32];

	for (size_t i = 0; i < COUNT_OF(clients); i++) {
		clients[i] = watch(w, &r, i);
	}
	server_fixture_await_holding(HOLDING_WATCHES, COUNT_OF(clients));
	assert_answers_health(w);

	for (size_t i = 0; i < COUNT_OF(clients); i++) {
		assert_false(client_wait(clients[i], 0));
		snprintf(path, sizeof path, "/f%zu", i);
		assert_int_equal(server_fixture_set(w, path, ""), 0);
		fake_kv_notify(w->kv);
	}

	for (size_t i = 0; i < COUNT_OF(clients); i++) {
		buffer_reset(&out);
		assert_int_equal(server_fixture_receive(clients[i], &out), 0);
		snprintf(path, sizeof path, " /f%zu\n", i);
		assert_string_equal(strrchr(buffer_text(&out), ' '), path);
	}
	close_all(clients, COUNT_OF(clients));
	buffer_deinit(&out);
}

FIXTURE_TEST(a_wait_with_a_limit_ends_after_what_has_passed)
{
	struct server_fixture *w = *state;
	struct message_request r = waiting_request(w);
	struct buffer out = {};
	struct client *client;
	char position[64];

	assert_int_equal(server_fixture_set(w, "/other", ""), 0);
	strcpy(r.args[WATCH_ARG_WAIT], "10");
	client = watch(w, &r, 1);

	assert_int_equal(server_fixture_receive(client, &out), 0);
	assert_string_equal(strrchr(buffer_text(&out), ' '), " 0\n");
	assert_int_equal(sscanf(buffer_text(&out), "%63s", position), 1);
	assert_string_not_equal(position, r.args[WATCH_ARG_POSITION]);
	client_close(client);
	buffer_deinit(&out);
}

int main(void)
{
	struct rlimit limit;

	getrlimit(RLIMIT_NOFILE, &limit);
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
	return unit_run(nullptr, nullptr);
}
