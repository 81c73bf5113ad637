/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: raftfsctl parses a valid command line as intended. For an invalid
 * one it has one line that says what is wrong and what to write instead. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/cli/command_line.h"
#include "fs/cli/commands/table.h"
#include "tests/lib/unit.h"

static char *copy;
static char *argv[16];
static struct arguments a;
static struct buffer problem;

/* line holds the arguments after the program's name, such as "status
 * --json". */
static int parse(const char *line)
{
	char *rest;
	char *arg;
	int argc = 1;

	arguments_deinit(&a);
	buffer_reset(&problem);
	mem_free(copy);
	copy = rest = mem_strdup(line);
	memset(argv, 0, sizeof argv);
	argv[0] = copy + strlen(copy);
	while (*line != '\0' && (arg = strsep(&rest, " ")) != nullptr) {
		assert_true(argc < (int)COUNT_OF(argv) - 1);
		argv[argc++] = arg;
	}
	return command_line_parse(&a, argc, argv, &problem);
}

static void GIVEN(const char *line)
{
	if (parse(line) != 0) {
		fail_msg("%s: %s", line, buffer_text(&problem));
	}
}

static void assert_wrong(const char *line, const char *expected)
{
	assert_int_equal(parse(line), STATUS_INVALID);
	assert_string_equal(buffer_text(&problem), expected);
}

/* expected has the command, its options with their values, "|" and its arguments. */
static void assert_read_as(const char *line, const char *expected)
{
	struct buffer text = {};

	GIVEN(line);
	buffer_printf(&text, "%s", a.command->name);
	for (size_t i = 0; i < a.option_count; i++) {
		buffer_printf(&text, " %s=%s", a.options[i].name,
			      a.options[i].value);
	}
	buffer_printf(&text, " |");
	for (size_t i = 0; i < a.arg_count; i++) {
		buffer_printf(&text, " %s", a.args[i]);
	}
	assert_string_equal(buffer_text(&text), expected);
	buffer_deinit(&text);
}

TEST(options_stand_anywhere_in_both_forms)
{
	assert_read_as("ls /x -0", "ls -0= | /x");
	assert_read_as("ls -0 /x", "ls -0= | /x");
	assert_read_as("invite --learner n4", "invite --learner= | n4");
	assert_read_as("member add --learner n4 h:1",
		       "member --learner= | add n4 h:1");
	assert_read_as("recover --id=n1 --yes --listen h:1",
		       "recover --id=n1 --yes= --listen=h:1 |");
	assert_read_as("watch --exec=a=b /x --since -1",
		       "watch --exec=a=b --since=-1 | /x");
	assert_false(a.json);
	GIVEN("--data /d history /x --json");
	assert_string_equal(a.data, "/d");
	assert_true(a.json);

	assert_int_equal(setenv("POSIXLY_CORRECT", "1", 1), 0);
	assert_read_as("ls /x -0", "ls -0= | /x");
	assert_int_equal(unsetenv("POSIXLY_CORRECT"), 0);
}

TEST(arguments_may_begin_with_a_dash)
{
	assert_read_as("set /temperature -5", "set | /temperature -5");
	assert_read_as("set /v -Xmx2g", "set | /v -Xmx2g");
	assert_read_as("set /v -----BEGIN", "set | /v -----BEGIN");
	assert_read_as("set /v -- --if-absent", "set | /v --if-absent");
	assert_read_as("register /f -5 -- ls -l", "register | /f -5 ls -l");
	assert_read_as("set /v -- --", "set | /v --");
	assert_read_as("set -- /v -", "set | /v -");
	assert_read_as("snapshot save -- -xy", "snapshot | save -xy");
	assert_read_as("apply -- -d /x", "apply | -d /x");
	assert_int_equal(a.dashed_count, 2);
	assert_read_as("apply d -- -h", "apply | d -h");
	assert_int_equal(a.dashed_count, 1);
	assert_wrong("get -x", "no such option: -x");
	assert_wrong("set -5 /v", "no such option: -5");
}

TEST(an_option_is_never_taken_for_a_value)
{
	assert_wrong("set /v --if-absent",
		     "option --if-absent must come before the path (if it is "
		     "the value, put -- before it)");
	assert_wrong("set /v 1 --if-version=3",
		     "option --if-version=3 must come before the path");
	assert_wrong(
		"set /v -f",
		"no such option: -f (if it is the value, put -- before it)");
	assert_wrong("register /f --bogus -- ls",
		     "no such option: --bogus (if it is the value, give - and "
		     "write it to stdin)");
}

TEST(every_command_refuses_an_unknown_option)
{
	static const char *const rests[] = {"--bogus", "-z", "a --bogus",
					    "a -z"};

	for (size_t i = 0; cli_commands[i] != nullptr; i++) {
		for (size_t k = 0; k < COUNT_OF(rests); k++) {
			char *line = mem_printf("%s %s", cli_commands[i]->name,
						rests[k]);

			if (parse(line) == 0 ||
			    strstr(buffer_text(&problem), "no such option") ==
				    nullptr) {
				fail_msg("%s: '%s'", line,
					 buffer_text(&problem));
			}
			mem_free(line);
		}
	}
}

TEST(a_refused_option_shows_no_invitation)
{
	assert_wrong("join --jion=n2-00112233445566778899aabbccddeeff@h:1",
		     "no such option: "
		     "--jion=n2-********************************@h:1");
}

TEST(all_commands_read_dashes_alike)
{
	assert_read_as("log -- -d", "log | -d");
	assert_read_as("watch --exec --json", "watch --exec=--json |");
}

TEST(global_options_may_be_abbreviated)
{
	GIVEN("--dat /d status");
	assert_string_equal(a.data, "/d");
}

TEST(options_of_a_command_are_spelled_out)
{
	assert_wrong("status --js", "no such option: --js");
	assert_wrong("limits --max 1G", "no such option: --max");
	assert_wrong("recover -- --yes", "too many arguments: --yes");
	assert_wrong("recover --y", "no such option: --y");
	assert_wrong("status --hel", "no such option: --hel");
	assert_wrong("ls -0x /", "no such option: -0x");
	assert_wrong("status --json=no", "option --json takes no value");
	assert_wrong("log --count", "option --count needs a value");
}

TEST(help_and_version_are_options_and_commands)
{
	assert_read_as("--help", "help |");
	assert_read_as("help", "help |");
	assert_read_as("help get", "help | get");
	assert_read_as("get --help", "help | get");
	assert_read_as("member add n4 -h", "help | member");
	assert_read_as("recover -h", "help | recover");
	assert_read_as("--version", "version |");
	assert_read_as("version", "version |");
}

TEST(a_mount_point_stands_before_the_command)
{
	GIVEN("/no/such/mount status");
	assert_string_equal(a.mountpoint, "/no/such/mount");
	assert_string_equal(a.command->name, "status");
	assert_int_equal(chdir("/"), 0);
	GIVEN("tmp status"); /* a directory in the current directory */
	assert_string_equal(a.mountpoint, "tmp");
	assert_wrong("/tmp", "no command given after /tmp");
	assert_wrong("--data /d /tmp status",
		     "a mount point cannot be combined with --data or "
		     "--socket: /tmp");
}

/* The number of arguments after the command does not matter. */
TEST(an_unknown_command_gets_suggestions)
{
	assert_wrong("stauts",
		     "no such command: stauts (did you mean status?)");
	assert_wrong("stauts --json",
		     "no such command: stauts (did you mean status?)");
	assert_wrong("--data /d lst /x",
		     "no such command: lst (did you mean ls?)");
	assert_wrong("/tmp statu",
		     "no such command: statu (did you mean status?)");
	assert_wrong("remove /x", "no such command: remove (did you mean rm or "
				  "member remove?)");
	assert_wrong("put /x y", "no such command: put (did you mean set?)");
	assert_wrong("recver",
		     "no such command: recver (did you mean recover?)");
	assert_wrong("frobnicate /x y", "no such command: frobnicate");
	assert_wrong("frobnicate status", "no such command: frobnicate");
	assert_wrong("a-word-that-is-longer-than-any-command",
		     "no such command: a-word-that-is-longer-than-any-command");
}

TEST(a_missing_command_and_extra_arguments_are_refused)
{
	assert_wrong("", "no command given");
	assert_wrong("get /x y", "too many arguments: y");
	assert_wrong("status now", "too many arguments: now");
}

TEST(an_option_has_its_place)
{
	assert_wrong("--json status", "option --json must follow its command");
	assert_wrong("status --data /d",
		     "option --data must come before the command");
	assert_wrong("recover --yes --data /d",
		     "option --data must come before the command");
	assert_wrong("get --json /x", "no such option: --json");
	assert_wrong("--jsn status", "no such option: --jsn");
	assert_wrong("-x status", "no such option: -x");
	assert_wrong("--data", "option --data needs a value");
	assert_wrong("--data= status", "an empty path was given to --data");
}

TEST(options_of_a_program_are_not_read_without_the_dashes)
{
	assert_read_as("run /l ls -l", "run | /l ls -l");
	assert_read_as("run /l --wait 1 df -h", "run --wait=1 | /l df -h");
	assert_read_as("update /f jq --print", "update | /f jq --print");
	assert_read_as("register /f v ls -l", "register | /f v ls -l");
	assert_wrong("run /l --wiat 1 -- ls", "no such option: --wiat");
}

TEST(commands_that_work_through_a_mount_take_no_daemon)
{
	assert_wrong("--data /d run /l -- ls",
		     "run takes the whole path of a file on a mount, and no "
		     "--data, --config or --socket");
	assert_wrong("--socket /s register /f v",
		     "register takes the whole path of a file on a mount, and "
		     "no --data, --config or --socket");
	assert_wrong("/mnt update /f -- cat",
		     "update takes the whole path of a file on a mount, and no "
		     "mount point before it");
	assert_int_equal(parse("--config /dev/null run /l -- ls"),
			 STATUS_INVALID);
	assert_wrong("run --data /d /l -- ls", "no such option: --data");
	assert_read_as("--data /d run --help", "help | run");
}

static int teardown(void **)
{
	arguments_deinit(&a);
	buffer_deinit(&problem);
	mem_free(copy);
	copy = nullptr;
	return 0;
}

int main(void)
{
	return unit_run(nullptr, teardown);
}
