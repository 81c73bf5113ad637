/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/node/node_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/log.h"
#include "base/mem.h"
#include "tests/lib/deadline.h"

/* --- The client ----------------------------------------------------------- */

static size_t on_take(void *context, struct entry **entries, size_t count_max,
		      size_t bytes_max)
{
	struct fixture_node *k = context;
	size_t count = 0, bytes = 0;

	pthread_mutex_lock(&k->mutex);
	while (count < count_max && k->taken < k->waiting_count &&
	       (count == 0 || bytes + k->payload_bytes <= bytes_max)) {
		struct entry *e =
			entry_new(ENTRY_COMMAND, nullptr, k->payload_bytes);

		memset(e->data, 0, e->size);
		put_le32(e->data, k->waiting[k->taken++]);
		bytes += e->size;
		entries[count++] = e;
	}
	pthread_mutex_unlock(&k->mutex);
	return count;
}

/* Remove a number from any position of the waiting list. */
static void answered(struct fixture_node *k, uint32_t number)
{
	for (size_t i = 0; i < k->waiting_count; i++) {
		if (k->waiting[i] != number) {
			continue;
		}
		memmove(k->waiting + i, k->waiting + i + 1,
			(k->waiting_count - i - 1) * sizeof *k->waiting);
		k->waiting_count--;
		k->taken -= i < k->taken;
		return;
	}
}

static void apply(struct fixture_node *k, const struct entry *e)
{
	uint32_t number;

	CHECK(e->index == k->applied + 1);
	k->applied = e->index;
	k->applied_term = e->term;
	if (e->kind == ENTRY_MEMBERS) {
		buffer_reset(&k->members);
		buffer_append_bytes(&k->members, entry_bytes(e));
		k->members_index = e->index;
	}
	if (e->kind != ENTRY_COMMAND) {
		return;
	}
	CHECK(e->time_ns > 0 && e->term > 0);
	number = get_le32(e->data);
	CHECK(number < FIXTURE_NUMBERS_MAX);
	if (k->seen[number]) {
		return;
	}
	k->seen[number] = 1;
	k->numbers[k->applied_count++] = number;
	answered(k, number);
}

static void on_commit(void *context, struct entry **entries, size_t count)
{
	struct fixture_node *k = context;
	raft_index applied;
	bool holding;

	pthread_mutex_lock(&k->mutex);
	CHECK(!k->in_load); /* nothing is delivered during a load (raft/node/transfer/snap.h, S3) */
	for (size_t i = 0; i < count; i++) {
		apply(k, entries[i]);
		entry_unref(entries[i]);
	}
	applied = k->applied;
	holding = k->holding;
	pthread_cond_broadcast(&k->changed);
	pthread_mutex_unlock(&k->mutex);
	if (!holding) {
		node_applied(k->node, applied);
	}
}

static void on_route(void *context, bool open)
{
	struct fixture_node *k = context;

	pthread_mutex_lock(&k->mutex);
	k->route = open;
	k->ways += open;
	k->taken = open ? k->taken : 0;
	pthread_cond_broadcast(&k->changed);
	pthread_mutex_unlock(&k->mutex);
}

static void on_read(void *context, uint64_t ticket, raft_index index,
		    int status)
{
	struct fixture_node *k = context;

	pthread_mutex_lock(&k->mutex);
	CHECK(ticket == k->read_ticket);
	k->read_ticket = 0;
	k->read_index = index;
	k->read_status = status;
	pthread_cond_broadcast(&k->changed);
	pthread_mutex_unlock(&k->mutex);
}

static void on_message(void *context, raft_id from, struct bytes message)
{
	struct fixture_node *k = context;

	pthread_mutex_lock(&k->mutex);
	k->message_from = from;
	k->message_size = message.size;
	pthread_cond_broadcast(&k->changed);
	pthread_mutex_unlock(&k->mutex);
}

static void on_role(void *, const struct raft_status *status)
{
	CHECK(status->term > 0);
}

static void on_changed(void *context, uint64_t ticket, int status,
		       const char *text, const struct member_invited *invited)
{
	struct fixture_node *k = context;

	pthread_mutex_lock(&k->mutex);
	CHECK(ticket == k->change_ticket);
	if (invited != nullptr) {
		(void)snprintf(k->invited_text, sizeof k->invited_text,
			       "%s%s at %s", invited->name,
			       invited->replaces_itself ? " again" : "",
			       invited->contact != nullptr ? invited->contact
							   : "no address");
	}
	k->change_ticket = 0;
	k->change_status = status;
	(void)snprintf(k->change_text, sizeof k->change_text, "%s", text);
	pthread_cond_broadcast(&k->changed);
	pthread_mutex_unlock(&k->mutex);
}

static raft_ms on_tick(void *, raft_ms now)
{
	return now + 250;
}

static void on_failed(void *context, const char *line)
{
	struct fixture_node *k = context;

	pthread_mutex_lock(&k->mutex);
	(void)snprintf(k->failed, sizeof k->failed, "%s", line);
	pthread_cond_broadcast(&k->changed);
	pthread_mutex_unlock(&k->mutex);
}

static int on_verify(void *context, const char *,
		     bool (*goes_on)(void *caller, size_t bytes), void *caller)
{
	struct fixture_node *k = context;

	if (!goes_on(caller, 1)) {
		return STATUS_ENDED;
	}
	return atomic_exchange(&k->next_snapshot_is_rotten, false)
		       ? STATUS_CORRUPT
		       : 0;
}

static bool is_suspect(void *context)
{
	const struct fixture_node *k = context;

	return k->is_suspect;
}

static const struct node_client client = {
	.take = on_take,
	.commit = on_commit,
	.route = on_route,
	.read_done = on_read,
	.message = on_message,
	.role = on_role,
	.changed = on_changed,
	.tick = on_tick,
	.failed = on_failed,
	.is_suspect = is_suspect,
	.snapshot = fixture_on_snapshot,
	.verify = on_verify,
	.load = fixture_on_load,
};

/* --- Lifecycle ------------------------------------------------------------ */

void fixture_address(size_t i, char address[32])
{
	unsigned pid = (unsigned)getpid();

	(void)snprintf(address, 32, "127.%u.%u.%u:%u", 128 + (pid >> 16) % 127,
		       pid >> 8 & 255, pid & 255, 7421 + (unsigned)i);
}

void fixture_init(struct fixture *fixture, size_t count)
{
	char root[] = "/tmp/raftfs-fixture-XXXXXX";

	memset(fixture, 0, sizeof *fixture);
	log_setup("fixture", getenv("FIXTURE_LOG") != nullptr
				     ? LOG_LEVEL_DEBUG
				     : LOG_LEVEL_ERROR);
	CHECK(mkdtemp(root) != nullptr);
	strcpy(fixture->root, root);
	fixture->count = fixture->made = count;
	for (size_t i = 0; i < count; i++) {
		struct fixture_node *k = &fixture->nodes[i];
		char name[sizeof k->name];

		k->fixture = fixture;
		(void)snprintf(name, sizeof name, "n%u", (unsigned)i + 1);
		strcpy(k->name, name);
		fixture_address(i, k->address);
		(void)snprintf(k->directory, sizeof k->directory, "%s/%s", root,
			       name);
		k->payload_bytes = 4;
		k->waiting =
			mem_alloc(FIXTURE_NUMBERS_MAX * sizeof *k->waiting);
		k->numbers =
			mem_alloc(FIXTURE_NUMBERS_MAX * sizeof *k->numbers);
		k->seen = mem_zalloc(FIXTURE_NUMBERS_MAX);
		pthread_mutex_init(&k->mutex, nullptr);
		pthread_cond_init(&k->changed, nullptr);
		fixture->peers[i] = (struct node_peer){k->name, k->address};
	}
}

static void remove_tree(const char *path)
{
	char *command = mem_printf("rm -r -f '%s'", path);

	CHECK(system(command) == 0);
	mem_free(command);
}

void fixture_deinit(struct fixture *fixture)
{
	for (size_t i = 0; i < fixture->made; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		fixture_stop(k);
		pthread_mutex_destroy(&k->mutex);
		pthread_cond_destroy(&k->changed);
		buffer_deinit(&k->members);
		mem_free(k->waiting);
		mem_free(k->numbers);
		mem_free(k->seen);
	}
	remove_tree(fixture->root);
}

int fixture_open(struct fixture_node *k, struct buffer *problem)
{
	struct node_config config = {
		.name = k->name,
		.data = k->directory,
		.listen = k->listen,
		.secret = k->secret,
		.peers = k->fixture->peers,
		.peer_count = k->fixture->count,
		.heartbeat_ms = 50, /* half the usual: tests wait less */
		.election_ms = k->fixture->election_ms != 0
				       ? k->fixture->election_ms
				       : FIXTURE_ELECTION_MS,
		/* A leader that must stay must also survive a slow disk. */
		.disk_stall_ms = 10 * k->fixture->election_ms,
		.segment_bytes = k->fixture->log_bytes,
		.log_bytes = k->fixture->log_bytes,
		.cut_tail_entries = k->fixture->log_bytes != 0 ? 8 : 0,
		.snapshot_rate = k->fixture->snapshot_rate,
		.level_newest = k->level_newest,
		.level_rest_ms = k->fixture->level_rest_ms,
		.only_loopback = k->fixture->only_loopback,
		.repair = true,
		.client = &client,
		.context = k,
	};
	struct node_peer own = {k->name, k->address};
	struct node_identity identity;
	int rc;

	if (k->alone || k->join != nullptr) {
		config.peers = &own;
		config.peer_count = k->alone ? 1 : 0;
		config.join = k->join;
	}
	rc = node_open(&config, &k->node, problem);

	if (rc == 0) {
		node_identity(k->node, &identity);
		k->id = identity.self;
	} else {
		k->node = nullptr;
	}
	return rc;
}

static void forget_state(struct fixture_node *k)
{
	k->applied = k->applied_term = 0;
	k->installed = (struct raft_pos){};
	k->applied_count = 0;
	buffer_reset(&k->members);
	k->members_index = 0;
	memset(k->seen, 0, FIXTURE_NUMBERS_MAX);
}

/* When a repair begins, the client's state is discarded too. */
static void clear_aside(struct fixture_node *k)
{
	struct buffer problem = {};
	char *aside = node_aside(k->node);

	if (aside != nullptr) {
		forget_state(k);
		if (node_cleared(k->node, &problem) != 0) {
			fail_msg("%s: %s", k->name, buffer_text(&problem));
		}
	}
	mem_free(aside);
	buffer_deinit(&problem);
}

void fixture_start(struct fixture_node *k)
{
	struct node_state state = {};
	struct buffer problem = {};

	if (fixture_open(k, &problem) != 0) {
		fail_msg("%s: %s", k->name, buffer_text(&problem));
	}
	buffer_deinit(&problem);
	if (k->opened != nullptr) {
		k->opened(k);
	}
	k->taken = 0;
	k->route = false;
	k->failed[0] = 0;
	clear_aside(k);
	/* The node stopped before its log was reset
	 * (tests/PITFALLS.md, 53). */
	if (k->installed.index != 0 && k->installed.index == k->applied &&
	    node_term(k->node, k->applied) != k->installed.term) {
		CHECK(node_reset(k->node, k->installed, &problem) == 0);
	}
	state.applied = k->applied;
	state.members = buffer_bytes(&k->members);
	state.members_index = k->members_index;
	CHECK(node_start(k->node, &state) == 0);
}

void fixture_start_all(struct fixture *fixture)
{
	for (size_t i = 0; i < fixture->count; i++) {
		fixture_start(&fixture->nodes[i]);
	}
}

void fixture_stop(struct fixture_node *k)
{
	if (k->node != nullptr) {
		fixture_release_load(k);
		node_stop(k->node);
		node_close(k->node);
		k->node = nullptr;
	}
}

void fixture_forget(struct fixture_node *k)
{
	CHECK(k->node == nullptr);
	forget_state(k);
}

void fixture_wipe(struct fixture_node *k)
{
	fixture_forget(k);
	remove_tree(k->directory);
}

/* --- Use ------------------------------------------------------------------ */

void fixture_propose(struct fixture_node *k, uint32_t first, uint32_t count,
		     size_t bytes)
{
	pthread_mutex_lock(&k->mutex);
	k->payload_bytes = bytes;
	for (uint32_t i = 0; i < count; i++) {
		k->waiting[k->waiting_count++] = first + i;
	}
	pthread_mutex_unlock(&k->mutex);
	node_wake(k->node);
}

/* Wait for a change, with k->mutex held. Return false on timeout. */
static bool await_change(struct fixture_node *k, const struct timespec *until)
{
	return pthread_cond_timedwait(&k->changed, &k->mutex, until) == 0;
}

static struct timespec deadline(void)
{
	struct timespec t;

	clock_gettime(CLOCK_REALTIME, &t);
	t.tv_sec += deadline_seconds();
	return t;
}

bool fixture_await(struct fixture_node *k, size_t applied)
{
	struct timespec until = deadline();
	bool done;

	pthread_mutex_lock(&k->mutex);
	while (k->applied_count < applied && await_change(k, &until)) {
	}
	done = k->applied_count >= applied;
	pthread_mutex_unlock(&k->mutex);
	return done;
}

bool fixture_await_ways(struct fixture_node *k, size_t ways)
{
	struct timespec until = deadline();
	bool done;

	pthread_mutex_lock(&k->mutex);
	while (k->ways < ways && await_change(k, &until)) {
	}
	done = k->ways >= ways;
	pthread_mutex_unlock(&k->mutex);
	return done;
}

size_t fixture_applied(struct fixture_node *k)
{
	size_t count;

	pthread_mutex_lock(&k->mutex);
	count = k->applied_count;
	pthread_mutex_unlock(&k->mutex);
	return count;
}

static bool await_flag(struct fixture_node *k, const bool *flag)
{
	struct timespec until = deadline();
	bool done;

	pthread_mutex_lock(&k->mutex);
	while (!*flag && await_change(k, &until)) {
	}
	done = *flag;
	pthread_mutex_unlock(&k->mutex);
	return done;
}

bool fixture_await_load(struct fixture_node *k)
{
	return await_flag(k, &k->in_load);
}

bool fixture_await_copy(struct fixture_node *k)
{
	return await_flag(k, &k->in_copy);
}

raft_index fixture_index(struct fixture_node *k)
{
	raft_index index;

	pthread_mutex_lock(&k->mutex);
	index = k->applied;
	pthread_mutex_unlock(&k->mutex);
	return index;
}

void fixture_catch_up(struct fixture_node *k)
{
	raft_index applied;

	pthread_mutex_lock(&k->mutex);
	k->holding = false;
	applied = k->applied;
	pthread_mutex_unlock(&k->mutex);
	node_applied(k->node, applied);
}

size_t fixture_await_message(struct fixture_node *k, raft_id from)
{
	struct timespec until = deadline();
	size_t size;

	pthread_mutex_lock(&k->mutex);
	while (k->message_from != from && await_change(k, &until)) {
	}
	size = k->message_from == from ? k->message_size : 0;
	pthread_mutex_unlock(&k->mutex);
	return size;
}

bool fixture_await_failed(struct fixture_node *k, const char *text)
{
	struct timespec until = deadline();
	bool done;

	pthread_mutex_lock(&k->mutex);
	while (strstr(k->failed, text) == nullptr && await_change(k, &until)) {
	}
	done = strstr(k->failed, text) != nullptr;
	pthread_mutex_unlock(&k->mutex);
	return done;
}

uint64_t fixture_change_begin(struct fixture_node *k,
			      enum member_change_kind kind, const char *name,
			      const char *old, const char *address, bool stay)
{
	static uint64_t ticket = 1;
	struct member_change change = {
		.kind = kind,
		.name = name,
		.old = old,
		.address = address,
		.stay = stay,
	};

	pthread_mutex_lock(&k->mutex);
	k->change_ticket = ++ticket;
	pthread_mutex_unlock(&k->mutex);
	CHECK(node_change(k->node, ticket, &change) == 0);
	return ticket;
}

int fixture_change_end(struct fixture_node *k)
{
	struct timespec until = deadline();
	int status;

	pthread_mutex_lock(&k->mutex);
	while (k->change_ticket != 0 && await_change(k, &until)) {
	}
	CHECK(k->change_ticket == 0);
	status = k->change_status;
	pthread_mutex_unlock(&k->mutex);
	return status;
}

int fixture_change(struct fixture_node *k, enum member_change_kind kind,
		   const char *name, const char *old, const char *address,
		   bool stay)
{
	fixture_change_begin(k, kind, name, old, address, stay);
	return fixture_change_end(k);
}

int fixture_read(struct fixture_node *k, bool lease, raft_index *index)
{
	struct timespec until = deadline();
	int status;

	pthread_mutex_lock(&k->mutex);
	k->read_ticket = 77;
	pthread_mutex_unlock(&k->mutex);
	node_read_index(k->node, 77, lease);
	pthread_mutex_lock(&k->mutex);
	while (k->read_ticket != 0 && await_change(k, &until)) {
	}
	CHECK(k->read_ticket == 0);
	*index = k->read_index;
	status = k->read_status;
	pthread_mutex_unlock(&k->mutex);
	return status;
}

bool fixture_agree(struct fixture_node *a, struct fixture_node *b)
{
	size_t count;
	bool same;

	if (a == b) {
		return true;
	}
	pthread_mutex_lock(&a->mutex);
	pthread_mutex_lock(&b->mutex);
	count = a->applied_count < b->applied_count ? a->applied_count
						    : b->applied_count;
	same = memcmp(a->numbers, b->numbers, count * sizeof *a->numbers) == 0;
	pthread_mutex_unlock(&b->mutex);
	pthread_mutex_unlock(&a->mutex);
	return same;
}

/* --- Waiting for a status ------------------------------------------------- */

static void pause_ms(long ms)
{
	struct timespec t = {.tv_nsec = ms * 1000000};

	nanosleep(&t, nullptr);
}

bool fixture_await_until(bool (*is_so)(void *context), void *context)
{
	for (int i = 0; i < deadline_ms() / 5; i++) {
		if (is_so(context)) {
			return true;
		}
		pause_ms(5);
	}
	return false;
}

struct awaited {
	struct fixture_node *k;
	fixture_condition condition;
	uint64_t argument;
};

static bool has_status(void *context)
{
	const struct awaited *a = context;
	struct node_status status;

	node_status(a->k->node, &status);
	return a->condition(&status, a->argument);
}

bool fixture_await_status(struct fixture_node *k, fixture_condition condition,
			  uint64_t argument)
{
	struct awaited a = {k, condition, argument};

	return fixture_await_until(has_status, &a);
}

static bool says(const struct node_status *status, uint64_t argument)
{
	const char *text = (const char *)(uintptr_t)argument;

	return strstr(status->waiting, text) != nullptr;
}

bool fixture_await_waiting(struct fixture_node *k, const char *text)
{
	return fixture_await_status(k, says, (uintptr_t)text);
}

static bool has_members(const struct node_status *status, uint64_t argument)
{
	const char *text = (const char *)(uintptr_t)argument;
	struct buffer out = {};
	bool same;

	for (size_t i = 0; i < status->member_count; i++) {
		buffer_printf(
			&out, "%s%s:%s", i > 0 ? " " : "",
			status->members[i].name,
			config_standing_text(status->members[i].standing));
	}
	same = strcmp(buffer_text(&out), text) == 0 && !status->raft.joint &&
	       status->raft.members_committed;
	buffer_deinit(&out);
	return same;
}

bool fixture_await_members(struct fixture_node *k, const char *members)
{
	return fixture_await_status(k, has_members, (uintptr_t)members);
}

/* Return the leader on which all running nodes agree, or nullptr. */
static struct fixture_node *agreed_leader(struct fixture *fixture)
{
	struct fixture_node *leader = nullptr;
	struct node_status status;
	raft_index index;

	for (size_t i = 0; i < fixture->count; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		if (k->node != nullptr && node_leader_lease(k->node, &index)) {
			leader = k;
		}
	}
	for (size_t i = 0; leader != nullptr && i < fixture->count; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		if (k->node == nullptr) {
			continue;
		}
		node_status(k->node, &status);
		if (status.raft.leader != leader->id || !k->route) {
			return nullptr;
		}
	}
	return leader;
}

struct fixture_node *fixture_leader(struct fixture *fixture)
{
	for (int i = 0; i < deadline_ms() / 10; i++) {
		struct fixture_node *leader;

		for (size_t j = 0; j < fixture->count; j++) {
			pthread_mutex_lock(&fixture->nodes[j].mutex);
		}
		leader = agreed_leader(fixture);
		for (size_t j = 0; j < fixture->count; j++) {
			pthread_mutex_unlock(&fixture->nodes[j].mutex);
		}
		if (leader != nullptr) {
			return leader;
		}
		pause_ms(10);
	}
	fail_msg("no leader");
	return nullptr;
}
