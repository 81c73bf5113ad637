/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the command line of raftfs is parsed as intended, or refused with
 * one clear line. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "base/status.h"
#include "fs/daemon/options/options.h"
#include "fs/daemon/options/path.h"
#include "fs/mount/request/mount_internal.h"
#include "tests/lib/unit.h"

#define ID_RULE                                                                \
	"1 to 63 letters, digits, '.', '_' or '-', not beginning with '.' or " \
	"'-'"

enum { ARGS_MAX = 16 };

#define ONLY_IF_TRUSTED "; use --insecure only if that network is trusted"

/* Arguments are separated by blanks; the program's name is put before them. */
static int parse(struct options *o, const char *line, struct buffer *problem)
{
	char *argv[ARGS_MAX + 1] = {(char[]){"raftfs"}};
	char *copy = strdup(line);
	char *rest = copy;
	char *word;
	int argc = 1;
	int rc;

	while ((word = strsep(&rest, " ")) != nullptr) {
		assert_true(argc < ARGS_MAX);
		argv[argc++] = word;
	}
	memset(o, 0, sizeof *o);
	rc = options_parse(o, argc, argv, problem);
	free(copy);
	return rc;
}

static void GIVEN_PARSED(struct options *o, const char *line)
{
	struct buffer problem = {};

	if (parse(o, line, &problem) != 0) {
		fail_msg("%s: %s", line, buffer_text(&problem));
	}
}

#define assert_refused(line, expected)                                         \
	do {                                                                   \
		struct options refused;                                        \
		struct buffer said = {};                                       \
		assert_int_equal(parse(&refused, line, &said),                 \
				 STATUS_INVALID);                              \
		assert_string_equal(buffer_text(&said), expected);             \
		buffer_deinit(&said);                                          \
		options_deinit(&refused);                                      \
	} while (0)

TEST(a_mount_point_is_enough)
{
	struct options o;

	GIVEN_PARSED(&o, "/nowhere/mnt");

	assert_string_equal(o.mountpoint, "/nowhere/mnt");
	assert_string_equal(o.source, "raftfs");
	assert_true(name_valid(o.id));
	assert_int_equal(o.data[0], '/');
	assert_null(o.listen);
	assert_int_equal(o.peer_count, 0);
	assert_int_equal(o.reads, KV_READS_FRESH);
	assert_int_equal(o.timeout_ms, 5000);
	assert_int_equal(o.session_ms, 10000);
	assert_int_equal(o.inotify, MOUNT_INOTIFY_WATCHED);
	assert_int_equal(o.given, 0);
	/* raftfsctl and the node assume these without reading the table. */
	assert_int_equal(o.timeout_ms, LIMIT_TIMEOUT_MS);
	assert_int_equal(o.session_ms, LIMIT_SESSION_MS);
	assert_int_equal(o.snapshot_rate, LIMIT_SNAPSHOT_RATE);
	assert_false(o.foreground);
	options_deinit(&o);
}

TEST(a_backup_is_restored_into_a_cluster_of_one)
{
	struct options o;

	GIVEN_PARSED(&o, "--id n4 --data /d --restore /b/backup /m");
	assert_string_equal(o.restore, "/b/backup");
	assert_int_equal(o.action, OPTIONS_RUN);
	options_deinit(&o);
	assert_refused("--id a --restore /b --join 127.0.0.1:1 /m",
		       "--restore makes a cluster of this node alone; the "
		       "others are added to it afterwards (raftfsctl member "
		       "add)");
	assert_refused(
		"--id a --restore /b --peers a=127.0.0.1:1,b=127.0.0.1:2 /m",
		"--restore makes a cluster of this node alone; the "
		"others are added to it afterwards (raftfsctl member "
		"add)");
}

TEST(a_recovery_needs_no_mount_point)
{
	struct options o;

	GIVEN_PARSED(&o, "--recover look --id n4 --data /d");
	assert_int_equal(o.action, OPTIONS_RECOVER_PREVIEW);
	assert_false(o.again);
	assert_string_equal(o.data, "/d");
	options_deinit(&o);
	GIVEN_PARSED(&o, "--recover look-again --data /d");
	assert_int_equal(o.action, OPTIONS_RECOVER_PREVIEW);
	assert_true(o.again);
	assert_null(o.id); /* the id comes from the data directory */
	options_deinit(&o);
	GIVEN_PARSED(&o, "--id n4 --recover go");
	assert_int_equal(o.action, OPTIONS_RECOVER);
	options_deinit(&o);
	/* Nothing listens yet. */
	GIVEN_PARSED(&o, "--recover go --listen 10.0.0.2:7000");
	assert_string_equal(o.listen, "10.0.0.2:7000");
	options_deinit(&o);
	assert_refused("--recover now",
		       "bad recover 'now': expected look or go");
	assert_refused(
		"--recover go --listen here",
		"bad listen address 'here': expected HOST:PORT or [IPv6]:PORT");
	assert_refused("--recover go --listen 0.0.0.0:7000",
		       "other nodes could not reach this node at 0.0.0.0:7000: "
		       "give --listen the address of this machine");
	assert_refused("--recover go --id a/b", "bad id 'a/b': " ID_RULE);
	assert_refused("--recover go --peers n1=127.0.0.1:1",
		       "--recover makes a cluster of this node alone and takes "
		       "neither --peers nor --join");
}

TEST(join_takes_the_address_of_a_member)
{
	struct options o;

	GIVEN_PARSED(&o,
		     "--id n4 --data /d --insecure --join 127.0.0.1:7001 /m");
	assert_string_equal(o.join, "127.0.0.1:7001");
	assert_null(o.listen);
	options_deinit(&o);
	GIVEN_PARSED(&o, "-o id=n4,data=/d,join=h:7001,insecure /m");
	assert_string_equal(o.join, "h:7001");
	options_deinit(&o);
	assert_refused("--id a --join h:1 --peers a=127.0.0.1:1 /m",
		       "a node creates a cluster with --peers or joins one "
		       "with --join, not both");
	assert_refused("--id a --join h /m",
		       "bad address to join at 'h': expected HOST:PORT or "
		       "[IPv6]:PORT");
	assert_refused("--id a --insecure --join [::]:1 /m",
		       "no node can be reached at [::]:1: give --join the "
		       "address of a member's machine");
	assert_refused(
		"--id a --join h:1 /m",
		"joining at h:1 is open to the network and not "
		"encrypted; run raftfsctl invite on a member, and raftfsctl "
		"join with that invitation here" ONLY_IF_TRUSTED);
}

TEST(peers_give_only_a_default_listen_address)
{
	struct options o;

	GIVEN_PARSED(&o, "--id n2 --data /d --peers "
			 "n1=127.0.0.1:7001,n2=[::1]:7002 --insecure "
			 "--reads strict "
			 "--timeout 2.5 --session-timeout 20000ms -f /m");

	assert_null(o.listen);
	assert_int_equal(o.peer_count, 2);
	assert_string_equal(o.peers[0].name, "n1");
	assert_string_equal(o.peers[0].address, "127.0.0.1:7001");
	assert_int_equal(o.reads, KV_READS_STRICT);
	assert_int_equal(o.timeout_ms, 2500);
	assert_int_equal(o.session_ms, 20000);
	assert_true(o.foreground);
	options_deinit(&o);
}

/* An fstab entry amounts to `mount -t fuse.raftfs none /m`. */
TEST(fstab_says_all_of_it_with_mount_options)
{
	struct options o;

	GIVEN_PARSED(&o, "none /m -o rw,noauto,_netdev,x-systemd.automount,"
			 "nofail,dev,suid,id=n1,data=/d,peer=n1=10.0.0.1:7,"
			 "peer=n2=10.0.0.2:7,reads=local,timeout=1s,insecure,"
			 "session_timeout=3,snapshot_rate=8,allow_other");

	assert_string_equal(o.source, "none");
	assert_string_equal(o.mountpoint, "/m");
	assert_string_equal(o.id, "n1");
	assert_null(o.listen);
	assert_int_equal(o.peer_count, 2);
	assert_int_equal(o.reads, KV_READS_LOCAL);
	assert_int_equal(o.timeout_ms, 1000);
	assert_int_equal(o.session_ms, 3000);
	assert_int_equal(o.snapshot_rate, 8 << 20);
	assert_string_equal(o.fuse_options, "rw,dev,suid,allow_other");
	options_deinit(&o);
}

TEST(debugging_stays_in_the_foreground)
{
	struct options o;

	GIVEN_PARSED(&o, "-d --snapshot-rate 99999 /m");

	assert_true(o.debug);
	assert_int_equal(o.snapshot_rate, 99999ULL << 20);
	assert_true(o.foreground);
	options_deinit(&o);
}

TEST(help_and_version_need_nothing_else)
{
	struct options o;

	GIVEN_PARSED(&o, "--help");
	assert_int_equal(o.action, OPTIONS_HELP);
	options_deinit(&o);
	GIVEN_PARSED(&o, "-V");
	assert_int_equal(o.action, OPTIONS_VERSION);
	options_deinit(&o);
}

TEST(the_help_fits_80_columns)
{
	struct buffer help = {};

	options_help(&help);

	for (const char *line = buffer_text(&help); *line != '\0';
	     line = strchr(line, '\n') + 1) {
		assert_in_range(strcspn(line, "\n"), 0, 80);
	}
	assert_non_null(strstr(buffer_text(&help),
			       "\n  --session-timeout DURATION\n"
			       "                         when the cluster "
			       "gives up on a silent node (10s)\n"));
	assert_non_null(strstr(buffer_text(&help),
			       "\n  -h, --help             this text\n"));
	assert_non_null(strstr(buffer_text(&help), " inotify="));
	assert_null(strstr(buffer_text(&help), "--recover"));
	buffer_deinit(&help);
}

TEST(the_later_of_two_opposite_options_counts)
{
	struct options o;

	GIVEN_PARSED(&o, "--supervise -o nosupervise /m");
	assert_int_equal(o.guard, OPTIONS_GUARD_NEVER);
	options_deinit(&o);
	GIVEN_PARSED(&o, "--no-supervise -o supervise /m");
	assert_int_equal(o.guard, OPTIONS_GUARD_ALWAYS);
	options_deinit(&o);
}

TEST(unknown_options_are_named)
{
	assert_refused("--foo /m", "unknown option '--foo'; see raftfs --help");
	assert_refused("-n /m", "unknown option '-n'; see raftfs --help");
	assert_refused("-x /m", "unknown option '-x'; see raftfs --help");
	assert_refused("-o foo /m",
		       "unknown mount option 'foo'; see raftfs --help");
	assert_refused("--id", "option '--id' needs a value");
	assert_refused("-o kernel_cache /m",
		       "mount option 'kernel_cache' is not supported: the "
		       "kernel would answer from its cache, which is stale "
		       "after a change on another node");
	assert_refused("-o ro,umask=022 /m",
		       "mount option 'umask=022' is not supported: modes and "
		       "numeric owners "
		       "are stored in the tree, for all nodes");
	assert_refused("-o fsname= /m", "mount option 'fsname=' needs a value");
	assert_refused("-o id /m", "mount option 'id' needs a value");
	assert_refused("-o insecure=1 /m",
		       "mount option 'insecure=1' takes no value");
	assert_refused("--no-mount=1", "option '--no-mount=1' takes no value");
}

TEST(a_bad_peer_is_named)
{
	assert_refused("--peers n1 /m", "bad peer 'n1': expected ID=HOST:PORT");
	assert_refused("--peers n1=127.0.0.1:1,,n2=127.0.0.1:2 /m",
		       "bad peer list 'n1=127.0.0.1:1,,n2=127.0.0.1:2': an "
		       "item is empty");
	assert_refused("--peers n1=host /m",
		       "bad peer 'n1=host': expected HOST:PORT or [IPv6]:PORT "
		       "after '='");
	assert_refused("--peers n/1=h:1 /m",
		       "bad peer 'n/1=h:1': an ID has " ID_RULE);
	assert_refused("--peers a=h:1,a=h:2 /m", "peer 'a' is given twice");
	assert_refused("--peers a=h:1,b=h:1 /m",
		       "peers 'a' and 'b' have the same address, h:1");
	assert_refused("--id n3 --peers n1=127.0.0.1:1 /m",
		       "this node's id 'n3' is not in --peers; correct one of "
		       "the two");
}

/* args holds the arguments as the shell passes them, and ends with nullptr. */
static int parse_args(struct options *o, char *const *args,
		      struct buffer *problem)
{
	char *argv[ARGS_MAX + 1] = {(char[]){"raftfs"}};
	int argc = 1;

	while (*args != nullptr) {
		assert_true(argc < ARGS_MAX);
		argv[argc++] = *args++;
	}
	memset(o, 0, sizeof *o);
	return options_parse(o, argc, argv, problem);
}

#define ARGS(...) ((char *const[]){__VA_ARGS__, nullptr})

static void assert_three_peers(char *const *args)
{
	struct options o;
	struct buffer problem = {};

	if (parse_args(&o, args, &problem) != 0) {
		fail_msg("%s: %s", args[1], buffer_text(&problem));
	}
	if (o.peer_count != 3) {
		fail_msg("%s: %zu peers", args[1], o.peer_count);
	}
	for (size_t i = 0; i < 3; i++) {
		const char *const names[] = {"a", "b", "c"};
		const char *const addresses[] = {"h:1", "[::1]:2", "h:3"};

		assert_string_equal(o.peers[i].name, names[i]);
		assert_string_equal(o.peers[i].address, addresses[i]);
	}
	assert_string_equal(o.mountpoint, "/m");
	assert_string_equal(o.source, "raftfs");
	options_deinit(&o);
}

/* Each of these lists is unambiguous. */
TEST(a_list_is_taken_as_people_type_and_paste_it)
{
	static char *const lists[] = {
		"a=h:1,b=[::1]:2,c=h:3",
		"a=h:1, b=[::1]:2, c=h:3",
		"a=h:1 ,b=[::1]:2 , c=h:3",
		"a=h:1 b=[::1]:2 c=h:3",
		"a=h:1,b=[::1]:2,c=h:3,",
		"a=h:1,\n  b=[::1]:2,\n  c=h:3\n",
		"a=h:1,\r\nb=[::1]:2,\r\nc=h:3\r",
		"\ta=h:1\n\tb=[::1]:2\n\tc=h:3\n",
		"\"a=h:1,b=[::1]:2,c=h:3\"",
		"'a=h:1','b=[::1]:2', 'c=h:3'",
		"a=h:1,\302\240b=[::1]:2,\302\240c=h:3",
	};

	for (size_t i = 0; i < COUNT_OF(lists); i++) {
		assert_three_peers(ARGS("--peers", lists[i], "--id", "a",
					"--insecure", "/m"));
	}
	/* The shell has split the list into several arguments. */
	assert_three_peers(ARGS("--id=a", "--insecure", "--peers", "a=h:1,",
				"b=[::1]:2,", "c=h:3", "/m"));
	assert_three_peers(ARGS("--insecure", "/m", "--id", "a", "--peers",
				"a=h:1", ",b=[::1]:2", ",", "c=h:3"));
	/* fstab cannot escape commas. It writes a blank as \040. */
	assert_three_peers(ARGS("-o",
				"id=a,insecure,peers=a=h:1,b=[::1]:2,"
				"c=h:3",
				"/m"));
	assert_three_peers(ARGS("-o",
				"id=a, insecure, peer=a=h:1, "
				"peer=b=[::1]:2, peer=c=h:3,",
				"/m"));
	assert_three_peers(ARGS("-o", "id=a,", "insecure,", "peer=a=h:1,",
				"peer=b=[::1]:2,", "peer=c=h:3", "/m"));
}

#define STRAY                                                                  \
	"'b=h:2' is not part of --peers: separate peers with commas, not "     \
	"spaces"

/* A wrong guess would silently create a different cluster than the user
 * meant. */
TEST(a_list_that_may_be_meant_otherwise_is_refused)
{
	assert_refused("--id a --insecure --peers a=h:1 b=h:2 /m", STRAY);
	assert_refused("--id a --insecure --peers a=h:1 b=h:2 c=h:3 /m", STRAY);
	assert_refused("--no-mount --insecure --id a --peers a=h:1 b=h:2",
		       STRAY);
	assert_refused("--id a --peers  /m",
		       "bad peer list '': an item is empty");
	assert_refused("--id a --peers , /m",
		       "bad peer list ',': an item is empty");
	assert_refused("-o id=a ro /m",
		       "'ro' is not part of -o: separate mount options with "
		       "commas, not spaces");
	assert_refused("-o id=a insecure /m",
		       "'insecure' is not part of -o: separate mount options "
		       "with commas, not spaces");
	assert_refused("-o b=h:2 /m",
		       "unknown mount option 'b=h:2'; see raftfs --help");
}

TEST(a_value_may_come_from_a_file_of_lines)
{
	struct options o;
	struct buffer problem = {};

	assert_int_equal(parse_args(&o,
				    ARGS("--id", "n1\r\n", "--join", " h:7 ",
					 "--reads", "Strict", "--timeout",
					 "\"2\"", "--insecure", "--data",
					 "/a directory", "/m"),
				    &problem),
			 0);
	assert_string_equal(o.id, "n1");
	assert_string_equal(o.join, "h:7");
	assert_int_equal(o.reads, KV_READS_STRICT);
	assert_int_equal(o.timeout_ms, 2000);
	assert_string_equal(o.data, "/a directory");
	options_deinit(&o);

	assert_refused("--data /d\r /m",
		       "bad path '/d\\x0d': it contains a newline");
	assert_refused("--data /d /m\r",
		       "bad mount point '/m\\x0d': it contains a newline");
	assert_refused("--id a\nb /m", "bad id 'a\\x0ab': " ID_RULE);
}

TEST(names_are_found_in_any_case)
{
	struct options o;

	GIVEN_PARSED(&o, "--id N1 --insecure "
			 "--peers n1=Localhost:1,n2=localhost:2 /m");
	assert_string_equal(o.id, "n1");
	options_deinit(&o);
	GIVEN_PARSED(&o, "--id N1 --insecure "
			 "--peers n1=127.0.0.1:1,N1=127.0.0.1:2 /m");
	assert_string_equal(o.id, "N1");
	options_deinit(&o);
	assert_refused("--id nN --peers nn=127.0.0.1:1,NN=127.0.0.1:2 /m",
		       "this node's id 'nN' is not in --peers; correct one of "
		       "the two");
}

TEST(a_bad_value_is_named)
{
	assert_refused("--reads soon /m",
		       "bad reads 'soon': expected fresh, strict or local");
	assert_refused("--snapshot-rate 0 /m",
		       "bad snapshot rate '0': expected MiB a second, above 0");
	assert_refused(
		"--snapshot-rate 8M /m",
		"bad snapshot rate '8M': expected MiB a second, above 0");
	assert_refused("--timeout 0 /m",
		       "bad timeout '0': expected a time such as 5, 30s or 2m, "
		       "above 0 and up to 1h");
	assert_refused("--timeout 61m /m",
		       "bad timeout '61m': expected a time such as 5, 30s or "
		       "2m, above 0 and up to 1h");
	assert_refused("--session-timeout 0.001 /m",
		       "bad session timeout '0.001': expected at least 2 "
		       "seconds, longer than the election of a leader takes");
	assert_refused("-o session_timeout=1.999 /m",
		       "bad session timeout '1.999': expected at least 2 "
		       "seconds, longer than the election of a leader takes");
	assert_refused("--id a/b /m", "bad id 'a/b': " ID_RULE);
	assert_refused("--listen 127.0.0.1 --id a /m",
		       "bad listen address '127.0.0.1': expected HOST:PORT or "
		       "[IPv6]:PORT");
}

TEST(listening_on_a_network_needs_insecure)
{
	struct options o;

	assert_refused(
		"--id a --listen 10.0.0.1:7 /m",
		"listening on 10.0.0.1:7 is open to the network and not "
		"encrypted; create a new cluster with raftfsctl init, or give "
		"--secret FILE, made by raftfsctl secret" ONLY_IF_TRUSTED);
	assert_refused(
		"--id a --peers a=10.0.0.1:7,b=10.0.0.2:7 /m",
		"listening on 10.0.0.1:7 is open to the network and not "
		"encrypted; give all initial members the same --secret FILE, "
		"made by raftfsctl secret" ONLY_IF_TRUSTED);
	GIVEN_PARSED(&o, "--id a --listen 10.0.0.1:7 --insecure /m");
	assert_string_equal(o.listen, "10.0.0.1:7");
	options_deinit(&o);
}

TEST(mount_point_and_data_directory_must_not_nest)
{
	assert_refused("--data /nowhere/d /nowhere/d/m",
		       "mount point /nowhere/d/m is inside the data directory "
		       "/nowhere/d; give a mount point outside it");
	assert_refused("--data /nowhere/m/d /nowhere/m",
		       "data directory /nowhere/m/d is inside the mount point "
		       "/nowhere/m; give --data a directory on a local disk");
	assert_refused("--data /nowhere/m /nowhere/m/",
		       "mount point /nowhere/m is inside the data directory "
		       "/nowhere/m; give a mount point outside it");
	assert_refused("--data /d a b c", "too many arguments from 'c' on");
	assert_refused("--data /d", "no mount point; see raftfs --help");
	assert_refused("--no-mount /m",
		       "--no-mount takes no mount point, but '/m' was given");
}

TEST(paths_with_a_common_prefix_are_not_nested)
{
	struct options o;

	GIVEN_PARSED(&o, "--data /nowhere/mnt2 /nowhere/mnt");
	options_deinit(&o);
	assert_true(path_is_within("/a/b", "/a"));
	assert_false(path_is_within("/ab", "/a"));
	assert_true(path_is_within("/a", "/"));
}

TEST(a_name_that_no_node_may_have_is_refused)
{
	assert_refused("--id=-a /m", "bad id '-a': " ID_RULE);
	assert_refused("--id=.a /m", "bad id '.a': " ID_RULE);
}

/* The options are spelled as mount(8) passes them. The test calls libfuse as
 * the mount does. */
TEST(libfuse_knows_whatever_is_passed_on)
{
	static const char *const words[] = {
		"rw",	       "ro",	       "suid",
		"nosuid",      "dev",	       "nodev",
		"exec",	       "noexec",       "async",
		"sync",	       "dirsync",      "noatime",
		"atime",       "nodiratime",   "diratime",
		"relatime",    "norelatime",   "defaults",
		"strictatime", "lazytime",     "allow_other",
		"allow_root",  "auto_unmount", "default_permissions",
	};

	for (size_t i = 0; i < COUNT_OF(words); i++) {
		const struct fuse_lowlevel_ops none = {.lookup = nullptr};
		struct fuse_args args = FUSE_ARGS_INIT(0, nullptr);
		struct fuse_session *session;
		char line[64];
		struct options o;

		snprintf(line, sizeof line, "-o ro,%s /m", words[i]);
		GIVEN_PARSED(&o, line);
		assert_int_equal(fuse_opt_add_arg(&args, "raftfs"), 0);
		assert_int_equal(fuse_opt_add_arg(&args, "-o"), 0);
		assert_int_equal(fuse_opt_add_arg(&args, o.fuse_options), 0);
		session = fuse_session_new(&args, &none, sizeof none, nullptr);
		if (session == nullptr) {
			fail_msg("libfuse does not know %s", words[i]);
		}
		fuse_session_destroy(session);
		fuse_opt_free_args(&args);
		options_deinit(&o);
	}
}

TEST(the_source_is_named_in_either_way)
{
	struct options o;

	GIVEN_PARSED(&o, "none /m");
	assert_string_equal(o.source, "none");
	options_deinit(&o);
	GIVEN_PARSED(&o, "-o fsname=tree none /m");
	assert_string_equal(o.source, "tree");
	options_deinit(&o);
}
