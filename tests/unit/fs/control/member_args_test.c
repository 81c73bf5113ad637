/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the arguments of a member command are parsed as intended, or refused
 * with one line that shows the usage. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "fs/control/member_args.h"
#include "tests/lib/unit.h"

static struct message_request request;
static struct member_change change;
static bool list;

/* line is, for example, "add n4 h:4". Return the usage if it is refused. */
static const char *parse(const char *command, const char *line)
{
	char *copy = strdup(line);
	char *rest = copy;
	char *arg;

	memset(&request, 0, sizeof request);
	strcpy(request.command, command);
	while (*line != 0 && (arg = strsep(&rest, " ")) != nullptr) {
		assert_true(request.arg_count < MESSAGE_ARGS);
		strcpy(request.args[request.arg_count++], arg);
	}
	free(copy);
	list = member_args_only_show(&request);
	return list ? nullptr : member_args_parse(&request, &change);
}

static void GIVEN_MEMBER(const char *line, enum member_change_kind kind)
{
	assert_null(parse("member", line));
	assert_false(list);
	assert_int_equal(change.kind, kind);
}

static void assert_refused(const char *command, const char *line,
			   const char *usage)
{
	const char *found = parse(command, line);

	assert_non_null(found);
	assert_string_equal(found, usage);
}

TEST(each_action_takes_its_args)
{
	GIVEN_MEMBER("demote n2", MEMBER_DEMOTE);
	GIVEN_MEMBER("mark n2", MEMBER_MARK);
	GIVEN_MEMBER("unmark n2", MEMBER_UNMARK);
	assert_string_equal(change.name, "n2");
	assert_refused("member", "mark", "member mark ID");
	assert_refused("member", "demote n2 n3", "member demote ID");

	GIVEN_MEMBER("add n4 h:4", MEMBER_ADD);
	assert_string_equal(change.name, "n4");
	assert_string_equal(change.address, "h:4");
	assert_false(change.stay);
	GIVEN_MEMBER("add n4 h:4 --learner", MEMBER_ADD);
	assert_true(change.stay);
	GIVEN_MEMBER("promote n4", MEMBER_PROMOTE);
	assert_string_equal(change.name, "n4");
	assert_null(change.address);
	GIVEN_MEMBER("remove n4", MEMBER_REMOVE);
	GIVEN_MEMBER("replace n3 n4 h:4", MEMBER_REPLACE);
	assert_string_equal(change.old, "n3");
	assert_string_equal(change.name, "n4");
	assert_string_equal(change.address, "h:4");
	GIVEN_MEMBER("address n4 h:5", MEMBER_ADDRESS);
	assert_string_equal(change.address, "h:5");
}

TEST(listing_is_the_default)
{
	assert_null(parse("member", ""));
	assert_true(list);
	assert_null(parse("member", "list"));
	assert_true(list);
}

TEST(a_transfer_names_the_new_leader_or_nobody)
{
	assert_null(parse("transfer", ""));
	assert_int_equal(change.kind, MEMBER_TRANSFER);
	assert_null(change.name);
	assert_null(parse("transfer", "n2"));
	assert_string_equal(change.name, "n2");
	assert_refused("transfer", "n2 n3", "transfer [ID]");
}

TEST(the_level_is_shown_raised_held_or_released)
{
	assert_null(parse("level", ""));
	assert_true(list);
	assert_null(parse("level", "now"));
	assert_false(list);
	assert_int_equal(change.kind, MEMBER_LEVEL_NOW);
	assert_null(parse("level", "hold"));
	assert_int_equal(change.kind, MEMBER_LEVEL_HOLD);
	assert_null(parse("level", "auto"));
	assert_int_equal(change.kind, MEMBER_LEVEL_AUTO);
	assert_refused("level", "2", "level [now | hold | auto]");
	assert_refused("level", "now now", "level [now | hold | auto]");
}

TEST(wrong_args_get_the_usage)
{
	assert_refused("member", "add n4",
		       "member add ID HOST:PORT [--learner]");
	assert_refused("member", "add --learner",
		       "member add ID HOST:PORT [--learner]");
	assert_refused("member", "remove n4 n5", "member remove ID");
	assert_refused("member", "replace n4 h:4",
		       "member replace ID [HOST:PORT], or OLD ID HOST:PORT");
	assert_refused(
		"member", "list all",
		"member list, add, promote, demote, mark, unmark, remove, "
		"replace or address");
	assert_refused(
		"member", "evict n4",
		"member list, add, promote, demote, mark, unmark, remove, "
		"replace or address");
}
