/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a backup is refused if its state is wrong or newer, even though all parts
 * of the file have the right checksums. */
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "fs/daemon/offline/scratch.h"
#include "fs/daemon/offline/verify_backup.h"
#include "fs/tree/records/dentry.h"
#include "kv/apply/record.h"
#include "raft/transport/wire.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture tree;
static struct scratch home;    /* the working directory */
static struct kv_batch *batch; /* open until GIVEN_CHECKPOINT() */
static struct archive header;
static struct tree_counts counts;
static struct buffer problem;

static int setup(void **)
{
	const struct applied applied = {.index = 9, .term = 2};
	struct record_key has_root = record_has_root();

	if (scratch_open(&home, "/tmp", "verify_test.", &problem) != 0 ||
	    fchdir(home.fd) != 0) {
		return -1;
	}
	fixture_open_rocksdb(&tree, "state");
	GIVEN_TEXT(&tree, GIVEN_DIR(&tree, FS_ROOT, "dir"), "file", "text");
	batch = tree.store->ops->begin(tree.store, nullptr, nullptr);
	applied_stage(batch, &applied);
	kv_put(batch, record_bytes(&has_root), bytes_of("", 0));
	header = (struct archive){.index = 9, .term = 2};
	counts = (struct tree_counts){};
	return 0;
}

static int teardown(void **)
{
	fixture_close(&tree);
	scratch_close(&home);
	buffer_deinit(&problem);
	return 0;
}

static void GIVEN_CHECKPOINT(void)
{
	char path[PATH_MAX];

	assert_non_null(getcwd(path, sizeof path - sizeof "/copy"));
	memcpy(strchr(path, '\0'), "/copy", sizeof "/copy");
	assert_int_equal(tree.store->ops->commit(tree.store, batch), 0);
	assert_int_equal(tree.store->ops->checkpoint(tree.store, path), 0);
}

static int save_and_verify(void)
{
	static atomic_bool cancelled;
	struct archive_source source = {.name = "backup"};
	struct backup_contents contents;
	struct progress_bar bar = {};
	int rc;

	assert_int_equal(archive_save("backup", "copy", &header, &cancelled,
				      &problem),
			 0);
	assert_int_equal(mkdir("unpacked", 0700), 0);
	source.fd = open("backup", O_RDONLY | O_CLOEXEC);
	rc = backup_contents_open(&contents, &source, "unpacked", &problem);
	if (rc == 0) {
		rc = verify_backup(&contents, "backup", &bar, &counts,
				   &problem);
		progress_bar_end(&bar);
		backup_contents_close(&contents);
	}
	close(source.fd);
	return rc;
}

static void assert_refused(int status, const char *text)
{
	assert_int_equal(save_and_verify(), status);
	if (strstr(buffer_text(&problem), text) == nullptr) {
		fail_msg("it says: %s", buffer_text(&problem));
	}
}

#define VERIFY_TEST(name) TEST_WITH(name, setup, teardown)

VERIFY_TEST(a_sound_state_is_counted)
{
	GIVEN_CHECKPOINT();

	assert_int_equal(save_and_verify(), 0);
	assert_int_equal(counts.directories, 2);
	assert_int_equal(counts.files, 1);
	assert_int_equal(counts.bytes, 4);
}

/* Nothing but the scrub reads the results of a session. */
VERIFY_TEST(a_rotten_block_is_found_wherever_it_is)
{
	struct record_key result;
	uint64_t noise[1024];
	uint64_t x = 1;
	glob_t tables;
	int fd;

	for (uint64_t number = 0; number < 16; number++) {
		for (size_t i = 0; i < COUNT_OF(noise); i++) {
			noise[i] = x = x * 6364136223846793005U + 1;
		}
		result = record_result(1, number);
		kv_put(batch, record_bytes(&result),
		       bytes_of(noise, sizeof noise));
	}
	GIVEN_CHECKPOINT();
	assert_int_equal(glob("copy/*.sst", 0, nullptr, &tables), 0);
	fd = open(tables.gl_pathv[tables.gl_pathc - 1], O_WRONLY | O_CLOEXEC);
	assert_int_equal(pwrite(fd, "rot", 3, 8 * sizeof noise), 3);
	close(fd);
	globfree(&tables);

	assert_refused(STATUS_CORRUPT,
		       "backup is damaged: a checksum of its database");
}

VERIFY_TEST(an_inconsistent_tree_is_found)
{
	struct dentry entry;

	assert_int_equal(dentry_get(&batch->reader, FS_ROOT,
				    bytes_of_text("dir"), &entry),
			 0);
	dentry_remove(batch, FS_ROOT, bytes_of_text("dir"), &entry);
	GIVEN_CHECKPOINT();

	assert_refused(STATUS_CORRUPT,
		       "backup is damaged: its tree is inconsistent: ");
}

VERIFY_TEST(a_state_must_match_its_header)
{
	header.index = 10;
	GIVEN_CHECKPOINT();

	assert_refused(STATUS_CORRUPT,
		       "ends at index 10, but its state is at 9");
}

VERIFY_TEST(a_state_without_a_root_is_not_called_damaged)
{
	struct record_key has_root = record_has_root();

	kv_remove(batch, record_bytes(&has_root));
	GIVEN_CHECKPOINT();

	assert_refused(STATUS_NOT_FOUND, "backup holds no tree");
}

VERIFY_TEST(a_newer_level_names_its_release)
{
	static const struct wire_config config = {
		.cluster = {1},
		.level = LEVEL_NEWEST + 1,
		.count = 1,
		.members = {{.id = 1, .name = "n1", .standing = WIRE_VOTER}},
	};
	struct buffer members = {};
	struct wire_config decoded;

	wire_encode_config(&members, &config);
	assert_int_equal(wire_decode_config(buffer_bytes(&members), &decoded),
			 0);
	membership_stage(batch, 1, buffer_bytes(&members));
	buffer_deinit(&members);
	strcpy(header.requirement, "raftfs 9.0.0 or later");
	GIVEN_CHECKPOINT();

	assert_refused(STATUS_VERSION, "it needs raftfs 9.0.0 or later");
}
