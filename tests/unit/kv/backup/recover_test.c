/* SPDX-License-Identifier: Apache-2.0 */
/* The data of one node becomes a new cluster that knows nothing of the old
 * one. After an interrupted recovery, the node does not start. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/directory.h"
#include "kv/backup/backup.h"
#include "kv/kv_internal.h"
#include "kv/members.h"
#include "kv/state/unfinished_file.h"
#include "raft/log/log.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/backup/backup_fixture.h"

#define BACKUP_TEST(name) TEST_WITH(name, setup, teardown)

/* A single-node cluster stands in for the last survivor of three nodes. Its log
 * has more entries than are known to be committed. */
BACKUP_TEST(a_survivor_becomes_a_new_cluster)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n1", "d1");
	struct kv_survivor s;
	struct buffer problem = {};
	char old[33];
	char new[33];

	GIVEN_BACKUP(w, old);
	close_node(w);
	config.name = nullptr; /* the name comes from the data directory */
	assert_int_equal(kv_recover(&config, &s, false, &problem), 0);
	assert_string_equal(s.name, "n1");
	assert_string_equal(s.cluster, old);
	assert_true(s.alone && !s.unfinished);
	assert_true(s.last > 3);
	open_node(w, "n1", "d1"); /* the dry run changed nothing */
	get_cluster(w, new);
	assert_string_equal(old, new);
	close_node(w);

	assert_int_equal(kv_recover(&config, &s, true, &problem), 0);
	open_node(w, "n1", "d1");
	get_cluster(w, new);
	assert_string_not_equal(old, new);
	assert_state(w, "root;a;b;c;");
	assert_int_equal(w->kv->state_file.directory, 1);
	propose(w, "d");
	assert_int_equal(sessions(w), 1);
	close_node(w);
	open_node(w, "n1", "d1");
	assert_state(w, "root;a;b;c;d;");
	assert_false(there(w, "d1/unfinished"));
	buffer_deinit(&problem);
}

static void on_moved(void *context, int status, const char *text,
		     const struct member_invited *)
{
	answer(context, status, bytes_of_text(text));
}

/* The address is not on loopback, or its machine is gone. A recovery does not
 * listen, so it needs neither a permission nor the address. */
BACKUP_TEST(a_survivor_is_recovered_whatever_its_address_was)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, nullptr, "d1");
	struct member_change move = {.kind = MEMBER_ADDRESS,
				     .name = "n1",
				     .address = "192.0.2.1:7000"};
	struct kv_survivor s;
	struct buffer problem = {};
	unsigned before;

	open_node(w, "n1", "d1");
	propose(w, "a");
	before = w->answered;
	(void)kv_change(w->kv, &move, on_moved, w);
	await(w, before + 1);
	assert_int_equal(w->status, 0);
	close_node(w);
	config.only_loopback = true;

	for (int go = 0; go < 2; go++) {
		if (kv_recover(&config, &s, go == 1, &problem) != 0) {
			fail_msg("%s", buffer_text(&problem));
		}
	}

	config.name = "n1"; /* the node listens only once it is started */
	assert_int_equal(kv_open(&config, &w->kv, &problem), STATUS_DENIED);
	buffer_deinit(&problem);
}

BACKUP_TEST(an_interrupted_recovery_must_be_repeated_before_a_start)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n1", "d1");
	struct kv_survivor s;
	struct buffer problem = {};
	char old[33];
	FILE *f;

	GIVEN_BACKUP(w, old);
	close_node(w);
	f = fopen(at(w, "d1/unfinished"), "w");
	assert_non_null(f);
	fclose(f);
	assert_int_equal(try_open(w, "n1", "d1", &problem), STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), "cut short"));
	assert_int_equal(kv_recover(&config, &s, false, &problem), 0);
	assert_true(s.unfinished);
	assert_int_equal(kv_recover(&config, &s, true, &problem), 0);
	open_node(w, "n1", "d1");
	assert_state(w, "root;a;b;c;");
	buffer_deinit(&problem);
}

/* Append an entry that is not known to be committed. */
static void GIVEN_UNCOMMITTED_TAIL(struct core_cluster *w)
{
	struct log_config config = {.segment_bytes = LIMIT_SEGMENT_BYTES};
	struct entry *e = entry_new(ENTRY_NOOP, "", 0);
	struct log_record record = {.entries = &e, .count = 1};
	struct buffer problem = {};
	struct log_state state;
	struct log *log;

	assert_int_equal(disk_system(at(w, "d1/log"), &config.disk), 0);
	assert_int_equal(log_open(&config, &log, &problem), 0);
	log_state(log, &state);
	record.hard = state.hard;
	record.commit = state.commit;
	record.keep = state.last;
	e->index = state.last + 1;
	e->term = state.hard.term;
	assert_int_equal(log_save(log, &record), 0);
	log_close(log);
	config.disk->ops->free(config.disk);
	entry_unref(e);
	buffer_deinit(&problem);
}

/* An applied entry counts as committed for ever. So the tail is applied only
 * after the node has been barred from its old cluster. */
BACKUP_TEST(the_log_tail_is_not_applied_before_recovery_begins)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n1", "d1");
	struct kv_survivor s;
	struct buffer problem = {};
	char old[33];

	GIVEN_BACKUP(w, old);
	close_node(w);
	GIVEN_UNCOMMITTED_TAIL(w);
	assert_int_equal(mkdir(at(w, "d1/unfinished"), 0700), 0);

	assert_int_equal(kv_recover(&config, &s, true, &problem), STATUS_IO);

	assert_non_null(strstr(buffer_text(&problem), "unfinished"));
	assert_int_equal(rmdir(at(w, "d1/unfinished")), 0);
	assert_int_equal(kv_recover(&config, &s, false, &problem), 0);
	assert_int_equal(s.applied, s.last - 1);
	assert_int_equal(kv_recover(&config, &s, true, &problem), 0);
	open_node(w, "n1", "d1");
	assert_state(w, "root;a;b;c;");
	buffer_deinit(&problem);
}

BACKUP_TEST(there_must_be_something_to_recover)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n1", "none");
	struct kv_survivor s;
	struct buffer problem = {};

	assert_int_equal(kv_recover(&config, &s, true, &problem),
			 STATUS_NOT_FOUND);
	assert_false(there(w, "none"));
	config = core_cluster_config(w, nullptr, "empty");
	assert_int_equal(mkdir(at(w, "empty"), 0700), 0);
	buffer_reset(&problem);
	assert_int_equal(kv_recover(&config, &s, true, &problem),
			 STATUS_NOT_FOUND);
	assert_non_null(strstr(buffer_text(&problem),
			       "empty is not a data directory of a node"));
	assert_int_equal(rmdir(at(w, "empty")), 0);
	buffer_deinit(&problem);
}

/* Once the recovery of this directory has begun, the nth openat() fails. The state file, the
 * log and the identity are written that way. */
static const char *recovered;
static atomic_int countdown;

int openat(int directory, const char *path, int flags, ...)
{
	mode_t mode = 0;

	if (countdown > 0 && unfinished_exists(recovered) && --countdown == 0) {
		errno = ENFILE;
		return -1;
	}
	if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE) {
		va_list arguments;

		va_start(arguments, flags);
		mode = va_arg(arguments, mode_t);
		va_end(arguments);
	}
	return (int)syscall(SYS_openat, directory, path, flags, mode);
}

/* The survivor has the last copy of the data. Each round starts with a new one. */
BACKUP_TEST(whichever_open_fails_a_recovery_can_be_repeated)
{
	struct core_cluster *w = *state;
	bool has_failed = true;
	unsigned refusals = 0;

	for (int nth = 1; has_failed; nth++) {
		struct kv_config config = core_cluster_config(w, "n1", "d1");
		struct buffer problem = {};
		struct kv_survivor s;
		int rc;

		open_node(w, "n1", "d1");
		propose(w, "a");
		close_node(w);
		GIVEN_UNCOMMITTED_TAIL(w);
		recovered = config.data;
		countdown = nth;
		rc = kv_recover(&config, &s, true, &problem);
		has_failed = atomic_exchange(&countdown, 0) == 0;
		refusals += rc != 0;
		if (rc != 0 && kv_recover(&config, &s, true, &problem) != 0) {
			fail_msg("after open %d: %s", nth,
				 buffer_text(&problem));
		}
		open_node(w, "n1", "d1");
		assert_state(w, "root;a;");
		close_node(w);
		assert_int_equal(directory_remove(at(w, "d1")), 0);
		buffer_deinit(&problem);
	}
	assert_true(refusals >= 3);
}
