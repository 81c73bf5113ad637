/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the reports of named watches obey RL1 to RL3 of reloads.h, their number is limited,
 * and fsck finds a damaged one. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fs/tree/journal/reloads.h"

#include "fs/tree/journal/journal.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static int apply(struct tree_fixture *k, const char *name, const char *node,
		 struct fs_op op)
{
	k->level = FS_LEVEL_UNDO;
	op.kind = FS_OP_RELOAD;
	op.name = bytes_of_text(name);
	op.new_name = bytes_of_text(node);
	return fixture_apply(k, &op);
}

static int store(struct tree_fixture *k, const char *name, const char *node,
		 struct fs_reload report)
{
	CLEANUP(buffer_deinit) struct buffer data = {};

	report.path[0] = '/';
	fs_reload_encode(&report, &data);
	return apply(k, name, node,
		     (struct fs_op){.flags = report.phase == FS_RELOAD_RUNNING
						     ? FS_EXCL
						     : 0,
				    .data = buffer_bytes(&data)});
}

/* These concern the watch "web". */
static int start(struct tree_fixture *k, const char *node)
{
	return store(k, "web", node,
		     (struct fs_reload){.phase = FS_RELOAD_STARTED});
}

static int take_turn(struct tree_fixture *k, const char *node)
{
	return store(k, "web", node,
		     (struct fs_reload){.phase = FS_RELOAD_RUNNING});
}

static int finish(struct tree_fixture *k, const char *node, uint16_t status)
{
	return store(k, "web", node,
		     (struct fs_reload){.phase = FS_RELOAD_DONE,
					.status = status});
}

static int forget(struct tree_fixture *k, const char *node)
{
	return apply(k, "web", node, (struct fs_op){.mode = FS_RELOAD_FORGET});
}

static uint64_t ask(struct tree_fixture *k, const char *name)
{
	assert_int_equal(
		apply(k, name, "n1", (struct fs_op){.mode = FS_RELOAD_ASK}), 0);
	return k->result.offset;
}

static struct fs_reload report_of(struct tree_fixture *k, const char *node)
{
	struct fs_reload report;

	assert_int_equal(fs_reload_get(fixture_reader(k), "web", node, &report),
			 0);
	return report;
}

TREE_TEST(a_report_stays_until_it_is_forgotten)
{
	struct tree_fixture *k = *state;

	k->session = 1;
	assert_int_equal(finish(k, "n1", 3), 0);
	fixture_end_session(k, 1);
	k->session = 2;
	fixture_restart(k);
	assert_int_equal(report_of(k, "n1").status, 3);

	assert_int_equal(forget(k, "n1"), 0);
	assert_int_equal(forget(k, "n1"), ENOENT);
	assert_int_equal(fixture_keys(k, KEY_RELOAD), 0);
}

TREE_TEST(a_question_reaches_only_its_name)
{
	struct tree_fixture *k = *state;

	assert_int_equal(start(k, "n1"), 0);
	assert_int_equal(start(k, "n2"), 0);
	assert_int_equal(ask(k, "web"), 1);
	assert_int_equal(ask(k, "we"), 2);
	assert_int_equal(report_of(k, "n1").asked, 1);
	assert_int_equal(report_of(k, "n2").asked, 1);
}

TREE_TEST(only_a_result_answers_and_never_in_advance)
{
	struct tree_fixture *k = *state;
	struct fs_reload report = {.phase = FS_RELOAD_RUNNING,
				   .asked = 9,
				   .answered = 9,
				   .index = 77};

	assert_int_equal(start(k, "n1"), 0);
	assert_int_equal(ask(k, "web"), 1);
	assert_int_equal(store(k, "web", "n1", report), 0);
	assert_int_equal(report_of(k, "n1").answered, 0);
	assert_int_equal(report_of(k, "n1").index, 0);

	report.phase = FS_RELOAD_DONE;
	assert_int_equal(store(k, "web", "n1", report), 0);
	assert_int_equal(report_of(k, "n1").answered, 1);
	assert_int_equal(report_of(k, "n1").index, 77);
}

TREE_TEST(reports_and_questions_raise_no_event)
{
	struct tree_fixture *k = *state;
	struct fs_journal_span span;

	assert_int_equal(finish(k, "n1", 0), 0);
	assert_int_equal(ask(k, "web"), 1);
	assert_int_equal(forget(k, "n1"), 0);
	assert_int_equal(fs_journal_span(fixture_reader(k), &span), 0);
	assert_int_equal(span.next, span.first);
}

TREE_TEST(a_turn_waits_for_a_command_that_runs_or_has_failed)
{
	struct tree_fixture *k = *state;

	assert_int_equal(take_turn(k, "n1"), 0);
	assert_int_equal(take_turn(k, "n1"), 0);
	assert_int_equal(take_turn(k, "n2"), EBUSY);
	assert_int_equal(finish(k, "n1", 1), 0);
	assert_int_equal(take_turn(k, "n2"), EBUSY);
	assert_int_equal(take_turn(k, "n1"), 0);
	assert_int_equal(finish(k, "n1", 0), 0);
	assert_int_equal(take_turn(k, "n2"), 0);
}

TREE_TEST(watches_that_have_both_failed_still_take_turns)
{
	struct tree_fixture *k = *state;

	assert_int_equal(finish(k, "n1", 1), 0);
	assert_int_equal(finish(k, "n2", 1), 0);
	assert_int_equal(take_turn(k, "n2"), 0);
	assert_int_equal(take_turn(k, "n1"), EBUSY);
}

TREE_TEST(other_names_and_users_block_nothing)
{
	struct tree_fixture *k = *state;
	struct fs_reload running = {.phase = FS_RELOAD_RUNNING};

	assert_int_equal(store(k, "web2", "n1", running), 0);
	running.uid = 1000;
	assert_int_equal(store(k, "web", "n1", running), 0);
	assert_int_equal(take_turn(k, "n2"), 0);
}

TREE_TEST(a_command_whose_watch_has_ended_counts_as_failed)
{
	struct tree_fixture *k = *state;

	assert_int_equal(take_turn(k, "n1"), 0);
	for (int restart = 0; restart < 2; restart++) {
		assert_int_equal(start(k, "n1"), 0);
		assert_int_equal(report_of(k, "n1").status,
				 FS_RELOAD_INTERRUPTED);
		assert_int_equal(take_turn(k, "n2"), EBUSY);
	}
	assert_int_equal(forget(k, "n1"), 0);
	assert_int_equal(take_turn(k, "n2"), 0);
}

TREE_TEST(the_limit_refuses_only_new_reports)
{
	struct tree_fixture *k = *state;
	struct kv_batch *b;
	struct buffer value = {};
	char key[32];

	assert_int_equal(start(k, "n1"), 0);
	fs_reload_encode(&(struct fs_reload){.path = "/"}, &value);
	k->batch_size = 100;
	assert_int_equal(start(k, "n2"), 0);
	b = k->batch; /* operations would count all reports each time */
	for (int i = 3; i < LIMIT_RELOADS; i++) {
		int size = snprintf(key, sizeof key, "%cother%c%d", KEY_RELOAD,
				    '\0', i);

		kv_put(b, bytes_of(key, (size_t)size), buffer_bytes(&value));
	}
	buffer_deinit(&value);

	assert_int_equal(start(k, "n3"), 0);
	assert_int_equal(start(k, "n4"), ENOSPC);
	assert_int_equal(finish(k, "n1", 0), 0);
	assert_int_equal(forget(k, "n1"), 0);
	assert_int_equal(start(k, "n4"), 0);
}

TREE_TEST(a_malformed_operation_is_refused)
{
	struct tree_fixture *k = *state;

	assert_int_equal(start(k, ""), EINVAL);
	assert_int_equal(store(k, "", "n1", (struct fs_reload){}), EINVAL);
	assert_int_equal(store(k, "web", "n1",
			       (struct fs_reload){.phase = FS_RELOAD_DONE + 1}),
			 EINVAL);
	assert_int_equal(apply(k, "web", "n1", (struct fs_op){}), EINVAL);
	assert_int_equal(apply(k, "web", "n1",
			       (struct fs_op){.mode = FS_RELOAD_FORGET + 1}),
			 EINVAL);
}

static void assert_damage_is_found(struct tree_fixture *k, struct bytes key,
				   struct bytes value)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct kv_batch *b = k->store->ops->begin(k->store, nullptr, nullptr);
	int rc;

	kv_put(b, key, value);
	rc = fs_check(&b->reader, &problem);
	k->store->ops->abort(k->store, b);
	assert_int_equal(rc, -EUCLEAN);
	assert_non_null(strstr(buffer_text(&problem), "named watch"));
}

TREE_TEST(fsck_finds_damaged_records)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	const struct bytes key = bytes_of("Rweb\0n1", 7);
	struct tree_fixture *k = *state;

	assert_int_equal(start(k, "n1"), 0);
	fs_reload_encode(&(struct fs_reload){.path = "/"}, &value);
	assert_damage_is_found(k, bytes_of_text("Rweb"), buffer_bytes(&value));
	assert_damage_is_found(k, key, bytes_of(value.data, value.size - 1));
	assert_damage_is_found(k, bytes_of_text("R"), bytes_of(value.data, 1));
}
