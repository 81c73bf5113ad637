/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_files.c - any content of a small file of the data directory is either
 * refused, or can be saved and read back unchanged.
 *
 * The first byte selects the file (low two bits). It also says whether the rest
 * is the file itself or a body that gets a valid checksum. The files are in a
 * directory in TMPDIR. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/directory.h"
#include "base/frame.h"
#include "base/mem.h"
#include "kv/state/state_file.h"
#include "raft/log/disk.h"
#include "raft/log/vote_file.h"
#include "raft/membership/identity.h"
#include "raft/node/datadir/damage.h"

enum { SEALED = 4, KIND = 1 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char *directory;
static int directory_fd;
static struct disk *disk;

static void directory_end(void)
{
	(void)directory_remove(directory);
	disk->ops->free(disk);
	mem_free(directory);
}

static void directory_begin(void)
{
	const char *base = getenv("TMPDIR");

	directory = mem_printf("%s/raftfs-fuzz.XXXXXX",
			       base != nullptr ? base : "/tmp");
	CHECK(mkdtemp(directory) != nullptr);
	directory_fd = open(directory, O_RDONLY | O_DIRECTORY);
	CHECK(directory_fd >= 0 && disk_system(directory, &disk) == 0);
	CHECK(atexit(directory_end) == 0);
}

static void put_file(const char *name, struct bytes content)
{
	int fd = openat(directory_fd, name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	CHECK(fd >= 0);
	CHECK(write(fd, content.data, content.size) == (ssize_t)content.size);
	CHECK(close(fd) == 0);
}

static void fuzz_marker(void)
{
	struct state_file first, again;
	struct buffer problem = {};
	int rc = state_file_load(directory_fd, directory, &first, &problem);

	if (rc != 0) {
		CHECK(rc == STATUS_CORRUPT || rc == STATUS_VERSION);
		CHECK(problem.size > 0);
		buffer_deinit(&problem);
		return;
	}
	CHECK(first.directory > 0);
	CHECK(state_file_save(directory_fd, directory, &first, &problem) == 0);
	CHECK(state_file_load(directory_fd, directory, &again, &problem) == 0);
	CHECK(first.directory == again.directory &&
	      first.index == again.index && first.term == again.term &&
	      first.installed == again.installed);
	CHECK(problem.size == 0);
}

static void fuzz_identity(void)
{
	static struct identity first, again;
	struct buffer problem = {};
	int rc = identity_load(disk, LEVEL_NEWEST, &first, &problem);

	if (rc != 0) {
		CHECK(rc == STATUS_CORRUPT || rc == STATUS_VERSION);
		CHECK(problem.size > 0);
		buffer_deinit(&problem);
		return;
	}
	CHECK(first.name[0] != '\0' && first.self != 0 && first.boot != 0);
	CHECK(first.founded || (first.record_size == 0 && !first.log_begun));
	CHECK(first.record_size <= sizeof first.record);
	CHECK(identity_save(disk, &first, &problem) == 0);
	CHECK(identity_load(disk, LEVEL_NEWEST, &again, &problem) == 0);
	CHECK(strcmp(first.name, again.name) == 0 && first.self == again.self &&
	      first.boot == again.boot && first.founded == again.founded &&
	      first.log_begun == again.log_begun &&
	      first.joined == again.joined);
	CHECK(bytes_equal(bytes_of(first.record, first.record_size),
			  bytes_of(again.record, again.record_size)));
	CHECK(problem.size == 0);
}

static void fuzz_vote_file(void)
{
	struct vote_file first, again;
	struct raft_hard hard;

	CHECK(vote_file_open(&first, disk) == 0);
	hard = first.hard;
	if (!first.known) {
		CHECK(hard.term == 0 && hard.vote == 0 && !first.others);
	}
	hard.vote++; /* an unchanged vote would not be written */
	CHECK(vote_file_save(&first, hard, first.others) == 0);
	vote_file_close(&first);
	CHECK(vote_file_open(&again, disk) == 0);
	CHECK(again.known && again.others == first.others &&
	      again.hard.term == hard.term && again.hard.vote == hard.vote);
	vote_file_close(&again);
}

static void fuzz_repair(void)
{
	struct damage first, again;
	int rc = damage_load(disk, &first);

	if (rc == STATUS_VERSION) {
		return; /* the file is left unchanged */
	}
	CHECK(rc == 0);
	CHECK(first.phase != REPAIR_NONE); /* the file is there */
	CHECK(damage_save(disk, &first) == 0);
	CHECK(damage_load(disk, &again) == 0);
	CHECK(first.phase == again.phase);
	CHECK(strcmp(first.what, again.what) == 0);
}

static const struct {
	const char *name;
	void (*fuzz)(void);
} files[4] = {
	{"state", fuzz_marker},
	{"identity", fuzz_identity},
	{"promise", fuzz_vote_file},
	{"repair", fuzz_repair},
};

static void seal(struct buffer *out, struct bytes body, bool is_vote_file)
{
	uint8_t sum[8];
	size_t start;

	if (is_vote_file) {
		put_le64(sum, XXH3_64bits(body.data, body.size));
		buffer_append_bytes(out, body);
		buffer_append(out, sum, sizeof sum);
		return;
	}
	start = frame_begin(out);
	buffer_append_bytes(out, body);
	frame_seal(out, start, KIND, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer content = {};
	struct bytes rest;
	unsigned which;

	if (directory == nullptr) {
		directory_begin();
	}
	if (size < 2) {
		return 0;
	}
	which = data[0] % 4;
	rest = bytes_of(data + 1, size - 1);
	if ((data[0] & SEALED) != 0) {
		seal(&content, rest, files[which].fuzz == fuzz_vote_file);
	} else {
		buffer_append_bytes(&content, rest);
	}
	put_file(files[which].name, buffer_bytes(&content));
	files[which].fuzz();
	buffer_deinit(&content);
	return 0;
}
