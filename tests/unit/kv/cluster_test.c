/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: an operation proposed on any node is applied exactly once while
 * leaders stop and return. All nodes end with the same state. A fresh read sees
 * what another node has acknowledged.
 *
 * The tests run three real nodes with RocksDB over loopback. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "kv/kv.h"
#include "kv/status/status.h"
#include "tests/lib/deadline.h"
#include "tests/lib/fakes/test_machine.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/node_fixture.h"

enum { NODES = 3, ROUNDS = 4, OPERATIONS_MAX = 20000, PIPELINE = 8 };

struct operation {
	char text[16];
	int status;
	struct member *member;
};

struct member {
	struct cluster *cluster;
	int number;
	char *name;
	char *directory;
	char address[32];
	struct kv *kv; /* nullptr: stopped */
	pthread_t writer;
	/* The cluster's lock guards these. */
	bool writing;
	size_t budget; /* operations still to be written */
	size_t waiting;
};

struct cluster {
	char directory[64];
	struct kv_peer peers[NODES];
	struct member members[NODES];
	struct kv_machine machine;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	/* lock guards these. */
	struct operation operations[OPERATIONS_MAX];
	size_t operation_count;
	size_t acknowledged;
};

/* --- Lifecycle ------------------------------------------------------------ */

static void on_failed(void *, const char *line)
{
	fprintf(stderr, "node failed: %s\n", line);
	abort();
}

static void start_member(struct member *m)
{
	struct kv_config config = {
		.name = m->name,
		.data = m->directory,
		.listen = m->address,
		.peers = m->cluster->peers,
		.peer_count = NODES,
		.timeout_ms = (unsigned)deadline_ms(),
		.session_ms = LIMIT_SESSION_MS,
		.machine = &m->cluster->machine,
		.failed = on_failed,
	};
	struct buffer problem = {};
	int rc = kv_open(&config, &m->kv, &problem);

	if (rc != 0) {
		fail_msg("%s", buffer_text(&problem));
	}
	buffer_deinit(&problem);
}

static void stop_member(struct member *m)
{
	kv_close(m->kv);
	m->kv = nullptr;
}

static int setup(void **state)
{
	struct cluster *c = calloc(1, sizeof *c);

	strcpy(c->directory, "/tmp/test_kv_cluster.XXXXXX");
	assert_non_null(mkdtemp(c->directory));
	c->machine = test_machine_new(nullptr);
	pthread_mutex_init(&c->lock, nullptr);
	pthread_cond_init(&c->changed, nullptr);
	for (int i = 0; i < NODES; i++) {
		struct member *m = &c->members[i];

		m->cluster = c;
		m->number = i;
		m->name = mem_printf("n%d", i + 1);
		m->directory = mem_printf("%s/%s", c->directory, m->name);
		fixture_address((size_t)i, m->address);
		c->peers[i] = (struct kv_peer){m->name, m->address};
	}
	*state = c;
	return 0;
}

static int teardown(void **state)
{
	struct cluster *c = *state;
	char command[128];

	for (int i = 0; i < NODES; i++) {
		if (c->members[i].kv != nullptr) {
			stop_member(&c->members[i]);
		}
		mem_free(c->members[i].name);
		mem_free(c->members[i].directory);
	}
	pthread_cond_destroy(&c->changed);
	pthread_mutex_destroy(&c->lock);
	snprintf(command, sizeof command, "rm -rf '%s'", c->directory);
	assert_int_equal(system(command), 0);
	free(c);
	return 0;
}

/* --- Writing -------------------------------------------------------------- */

static void on_done(void *context, int status, struct bytes)
{
	struct operation *o = context;
	struct cluster *c = o->member->cluster;

	pthread_mutex_lock(&c->lock);
	o->status = status;
	o->member->waiting--;
	c->acknowledged += status == 0 ? 1 : 0;
	pthread_cond_broadcast(&c->changed);
	pthread_mutex_unlock(&c->lock);
}

static struct operation *propose(struct member *m)
{
	struct cluster *c = m->cluster;
	struct operation *o;

	pthread_mutex_lock(&c->lock);
	o = c->operation_count < OPERATIONS_MAX
		    ? &c->operations[c->operation_count++]
		    : nullptr;
	if (o != nullptr) {
		snprintf(o->text, sizeof o->text, "%d.%zu", m->number,
			 c->operation_count);
		o->status = 1;
		o->member = m;
		m->waiting++;
	}
	pthread_mutex_unlock(&c->lock);
	if (o != nullptr) {
		(void)kv_propose(m->kv, bytes_of_text(o->text),
				 clock_ms() + (unsigned)deadline_ms(), on_done,
				 o);
	}
	return o;
}

static void await_answers(struct member *m, size_t at_most)
{
	struct cluster *c = m->cluster;

	pthread_mutex_lock(&c->lock);
	while (m->waiting > at_most) {
		pthread_cond_wait(&c->changed, &c->lock);
	}
	pthread_mutex_unlock(&c->lock);
}

/* Wait for permission to write once more. Return false if the writer must
 * stop. */
static bool may_write(struct member *m)
{
	struct cluster *c = m->cluster;
	bool may;

	pthread_mutex_lock(&c->lock);
	while (m->writing && (m->budget == 0 || m->waiting >= PIPELINE)) {
		pthread_cond_wait(&c->changed, &c->lock);
	}
	may = m->writing;
	m->budget -= may ? 1 : 0;
	pthread_mutex_unlock(&c->lock);
	return may;
}

static void *write_on(void *context)
{
	struct member *m = context;

	while (may_write(m)) {
		(void)propose(m);
	}
	await_answers(m, 0);
	return nullptr;
}

static void start_writing(struct member *m)
{
	pthread_mutex_lock(&m->cluster->lock);
	m->writing = true;
	pthread_mutex_unlock(&m->cluster->lock);
	assert_int_equal(pthread_create(&m->writer, nullptr, write_on, m), 0);
}

static void stop_writing(struct member *m)
{
	pthread_mutex_lock(&m->cluster->lock);
	m->writing = false;
	m->budget = 0;
	pthread_cond_broadcast(&m->cluster->changed);
	pthread_mutex_unlock(&m->cluster->lock);
	assert_int_equal(pthread_join(m->writer, nullptr), 0);
}

/* Allow every writer `each` more operations, and wait until `awaited` more are
 * acknowledged. The count begins before a writer can use its new budget. */
static void grant_and_await(struct cluster *c, size_t each, size_t awaited)
{
	size_t target;

	pthread_mutex_lock(&c->lock);
	target = c->acknowledged + awaited;
	for (int i = 0; i < NODES; i++) {
		c->members[i].budget += c->members[i].writing ? each : 0;
	}
	pthread_cond_broadcast(&c->changed);
	while (c->acknowledged < target) {
		pthread_cond_wait(&c->changed, &c->lock);
	}
	pthread_mutex_unlock(&c->lock);
}

static bool is_led(void *context)
{
	const struct member *m = context;
	struct kv_status *status = malloc(sizeof *status);
	bool is;

	kv_status(m->kv, status);
	is = status->leader[0] != 0;
	free(status);
	return is;
}

static void GIVEN_CLUSTER(struct cluster *c)
{
	for (int i = 0; i < NODES; i++) {
		start_member(&c->members[i]);
	}
	for (int i = 0; i < NODES; i++) {
		struct operation *o;

		do {
			/* Without a leader the proposal may be refused at
			 * once. */
			assert_true(
				fixture_await_until(is_led, &c->members[i]));
			o = propose(&c->members[i]);
			assert_non_null(o);
			await_answers(&c->members[i], 0);
		} while (o->status != 0);
	}
}

/* --- Reading -------------------------------------------------------------- */

struct read {
	struct cluster *cluster;
	bool done;
	int status;
	bool fell_back;
};

static void on_ready(void *context, int status, bool fell_back)
{
	struct read *r = context;

	pthread_mutex_lock(&r->cluster->lock);
	r->status = status;
	r->fell_back = fell_back;
	r->done = true;
	pthread_cond_broadcast(&r->cluster->changed);
	pthread_mutex_unlock(&r->cluster->lock);
}

static void pass_barrier(struct member *m, enum kv_reads reads)
{
	struct read r = {.cluster = m->cluster};

	(void)kv_barrier(m->kv, reads, on_ready, &r);
	pthread_mutex_lock(&m->cluster->lock);
	while (!r.done) {
		pthread_cond_wait(&m->cluster->changed, &m->cluster->lock);
	}
	pthread_mutex_unlock(&m->cluster->lock);
	assert_int_equal(r.status, 0);
	assert_false(r.fell_back);
}

static size_t count_in(const char *log, const char *text)
{
	char needle[24];
	size_t count = 0;

	snprintf(needle, sizeof needle, ";%s;", text);
	for (const char *at = strstr(log, needle); at != nullptr;
	     at = strstr(at + 1, needle)) {
		count++;
	}
	return count;
}

static void assert_sees(struct member *m, enum kv_reads reads, const char *text)
{
	struct buffer log = {};

	pass_barrier(m, reads);
	assert_int_equal(
		count_in(test_machine_log(kv_newest(m->kv), &log), text), 1);
	buffer_deinit(&log);
}

static struct member *leader(struct cluster *c)
{
	struct kv_status *status = malloc(sizeof *status);
	int number;

	pass_barrier(&c->members[0], KV_READS_STRICT);
	kv_status(c->members[0].kv, status);
	assert_int_equal(sscanf(status->leader, "n%d", &number), 1);
	assert_in_range(number, 1, NODES);
	free(status);
	return &c->members[number - 1];
}

/* --- Judging -------------------------------------------------------------- */

static size_t check_log(struct cluster *c, const char *log)
{
	size_t acknowledged = 0;

	for (size_t i = 0; i < c->operation_count; i++) {
		const struct operation *o = &c->operations[i];
		size_t count = count_in(log, o->text);

		if (o->status == 0) {
			assert_int_equal(count, 1);
			acknowledged++;
		} else if (o->status == STATUS_UNKNOWN) {
			assert_in_range(count, 0, 1);
		} else {
			assert_int_equal(count, 0);
		}
	}
	return acknowledged;
}

static void assert_exactly_once(struct cluster *c, size_t acknowledged_min)
{
	struct buffer log = {};
	struct buffer other = {};

	pass_barrier(&c->members[0], KV_READS_STRICT);
	(void)test_machine_log(kv_newest(c->members[0].kv), &log);
	for (int i = 1; i < NODES; i++) {
		pass_barrier(&c->members[i], KV_READS_STRICT);
		(void)test_machine_log(kv_newest(c->members[i].kv), &other);
		assert_true(
			bytes_equal(buffer_bytes(&log), buffer_bytes(&other)));
	}
	assert_true(check_log(c, buffer_text(&log)) >= acknowledged_min);
	buffer_deinit(&log);
	buffer_deinit(&other);
}

#define CLUSTER_TEST(name) TEST_WITH(name, setup, teardown)

/* --- Promises ------------------------------------------------------------- */

CLUSTER_TEST(a_fresh_read_sees_what_another_node_acknowledged)
{
	struct cluster *c = *state;

	GIVEN_CLUSTER(c);
	for (int i = 0; i < 100; i++) {
		struct operation *o = propose(&c->members[i % NODES]);

		await_answers(o->member, 0);
		assert_int_equal(o->status, 0);
		assert_sees(&c->members[(i + 1) % NODES], KV_READS_FRESH,
			    o->text);
		assert_sees(&c->members[(i + 2) % NODES], KV_READS_STRICT,
			    o->text);
	}
}

CLUSTER_TEST(leaders_come_and_go_and_everything_happens_once)
{
	struct cluster *c = *state;

	GIVEN_CLUSTER(c);
	for (int i = 0; i < NODES; i++) {
		start_writing(&c->members[i]);
	}
	for (int round = 0; round < ROUNDS; round++) {
		struct member *m = leader(c);

		grant_and_await(c, 150, 150);
		stop_writing(m);
		stop_member(m);
		grant_and_await(c, 50, 80);
		start_member(m);
		start_writing(m);
		grant_and_await(c, 20, 20);
	}
	for (int i = 0; i < NODES; i++) {
		stop_writing(&c->members[i]);
	}

	assert_exactly_once(c, (size_t)ROUNDS * 250);
}

CLUSTER_TEST(a_whole_cluster_restarts_with_what_it_had)
{
	struct cluster *c = *state;

	GIVEN_CLUSTER(c);
	for (int i = 0; i < 200; i++) {
		(void)propose(&c->members[i % NODES]);
	}
	for (int i = 0; i < NODES; i++) {
		await_answers(&c->members[i], 0);
	}
	for (int i = 0; i < NODES; i++) {
		stop_member(&c->members[i]);
	}

	GIVEN_CLUSTER(c);

	assert_exactly_once(c, 200);
}

/* --- Damage --------------------------------------------------------------- */

/* Run a shell command in which $D is the data directory of m. */
static void shell(struct member *m, const char *command)
{
	char *line = mem_printf("D=%s; %s", m->directory, command);

	assert_int_equal(system(line), 0);
	mem_free(line);
}

static void write_some(struct cluster *c, struct member *but)
{
	for (int i = 0; i < 100; i++) {
		struct member *m = &c->members[i % NODES];

		if (m != but) {
			(void)propose(m);
		}
	}
	for (int i = 0; i < NODES; i++) {
		await_answers(&c->members[i], 0);
	}
}

/* Assert that all nodes, including m, have everything, and that the damaged
 * files of m are kept. */
static void assert_repaired(struct cluster *c, struct member *m)
{
	struct operation *o;

	do {
		o = propose(m);
		await_answers(m, 0);
	} while (o->status != 0);
	assert_exactly_once(c, 150);
	shell(m, "test -e $D/damaged/log && test -e $D/damaged/state && "
		 "ls -d $D/damaged/state-*");
}

CLUSTER_TEST(a_corrupt_state_is_repaired)
{
	struct cluster *c = *state;
	struct member *m = &c->members[1];

	GIVEN_CLUSTER(c);
	write_some(c, nullptr);
	stop_member(m);
	write_some(c, m);
	shell(m, "for f in $D/state-*/*.sst; do printf '\\377\\377\\377' |"
		 " dd of=$f bs=1 seek=20 conv=notrunc 2>/dev/null; done");
	start_member(m);
	assert_repaired(c, m);
	stop_member(m);
	start_member(m); /* it is a normal member again */
	assert_repaired(c, m);
}

CLUSTER_TEST(a_rolled_back_state_is_repaired)
{
	struct cluster *c = *state;
	struct member *m = &c->members[2];

	GIVEN_CLUSTER(c);
	write_some(c, nullptr);
	stop_member(m);
	shell(m, "cp -r $D/state-1 $D/old");
	start_member(m);
	write_some(c, nullptr);
	stop_member(m);
	shell(m, "rm -r $D/state-1 && mv $D/old $D/state-1");
	start_member(m);
	assert_repaired(c, m);
}
