/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a round waits for the members that are worth it, a state prevails
 * only with a majority, and at most one voter may be repaired.
 *
 * Each test has one struct round for each node, and passes the reports between
 * them. A text gives the state of each: a letter for its content, which is upper
 * case for a copy; '-' for a node that is down; '?' for one that still scans.
 * Nodes after a '+' are learners. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "kv/verify/verifier.h"
#include "tests/lib/unit.h"

enum { NODES_MAX = 8, INDEX = 40, BEGAN_MS = 100000 };

static struct round nodes[NODES_MAX];
static bool is_down[NODES_MAX];
static size_t count;
static uint64_t now_ms;
static struct node_status status;

static void tell(size_t from, size_t to)
{
	struct buffer message = {};
	struct round_report report;
	struct bytes sketch;

	round_tell(&nodes[from], round_find(&nodes[from], to + 1), false,
		   &message);
	assert_int_equal(round_report_decode(buffer_bytes(&message), &report,
					     &sketch),
			 0);
	round_hear(&nodes[to], round_find(&nodes[to], from + 1), &report,
		   sketch, now_ms);
	buffer_deinit(&message);
}

static void exchange(void)
{
	for (size_t to = 0; to < count; to++) {
		for (size_t from = 0; from < count; from++) {
			if (from != to && !is_down[from] && !is_down[to]) {
				tell(from, to);
			}
		}
	}
}

static void exchange_after(uint64_t ms)
{
	now_ms += ms;
	exchange();
	exchange(); /* so that each knows what the others have */
	for (size_t i = 0; i < count; i++) {
		round_look(&nodes[i], now_ms);
	}
}

/* The content is one key, whose subject is 77. */
static void finish_scan(size_t i, char content)
{
	static struct state_hash hash;
	char value = (char)tolower(content);

	hash = (struct state_hash){.seed = INDEX};
	state_hash_add(&hash, bytes_of_text("k"), bytes_of(&value, 1), 77);
	round_set_own(&nodes[i],
		      &(struct scan_result){.outcome = SCAN_DONE,
					    .digest = hash.digest,
					    .is_copy = value != content},
		      &hash.sketch);
}

static void set_members(void)
{
	for (size_t i = 0; i < count; i++) {
		status.raft.self = i + 1;
		round_set_members(&nodes[i], &status);
	}
}

static int teardown(void **)
{
	while (count > 0) {
		round_deinit(&nodes[--count]);
	}
	return 0;
}

static void given(const char *text)
{
	char states[NODES_MAX];
	bool is_voter = true;

	(void)teardown(nullptr);
	status = (struct node_status){.founded = true};
	now_ms = BEGAN_MS;
	for (; *text != '\0'; text++) {
		is_voter = is_voter && *text != '+';
		if (*text != '+') {
			states[count] = *text;
			is_down[count] = *text == '-';
			status.members[count] =
				(struct node_member){.id = count + 1,
						     .voter = is_voter,
						     .connected = *text != '-'};
			nodes[count] = (struct round){};
			round_init(&nodes[count++]);
		}
	}
	status.member_count = count;
	set_members();
	for (size_t i = 0; i < count; i++) {
		round_begin(&nodes[i], INDEX, now_ms);
		if (isalpha(states[i])) {
			finish_scan(i, states[i]);
		}
	}
	exchange_after(ROUND_CONNECT_MS);
}

/* Return the findings of node i, one letter a member: '=' equal, 'x' different,
 * '!' disputed, '-' absent, 'm' missed. */
static const char *findings_of(size_t i)
{
	static char text[NODES_MAX + 1];
	struct verdict v;

	assert_int_not_equal(nodes[i].ended_ms, 0);
	verdict_judge(&nodes[i], &v);
	memset(text, 0, sizeof text);
	for (size_t m = 0; m < nodes[i].count; m++) {
		text[nodes[i].members[m].id - 1] = "?=x!d-m"[v.replicas[m]];
	}
	return text;
}

/* Return the numbers of the nodes that may be repaired. */
static const char *repaired(void)
{
	static char text[NODES_MAX + 1];
	size_t size = 0;

	for (size_t i = 0; i < count; i++) {
		struct verdict v;

		verdict_judge(&nodes[i], &v);
		if (!is_down[i] &&
		    verdict_allows_repair(&nodes[i], &v, now_ms)) {
			text[size++] = (char)('1' + i);
		}
	}
	text[size] = '\0';
	return text;
}

TEST(every_node_draws_the_same_verdict)
{
	static const struct {
		const char *states, *findings, *repaired;
		enum kv_verdict verdict;
	} cases[] = {
		{"a", "=", "", KV_VERDICT_EQUAL},
		{"aaa", "===", "", KV_VERDICT_EQUAL},
		{"aa-", "==-", "", KV_VERDICT_INCOMPLETE},
		{"aab", "==x", "3", KV_VERDICT_DIFFERENT},
		{"baa", "x==", "1", KV_VERDICT_DIFFERENT},
		/* No state has a majority (VD1). */
		{"ab", "!!", "", KV_VERDICT_UNDECIDED},
		{"ab-", "!!-", "", KV_VERDICT_UNDECIDED},
		{"abc", "!!!", "", KV_VERDICT_UNDECIDED},
		{"aabb", "!!!!", "", KV_VERDICT_UNDECIDED},
		{"ab+aa", "!!!!", "", KV_VERDICT_UNDECIDED},
		{"a+bb", "=xx", "2", KV_VERDICT_DIFFERENT},
		/* Copies are no independent witnesses (VD2). */
		{"aAb", "!!!", "", KV_VERDICT_UNDECIDED},
		{"aAB", "!!!", "", KV_VERDICT_UNDECIDED},
		{"aaB", "==x", "3", KV_VERDICT_DIFFERENT},
		{"aaAb", "===x", "4", KV_VERDICT_DIFFERENT},
		{"AAA", "===", "", KV_VERDICT_EQUAL},
		/* A repair needs all other voters (VD3). */
		{"aaab-", "===x-", "", KV_VERDICT_DIFFERENT},
		{"aab+-", "==x-", "3", KV_VERDICT_DIFFERENT},
		/* Only the lowest id is repaired (VD4). */
		{"abaca", "=x=x=", "2", KV_VERDICT_DIFFERENT},
		{"aab+b", "==xx", "3", KV_VERDICT_DIFFERENT},
	};

	for (size_t c = 0; c < COUNT_OF(cases); c++) {
		struct verdict v;

		print_message("%s\n", cases[c].states);
		given(cases[c].states);
		for (size_t i = 0; i < count; i++) {
			if (!is_down[i]) {
				assert_string_equal(findings_of(i),
						    cases[c].findings);
			}
		}
		verdict_judge(&nodes[0], &v);
		assert_int_equal(v.verdict, cases[c].verdict);
		assert_string_equal(repaired(), cases[c].repaired);
	}
}

TEST(both_sides_learn_what_differs)
{
	given("aab");
	for (size_t i = 0; i < count; i++) {
		assert_int_equal(nodes[i].subject_count, 1);
		assert_int_equal(nodes[i].subjects[0], 77);
	}
}

TEST(a_repair_waits_for_each_other_voter)
{
	given("aab");
	now_ms += ROUND_SILENT_MS;
	assert_string_equal(repaired(), "");
	exchange_after(0);
	assert_string_equal(repaired(), "3");

	nodes[1].members[0].latest.is_repairing = true;
	exchange_after(0);
	assert_string_equal(repaired(), "");

	nodes[1].members[0].latest.is_repairing = false;
	round_begin(&nodes[1], INDEX + 1, now_ms);
	exchange_after(0);
	assert_string_equal(repaired(), "");
}

TEST(a_repair_waits_for_the_end_of_a_membership_change)
{
	given("aab");
	status.raft.joint = true;
	set_members();
	assert_string_equal(repaired(), "");
}

TEST(removing_one_side_ends_a_dispute)
{
	given("ab");
	status.member_count = 1;
	set_members();
	assert_string_equal(findings_of(0), "=");
	assert_string_equal(repaired(), "");
}

/* Return the numbers of the damaged nodes that may be repaired. */
static const char *repaired_under(raft_id leader)
{
	static char text[NODES_MAX + 1];
	size_t size = 0;

	for (size_t i = 0; i < count; i++) {
		struct verdict v;

		verdict_judge(&nodes[i], &v);
		if (i + 1 != leader &&
		    verdict_allows_damage_repair(&nodes[i], &v, leader)) {
			text[size++] = (char)('1' + i);
		}
	}
	text[size] = '\0';
	return text;
}

TEST(damaged_voters_are_repaired_one_after_the_other)
{
	static const struct scan_result damaged = {.outcome = SCAN_DAMAGED};

	given("??a");
	round_set_own(&nodes[0], &damaged, nullptr);
	round_set_own(&nodes[1], &damaged, nullptr);
	exchange_after(0);
	assert_string_equal(findings_of(2), "dd=");
	assert_string_equal(repaired_under(3), "1");
	assert_string_equal(repaired_under(2), "");

	nodes[2].members[0].latest.is_repairing = true;
	exchange_after(0);
	assert_string_equal(repaired_under(3), "");
}

TEST(a_scan_is_awaited_while_it_makes_progress)
{
	given("aa?");
	for (int i = 0; i < 10; i++) {
		nodes[2].members[0].latest.work_done++;
		exchange_after(ROUND_STALLED_MS / 2);
		assert_int_equal(nodes[0].ended_ms, 0);
	}
	exchange_after(ROUND_STALLED_MS);
	assert_string_equal(findings_of(0), "==m");
}

TEST(a_late_result_still_counts)
{
	given("ab?");
	is_down[2] = true;
	exchange_after(ROUND_SILENT_MS);
	assert_string_equal(findings_of(0), "!!m");

	is_down[2] = false;
	finish_scan(2, 'a');
	exchange_after(0);
	assert_string_equal(findings_of(0), "=x=");
}

TEST(a_member_that_has_passed_the_entry_is_not_awaited)
{
	given("aa?");
	round_begin(&nodes[2], 0, now_ms);
	nodes[2].members[0].latest.applied = INDEX - 1;
	exchange_after(0);
	assert_int_equal(nodes[0].ended_ms, 0);

	nodes[2].members[0].latest.applied = INDEX;
	exchange_after(0);
	assert_string_equal(findings_of(0), "==m");
}

static bool first_prevails(const char *states)
{
	struct verdict v;

	given(states);
	verdict_judge(&nodes[0], &v);
	return v.prevails;
}

TEST(copies_do_not_prevail_because_a_voter_is_down)
{
	assert_false(first_prevails("aA-"));
	assert_false(first_prevails("aaAb-"));
	assert_true(first_prevails("aa-"));
	assert_true(first_prevails("aaab-"));
	assert_true(first_prevails("AAA+-"));
}

TEST(a_voter_under_repair_keeps_nobody_suspect)
{
	struct verdict v;

	assert_false(first_prevails("aA-"));
	status.members[2].connected = status.members[2].repairing = true;
	set_members();
	verdict_judge(&nodes[0], &v);
	assert_true(v.prevails);
}

static bool first_sees_third_replaced(void)
{
	static struct verifier verifier;
	struct verdict v;

	verifier.round = nodes[0];
	verdict_judge(&nodes[0], &v);
	(void)verifier_publish(&verifier, &v, now_ms);
	verifier_see_replaced(&verifier);
	return verifier.result.replicas[2].is_replaced;
}

TEST(a_member_that_replays_the_round_is_seen_as_repaired)
{
	given("aab");
	assert_false(first_sees_third_replaced());

	round_begin(&nodes[2], INDEX, now_ms);
	finish_scan(2, 'a');
	exchange_after(0);
	assert_true(first_sees_third_replaced());
}

/* The roles: 's' sound, 'w' awaits its turn, 'r' under repair, 'b' behind, '-' down.
 * Node 0 leads. Return them with a 'G' for each node whose turn it is. */
static const char *turns_of(const char *roles)
{
	static char text[NODES_MAX + 1];

	given(roles);
	for (size_t i = 0; i < count; i++) {
		struct round_report *own = &nodes[i].members[0].latest;

		own->awaits_turn = roles[i] == 'w';
		own->is_repairing = roles[i] == 'r';
		own->applied = strchr("wb", roles[i]) != nullptr ? 0 : INDEX;
	}
	exchange_after(0);
	(void)snprintf(text, sizeof text, "%s", roles);
	for (size_t i = 0; i < count; i++) {
		if (roles[i] == 'w' &&
		    verdict_turn_obstacle(&nodes[i], 1, INDEX, now_ms) ==
			    nullptr) {
			text[i] = 'G';
		}
	}
	return text;
}

TEST(a_damaged_voter_goes_only_if_a_majority_stays)
{
	assert_string_equal(turns_of("ssw"), "ssG");
	assert_string_equal(turns_of("sww"), "sGw");
	assert_string_equal(turns_of("srw"), "srw");
	assert_string_equal(turns_of("sbw"), "sbw");
	assert_string_equal(turns_of("s-w"), "s-w");
	assert_string_equal(turns_of("sw"), "sw");
	assert_string_equal(turns_of("wss"), "wss");
	assert_string_equal(turns_of("www"), "www");
	assert_string_equal(turns_of("swwww"), "sGGww");
	assert_string_equal(turns_of("ss-ww"), "ss-Gw");
}

/* The sender of a question may not have heard yet that this node is damaged. */
TEST(only_a_fresh_answer_gives_a_voter_its_turn)
{
	const struct round_report question = {.awaits_turn = true,
					      .wants_answer = true};

	assert_string_equal(turns_of("sww"), "sGw");
	now_ms += ROUND_SILENT_MS;
	tell(0, 1);
	round_hear(&nodes[1], round_find(&nodes[1], 3), &question,
		   bytes_of("", 0), now_ms);
	assert_non_null(verdict_turn_obstacle(&nodes[1], 1, INDEX, now_ms));
	tell(2, 1);
	assert_null(verdict_turn_obstacle(&nodes[1], 1, INDEX, now_ms));
}

int main(void)
{
	return unit_run(nullptr, teardown);
}
