/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: whichever read, write or sync fails while a data directory is opened,
 * the node says why, and its next start succeeds. It never forgets its vote, and
 * never takes the commit index of one log for that of another. */
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "raft/log/segment.h"
#include "raft/node/node_internal.h"
#include "tests/lib/unit.h"

#define DATA "data"
#define FIRST_SEGMENT DATA "/log/log-0000000000000001"
enum {
	TERM = 7,
	VOTE = 42,
	FIRST_ENTRY_AT = SEGMENT_HEADER_BYTES + RECORD_HEADER_BYTES
};

static char root[] = "/tmp/raftfs-fixture-XXXXXX";
static struct node *node; /* never started, so there is only one thread */
static struct buffer problem;
static struct bytes secret;

/* --- The disk ------------------------------------------------------------- */

enum fault { READ_FAILS, READ_IS_WRONG, WRITE_FAILS, DISK_IS_FULL, FAULTS };
static enum fault fault;
static unsigned calls_to_fault; /* 0: there is none, or it has happened */
static ino_t unwritable;	/* a file on a bad sector; 0: none */

static ino_t misread; /* the file of the last READ_IS_WRONG */

static bool strikes(enum fault kind)
{
	if (kind != fault || calls_to_fault == 0 || --calls_to_fault > 0) {
		return false;
	}
	errno = kind == DISK_IS_FULL ? ENOSPC : EIO;
	return true;
}

static bool write_fails(void)
{
	return strikes(WRITE_FAILS) || strikes(DISK_IS_FULL);
}

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	ssize_t size = syscall(SYS_pread64, fd, buf, nbytes, offset);
	struct stat st;

	if (size > 0 && strikes(READ_IS_WRONG) && fstat(fd, &st) == 0) {
		misread = st.st_ino;
		*(uint8_t *)buf ^= 1;
	}
	return strikes(READ_FAILS) ? -1 : size;
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && st.st_ino == unwritable) {
		errno = EIO;
		return -1;
	}
	return write_fails() ? -1 : syscall(SYS_pwrite64, fd, buf, n, offset);
}

/* Nothing is really synced or allocated, because there are hundreds of starts. */
int fsync(int)
{
	return write_fails() ? -1 : 0;
}

int fdatasync(int fildes)
{
	return fsync(fildes);
}

int posix_fallocate(int fd, off_t offset, off_t len)
{
	return write_fails() || ftruncate(fd, offset + len) != 0 ? errno : 0;
}

static void corrupt(const char *path, off_t at)
{
	int fd = open(path, O_RDWR);
	uint8_t byte = 0;

	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	close(fd);
}

/* --- The node ------------------------------------------------------------- */

static void close_node(void)
{
	if (node != nullptr) {
		node_close(node);
		node = nullptr;
	}
}

static int reopen(void)
{
	static const struct node_client client;
	const struct node_config config = {
		.name = "n1",
		.data = DATA,
		.segment_bytes = SEGMENT_BYTES_MIN,
		.secret = secret,
		.repair = true,
		.client = &client,
	};

	close_node();
	buffer_reset(&problem);
	return node_open(&config, &node, &problem);
}

/* Do all that a client does before it starts the node. */
static int reopen_and_clear(void)
{
	int rc = reopen();
	char *aside = rc == 0 ? node_aside(node) : nullptr;

	if (aside != nullptr) {
		rc = node_cleared(node, &problem);
	}
	mem_free(aside);
	return rc;
}

static struct log_state log_now(void)
{
	struct log_state log;

	log_state(node->log, &log);
	return log;
}

static void GIVEN_NOTHING(void)
{
	close_node();
	assert_int_equal(directory_remove(DATA), 0);
}

/* The node is open. It has applied entry 1, and voted for another voter. */
static void GIVEN_VOTER(void)
{
	const struct log_record vote = {.hard = {TERM, VOTE}, .keep = 1};

	GIVEN_NOTHING();
	assert_int_equal(reopen(), 0);
	assert_int_equal(log_save(node->log, &vote), 0);
	assert_int_equal(
		vote_file_save(&node->files.vote_file, vote.hard, true), 0);
	committed_file_set(&node->files.committed_file, 1);
	assert_int_equal(reopen(), 0);
}

static void GIVEN_DAMAGED_LOG(void)
{
	GIVEN_VOTER();
	corrupt(FIRST_SEGMENT, FIRST_ENTRY_AT);
}

static void GIVEN_REQUESTED_REPAIR(void)
{
	GIVEN_VOTER();
	assert_int_equal(node_want_repair(node, "rot", &problem), 0);
}

/* --- A fault in each call ------------------------------------------------- */

struct story {
	void (*given)(void);
	int (*when)(void);
	bool (*then)(void); /* holds whenever the node is open afterwards */
};

static int count_one(void *count, const char *)
{
	++*(unsigned *)count;
	return 0;
}

static unsigned count_descriptors(void)
{
	unsigned count = 0;

	assert_int_equal(directory_list("/proc/self/fd", count_one, &count), 0);
	return count;
}

/* Return whether the story has an nth call that the fault applies to. */
static bool play(struct story story, unsigned nth)
{
	bool has_struck;
	int rc;

	story.given();
	calls_to_fault = nth;
	rc = story.when();
	has_struck = calls_to_fault == 0;
	calls_to_fault = 0;
	if (rc == 0 ? !story.then() : !has_struck || problem.size == 0) {
		fail_msg("fault %d in call %u: wrong result with status %d",
			 fault, nth, rc);
	}
	if (reopen_and_clear() != 0 || !story.then()) {
		fail_msg("fault %d in call %u: the next start is wrong: %s",
			 fault, nth, buffer_text(&problem));
	}
	close_node();
	return has_struck;
}

static void play_with_each_fault(struct story story)
{
	unsigned descriptors, struck = 0;

	close_node();
	descriptors = count_descriptors();
	for (fault = 0; fault < FAULTS; fault++) {
		for (unsigned nth = 1; play(story, nth); nth++) {
			struck++;
		}
	}
	assert_true(struck >= 10);
	assert_int_equal(count_descriptors(), descriptors);
}

static bool has_its_entry(void)
{
	return !node_repairs(node) && log_now().last == 1 &&
	       node->configs.index == 1;
}

static bool has_its_vote(void)
{
	return log_now().hard.term == TERM && log_now().hard.vote == VOTE;
}

static bool has_begun_repair(void)
{
	return node_repairs(node) && has_its_vote() && log_now().last == 0 &&
	       node->files.committed_file.index == 0;
}

static bool is_whole_or_has_begun_repair(void)
{
	return (has_its_vote() && has_its_entry()) || has_begun_repair();
}

TEST(a_failed_first_start_can_be_repeated)
{
	play_with_each_fault(
		(struct story){GIVEN_NOTHING, reopen, has_its_entry});
}

TEST(the_key_of_an_encrypted_node_survives_as_well)
{
	secret = bytes_of_text("the secret of the founders, long enough");
	a_failed_first_start_can_be_repeated(state);
	play_with_each_fault((struct story){GIVEN_VOTER, reopen_and_clear,
					    is_whole_or_has_begun_repair});
	secret.size = 0;
}

TEST(a_failed_restart_loses_nothing_silently)
{
	play_with_each_fault((struct story){GIVEN_VOTER, reopen_and_clear,
					    is_whole_or_has_begun_repair});
}

/* The old commit index must go, because the old log may have contradicted the
 * cluster's (restored_machine.h, RS5). */
TEST(a_repair_keeps_the_vote_but_not_the_commit_index)
{
	play_with_each_fault((struct story){GIVEN_DAMAGED_LOG, reopen_and_clear,
					    has_begun_repair});
	play_with_each_fault((struct story){
		GIVEN_REQUESTED_REPAIR, reopen_and_clear, has_begun_repair});
}

static int recover(void)
{
	struct buffer record = {};

	node_alone(node, LEVEL_FIRST, "", &record);
	buffer_deinit(&record);
	return node_begin_alone(node, (struct raft_pos){TERM, 5}, &problem);
}

/* The identity of a recovered node counts as joined. */
static bool is_old_or_fully_recovered(void)
{
	return !node->identity.joined ||
	       (log_now().base.index == 5 &&
		node->files.committed_file.index == 0);
}

TEST(a_new_cluster_inherits_no_commit_index)
{
	play_with_each_fault((struct story){GIVEN_VOTER, recover,
					    is_old_or_fully_recovered});
}

/* --- Lasting damage ------------------------------------------------------- */

TEST(a_requested_repair_does_not_begin_without_the_vote)
{
	GIVEN_REQUESTED_REPAIR();
	corrupt(DATA "/promise", 3);

	assert_int_equal(reopen(), STATUS_CORRUPT);

	assert_non_null(strstr(buffer_text(&problem), "must be replaced"));
	assert_false(directory_has(DATA, "damaged"));
}

TEST(a_bad_sector_below_the_commit_index_prevents_no_repair)
{
	struct stat st;
	int rc;

	GIVEN_REQUESTED_REPAIR();
	/* The link keeps a new file from getting the same number. */
	assert_int_equal(link(DATA "/committed", "bad"), 0);
	assert_int_equal(stat("bad", &st), 0);
	unwritable = st.st_ino;

	rc = reopen_and_clear();

	unwritable = 0;
	assert_int_equal(rc, 0);
	assert_int_equal(reopen(), 0);
	assert_true(has_begun_repair());
}

TEST(a_diverged_node_keeps_its_log_despite_a_request)
{
	GIVEN_REQUESTED_REPAIR();
	assert_int_equal(close(creat(DATA "/diverged", 0600)), 0);

	assert_int_equal(reopen(), 0);

	assert_true(has_its_entry());
}

TEST(an_empty_log_is_not_taken_for_a_new_one)
{
	GIVEN_NOTHING();
	assert_int_equal(reopen(), 0);
	assert_int_equal(unlink(FIRST_SEGMENT), 0);

	assert_int_equal(reopen(), STATUS_CORRUPT);

	assert_non_null(strstr(buffer_text(&problem), "is gone"));
}

TEST(an_entry_that_rots_later_ends_the_node_for_a_repair)
{
	pid_t child;
	int status;

	GIVEN_DAMAGED_LOG();
	child = fork();
	if (child == 0) {
		tail_init(&node->tail, 1, TAIL_BYTES, TAIL_ENTRIES);
		entry_unref(entries_get(node, 1));
		_exit(0);
	}

	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status) && WEXITSTATUS(status) != 0);
	assert_int_equal(reopen(), 0);
	assert_string_equal(node->repair.damage.what,
			    "the log is damaged: entry 1 does not read");
}

static int setup(void **)
{
	log_setup("test", LOG_LEVEL_ERROR);
	return mkdtemp(root) != nullptr ? chdir(root) : -1;
}

static int teardown(void **)
{
	close_node();
	buffer_deinit(&problem);
	return directory_remove(root);
}

/* The configurations are read again after the log has been verified. */
TEST(damage_in_any_read_of_the_log_begins_a_repair)
{
	unsigned nth = 0, repairs = 0;
	struct stat segment;
	int rc;

	fault = READ_IS_WRONG;
	do {
		GIVEN_VOTER();
		assert_int_equal(stat(FIRST_SEGMENT, &segment), 0);
		misread = 0;
		calls_to_fault = ++nth;
		rc = reopen_and_clear();
		calls_to_fault = 0;
		if (misread == segment.st_ino) {
			assert_int_equal(rc, 0);
			assert_true(is_whole_or_has_begun_repair());
			repairs += has_begun_repair();
		}
	} while (misread != 0);
	assert_true(repairs >= 2);
}

int main(void)
{
	return unit_run(setup, teardown);
}
