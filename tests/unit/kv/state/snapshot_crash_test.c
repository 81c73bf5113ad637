/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: after a crash at any point of loading a snapshot, the node starts
 * with the old state and its log, or with the new state and an empty log. */
#include <stdio.h>
#include <string.h>

#include "base/directory.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/other_node_fixture.h"

KV_FIXTURE_TEST(row_53_a_missed_log_reset_is_done_at_the_start)
{
	struct kv_fixture *fixture = *state;
	struct buffer problem = {};
	struct other o;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_settle(fixture->node);
	GIVEN_OTHER(&o, fixture);
	other_skip(&o, 20);
	other_operation(&o, "x");
	other_snapshot(&o);
	assert_int_equal(
		fakenode_load_and_crash(fixture->node, o.directory, o.pos), 0);
	assert_true(fixture->log.commit < o.pos.index);
	kv_fixture_close(fixture);

	GIVEN_OPEN(fixture);
	assert_int_equal(fixture->log.base, o.pos.index);
	assert_int_equal(fixture->log.count, 0);
	assert_log(fixture, "a;x;");
	fakenode_commit_entry(fixture->node, entry_new(ENTRY_NOOP, "", 0));
	kv_fixture_close(
		fixture); /* this flushes, so the new log counts as begun */

	/* From now on, a log that ends before the state means data loss
	 * again. */
	entry_unref(fixture->log.entries[--fixture->log.count]);
	fixture->log.commit--;
	assert_int_equal(kv_fixture_open(fixture, &problem), STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), "log lost its tail"));
	buffer_deinit(&problem);
	other_deinit(&o);
}

KV_FIXTURE_TEST(a_state_whose_log_is_of_another_history_is_refused)
{
	struct kv_fixture *fixture = *state;
	struct buffer problem = {};

	GIVEN_FOLLOWER(fixture);
	kv_fixture_close(fixture);
	fixture->log.entries[fixture->log.count - 1]->term = 2;

	assert_int_equal(kv_fixture_open(fixture, &problem), STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), "different histories"));
	buffer_deinit(&problem);
	fixture->log.entries[fixture->log.count - 1]->term = 1;
}

/* The power failed after the rename and before the state file was written. */
KV_FIXTURE_TEST(row_53_a_state_that_no_marker_names_is_removed)
{
	struct kv_fixture *fixture = *state;
	struct other o;
	struct waiter a;
	char path[160];

	GIVEN_FOLLOWER(fixture);
	kv_fixture_propose(fixture, &a, "a");
	fakenode_settle(fixture->node);
	GIVEN_OTHER(&o, fixture);
	other_operation(&o, "x");
	other_snapshot(&o);
	kv_fixture_close(fixture);
	snprintf(path, sizeof path, "%s/state-2", fixture->directory);
	assert_int_equal(rename(o.directory, path), 0);
	snprintf(path, sizeof path, "%s/state-3.gone", fixture->directory);
	assert_int_equal(directory_make(path), 0);

	GIVEN_OPEN(fixture);
	assert_log(fixture, "a;");
	assert_false(kv_fixture_has(fixture, "state-2"));
	assert_false(kv_fixture_has(fixture, "state-3.gone"));
	other_deinit(&o);
}

/* The load comes too late for the apply thread. */
KV_FIXTURE_TEST(a_load_while_closing_counts_at_the_next_start)
{
	struct kv_fixture *fixture = *state;
	struct other o;

	GIVEN_FOLLOWER(fixture);
	GIVEN_OTHER(&o, fixture);
	other_operation(&o, "x");
	other_snapshot(&o);
	pthread_mutex_lock(&fixture->kv->lock);
	fixture->kv->stopping = true;
	pthread_mutex_unlock(&fixture->kv->lock);
	assert_int_equal(fakenode_load(fixture->node, o.directory, o.pos),
			 STATUS_ENDED);
	kv_fixture_close(fixture);

	GIVEN_OPEN(fixture);
	assert_log(fixture, "x;");
	other_deinit(&o);
}
