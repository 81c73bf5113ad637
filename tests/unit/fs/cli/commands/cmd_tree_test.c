/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the exit codes of the commands for files tell a script what has
 * happened: a change, a failed condition, nothing, or something unknown. A default
 * never stands in for a quorum.
 *
 * The commands run in this process, against the real control socket. */
#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/cli/command_line.h"
#include "fs/tree/history/revision_reader.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/server_fixture.h"

enum { ARGS_MAX = 12, TEXT_BYTES = 1024 };

static struct server_fixture *w;
static char out[TEXT_BYTES], err[TEXT_BYTES]; /* of the last command */

/* --- Running a command ---------------------------------------------------- */

/* Only the stream is replaced, so that the reports of sanitizers still appear.
 * Return the one that end_capture() puts back. */
static FILE *begin_capture(FILE **stream, char text[TEXT_BYTES])
{
	FILE *saved = *stream;

	memset(text, 0, TEXT_BYTES);
	*stream = fmemopen(text, TEXT_BYTES - 1, "w");
	CHECK(*stream != nullptr);
	return saved;
}

static void end_capture(FILE **stream, FILE *saved)
{
	CHECK(fclose(*stream) == 0);
	*stream = saved;
}

static int run_line(char *line)
{
	char *argv[ARGS_MAX + 1] = {"raftfsctl", "--socket", w->socket};
	struct buffer problem = {};
	struct arguments a = {};
	int argc = 3;
	int exit_code;

	while (line != nullptr && argc < ARGS_MAX) {
		argv[argc++] = strsep(&line, " ");
	}
	exit_code = command_line_parse(&a, argc, argv, &problem) == 0
			    ? a.command->run(&a)
			    : 2;
	arguments_deinit(&a);
	buffer_deinit(&problem);
	return exit_code;
}

/* Run the words of the line, and return the exit code. */
[[gnu::format(printf, 1, 2)]]
static int ctl(const char *format, ...)
{
	FILE *saved_out = begin_capture(&stdout, out);
	FILE *saved_err = begin_capture(&stderr, err);
	va_list arguments;
	int exit_code;
	char *line;

	va_start(arguments, format);
	line = mem_vprintf(format, arguments);
	va_end(arguments);
	exit_code = run_line(line);
	mem_free(line);
	end_capture(&stdout, saved_out);
	end_capture(&stderr, saved_err);
	return exit_code;
}

static void assert_one_line(const char *part)
{
	if (strstr(err, part) == nullptr ||
	    strchr(err, '\n') != err + strlen(err) - 1) {
		fail_msg("stderr is not one line with '%s': %s", part, err);
	}
}

static uint64_t version_of(const char *path)
{
	assert_int_equal(ctl("stat %s", path), 0);
	assert_memory_equal(out, "version: ", 9);
	return strtoull(out + 9, nullptr, 10);
}

static void given_reads(enum kv_reads reads)
{
	struct control_config config = {.kv = w->kv,
					.socket = w->socket,
					.reads = reads,
					.timeout_ms = 100};
	struct buffer problem = {};

	control_stop(w->control);
	assert_int_equal(control_start(&config, &w->control, &problem), 0);
}

/* /f contains "old". */
static int setup(void **state)
{
	server_fixture_setup(state);
	w = *state;
	return server_fixture_set(w, "/f", "old\n");
}

static int setup_rootless(void **state)
{
	server_fixture_setup_rootless(state);
	w = *state;
	return 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, server_fixture_teardown)

/* --- Conditions ----------------------------------------------------------- */

FIXTURE_TEST(failed_condition_exits_with_4)
{
	uint64_t version = version_of("/f");

	assert_int_equal(ctl("set --if-version %" PRIu64 " /f -5", version), 0);
	assert_int_equal(ctl("set --if-version %" PRIu64 " /f x", version), 4);
	assert_one_line("set /f: the file is missing, or its version is not ");
	assert_int_equal(ctl("rm --if-version %" PRIu64 " /f", version), 4);
	assert_int_equal(ctl("set --if-version 0 /f x"), 4);
	assert_int_equal(ctl("set --if-absent /f x"), 4);
	assert_string_equal(out, "");
	server_fixture_assert_content(w, "/f", "-5\n");
	assert_int_equal(ctl("rm /f --if-version=%" PRIu64, version_of("/f")),
			 0);
	assert_int_equal(ctl("set --if-absent /f new"), 0);
	server_fixture_assert_content(w, "/f", "new\n");
}

FIXTURE_TEST(status_directory_is_explained)
{
	static const char *const lines[] = {"get /.raftfs/name",
					    "stat /.raftfs/local/f",
					    "ls /.raftfs",
					    "get --default x /.raftfs/name"};

	for (size_t i = 0; i < COUNT_OF(lines); i++) {
		assert_int_equal(ctl("%s", lines[i]), 1);
		assert_one_line(".raftfs exists only in a mount");
	}
	assert_int_equal(ctl("get /.raftfs2"), 1);
	assert_one_line("No such file or directory\n");
}

FIXTURE_TEST(missing_file_matches_no_version)
{
	assert_int_equal(ctl("set --if-version 0 /g x"), 4);
	assert_int_equal(ctl("rm --if-version 1 /g"), 4);
	assert_int_equal(ctl("set --if-version 1 /d/g x"), 4);
	assert_int_equal(ctl("set --if-absent /d/g x"), 1);
	assert_int_equal(ctl("stat /g"), 1);
	assert_int_equal(ctl("get /g"), 1);
	assert_int_equal(ctl("rm /g"), 1);
}

FIXTURE_TEST(directory_has_no_version)
{
	assert_int_equal(ctl("mkdir /d"), 0);
	assert_int_equal(ctl("rm --if-version 1 /d"), 1);
	assert_one_line("Is a directory");
	assert_int_equal(ctl("set --if-absent /d x"), 4);
	assert_int_equal(ctl("stat /d"), 0);
	assert_null(strstr(out, "version"));
	assert_int_equal(ctl("stat --json /d"), 0);
	assert_non_null(strstr(out, "{\"version\": null, \"type\": "
				    "\"directory\", \"size\": 0, \"mode\": "
				    "\"0755\""));
}

/* An empty variable or jq's null must not mean "without a condition". */
FIXTURE_TEST(bad_version_is_a_wrong_command_line)
{
	static const char *const bad[] = {
		"", "null", "-1", "+1", "1x", "0x1", "18446744073709551616"};

	for (size_t i = 0; i < COUNT_OF(bad); i++) {
		assert_int_equal(ctl("set --if-version %s /f x", bad[i]), 2);
		assert_one_line("--if-version takes");
		assert_int_equal(ctl("rm --if-version=%s /f", bad[i]), 2);
	}
	assert_int_equal(ctl("rm --if-version /f"), 2);
	assert_int_equal(ctl("set --if-version 1 --if-absent /f x"), 2);
	assert_int_equal(ctl("set /f x --if-absent"), 2);
	server_fixture_assert_content(w, "/f", "old\n");
}

FIXTURE_TEST(an_option_is_a_value_only_after_two_dashes)
{
	assert_int_equal(ctl("set /f --if-absent"), 2);
	server_fixture_assert_content(w, "/f", "old\n");
	assert_int_equal(ctl("set /f -- --if-absent"), 0);
	server_fixture_assert_content(w, "/f", "--if-absent\n");
	assert_string_equal(err, "");
}

static void *let_both_through(void *unused)
{
	CHECK(fake_kv_wait_held(w->kv, 2));
	fake_kv_hold_proposals(w->kv, false);
	return unused;
}

/* Run the line while another request is proposed but not applied. */
static int ctl_behind(const char *command, const char *path, const char *line)
{
	struct client *rival = server_fixture_connect(w);
	pthread_t thread;
	int exit_code;

	fake_kv_hold_proposals(w->kv, true);
	server_fixture_send(rival, command, path, bytes_of_text("rival"));
	assert_true(fake_kv_wait_held(w->kv, 1));
	assert_int_equal(
		pthread_create(&thread, nullptr, let_both_through, nullptr), 0);
	exit_code = ctl("%s", line);
	pthread_join(thread, nullptr);
	assert_int_equal(server_fixture_receive(rival, nullptr), 0);
	client_close(rival);
	return exit_code;
}

FIXTURE_TEST(condition_is_judged_at_apply)
{
	char *line = mem_printf("set --if-version %" PRIu64 " /f x",
				version_of("/f"));

	assert_int_equal(ctl_behind("set", "/f", line), 4);
	assert_int_equal(ctl_behind("set", "/g", "set --if-absent /g x"), 4);
	server_fixture_assert_content(w, "/f", "rival");
	server_fixture_assert_content(w, "/g", "rival");
	mem_free(line);
}

FIXTURE_TEST(unknown_outcome_exits_with_74)
{
	fake_kv_refuse_proposals(w->kv, STATUS_UNKNOWN);
	assert_int_equal(ctl("set --if-absent /g x"), 74);
	assert_one_line("may still take effect");
	assert_int_equal(ctl("rm --if-version 1 /f"), 74);
	assert_int_equal(ctl("mkdir /d"), 74);
	assert_int_equal(ctl("set /g x"), 74);
	assert_int_equal(ctl("rm /f"), 74);
	fake_kv_refuse_proposals(w->kv, STATUS_TIMED_OUT);
	assert_int_equal(ctl("set --if-absent /g x"), 1);
	fake_kv_refuse_barriers(w->kv, STATUS_NO_QUORUM);
	assert_int_equal(ctl("set --if-absent /g x"), 1);
}

static void *stop_daemon(void *unused)
{
	CHECK(fake_kv_wait_held(w->kv, 1));
	control_stop(w->control);
	w->control = nullptr;
	return unused;
}

FIXTURE_TEST(daemon_that_stops_leaves_the_outcome_unknown)
{
	pthread_t thread;
	int exit_code;

	fake_kv_hold_proposals(w->kv, true);
	assert_int_equal(pthread_create(&thread, nullptr, stop_daemon, nullptr),
			 0);
	exit_code = ctl("set --if-absent /g x");
	pthread_join(thread, nullptr);
	assert_int_equal(exit_code, 74);
	assert_int_equal(ctl("set --if-absent /g x"), 1);
}

FIXTURE_TEST(changes_of_the_cluster_tell_unknown_from_not_begun)
{
	static const char *const lines[] = {"member demote n2", "invite n4",
					    "transfer n2", "level hold"};

	for (size_t i = 0; i < COUNT_OF(lines); i++) {
		fake_kv_refuse_proposals(w->kv, STATUS_UNKNOWN);
		assert_int_equal(ctl("%s", lines[i]), 74);
		fake_kv_refuse_proposals(w->kv, STATUS_TIMED_OUT);
		assert_int_equal(ctl("%s", lines[i]), 1);
	}
}

/* A restore of one file stages a directory, copies the file and then edits. */
static void *stop_daemon_at_edit(void *unused)
{
	for (int i = 0; i < 2; i++) {
		CHECK(fake_kv_wait_held(w->kv, 1));
		fake_kv_answer_held(w->kv, false, 0);
	}
	return stop_daemon(unused);
}

FIXTURE_TEST(failed_restore_says_whether_it_changed_anything)
{
	struct fs_revisions revisions;
	pthread_t thread;
	int exit_code;

	assert_int_equal(fs_revisions(kv_newest(w->kv), &revisions), 0);
	assert_int_equal(ctl("restore /g@%" PRIu64, revisions.present), 1);
	assert_one_line("; nothing was changed");

	assert_int_equal(ctl("set /f spoiled"), 0);
	fake_kv_hold_proposals(w->kv, true);
	assert_int_equal(pthread_create(&thread, nullptr, stop_daemon_at_edit,
					nullptr),
			 0);
	exit_code = ctl("restore /f@%" PRIu64, revisions.present);
	pthread_join(thread, nullptr);
	assert_int_equal(exit_code, 74);
	assert_one_line("; the outcome is unknown");
}

/* The directory may exist, or be gone, without this node knowing it. */
FIXTURE_TEST(old_state_decides_no_condition)
{
	assert_int_equal(ctl("mkdir /d"), 0);
	given_reads(KV_READS_LOCAL);
	fake_kv_lose_quorum(w->kv, "no quorum: test");
	fake_kv_refuse_proposals(w->kv, STATUS_UNKNOWN);
	assert_int_equal(ctl("set --if-version 1 /e/g x"), 1);
	assert_one_line("Read-only file system (no quorum");
	assert_int_equal(ctl("mkdir -p /d"), 1);
}

/* --- Reads ---------------------------------------------------------------- */

FIXTURE_TEST(default_is_printed_for_an_absent_file)
{
	assert_int_equal(ctl("get --default -1 /g"), 0);
	assert_string_equal(out, "-1\n");
	assert_string_equal(err, "");
	assert_int_equal(ctl("get /no/parent --default=%%s"), 0);
	assert_string_equal(out, "%s\n");
	assert_int_equal(ctl("get --default x /f"), 0);
	assert_string_equal(out, "old\n");
	assert_int_equal(server_fixture_set(w, "/empty", ""), 0);
	assert_int_equal(ctl("get --default x /empty"), 0);
	assert_string_equal(out, "");
	assert_int_equal(ctl("get --default x /"), 1);
	assert_int_equal(ctl("get --default x /f/g"), 1);
	assert_string_equal(out, "");
	given_reads(KV_READS_LOCAL);
	assert_int_equal(ctl("get --default x /g"), 0);
	assert_string_equal(out, "x\n");
}

FIXTURE_TEST(default_is_not_printed_without_a_quorum)
{
	static const enum kv_reads modes[] = {KV_READS_FRESH, KV_READS_STRICT,
					      KV_READS_LOCAL};

	fake_kv_lose_quorum(w->kv, "no quorum: test");
	for (size_t i = 0; i < COUNT_OF(modes); i++) {
		given_reads(modes[i]);
		assert_int_equal(ctl("get --default x /g"), 1);
		assert_string_equal(out, "");
		assert_one_line("no quorum");
	}
}

TEST_WITH(default_is_not_printed_without_the_tree, setup_rootless,
	  server_fixture_teardown)
{
	assert_int_equal(ctl("get --default x /g"), 1);
	assert_string_equal(out, "");
	assert_int_equal(ctl("stat /"), 1);
	assert_one_line("Resource temporarily unavailable");
}

static void assert_reads_warn(bool warns)
{
	static const char *const lines[][2] = {
		{"get /f", "old\n"},
		{"get --default x /f", "old\n"},
		{"ls /", "f\n"},
		{"stat /f", "\ntype: file\nsize: 4\nmode: 0644\n"},
	};

	for (size_t i = 0; i < COUNT_OF(lines); i++) {
		assert_int_equal(ctl("%s", lines[i][0]), 0);
		assert_non_null(strstr(out, lines[i][1]));
		if (warns) {
			assert_one_line("warning: this node has no quorum");
		} else {
			assert_string_equal(err, "");
		}
	}
	assert_int_equal(ctl("get /g"), 1);
	assert_int_equal(strstr(err, "no quorum") != nullptr, warns);
}

FIXTURE_TEST(reads_warn_only_without_a_quorum)
{
	assert_reads_warn(false);
	given_reads(KV_READS_LOCAL);
	assert_reads_warn(false);
	fake_kv_lose_quorum(w->kv, "no quorum: test");
	assert_reads_warn(true);
	given_reads(KV_READS_FRESH);
	assert_reads_warn(true);
}

/* --- mkdir ---------------------------------------------------------------- */

FIXTURE_TEST(mkdir_answers_as_the_program_does)
{
	static const char *const refused[][2] = {
		{"/a", "File exists"},
		{"/", "File exists"},
		{"/x/y", "No such file"},
		{"-p /f", "File exists"},
		{"-p /f/g", "Not a directory"},
		{"-p /.raftfs/x", "not permitted"},
	};

	assert_int_equal(ctl("mkdir /a/"), 0);
	for (size_t i = 0; i < COUNT_OF(refused); i++) {
		assert_int_equal(ctl("mkdir %s", refused[i][0]), 1);
		assert_one_line(refused[i][1]);
	}
	assert_int_equal(ctl("mkdir -p /x/%0256d", 0), 1);
	assert_int_equal(ctl("mkdir -p //a/b/./c/../d//"), 0);
	assert_int_equal(ctl("mkdir --parents /a/b"), 0);
	assert_int_equal(ctl("mkdir -p /"), 0);
	assert_int_equal(ctl("ls /a/b"), 0);
	assert_string_equal(out, "c\nd\n");
	assert_int_equal(ctl("ls /"), 0);
	assert_string_equal(out, "a\nf\n");
}

FIXTURE_TEST(mkdir_p_shares_a_parent_with_a_rival)
{
	assert_int_equal(ctl_behind("mkdir", "/a", "mkdir -p /a/b"), 0);
	assert_int_equal(ctl("ls /a/b"), 0);
	assert_int_equal(ctl_behind("mkdir", "/c", "mkdir /c"), 1);
	assert_int_equal(ctl_behind("set", "/d", "mkdir -p /d"), 1);
}
