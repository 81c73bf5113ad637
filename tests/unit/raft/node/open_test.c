/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node that cannot be opened says why in one line and changes
 * nothing. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "raft/log/committed_file.h"
#include "raft/log/log.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* Open n1 alone with the given peers, in its fixture's directory. */
static int open_with(struct fixture *fixture, const struct node_peer *peers,
		     size_t count, const char *line)
{
	static const struct node_client client;
	struct node_config config = {
		.name = "n1",
		.data = fixture->nodes[0].directory,
		.peers = peers,
		.peer_count = count,
		.client = &client,
	};
	struct buffer problem = {};
	struct node *node;
	int rc = node_open(&config, &node, &problem);

	if (rc == 0) {
		node_close(node);
	} else if (strstr(buffer_text(&problem), line) == nullptr) {
		fail_msg("%s", buffer_text(&problem));
	}
	buffer_deinit(&problem);
	return rc;
}

static void assert_no_directory(struct fixture *fixture)
{
	assert_int_not_equal(access(fixture->nodes[0].directory, F_OK), 0);
}

/* Change the directory of n1 by a shell command that uses $D. */
static void change(struct fixture *fixture, const char *command)
{
	char *line =
		mem_printf("D=%s; %s", fixture->nodes[0].directory, command);

	assert_int_equal(system(line), 0);
	mem_free(line);
}

NODES_TEST(a_peer_list_without_this_node_is_refused, GIVEN_TWO)
{
	struct node_peer peers[] = {{"n2", "127.0.0.1:7002"}};

	assert_int_equal(open_with(*state, peers, 1,
				   "node n1 is not among its own peers"),
			 STATUS_INVALID);
	assert_no_directory(*state);
}

NODES_TEST(a_name_given_twice_is_refused, GIVEN_TWO)
{
	struct node_peer peers[] = {{"n1", "127.0.0.1:7001"},
				    {"n1", "127.0.0.1:7002"}};

	assert_int_equal(open_with(*state, peers, 2, "n1 is named twice"),
			 STATUS_INVALID);
	assert_no_directory(*state);
}

NODES_TEST(a_bad_address_is_refused, GIVEN_TWO)
{
	struct node_peer peers[] = {{"n1", "127.0.0.1"}};

	assert_int_equal(open_with(*state, peers, 1,
				   "bad address of peer n1: \"127.0.0.1\""),
			 STATUS_INVALID);
	assert_no_directory(*state);
}

NODES_TEST(founders_are_given_where_others_can_call_them, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct node_peer peers[] = {{"n1", fixture->nodes[0].address},
				    {"n2", "0.0.0.0:7002"}};

	assert_int_equal(
		open_with(fixture, peers, 2,
			  "--peers gives node n2 the address 0.0.0.0:7002, "
			  "where the others cannot reach it"),
		STATUS_INVALID);
	assert_no_directory(fixture);
}

NODES_TEST(a_bad_name_is_refused, GIVEN_TWO)
{
	struct node_peer peers[] = {{"n/1", "127.0.0.1:1"}};

	assert_int_equal(open_with(*state, peers, 1, "bad name of a peer"),
			 STATUS_INVALID);
	assert_no_directory(*state);
}

NODES_TEST(too_many_peers_are_refused, GIVEN_TWO)
{
	struct node_peer peers[LIMIT_VOTERS + 1];
	char names[LIMIT_VOTERS + 1][8];

	for (size_t i = 0; i <= LIMIT_VOTERS; i++) {
		(void)snprintf(names[i], sizeof names[i], "n%zu", i + 1);
		peers[i] = (struct node_peer){names[i], "127.0.0.1:7001"};
	}

	assert_int_equal(open_with(*state, peers, LIMIT_VOTERS + 1,
				   "10 peers are too many, at most 9"),
			 STATUS_INVALID);
	assert_no_directory(*state);
}

NODES_TEST(a_port_in_use_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct node_peer peers[] = {{"n1", fixture->nodes[1].address}};

	fixture_start(&fixture->nodes[1]);

	assert_int_equal(open_with(fixture, peers, 1, "address already in use"),
			 STATUS_BUSY);
	assert_no_directory(fixture);
}

NODES_TEST(a_directory_in_a_missing_one_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	(void)snprintf(fixture->nodes[0].directory,
		       sizeof fixture->nodes[0].directory, "%s/no/where",
		       fixture->root);

	assert_int_equal(open_with(fixture, nullptr, 0,
				   "No such file or directory"),
			 STATUS_INVALID);
}

NODES_TEST(a_directory_with_a_log_of_unknown_origin_is_left_alone, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	change(fixture, "mkdir $D && touch $D/log && touch $D/mine");
	assert_int_equal(open_with(fixture, nullptr, 0, "identity is missing"),
			 STATUS_CORRUPT);
	change(fixture, "test -e $D/mine && test ! -e $D/identity");
}

NODES_TEST(a_directory_in_use_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	fixture_start(&fixture->nodes[0]);

	assert_int_equal(open_with(fixture, nullptr, 0,
				   "in use by a running node"),
			 STATUS_BUSY);
}

NODES_TEST(a_directory_of_another_node_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	fixture_start(&fixture->nodes[1]);
	fixture_stop(&fixture->nodes[1]);
	strcpy(fixture->nodes[0].directory, fixture->nodes[1].directory);

	assert_int_equal(open_with(fixture, nullptr, 0,
				   "belongs to node n2, not n1"),
			 STATUS_FOREIGN);
}

NODES_TEST(the_directory_is_for_its_owner_only, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct stat st;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);

	assert_int_equal(stat(fixture->nodes[0].directory, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0700);
}

NODES_TEST(a_damaged_identity_is_named, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
	change(fixture,
	       "printf x | dd of=$D/identity bs=1 seek=60 conv=notrunc "
	       "2>/dev/null");

	assert_int_equal(open_with(fixture, nullptr, 0,
				   "the file identity is damaged in"),
			 STATUS_CORRUPT);
}

NODES_TEST(a_log_without_an_identity_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
	change(fixture, "rm $D/identity");

	assert_int_equal(open_with(fixture, nullptr, 0, "identity is missing"),
			 STATUS_CORRUPT);
	change(fixture, "test ! -e $D/identity");
}

NODES_TEST(a_lost_log_is_never_begun_again, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
	change(fixture, "rm -r $D/log");

	assert_int_equal(open_with(fixture, nullptr, 0,
				   "the log of a member is gone"),
			 STATUS_CORRUPT);
}

NODES_TEST(a_state_from_beyond_the_log_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct node_state beyond = {.applied = 5};
	struct buffer problem = {};

	assert_int_equal(fixture_open(&fixture->nodes[0], &problem), 0);

	assert_int_equal(node_start(fixture->nodes[0].node, &beyond),
			 STATUS_CORRUPT);
	node_close(fixture->nodes[0].node);
	fixture->nodes[0].node = nullptr;
	buffer_deinit(&problem);
}

/* The log of n1 has entries 2 and 3, but its saved commit index is 1. */
static void GIVEN_UNSAVED_COMMIT(struct fixture *fixture, raft_index marked)
{
	struct log_config config = {.segment_bytes = LIMIT_SEGMENT_BYTES};
	struct entry *entries[2];
	struct log_record record = {
		.hard = {.term = 1},
		.commit = 1,
		.keep = 1,
		.entries = entries,
		.count = 2,
	};
	char *path = mem_printf("%s/log", fixture->nodes[0].directory);
	struct buffer problem = {};
	struct disk *directory;
	struct committed_file mark;
	struct log *log;

	for (raft_index i = 0; i < 2; i++) {
		entries[i] = entry_new(ENTRY_NOOP, nullptr, 0);
		entries[i]->index = i + 2;
		entries[i]->term = 1;
	}
	assert_int_equal(disk_system(path, &config.disk), 0);
	assert_int_equal(log_open(&config, &log, &problem), 0);
	assert_int_equal(log_save(log, &record), 0);
	log_close(log);
	config.disk->ops->free(config.disk);
	assert_int_equal(disk_system(fixture->nodes[0].directory, &directory),
			 0);
	assert_int_equal(committed_file_open(&mark, directory), 0);
	committed_file_set(&mark, marked);
	committed_file_close(&mark);
	directory->ops->free(directory);
	entry_unref(entries[0]);
	entry_unref(entries[1]);
	buffer_deinit(&problem);
	mem_free(path);
}

static raft_index commit_of(struct fixture *fixture)
{
	static const struct node_client client;
	struct node_config config = {
		.name = "n1",
		.data = fixture->nodes[0].directory,
		.client = &client,
	};
	struct buffer problem = {};
	struct node *node;
	raft_index base, commit, last;

	assert_int_equal(node_open(&config, &node, &problem), 0);
	node_log(node, &base, &commit, &last);
	node_close(node);
	buffer_deinit(&problem);
	return commit;
}

/* The node was killed after it had served entry 3. It must never serve an older
 * state. */
NODES_TEST(entries_served_before_a_kill_stay_committed, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
	GIVEN_UNSAVED_COMMIT(fixture, 3);

	assert_int_equal(commit_of(fixture), 3);
}

NODES_TEST(a_saved_commit_index_beyond_the_log_is_ignored, GIVEN_TWO)
{
	struct fixture *fixture = *state;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
	GIVEN_UNSAVED_COMMIT(fixture, 4);

	assert_int_equal(commit_of(fixture), 1);
}

NODES_TEST(other_bad_options_are_refused, GIVEN_TWO)
{
	static const struct node_peer own = {"n1", "127.0.0.1:7001"};
	static const struct {
		struct node_config config;
		const char *line;
	} cases[] = {
		{{.name = "n/1"}, "bad name of this node"},
		{{.name = "n1", .listen = "127.0.0.1"},
		 "bad address to listen on"},
		{{.name = "n1", .join = "127.0.0.1"}, "bad address to join at"},
		{{.name = "n1",
		  .join = "127.0.0.1:7002",
		  .peers = &own,
		  .peer_count = 1},
		 "not both"},
		{{.name = "n1", .heartbeat_ms = 100, .election_ms = 199},
		 "twice the heartbeat"},
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		struct node_config config = cases[i].config;
		struct buffer problem = {};
		struct node *node;

		config.data = fixture->nodes[0].directory;
		assert_int_equal(node_open(&config, &node, &problem),
				 STATUS_INVALID);
		assert_non_null(strstr(buffer_text(&problem), cases[i].line));
		assert_no_directory(fixture);
		buffer_deinit(&problem);
	}
}

NODES_TEST(a_file_that_cannot_be_opened_is_not_taken_for_missing, GIVEN_TWO)
{
	static const char *const names[] = {"lock",	    "identity",
					    "identity.new", "promise",
					    "repair",	    "committed"};
	struct fixture *fixture = *state;

	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		assert_int_equal(setenv("F", names[i], 1), 0);
		change(fixture,
		       "test ! -e $D/$F || mv $D/$F $D.$F; mkdir $D/$F");
		assert_int_not_equal(open_with(fixture, nullptr, 0, "cannot "),
				     0);
		change(fixture,
		       "rmdir $D/$F; test ! -e $D.$F || mv $D.$F $D/$F");
	}
	assert_int_equal(open_with(fixture, nullptr, 0, ""), 0);
}
