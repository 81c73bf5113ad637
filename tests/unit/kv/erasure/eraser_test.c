/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node rewrites its tables once for all requests that are freed, and
 * allows no snapshot before that. It waits for the leader only for a limited
 * time, and it says how far it is. */
#include <poll.h>
#include <stddef.h>
#include <string.h>

#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"
#include "tests/unit/kv/other_node_fixture.h"

/* --- A machine with the operations "forget" and "free" -------------------- */

static int read_forgotten(void *, struct kv_reader *r, struct kv_forgotten *f)
{
	struct buffer value = {};

	*f = (struct kv_forgotten){};
	if (kv_get(r, bytes_of_text("z"), &value) == 0) {
		memcpy(f, value.data, sizeof *f);
	}
	buffer_deinit(&value);
	return 0;
}

static int apply(void *context, struct kv_batch *b, const struct kv_at *at,
		 struct bytes operation, struct buffer *)
{
	struct kv_forgotten f;

	read_forgotten(context, &b->reader, &f);
	if (bytes_equal(operation, bytes_of_text("forget"))) {
		f.requested = at->index;
	} else if (bytes_equal(operation, bytes_of_text("free"))) {
		f.freed = f.requested;
	}
	kv_put(b, bytes_of_text("z"), bytes_of(&f, sizeof f));
	b->changes_forgotten = true;
	return 0;
}

/* --- A store that counts its passes --------------------------------------- */

static struct store_ops counting_ops;
static atomic_uint passes;
static atomic_int pass_status;
static int (*open_store)(void *context, const char *path, struct store **store,
			 struct buffer *problem);

static int count_pass(struct store *, store_erase_pace, void *)
{
	passes++;
	return pass_status;
}

static int open_counting(void *context, const char *path, struct store **store,
			 struct buffer *problem)
{
	int rc = open_store(context, path, store, problem);

	if (rc == 0) {
		(*store)->ops = &counting_ops;
	}
	return rc;
}

static void GIVEN_NODE(struct kv_fixture *fixture)
{
	fixture->machine.apply = apply;
	fixture->machine.forgotten = read_forgotten;
	GIVEN_FOLLOWER(fixture);
	counting_ops = *fixture->newest->ops;
	counting_ops.erase = count_pass;
	fixture->newest->ops = &counting_ops;
	open_store = fixture->kv->backend.store_open;
	fixture->kv->backend.store_open = open_counting;
	passes = 0;
	pass_status = 0;
}

static uint64_t commit(struct kv_fixture *fixture, const char *operation)
{
	struct waiter w;

	kv_fixture_propose(fixture, &w, operation);
	fakenode_settle(fixture->node);
	return kv_applied(fixture->kv);
}

static enum kv_erasure_phase phase(struct kv_fixture *fixture, uint64_t index)
{
	return eraser_report(fixture->kv, index).phase;
}

static void await_phase(struct kv_fixture *fixture, uint64_t index,
			enum kv_erasure_phase wanted)
{
	for (int i = 0;
	     i < deadline_ms() / 5 && phase(fixture, index) != wanted; i++) {
		(void)poll(nullptr, 0, 5);
	}
	assert_int_equal(phase(fixture, index), wanted);
}

static bool may_snapshot(struct kv_fixture *fixture, uint64_t index)
{
	uint64_t erased;

	return eraser_may_snapshot(fixture->kv, index, &erased);
}

/* Let the time pass while a leader is heard. */
static void sleep_led(struct kv_fixture *fixture, uint64_t ms)
{
	for (uint64_t i = 0; i < ms; i += 1000) {
		fakenode_led(fixture->node);
		fakenode_sleep(fixture->node, 1000);
	}
}

/* --- Tests ---------------------------------------------------------------- */

KV_FIXTURE_TEST(one_pass_serves_many_requests_and_is_not_repeated)
{
	struct kv_fixture *fixture = *state;
	uint64_t index = 0;

	GIVEN_NODE(fixture);
	for (int i = 0; i < 20; i++) {
		index = commit(fixture, "forget");
	}
	assert_int_equal(phase(fixture, index), KV_ERASURE_FREEING);
	assert_int_equal(phase(fixture, index + 1), KV_ERASURE_BEHIND);
	assert_false(may_snapshot(fixture, index));
	commit(fixture, "free");
	await_phase(fixture, index, KV_ERASURE_DONE);
	assert_true(may_snapshot(fixture, index));
	assert_int_equal(passes, 1);

	kv_fixture_close(fixture);
	GIVEN_OPEN(fixture);
	assert_int_equal(phase(fixture, index), KV_ERASURE_DONE);
	assert_int_equal(node_erased(fixture->node), 0);
}

KV_FIXTURE_TEST(a_pass_that_fails_stops_copies_and_survives_a_restart)
{
	struct kv_fixture *fixture = *state;
	const atomic_bool is_canceled = false;
	static struct kv_status status;
	struct buffer text = {};
	uint64_t index;

	GIVEN_NODE(fixture);
	pass_status = STATUS_NO_SPACE;
	index = commit(fixture, "forget");
	commit(fixture, "free");
	await_phase(fixture, index, KV_ERASURE_NO_SPACE);
	kv_status(fixture->kv, &status);
	assert_true(status.erasure.is_due && status.erasure.has_failed);
	assert_false(may_snapshot(fixture, index));
	assert_int_equal(eraser_await_backup(fixture->kv, &is_canceled, &text),
			 STATUS_NO_SPACE);
	assert_non_null(strstr(buffer_text(&text), "nothing was saved"));
	buffer_deinit(&text);

	kv_fixture_close(fixture);
	GIVEN_OPEN(fixture);
	await_phase(fixture, index, KV_ERASURE_DONE);
}

KV_FIXTURE_TEST(a_request_that_is_not_freed_delays_copies_for_30_s)
{
	struct kv_fixture *fixture = *state;
	const atomic_bool is_canceled = false;
	struct buffer text = {};
	uint64_t index;

	GIVEN_NODE(fixture);
	index = commit(fixture, "forget");
	sleep_led(fixture, 29000);
	assert_int_equal(phase(fixture, index), KV_ERASURE_FREEING);
	sleep_led(fixture, 1000);
	assert_int_equal(passes, 0);
	assert_int_equal(eraser_await_backup(fixture->kv, &is_canceled, &text),
			 0);
	assert_int_equal(passes, 1);
	assert_non_null(kv_erasure_backup_warning(fixture->kv));
	assert_true(may_snapshot(fixture, index));
	assert_int_equal(phase(fixture, index), KV_ERASURE_OVERDUE);
}

KV_FIXTURE_TEST(the_tables_of_a_snapshot_are_rewritten)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	uint64_t index;

	GIVEN_NODE(fixture);
	index = commit(fixture, "forget");
	commit(fixture, "free");
	await_phase(fixture, index, KV_ERASURE_DONE);
	GIVEN_OTHER(&o, fixture);
	o.machine = fixture->machine;
	other_operation(&o, "forget");
	other_operation(&o, "free");
	other_load(&o);
	await_phase(fixture, o.applier.forgotten.freed, KV_ERASURE_DONE);
	assert_int_equal(passes, 2);

	other_skip(&o, 1); /* it has nothing new to erase */
	other_load(&o);
	await_phase(fixture, o.applier.forgotten.freed, KV_ERASURE_DONE);
	assert_int_equal(passes, 3);
	other_deinit(&o);
}

static void count_call(void *count)
{
	++*(int *)count;
}

/* The fake node hands the question, and then the answer, back to its sender. */
KV_FIXTURE_TEST(a_poll_gets_answers_and_gives_up_on_the_silent)
{
	struct kv_fixture *fixture = *state;
	struct kv_erasure e = {.index = 1000};
	struct buffer message = {};
	int calls = 0;
	raft_id to;

	GIVEN_NODE(fixture);
	fakenode_voters(fixture->node, 2);
	kv_erasure_poll(fixture->kv, &e, count_call, &calls);
	for (int i = 0; i < 2; i++) {
		buffer_append_bytes(&message,
				    fakenode_sent(fixture->node, &to));
		fakenode_message(fixture->node, FAKENODE_OTHER,
				 buffer_bytes(&message));
		buffer_deinit(&message);
	}
	fakenode_sleep(fixture->node, KV_ERASURE_POLL_MS);
	kv_erasure_interrupt(fixture->kv, &e);
	assert_int_equal(calls, 1);
	assert_int_equal(e.member_count, 2);
	assert_int_equal(e.members[0].report.phase, KV_ERASURE_UNKNOWN);
	assert_int_equal(e.members[1].report.phase, KV_ERASURE_BEHIND);
	assert_true(kv_erasure_is_working(&e.members[0], clock_ms()));
	assert_false(kv_erasure_is_working(&e.members[0],
					   clock_ms() + KV_ERASURE_SILENT_MS));
}

KV_FIXTURE_TEST(a_backup_that_waits_for_an_erasure_can_be_canceled)
{
	struct kv_fixture *fixture = *state;
	const atomic_bool is_canceled = true;
	struct buffer text = {};

	GIVEN_NODE(fixture);
	commit(fixture, "forget");
	assert_int_equal(eraser_await_backup(fixture->kv, &is_canceled, &text),
			 STATUS_INTERRUPTED);
	buffer_deinit(&text);
}

KV_FIXTURE_TEST(an_interrupt_ends_only_its_own_poll)
{
	struct kv_fixture *fixture = *state;
	struct kv_erasure polls[2] = {{.index = 1000}, {.index = 1000}};
	int calls[2] = {};

	GIVEN_NODE(fixture);
	fakenode_voters(fixture->node, 2);
	kv_erasure_poll(fixture->kv, &polls[0], count_call, &calls[0]);
	kv_erasure_poll(fixture->kv, &polls[1], count_call, &calls[1]);
	kv_erasure_interrupt(fixture->kv, &polls[0]);
	assert_true(calls[0] == 1 && calls[1] == 0);
	fakenode_sleep(fixture->node, KV_ERASURE_POLL_MS);
	assert_true(calls[0] == 1 && calls[1] == 1);
}
