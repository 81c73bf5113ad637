/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: entries that wait are applied in order. A node that is told to exit
 * does not catch up first; the entries that it leaves are applied at the next
 * start. */
#include <poll.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/apply/command.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

static void commit_soon(struct kv_fixture *fixture, const char *text,
			uint64_t number)
{
	struct entry *e = command_operation(bytes_of_text(text));

	command_stamp(e, KV_FIXTURE_FIRST_SESSION, number, 1);
	fakenode_commit_soon(fixture->node, e);
}

static atomic_bool is_applying_b;

/* Commit another entry while each of a and b is applied, as a leader does for a
 * node that lags. b is on the apply thread, and lasts until the node stops. */
static void keep_behind(void *context, uint64_t index,
			struct bytes notification)
{
	struct kv_fixture *fixture = context;
	struct kv *kv = fixture->kv;

	kv_fixture_notified(fixture, index, notification);
	if (bytes_equal(notification, bytes_of_text("a"))) {
		commit_soon(fixture, "b", 2);
	} else if (bytes_equal(notification, bytes_of_text("b"))) {
		commit_soon(fixture, "c", 3);
		pthread_mutex_lock(&kv->lock);
		is_applying_b = true;
		while (!kv->stopping) {
			pthread_cond_wait(&kv->apply_thread.installed,
					  &kv->lock);
		}
		pthread_mutex_unlock(&kv->lock);
	}
}

KV_FIXTURE_TEST(a_lagging_node_ends_without_catching_up)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	kv_watch(fixture->kv, keep_behind, fixture);
	commit_soon(fixture, "a", 1);
	while (!is_applying_b) {
		sched_yield();
	}

	kv_fixture_close(fixture);

	assert_told(fixture, "(a) (b) ");
	GIVEN_OPEN(fixture);
	fakenode_deliver(fixture->node);
	assert_log(fixture, "a;b;c;");
}

/* While a is applied, queue one batch that begins with b, and c behind it.
 * While b is applied, c is all that waits, far from the queue's beginning. */
static void refill(void *context, uint64_t, struct bytes notification)
{
	struct kv_fixture *fixture = context;

	if (bytes_equal(notification, bytes_of_text("a"))) {
		commit_soon(fixture, "b", 2);
		for (size_t i = 1; i < LIMIT_APPLY_ENTRIES; i++) {
			fakenode_commit_soon(fixture->node,
					     entry_new(ENTRY_NOOP, "", 0));
		}
		commit_soon(fixture, "c", 3);
	} else if (bytes_equal(notification, bytes_of_text("b"))) {
		commit_soon(fixture, "d", 4);
	}
}

KV_FIXTURE_TEST(a_queue_that_is_refilled_keeps_its_order)
{
	struct kv_fixture *fixture = *state;
	uint64_t last;
	int looks = deadline_ms();

	GIVEN_FOLLOWER(fixture);
	last = kv_applied(fixture->kv) + LIMIT_APPLY_ENTRIES + 3;
	kv_watch(fixture->kv, refill, fixture);

	commit_soon(fixture, "a", 1);
	while (kv_applied(fixture->kv) < last && --looks > 0) {
		(void)poll(nullptr, 0, 1);
	}

	assert_log(fixture, "a;b;c;d;");
}
