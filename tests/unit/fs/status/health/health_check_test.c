/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: `raftfsctl health` names each problem and its remedy. The exit code
 * gives the severity, as that of a monitoring plugin does. */
#include <jansson.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "fs/status/health/health_check.h"
#include "kv/status/status.h"
#include "tests/lib/unit.h"

enum { NOW_MS = 100000 };

static struct kv_status status;
static struct health health;
static struct buffer text;
static struct node_member *const n2 = &status.node.members[1];
static struct node_member *const n3 = &status.node.members[2];

/* Three nodes; this one, n1, follows n2. */
static int setup(void **)
{
	status = (struct kv_status){
		.name = "n1",
		.cluster = "00112233445566778899aabbccddeeff",
		.node.founded = true,
		.node.raft.role = RAFT_FOLLOWER,
		.leader = "n2",
		.quorum = true,
		.session = 2,
		.tolerated_failures = 1,
		.node.raft.commit = 20,
		.applied = 20,
		.node.listens = "10.0.0.1:7000",
		.node.member_count = 3,
		.node.raft.self = 1,
		.node.raft.leader = 2,
		.taken_ms = NOW_MS,
		.node.members = {{.id = 1,
				  .name = "n1",
				  .address = "10.0.0.1:7000",
				  .standing = WIRE_VOTER,
				  .connected = true},
				 {.id = 2,
				  .name = "n2",
				  .address = "10.0.0.2:7000",
				  .standing = WIRE_VOTER,
				  .connected = true,
				  .heard = NOW_MS - 12},
				 {.id = 3,
				  .name = "n3",
				  .address = "10.0.0.3:7000",
				  .standing = WIRE_VOTER,
				  .connected = true,
				  .heard = NOW_MS - 480}},
	};
	return 0;
}

static int teardown(void **)
{
	health_deinit(&health);
	buffer_deinit(&text);
	return 0;
}

static void THEN_IT_SAYS(enum health_severity severity, const char *line)
{
	health_deinit(&health);
	buffer_reset(&text);
	health_check_status(&status, &health);
	health_text(&health, &text);
	if (strstr(buffer_text(&text), line) == nullptr) {
		fail_msg("not \"%s\" but: %s", line, buffer_text(&text));
	}
	assert_int_equal(health_severity(&health), severity);
	for (size_t i = 0; i < health.count; i++) { /* each has a metric */
		const struct health_check *c = health_checks;

		while (c->about &&
		       strcmp(c->about, health.problems[i].about) != 0) {
			c++;
		}
		assert_non_null(c->about);
	}
}

/* Of the text that THEN_IT_SAYS() has seen last. */
static void THEN_IT_LACKS(const char *part)
{
	if (strstr(buffer_text(&text), part) != nullptr) {
		fail_msg("\"%s\" in: %s", part, buffer_text(&text));
	}
}

static void GIVEN_SILENT(struct node_member *m)
{
	m->connected = m->calls = false;
	m->heard = NOW_MS - 9000;
	m->answered = 0;
}

static void GIVEN_ONLY_ITS_CALLS_WORK(struct node_member *m)
{
	GIVEN_SILENT(m);
	m->calls = true;
	m->heard = NOW_MS - 100;
}

static void GIVEN_ONLY_CALLS_TO_IT_WORK(struct node_member *m)
{
	GIVEN_SILENT(m);
	m->answered = NOW_MS - 5000;
	m->dial = NODE_DIAL_GREETED;
}

static void GIVEN_NO_QUORUM(void)
{
	status.quorum = false;
	status.leader[0] = '\0';
	for (size_t i = 0; i < status.node.member_count; i++) {
		status.node.members[i].voter = true;
	}
}

#define HEALTH_TEST(name) TEST_WITH(name, setup, teardown)

HEALTH_TEST(all_is_well_in_one_line)
{
	THEN_IT_SAYS(HEALTH_OK, "OK: n1 follows n2; members: 3, all there; "
				"tolerates 1 failure\n");
	assert_string_equal(buffer_text(&text),
			    "OK: n1 follows n2; members: 3, all there; "
			    "tolerates 1 failure\n");
	strcpy(status.leader, "n1");
	THEN_IT_SAYS(
		HEALTH_OK,
		"OK: n1 leads; members: 3, all there; tolerates 1 failure\n");
	status.repaired_s = 1800000000;
	THEN_IT_SAYS(
		HEALTH_OK,
		"OK: n1 leads; members: 3, all there; this node was repaired, "
		"and \"damaged\" in its data directory has its old data; "
		"tolerates 1 failure\n");
}

HEALTH_TEST(voters_that_are_not_ready_are_named)
{
	status.tolerated_failures = 0;
	THEN_IT_SAYS(HEALTH_OK, "; tolerates 0 failures\n");
	status.is_unready[0] = status.is_unready[2] = true;
	THEN_IT_SAYS(HEALTH_OK, "; tolerates 0 failures (not ready: n1, n3)\n");
	status.quorum = false;
	THEN_IT_SAYS(HEALTH_CRITICAL, "writes fail");
	assert_int_equal(health.note_count, 0);
}

HEALTH_TEST(a_stalled_member_is_named_until_it_is_down)
{
	n3->progress = NODE_STALLED_DISK;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "n3 answers, but makes no progress: its disk");
	GIVEN_SILENT(n3);
	THEN_IT_SAYS(HEALTH_WARNING, "does not answer");
	THEN_IT_LACKS("progress");
	n2->progress = NODE_STALLED_MTU;
	THEN_IT_SAYS(HEALTH_WARNING, "n2 leads, but large packets do not");
}

HEALTH_TEST(a_member_that_awaits_its_repair_has_no_stalled_disk)
{
	n3->progress = NODE_STALLED_DISK;
	status.awaits_repair_turn[2] = true;
	THEN_IT_SAYS(HEALTH_WARNING, "n3 is damaged");
	THEN_IT_LACKS("stalled");
}

HEALTH_TEST(a_wrong_mtu_is_not_taken_for_a_firewall)
{
	GIVEN_NO_QUORUM();
	GIVEN_ONLY_CALLS_TO_IT_WORK(n2);
	status.node.members[0].progress = NODE_STALLED_MTU;
	THEN_IT_SAYS(
		HEALTH_CRITICAL,
		"n1 (this node) answers, but makes no progress: large packets");
	THEN_IT_LACKS("firewall");
	GIVEN_SILENT(n3);
	n3->heard = NOW_MS - 60000;
	THEN_IT_SAYS(HEALTH_CRITICAL, "(last heard 60 s ago): start raftfs");
}

HEALTH_TEST(slow_members_are_only_noted)
{
	status.node.members[0].progress = NODE_SLOW_DISK;
	n3->progress = NODE_SLOW_LINE;
	THEN_IT_SAYS(
		HEALTH_OK,
		"; behind, but advancing: n1 (busy disk), n3 (slow line)\n");
}

HEALTH_TEST(an_unfinished_upgrade_is_named)
{
	status.node.level = 6;
	status.node.level_newest = 8;
	THEN_IT_SAYS(HEALTH_CRITICAL,
		     "this node makes no changes until the cluster is at level "
		     "7: raftfsctl level now");
	status.node.level = 7;
	strcpy(status.node.level_missing, "n3 (raftfs 1.0.0)");
	THEN_IT_SAYS(HEALTH_WARNING, "the cluster stays at level 7 (level 8 is "
				     "not known to n3 (raftfs 1.0.0))");
	status.node.level_held = true;
	THEN_IT_SAYS(HEALTH_WARNING, "level 7 (held)");
	status.node.level_held = false;
	status.node.level_missing[0] = '\0';
	status.node.level_rest_ms = 61000;
	THEN_IT_SAYS(HEALTH_OK, "OK");
	status.node.level = 8;
	THEN_IT_SAYS(HEALTH_OK, "OK");
}

HEALTH_TEST(a_lost_quorum_is_critical_and_comes_first)
{
	status.quorum = false;
	status.leader[0] = '\0';
	strcpy(status.why, "no quorum: 1 of 3 voters heard");
	status.node.members[2].connected = false;
	status.node.members[2].heard = NOW_MS - 61000;

	THEN_IT_SAYS(HEALTH_CRITICAL,
		     "WARNING: n3 (voter, 10.0.0.3:7000) does not answer "
		     "(last heard 61 s ago): start raftfs there");
	assert_ptr_equal(strstr(buffer_text(&text),
				"CRITICAL: writes fail: no quorum: 1 of 3 "
				"voters heard: start the members"),
			 buffer_text(&text));
}

HEALTH_TEST(a_member_that_is_down_is_a_warning)
{
	status.node.members[2].heard =
		NOW_MS - 2500; /* frozen, but connected */
	THEN_IT_SAYS(HEALTH_WARNING, "WARNING: n3 (voter, 10.0.0.3:7000) does "
				     "not answer (last heard 2 s ago): ");
	status.node.members[2].connected = false;
	status.node.members[2].heard = NOW_MS - 300;
	THEN_IT_SAYS(HEALTH_WARNING, "not answer (it has just hung up): ");
	status.node.members[2].heard = 0;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "(not heard since this node was started): ");
	status.quorum = false; /* so nothing can be replaced */
	THEN_IT_SAYS(HEALTH_CRITICAL, "was started): start raftfs there; ");
	THEN_IT_LACKS("replace");
	status.quorum = true;
	status.node.members[2].standing =
		WIRE_INVITED; /* nobody waits for it */
	THEN_IT_SAYS(HEALTH_OK, "OK: n1 follows n2; members: 2, all there; not "
				"come yet: n3; tolerates");
}

HEALTH_TEST(a_member_that_joins_is_a_problem_once_it_cannot)
{
	n3->standing = WIRE_LEARNER;
	n3->becomes = "learner";
	THEN_IT_SAYS(HEALTH_OK, "all there; tolerates");
	n3->becomes = "voter";
	THEN_IT_SAYS(HEALTH_OK, "; catching up to become a voter: n3;");
	n3->standing = WIRE_INVITED;
	n3->is_invitation_expired = true;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "n3 has not joined, and its invitation has expired");
}

HEALTH_TEST(an_erasure_is_a_problem_once_it_needs_a_person)
{
	status.erasure.has_damaged = true;
	THEN_IT_SAYS(HEALTH_OK, "may be left until \"damaged\" is removed");
	status.erasure.is_due = true;
	THEN_IT_SAYS(HEALTH_OK, "; forgotten content is not erased yet;");
	status.erasure.in_use_count = 2;
	THEN_IT_SAYS(HEALTH_WARNING, "while they are in use (2): close them");
	status.erasure.has_failed = true;
	THEN_IT_SAYS(HEALTH_WARNING, "cannot rewrite its database");
}

HEALTH_TEST(a_refused_lease_is_noted_with_its_reason)
{
	status.node.raft.read_lease_refusal = RAFT_REFUSAL_DELAY;
	THEN_IT_SAYS(HEALTH_OK, "no read lease: it has delayed");
	status.node.raft.read_lease_refusal = RAFT_REFUSAL_BEHIND;
	THEN_IT_SAYS(HEALTH_OK, "no read lease: changes come faster");
}

/* No cluster exists yet that could replace a node. */
HEALTH_TEST(before_the_founding_nodes_are_to_be_started)
{
	status.quorum = false;
	status.node.founded = false;
	status.node.members[2].connected = false;
	status.node.members[2].heard = 0;
	THEN_IT_SAYS(HEALTH_CRITICAL,
		     "n3 (founding, 10.0.0.3:7000) does not answer (not heard "
		     "since this node was started): start raftfs there; ");
	THEN_IT_LACKS("recover");
	status.node.joining = true;
	THEN_IT_SAYS(HEALTH_CRITICAL,
		     ": see that a member runs there, that its firewall lets "
		     "that TCP port in, and that it was told: raftfsctl member "
		     "add n1 HOST:PORT\n");
	status.node.is_encrypted = true;
	THEN_IT_SAYS(HEALTH_CRITICAL, "was told: raftfsctl invite n1\n");
}

/* To recover this node too, or to start another node of the old cluster, would
 * create a second cluster. */
HEALTH_TEST(a_node_left_behind_by_a_recovery_is_told_to_join_it)
{
	status.quorum = false;
	status.leader[0] = '\0';
	strcpy(status.why, "no quorum: 1 of 3 voters heard");
	status.node.members[1].connected = status.node.members[2].connected =
		false;
	status.node.members[1].foreign = true;

	THEN_IT_SAYS(HEALTH_CRITICAL,
		     "CRITICAL: writes fail: no quorum: 1 of 3 voters heard: "
		     "this cluster was probably recovered elsewhere: if n2 has "
		     "your files, stop this node, move its data directory "
		     "away, and run there: raftfsctl member add n1 HOST:PORT; "
		     "otherwise "
		     "keep this node's data, and stop n2\n");
	assert_int_equal(health.count, 1);
	status.quorum = true;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "n2 (voter, 10.0.0.2:7000) does not answer (it belongs to "
		     "another cluster): if this cluster is the one to keep, "
		     "stop that node and move its data directory away: "
		     "raftfsctl member replace n2\n");
}

/* The leader is alive, so a recovery would create a second cluster. */
HEALTH_TEST(a_node_cut_off_from_its_leader_is_not_told_to_recover)
{
	status.quorum = false;
	strcpy(status.why, "no quorum: n2 leads and is heard");
	GIVEN_ONLY_ITS_CALLS_WORK(n2);
	GIVEN_SILENT(n3);
	THEN_IT_SAYS(HEALTH_CRITICAL,
		     "CRITICAL: writes fail: no quorum: n2 leads and is heard: "
		     "open TCP port 7000 in the firewall of n2; ");
	THEN_IT_LACKS("recover");
	GIVEN_SILENT(n2);
	THEN_IT_SAYS(HEALTH_CRITICAL, "start the members");
	THEN_IT_LACKS("recover");
}

HEALTH_TEST(a_member_that_is_heard_is_not_started_or_replaced)
{
	GIVEN_ONLY_ITS_CALLS_WORK(n3);
	THEN_IT_SAYS(HEALTH_WARNING,
		     "WARNING: n3 (voter, 10.0.0.3:7000) runs and is heard, "
		     "but this node cannot connect to it: open TCP port 7000 "
		     "in the firewall of n3;");
	THEN_IT_LACKS("start");
	THEN_IT_LACKS("replace");
}

HEALTH_TEST(a_node_that_nobody_can_call_names_its_own_firewall)
{
	GIVEN_NO_QUORUM();
	GIVEN_ONLY_CALLS_TO_IT_WORK(n2);
	GIVEN_ONLY_CALLS_TO_IT_WORK(n3);
	strcpy(status.node.listens, "0.0.0.0:7600");
	THEN_IT_SAYS(HEALTH_CRITICAL, "known yet: open TCP port 7600 in the "
				      "firewall of this machine;");
	THEN_IT_LACKS("start");
	THEN_IT_LACKS("recover");
	strcpy(status.node.advertised_address, "10.0.0.1:7000");
	THEN_IT_SAYS(HEALTH_CRITICAL, "listen where the cluster calls it");
	THEN_IT_LACKS("firewall");
}

/* The firewall was closed while the link was up, or the member is frozen. */
HEALTH_TEST(a_member_that_keeps_its_connection_is_not_replaced)
{
	GIVEN_SILENT(n3);
	n3->answered = n3->heard - 60000;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "see whether n3 hangs or its machine is down; if not, "
		     "open TCP port 7000 in the firewalls");
	THEN_IT_LACKS("replace");
}

HEALTH_TEST(silence_may_be_a_stop_or_a_firewall)
{
	GIVEN_SILENT(n3);
	THEN_IT_SAYS(HEALTH_WARNING,
		     "start raftfs there; if it runs, check that address, and "
		     "open TCP port 7000 in the firewalls; only if its data is "
		     "lost: raftfsctl member replace n3\n");
	GIVEN_NO_QUORUM();
	THEN_IT_SAYS(HEALTH_CRITICAL, "start the members");
	THEN_IT_LACKS("recover");
	GIVEN_SILENT(n2);
	THEN_IT_SAYS(HEALTH_CRITICAL, "in the firewalls; only if a majority is "
				      "gone for good: raftfsctl recover\n");
	n2->dial = NODE_DIAL_UNRESOLVED;
	THEN_IT_SAYS(HEALTH_CRITICAL, "while it runs; only if a majority");
}

HEALTH_TEST(an_election_is_waited_for)
{
	GIVEN_NO_QUORUM();
	THEN_IT_SAYS(HEALTH_CRITICAL, ": wait, because all voters answer");
	n3->standing = WIRE_LEARNER;
	n3->becomes = "learner";
	GIVEN_ONLY_ITS_CALLS_WORK(n3);
	THEN_IT_SAYS(HEALTH_CRITICAL, ": wait, because all voters answer");
	THEN_IT_LACKS("recover");
}

HEALTH_TEST(a_host_name_on_loopback_is_named)
{
	strcpy(status.node.listens, "n1:7000");
	status.node.listens_on_loopback = true;
	GIVEN_SILENT(n2);
	GIVEN_SILENT(n3);
	THEN_IT_SAYS(HEALTH_WARNING,
		     "start raftfs"); /* all are on one machine */
	THEN_IT_LACKS("loopback");
	n2->is_remote = true;
	THEN_IT_SAYS(
		HEALTH_WARNING,
		"this node listens on n1:7000, which is a loopback address "
		"here, so other machines cannot call it: in /etc/hosts");
	THEN_IT_LACKS("start raftfs");
	n3->calls = true; /* through a tunnel */
	THEN_IT_SAYS(HEALTH_WARNING, "start raftfs");
	THEN_IT_LACKS("loopback");
	*n2 = *n3 = (struct node_member){.standing = WIRE_INVITED};
	THEN_IT_SAYS(HEALTH_WARNING, "/etc/hosts");
}

HEALTH_TEST(a_failed_call_is_explained)
{
	GIVEN_SILENT(n3);
	n3->dial = NODE_DIAL_UNRESOLVED;
	THEN_IT_SAYS(HEALTH_WARNING, "has a host name that does not resolve");
	THEN_IT_SAYS(HEALTH_WARNING, "only if its data is lost");
	n3->calls = true;
	THEN_IT_SAYS(HEALTH_WARNING, "does not resolve");
	THEN_IT_LACKS("replace");
	n3->calls = false;
	n3->dial = NODE_DIAL_NO_GREETING;
	strcpy(n3->problem, "this is n2");
	THEN_IT_SAYS(HEALTH_WARNING, "(this is n2): check that raftfs runs at "
				     "10.0.0.3:7000 under the name n3");
	THEN_IT_LACKS("replace");
	n3->is_denied = true;
	THEN_IT_SAYS(HEALTH_WARNING, "only if its data is lost");
}

HEALTH_TEST(founders_that_disagree_are_not_told_to_start)
{
	GIVEN_NO_QUORUM();
	status.node.founded = false;
	n3->dial = NODE_DIAL_OTHER_PEERS;
	THEN_IT_SAYS(HEALTH_CRITICAL, "yet: give all nodes the same --peers");
	THEN_IT_SAYS(
		HEALTH_CRITICAL,
		"n3 (founding, 10.0.0.3:7000) runs, but was given other peers");
}

HEALTH_TEST(a_node_that_is_called_and_listens_nowhere_is_named)
{
	status.node.listens[0] = '\0';
	THEN_IT_SAYS(HEALTH_WARNING,
		     "WARNING: this node listens nowhere, but the cluster "
		     "calls it at 10.0.0.1:7000: start it again, with "
		     "--secret FILE unless that is a loopback address\n");
	status.node.members[0].address[0] =
		'\0'; /* a single node for a trial */
	THEN_IT_SAYS(HEALTH_OK, "OK: ");
}

HEALTH_TEST(a_full_disk_is_critical)
{
	status.disk_low = true;
	THEN_IT_SAYS(HEALTH_CRITICAL, "CRITICAL: writes are refused here: the "
				      "data disk of this node is nearly full: "
				      "free up space");
	status.disk_low = false;
	status.full = true;
	THEN_IT_SAYS(HEALTH_CRITICAL,
		     "CRITICAL: writes are refused: the data disks of other "
		     "members are nearly full: free up space");
}

HEALTH_TEST(little_free_space_is_a_warning)
{
	status.disk_bytes = 2000ULL << 20;
	status.disk_free = 199 << 20;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "WARNING: the data disk of this node has "
		     "199 MiB left of 2000: free up space there");
	status.disk_free = 201 << 20;
	THEN_IT_SAYS(HEALTH_OK, "OK: ");
	status.disk_bytes = 2000ULL << 30; /* 1 % of this disk is plenty */
	status.disk_free = 20ULL << 30;
	THEN_IT_SAYS(HEALTH_OK, "OK: ");
}

HEALTH_TEST(a_diverged_member_is_named)
{
	status.node.members[2].has_diverged = true;
	status.node.members[2].connected = false;
	THEN_IT_SAYS(HEALTH_WARNING, "WARNING: n3 has diverged");
	status.node.raft.has_diverged = true;
	THEN_IT_SAYS(HEALTH_CRITICAL, "CRITICAL: this node has diverged");
}

HEALTH_TEST(repairs_are_warnings)
{
	status.node.members[2].repairing = true;
	THEN_IT_SAYS(HEALTH_WARNING, "WARNING: n3 is being repaired");
	status.node.members[2].repairing = false;
	strcpy(status.node.damage, "log-7: damaged at offset 9");
	THEN_IT_SAYS(HEALTH_WARNING, "WARNING: this node is being repaired");
}

HEALTH_TEST(lag_and_waiting_are_warnings)
{
	status.behind_ms = 900; /* normal under load */
	THEN_IT_SAYS(HEALTH_OK, "OK: ");
	status.behind_ms = 7000;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "WARNING: this node lags 7 s behind its leader: wait; ");
	status.behind_ms = 0;
	status.session = 0;
	THEN_IT_SAYS(HEALTH_WARNING, "WARNING: writes wait: ");
	status.session = 2;
	strcpy(status.node.listens, "10.0.0.1:7000");
	strcpy(status.node.advertised_address, "10.0.0.9:7000");
	THEN_IT_SAYS(HEALTH_WARNING,
		     "WARNING: this node listens on 10.0.0.1:7000, but the "
		     "cluster calls it at 10.0.0.9:7000: ");
	status.node.listens[0] = '\0';
	THEN_IT_SAYS(HEALTH_WARNING, "WARNING: this node waits for its address "
				     "10.0.0.9:7000, ");
}

HEALTH_TEST(a_wrong_clock_is_a_warning)
{
	status.clock_ahead_ms[1] = 86400000;
	THEN_IT_SAYS(HEALTH_WARNING,
		     "WARNING: wall clocks differ, and the leader's stamps all "
		     "files: n2 is 86400 s ahead: set the wrong one right");
}

HEALTH_TEST(programs_read_it_as_json)
{
	json_error_t error;
	json_t *object;
	const char *severity, *about, *what, *action;
	int exit_code;

	status.disk_low = true;
	strcpy(status.node.damage, "\"a\\b\"\n\xff");
	health_check_status(&status, &health);
	health_json(&health, &text);

	assert_non_null(strstr(buffer_text(&text), "(\\\"a\\\\b\\\"?"
						   "?)\",\n     \"action\""));
	object = json_loads(buffer_text(&text), 0, &error);
	assert_non_null(object);
	assert_int_equal(
		json_unpack(object, "{s:s, s:i, s:[{s:s, s:s, s:s, s:s}]}",
			    "health", &severity, "exit_code", &exit_code,
			    "problems", "severity", &severity, "about", &about,
			    "what", &what, "action", &action),
		0);
	assert_int_equal(exit_code, 2);
	assert_string_equal(severity, "critical");
	assert_string_equal(about, "disk");
	json_decref(object);

	health_deinit(&health);
	buffer_reset(&text);
	health_json(&health, &text); /* there is no problem to report */
	object = json_loads(buffer_text(&text), 0, &error);
	assert_non_null(object);
	assert_int_equal(json_array_size(json_object_get(object, "problems")),
			 0);
	json_decref(object);
}

HEALTH_TEST(a_note_is_no_problem)
{
	health.summary = mem_strdup("n1 leads");
	health_note(&health, "a", "one");
	health_note(&health, "b", "two");
	health_text(&health, &text);
	health_json(&health, &text);
	assert_string_equal(buffer_text(&text),
			    "OK: n1 leads; one; two\n"
			    "{\n"
			    "  \"health\": \"ok\",\n"
			    "  \"exit_code\": 0,\n"
			    "  \"problems\": [],\n"
			    "  \"notes\": [\n"
			    "    {\"about\": \"a\", \"what\": \"one\"},\n"
			    "    {\"about\": \"b\", \"what\": \"two\"}\n"
			    "  ]\n"
			    "}\n");

	health_add(&health, HEALTH_WARNING, "lag", "wait", "slow");
	buffer_reset(&text);
	health_text(&health, &text);
	assert_string_equal(buffer_text(&text), "WARNING: slow: wait\n");
}

HEALTH_TEST(changes_that_time_out_are_critical_despite_a_quorum)
{
	status.is_stalled = true;
	n3->progress = NODE_STALLED_DISK;
	THEN_IT_SAYS(HEALTH_CRITICAL, "CRITICAL: writes time out: ");
	THEN_IT_SAYS(HEALTH_CRITICAL, "WARNING: n3 answers, but makes no");
	GIVEN_NO_QUORUM();
	THEN_IT_SAYS(HEALTH_CRITICAL, "writes fail");
	THEN_IT_LACKS("a leader answers");
}

HEALTH_TEST(the_wait_for_missing_voters_needs_no_action)
{
	GIVEN_NO_QUORUM();
	GIVEN_SILENT(n3);
	strcpy(status.why, "no quorum: " NODE_AWAITS_VOTERS_TEXT);
	THEN_IT_SAYS(HEALTH_CRITICAL, "60 s for the missing voters: wait, "
				      "because writes resume by themselves");
}
