/* SPDX-License-Identifier: Apache-2.0 */
/* A backup becomes a new cluster that has its state and knows nothing of the
 * old cluster. A restoration that fails leaves nothing behind. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/directory.h"
#include "kv/backup/archive.h"
#include "kv/backup/backup.h"
#include "kv/kv_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/backup/backup_fixture.h"

#define BACKUP_TEST(name) TEST_WITH(name, setup, teardown)

/* The spelling of the path does not matter. */
BACKUP_TEST(a_backup_does_not_overwrite_the_nodes_own_files)
{
	static const char *const names[] = {"d1/identity", "d1/log/new",
					    "here/identity", "d1/../d1/new"};
	struct core_cluster *w = *state;

	open_node(w, "n1", "d1");
	propose(w, "a");
	assert_int_equal(symlink("d1", at(w, "here")), 0);
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		assert_int_equal(save(w, names[i]), STATUS_INVALID);
		assert_non_null(strstr(w->text, "is in the data directory"));
	}
	assert_true(there(w, "d1/identity"));
	assert_false(there(w, "d1/new"));
	assert_int_equal(mkdir(at(w, "d1x"), 0700), 0);
	assert_int_equal(save(w, "d1x/backup"), 0);
	close_node(w);
	open_node(w, "n1", "d1");
	assert_state(w, "root;a;");
}

BACKUP_TEST(a_backup_becomes_a_new_cluster)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n9", "d2");
	struct kv_backup_info info;
	struct buffer problem = {};
	char old[33];
	char new[33];

	GIVEN_BACKUP(w, old);
	close_node(w);
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 0);
	assert_string_equal(info.cluster, old);
	assert_string_equal(info.name, "n1");
	assert_string_equal(info.cluster, old);

	open_node(w, "n9", "d2");
	assert_state(w, "root;a;b;");
	get_cluster(w, new);
	assert_string_not_equal(old, new);
	propose(w, "d");
	assert_state(w, "root;a;b;d;");
	assert_int_equal(sessions(w), 1); /* its own */
	close_node(w);
	open_node(w, "n9", "d2"); /* and again */
	assert_state(w, "root;a;b;d;");
	buffer_deinit(&problem);
}

static uint64_t forgotten_sum;

static int add_forgotten(void *, struct kv_batch *, const struct kv_at *at)
{
	forgotten_sum += at->session;
	return 0;
}

BACKUP_TEST(a_restoration_forgets_live_and_kept_sessions)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n9", "d2");
	struct kv_backup_info info;
	struct buffer problem = {};
	struct session found;
	uint64_t kept, live;

	w->machine.forget_session = add_forgotten;
	open_node(w, "n1", "d1");
	propose(w, "a");
	kept = kv_session(w->kv);
	kv_keep_sessions(w->kv, kept);
	pthread_mutex_lock(&w->kv->lock);
	client_session_give_up(w->kv);
	pthread_mutex_unlock(&w->kv->lock);
	propose(w, "b");
	live = kv_session(w->kv);
	assert_int_equal(kept_session_load(kv_newest(w->kv), kept, &found), 0);
	assert_int_equal(save(w, "backup"), 0);
	close_node(w);

	assert_int_equal(forgotten_sum, 0);
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 0);

	assert_int_equal(forgotten_sum, kept + live);
	open_node(w, "n9", "d2");
	assert_int_equal(kept_session_load(kv_newest(w->kv), kept, &found),
			 STATUS_NOT_FOUND);
	buffer_deinit(&problem);
}

/* The backup may contain formats that an earlier level does not have. */
BACKUP_TEST(a_restored_cluster_has_the_level_of_its_backup)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n9", "d2");
	struct node_config old = {.level_newest = 1};
	struct kv_backend backend = kv_backend_rocksdb;
	struct kv_backup_info info;
	struct buffer problem = {};
	char cluster[33];

	GIVEN_BACKUP(w, cluster);
	close_node(w);
	backend.node = &old;
	assert_int_equal(kv_restore_on(&config, &backend, at(w, "backup"),
				       &info, &problem),
			 STATUS_VERSION);
	assert_string_equal(buffer_text(&problem),
			    "the backup needs raftfs 2.0.0 or later");
	assert_false(there(w, "d2/state-1"));

	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 0);
	open_node(w, "n9", "d2");
	assert_int_equal(w->kv->applier.level, 8);
	buffer_deinit(&problem);
}

static void assert_begins(struct core_cluster *w, const char *name,
			  const char *text)
{
	char first[64] = "";
	FILE *f = fopen(at(w, name), "r");

	assert_non_null(f);
	assert_int_equal(fread(first, strlen(text), 1, f), 1);
	assert_int_equal(fclose(f), 0);
	assert_string_equal(first, text);
}

BACKUP_TEST(a_backup_begins_with_the_release_that_it_needs)
{
	struct core_cluster *w = *state;

	open_node(w, "n1", "d1");
	propose(w, "a");
	assert_int_equal(save(w, "backup"), 0);
	assert_begins(w, "backup", "requires raftfs 2.0.0 or later\nraftfsbk");
}

static void flip(int fd, off_t pos)
{
	uint8_t byte;

	assert_int_equal(pread(fd, &byte, 1, pos), 1);
	byte ^= 0xff;
	assert_int_equal(pwrite(fd, &byte, 1, pos), 1);
}

/* Reading all keys would not find rot in the table's filter, for example. */
BACKUP_TEST(no_rot_in_a_table_is_saved)
{
	struct core_cluster *w = *state;
	glob_t tables;
	int fd;

	open_node(w, "n1", "d1");
	/* The entry of a round would let a compaction replace the table. */
	pthread_mutex_lock(&w->kv->lock);
	w->kv->verifier.schedule.not_before_ms = UINT64_MAX;
	pthread_mutex_unlock(&w->kv->lock);
	propose(w, "a");
	assert_int_equal(save(w, "sound"), 0);
	assert_int_equal(glob(at(w, "d1/state-1/*.sst"), 0, nullptr, &tables),
			 0);
	fd = open(tables.gl_pathv[0], O_RDWR | O_CLOEXEC);
	for (off_t pos = 0; pos < lseek(fd, 0, SEEK_END); pos += 50) {
		flip(fd, pos);
		assert_int_not_equal(save(w, "rotten"), 0);
		flip(fd, pos);
	}
	assert_false(there(w, "rotten"));
	close(fd);
	globfree(&tables);
}

BACKUP_TEST(a_backup_goes_into_no_directory_that_is_in_use)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n1", "d1");
	struct kv_backup_info info;
	struct buffer problem = {};
	char old[33];

	GIVEN_BACKUP(w, old);
	close_node(w);
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 STATUS_EXISTS);
	assert_non_null(strstr(buffer_text(&problem), "is not empty"));
	assert_false(there(w, "d1/unfinished"));
	open_node(w, "n1", "d1");
	assert_state(w, "root;a;b;c;");
	buffer_deinit(&problem);
}

BACKUP_TEST(a_damaged_backup_makes_nothing)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n9", "d2");
	struct kv_backup_info info;
	struct buffer problem = {};
	char old[33];

	GIVEN_BACKUP(w, old);
	assert_int_equal(truncate(at(w, "backup"), 1000), 0);
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 STATUS_CORRUPT);
	assert_false(there(w, "d2/state-1"));
	assert_int_equal(save(w, "backup"), 0);
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 0);
	buffer_deinit(&problem);
}

static bool marker_fails; /* the state file cannot be put in place */

int renameat(int from, const char *old, int to, const char *new)
{
	if (marker_fails && strcmp(new, "state") == 0) {
		errno = ENOSPC;
		return -1;
	}
	return (int)syscall(SYS_renameat2, from, old, to, new, 0);
}

static int open_nothing(void *, const char *, struct store **,
			struct buffer *problem)
{
	buffer_printf(problem, "it does not open");
	return STATUS_NO_SPACE;
}

/* A failure at any point leaves nothing behind, and a retry is possible. */
BACKUP_TEST(a_restoration_that_fails_leaves_what_was_there)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n9", "d2");
	struct kv_backend backend = kv_backend_rocksdb;
	struct kv_backup_info info;
	struct buffer problem = {};
	char old[33];

	GIVEN_BACKUP(w, old);
	close_node(w);
	assert_int_equal(mkdir(at(w, "d2"), 0700), 0);
	assert_int_equal(mkdir(at(w, "d2/lost+found"), 0700), 0);

	marker_fails = true;
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 STATUS_NO_SPACE);
	marker_fails = false;
	assert_non_null(strstr(buffer_text(&problem), "d2/state: No space"));
	assert_false(there(w, "d2/state-1"));
	assert_int_equal(rmdir(at(w, "d2/lost+found")), 0);
	assert_int_equal(rmdir(at(w, "d2")), 0);

	backend.store_open = open_nothing;
	assert_int_equal(kv_restore_on(&config, &backend, at(w, "backup"),
				       &info, &problem),
			 STATUS_NO_SPACE);
	assert_false(there(w, "d2")); /* it did not exist before either */
	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 0);
	buffer_deinit(&problem);
}

BACKUP_TEST(backups_are_made_one_at_a_time)
{
	struct core_cluster *w = *state;

	open_node(w, "n1", "d1");
	propose(w, "a");
	pthread_mutex_lock(&w->kv->lock);
	w->kv->backup.is_running = true;
	pthread_mutex_unlock(&w->kv->lock);
	assert_int_equal(save(w, "backup"), STATUS_PENDING);
	pthread_mutex_lock(&w->kv->lock);
	w->kv->backup.is_running = false;
	pthread_mutex_unlock(&w->kv->lock);
	assert_int_equal(save(w, "no/backup"), STATUS_NOT_FOUND);
	assert_int_equal(save(w, "backup"), 0);
	assert_int_equal(save(w, "backup"), 0);
}

static void on_saved(void *context, int status, const char *text)
{
	answer(context, status, bytes_of_text(text));
}

BACKUP_TEST(a_backup_waits_for_one_that_is_about_to_end)
{
	struct core_cluster *w = *state;
	unsigned before;

	open_node(w, "n1", "d1");
	propose(w, "a");
	before = w->answered;
	pthread_mutex_lock(&w->kv->lock);
	w->kv->backup.is_running = true;
	pthread_mutex_unlock(&w->kv->lock);
	kv_backup(w->kv, at(w, "backup"), on_saved, w);
	pthread_mutex_lock(&w->kv->lock);
	w->kv->backup.is_running = false;
	pthread_mutex_unlock(&w->kv->lock);
	await(w, before + 1);
	assert_int_equal(w->status, 0);
	assert_true(there(w, "backup"));
}

BACKUP_TEST(a_header_that_belongs_to_another_state_is_refused)
{
	struct core_cluster *w = *state;
	struct kv_config config = core_cluster_config(w, "n9", "d2");
	const atomic_bool cancelled = false;
	struct kv_backup_info info;
	struct buffer problem = {};
	struct archive a;
	char old[33];

	GIVEN_BACKUP(w, old);
	assert_int_equal(archive_load(at(w, "backup"), at(w, "files"), &a,
				      nullptr, nullptr, &problem),
			 0);
	a.term++;
	assert_int_equal(archive_save(at(w, "backup"), at(w, "files"), &a,
				      &cancelled, &problem),
			 0);

	assert_int_equal(kv_restore(&config, at(w, "backup"), &info, &problem),
			 STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), "the backup says"));
	assert_false(there(w, "d2"));
	buffer_deinit(&problem);
}
