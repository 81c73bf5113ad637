/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a configuration file means what its author meant, however it was
 * saved, or is refused with file, line and cause. The command line wins. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/daemon/options/file.h"
#include "tests/lib/unit.h"

#define PATH "/proc/self/fd/99"
#define BASE "id = a\ndata = /nowhere/d\nmountpoint = /nowhere/m\n"

enum { FD = 99, WORDS_MAX = 16 };

static struct options o;
static struct buffer problem;

static int forget(void **)
{
	options_deinit(&o);
	buffer_deinit(&problem);
	return 0;
}

/* Parse the file and further arguments into o. Return the problem, or "". */
static const char *parse_bytes(struct bytes text, const char *args)
{
	char *line = mem_printf("raftfs --config " PATH " %s", args);
	char *argv[WORDS_MAX] = {strtok(line, " ")};
	int fd = memfd_create("conf", 0);
	int argc = 1;
	int rc;

	assert_int_equal(write(fd, text.data, text.size), text.size);
	assert_int_equal(dup2(fd, FD), FD);
	close(fd);
	while ((argv[argc] = strtok(nullptr, " ")) != nullptr) {
		argc++;
	}
	forget(nullptr);
	rc = options_parse(&o, argc, argv, &problem);
	assert_int_equal(rc != 0, problem.size > 0);
	mem_free(line);
	return buffer_text(&problem);
}

#define GIVEN(text, args)                                                      \
	assert_string_equal(parse_bytes(bytes_of_text(text), args), "")
#define assert_refused(text, cause)                                            \
	assert_string_equal(parse_bytes(bytes_of_text(text), ""), PATH cause)

TEST(keys_are_the_long_options)
{
	GIVEN(BASE "peers = a=h:1, b=h:2\npeers = \"c=h:3\", \"d=h:4\"\n"
		   "insecure = Yes\nno-mount = no\nsession_timeout = 3 s\n",
	      "");

	assert_string_equal(o.data, "/nowhere/d");
	assert_string_equal(o.mountpoint, "/nowhere/m");
	assert_int_equal(o.peer_count, 4);
	assert_string_equal(o.peers[3].address, "h:4");
	assert_int_equal(o.session_ms, 3000);
	assert_true(o.insecure && o.makes_mountpoint);
}

TEST(the_way_of_saving_does_not_matter)
{
	static const char *const texts[] = {
		"\xef\xbb\xbfid = a\r\nmountpoint = /no where#1\r\n",
		"id=a\rmountpoint=/no where#1",
		"\tid\t=\ta\t\n\n    mountpoint = /no where#1  \n",
		"ID = 'a' # it's\n--mountpoint: \"/no where#1\" ; x\n",
		"# \xe4\nid\xc2\xa0= a\nmountpoint = /no where#1\xc2\xa0# x\n",
	};

	for (size_t i = 0; i < COUNT_OF(texts); i++) {
		GIVEN(texts[i], "--data /nowhere");
		assert_string_equal(o.id, "a");
		assert_string_equal(o.mountpoint, "/no where#1");
	}
}

TEST(a_value_ends_at_its_comment)
{
	static const struct {
		const char *text, *value;
	} cases[] = {
		{"k = a;b#c ;d #e", "a;b#c"}, {"k =;a", ";a"},
		{"k = 'a #b'#c", "a #b"},     {"k = \" a \" ; b", " a "},
		{"k = 'a';b", "'a';b"},	      {"k = 'a', 'b' # c", "'a', 'b'"},
		{"k : a=b:c", "a=b:c"},	      {"k = it's # it's", "it's"},
	};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		struct config_file file;

		assert_int_equal(config_file_parse(&file, "f",
						   bytes_of_text(cases[i].text),
						   &problem),
				 0);
		assert_string_equal(config_file_value(&file, "k", ""),
				    cases[i].value);
		config_file_deinit(&file);
	}
}

TEST(the_command_line_wins)
{
	const char *text = BASE "peers = a=h:1,b=h:2\ninsecure = yes\n"
				"timeout = 9\noptions = ro,noexec\n";

	GIVEN(text, "--timeout 5 -o peer=a=h:7,rw /nowhere/other");
	assert_int_equal(o.timeout_ms, 5000);
	assert_int_equal(o.peer_count, 1);
	assert_string_equal(o.fuse_options, "ro,noexec,rw");
	assert_string_equal(o.mountpoint, "/nowhere/other");
	assert_false(o.makes_mountpoint);

	GIVEN(text, "--join h:9 --no-mount");
	assert_int_equal(o.peer_count, 0);
	assert_null(o.mountpoint);
	assert_string_equal(
		parse_bytes(bytes_of_text(text), "--id z"),
		"this node's id 'z' is not in --peers; correct one of the two");
}

TEST(a_bad_line_is_named)
{
	assert_refused("\r\n# x\r\ninsecure\r\n[a]",
		       ":3: expected KEY = VALUE");
	assert_refused("listen h:1", ":1: expected KEY = VALUE");
	assert_refused("[a]", ":1: this file has no sections; remove the line");
	assert_refused("id = \"a", ":1: the closing quote is missing");
	assert_refused(
		"peers = \"a=h:1 ; b=h:2\"",
		":1: ';' after a blank begins a comment, even within quotes");
	assert_refused("id = # a",
		       ":1: the value is missing; give one or remove the line");
	assert_refused("di = a", ":1: unknown key 'di'; did you mean 'id'?");
	assert_refused(
		"mount-point = /m",
		":1: unknown key 'mount-point'; did you mean 'mountpoint'?");
	assert_refused("port = 7",
		       ":1: unknown key 'port'; see raftfs.conf(5)");
	assert_refused(BASE "id = b", ":4: 'id' is already set in line 1");
	assert_refused("data = ~/d",
		       ":1: bad data '~/d': expected an absolute path");
	assert_refused("insecure = ja",
		       ":1: bad insecure 'ja': expected yes or no");
	assert_refused("recover = go",
		       ":1: 'recover' is for the command line only");
	assert_refused("options = ro,id=b",
		       ":1: 'options' takes only options of the kernel and "
		       "FUSE, such as ro or noexec");
	assert_refused("peers = a=h:1,\n  b=h:2",
		       ":2: unknown key 'b'; if it is a peer, begin the line "
		       "with 'peers ='; see raftfs.conf(5)");
	assert_string_equal(parse_bytes(bytes_of("\xff\xfei\0d\0", 6), ""),
			    PATH ":1: not plain text; save the file as UTF-8");
}

TEST(a_line_that_does_not_fit_the_others_is_named)
{
	assert_refused("", ": no mount point; add 'mountpoint = PATH' or "
			   "'no-mount = yes'");
	assert_refused(BASE "no-mount = 1",
		       ":3: no-mount takes no mount point; remove one of the "
		       "two lines");
	assert_refused(BASE "peers = b=h:1", ":1: this node's id 'a' is not in "
					     "--peers; correct one of the two");
	assert_refused(BASE "listen = h", ":4: bad listen address 'h': "
					  "expected HOST:PORT or [IPv6]:PORT");
}

TEST(a_long_line_is_never_split)
{
	char text[10000];

	snprintf(text, sizeof text, BASE "timeout = %4000d", 7);
	GIVEN(text, "");
	assert_int_equal(o.timeout_ms, 7000);
	snprintf(text, sizeof text, BASE "#%9000s", "insecure = yes");
	assert_refused(text, ":4: the line is too long");
}

static const char *warning_of(const char *lines)
{
	char *text = mem_printf(BASE "insecure = yes\n%s\n", lines);

	GIVEN(text, "");
	mem_free(text);
	return buffer_text(&o.warnings);
}

#define assert_swallows(lines, text)                                           \
	assert_non_null(strstr(warning_of(lines), text))

TEST(a_comment_that_swallows_something_is_reported)
{
	assert_string_equal(warning_of("peers = a=h:1 ; b=h:2 ; c=h:3"),
			    PATH ":5: ';' begins a comment, so 'b' and the "
				 "rest of the line are ignored; "
				 "separate the items with commas, or give the "
				 "comment a line of its own");
	assert_swallows("peers = a=h:1, b=h:2 #c=[::1]:3",
			"'#' begins a comment, so 'c'");
	assert_swallows("peers = a=h:1 # first, b=h:2 # second", "'b'");
	assert_swallows("peers = \"a=h:1\" ; \"b=h:2\"", "'b'");
	assert_swallows("options = noexec ; ro", "'ro'");
	assert_swallows("timeout = 3 ; Session_Timeout = 5",
			"'session-timeout'");
	assert_swallows("peers = a=h:1 ; listen=h:1", "one setting a line");
}

TEST(a_real_comment_is_not_reported)
{
	static const char *const lines[] = {
		"peers = a=h:1, b=h:2 # the founders; see http://wiki:80/?a=b",
		"peers = a=h:1 # until May we had b=h:2",
		"peers = a=h:1 ; b=h:2\npeers = b=h:3",
		"peers = a=h:1\n# b=h:2",
		"options = ro # ro, because data matters",
		"timeout = 3 # timeout = 5 is the default",
		"reads = strict ; b=h:2, ro",
	};

	for (size_t i = 0; i < COUNT_OF(lines); i++) {
		assert_string_equal(warning_of(lines[i]), "");
	}
	GIVEN("id = a\nno-mount = yes\ndata = '/nowhere #reads=local'\n", "");
	assert_int_equal(o.warnings.size, 0);
}

TEST(an_invitation_that_others_can_read_is_reported)
{
	char *argv[] = {"raftfs", "--check-config", PATH, nullptr};

	assert_string_equal(warning_of("join = h:1"), "");
	assert_string_equal(
		warning_of("join = a-0123456789abcdef0123456789abcdef@h:1"),
		PATH ":5: other users can read this invitation (mode 0777); "
		     "chmod 600 the file");
	assert_int_equal(fchmod(FD, 0600), 0);
	forget(nullptr);
	assert_int_equal(options_parse(&o, 3, argv, &problem), 0);
	assert_int_equal(o.warnings.size, 0);
}

TEST(a_holder_reads_only_the_keys_of_the_mount)
{
	GIVEN(BASE "id = b\nsecret = /missing\npeers = bad\ntypo = 1\n"
		   "timeout = 2\noptions = ro\nholder = /nowhere/s\n",
	      "--hold");

	assert_string_equal(o.mountpoint, "/nowhere/m");
	assert_string_equal(o.holder, "/nowhere/s");
	assert_string_equal(o.fuse_options, "ro");
	assert_int_equal(o.timeout_ms, 2000);
}

TEST(a_line_may_be_repeated_with_the_same_value)
{
	GIVEN(BASE "keep-mount = yes\noptions = ro\npeers = a=127.0.0.1:1\n"
		   "keep_mount=yes\noptions = ro\npeers = a=127.0.0.1:1\n",
	      "");

	assert_true(o.keeps_mount);
	assert_string_equal(o.fuse_options, "ro");
	assert_int_equal(o.peer_count, 1);
}

TEST(no_mistake_keeps_a_holder_from_mounting)
{
	static const char *const mistakes[] = {
		"timeout = soon",
		"timeout =",
		"keep-mount = no",
		"no-mount = yes",
		"mountpoint = m",
		"holder = s",
		"holder = /nowhere/m/s",
		"[raftfs]",
		"id = \"a",
		"insecure",
		"options = uid=5",
		"options = auto_unmount",
	};

	for (size_t i = 0; i < COUNT_OF(mistakes); i++) {
		char *text = mem_printf("%s\n" BASE "keep-mount = yes\n",
					mistakes[i]);

		GIVEN(text, "--hold");
		assert_true(o.keeps_mount && !o.no_mount && !o.auto_unmount);
		assert_string_equal(o.mountpoint, "/nowhere/m");
		assert_string_equal(strrchr(o.holder, '/'),
				    "/holder-ad42a061061ab730");
		assert_int_equal(o.timeout_ms, 5000);
		assert_true(o.warnings.size > 0);
		mem_free(text);
	}
}

TEST(a_holder_keeps_what_is_good_in_a_bad_file)
{
	GIVEN(BASE "keep-mount yes\noptions = ro,uid=5,noexec\nmountpoint = "
		   "/other\n",
	      "--hold");
	assert_true(o.keeps_mount);
	assert_string_equal(o.fuse_options, "ro,noexec");
	assert_string_equal(o.mountpoint, "/nowhere/m");
	assert_string_equal(buffer_text(&o.warnings),
			    PATH ":4: expected KEY = VALUE; the holder goes "
				 "on, but the node will not start");

	GIVEN(BASE "keep-mount = ja\n", "--hold");
	assert_true(o.keeps_mount);
	GIVEN(BASE "keep-mount = no\ntimeout = soon\n", "--hold");
	assert_false(o.keeps_mount);
	assert_string_equal(parse_bytes(bytes_of_text("keep-mount = yes\n"),
					"--hold"),
			    PATH ": no mount point; add 'mountpoint = PATH' or "
				 "'no-mount = yes'");
}

/* Holders of this release must be found by later ones. */
TEST(the_socket_follows_from_the_mount_point)
{
	GIVEN(BASE, "-o keep-mount");

	assert_true(o.keeps_mount);
	assert_string_equal(strrchr(o.holder, '/'), "/holder-ad42a061061ab730");
}

TEST(a_mount_that_cannot_be_kept_is_refused)
{
	assert_refused(BASE "keep-mount = yes\noptions = auto_unmount\n",
		       ":4: a mount with auto_unmount cannot be kept; remove "
		       "that option");
	assert_refused(BASE "holder = /nowhere/m/s\n",
		       ":4: the holder's socket /nowhere/m/s is inside the "
		       "mount point; give --holder another");
	assert_refused(BASE "holder = /run/\n",
		       ":4: bad holder '/run/': expected the path of a socket, "
		       "of at most 107 bytes");
	GIVEN(BASE "keep-mount = yes\n", "--no-mount");
	assert_false(o.keeps_mount);
}

int main(void)
{
	return unit_run(nullptr, forget);
}
