/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_archive.c - any backup is either refused as a whole, or restored to a
 * directory whose own backup has the same content.
 *
 * If the first byte is even, the rest is the file itself. If it is odd, the
 * rest is a list of parts, which the target puts into frames. A part is a kind
 * (1 byte), a size (2 bytes, little-endian) and its bytes. The files are in a
 * directory in TMPDIR. */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/frame.h"
#include "base/mem.h"
#include "base/status.h"
#include "kv/backup/archive.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

enum { PART_BEGIN = 1 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char *directory, *file, *again, *into;

static void directory_end(void)
{
	(void)directory_remove(directory);
	mem_free(directory);
	mem_free(file);
	mem_free(again);
	mem_free(into);
}

static void directory_begin(void)
{
	const char *base = getenv("TMPDIR");

	directory = mem_printf("%s/raftfs-fuzz.XXXXXX",
			       base != nullptr ? base : "/tmp");
	CHECK(mkdtemp(directory) != nullptr);
	file = mem_printf("%s/file", directory);
	again = mem_printf("%s/again", directory);
	into = mem_printf("%s/into", directory);
	CHECK(atexit(directory_end) == 0);
}

/* The base of the numbers of all frames after the first. */
static uint64_t made_ns(struct bytes begin)
{
	kv_Backup record = kv_Backup_init_zero;
	pb_istream_t in = pb_istream_from_buffer(begin.data, begin.size);

	return pb_decode(&in, kv_Backup_fields, &record) ? record.made_ns : 0;
}

static void seal(struct buffer *out, struct bytes left)
{
	uint64_t number = 0;

	buffer_append(out, "raftfsbk", 8);
	while (left.size >= 3) {
		uint8_t kind = left.data[0];
		size_t size = get_le16(left.data + 1);
		size_t start = frame_begin(out);
		struct bytes body;

		left = bytes_of(left.data + 3, left.size - 3);
		body = bytes_of(left.data, size < left.size ? size : left.size);
		if (body.size == 0) {
			break; /* no frame is empty; the header is left */
		}
		buffer_append_bytes(out, body);
		frame_seal(out, start, kind, number++);
		if (kind == PART_BEGIN && number == 1) {
			number += made_ns(body);
		}
		left = bytes_of(left.data + body.size, left.size - body.size);
	}
}

static void put_file(struct bytes content)
{
	int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	CHECK(fd >= 0);
	CHECK(write(fd, content.data, content.size) == (ssize_t)content.size);
	CHECK(close(fd) == 0);
}

/* The backup was accepted. Saving the restored directory must give the same. */
static void check_again(const struct archive *first, struct buffer *problem)
{
	struct archive copy = *first, loaded;
	atomic_bool cancelled = false;

	CHECK(archive_save(again, into, &copy, &cancelled, problem) == 0);
	CHECK(archive_load(again, nullptr, &loaded, nullptr, nullptr,
			   problem) == 0);
	CHECK(loaded.index == first->index && loaded.term == first->term &&
	      loaded.made_ns == first->made_ns &&
	      loaded.files == first->files && loaded.bytes == first->bytes);
	CHECK(problem->size == 0);
	CHECK(directory_remove(into) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer content = {}, problem = {};
	struct archive verified, made;
	int rc;

	if (directory == nullptr) {
		directory_begin();
	}
	if (size < 1) {
		return 0;
	}
	if (data[0] % 2 == 0) {
		buffer_append(&content, data + 1, size - 1);
	} else {
		seal(&content, bytes_of(data + 1, size - 1));
	}
	put_file(buffer_bytes(&content));
	rc = archive_load(file, nullptr, &verified, nullptr, nullptr, &problem);
	CHECK(rc == 0 || ((rc == STATUS_CORRUPT || rc == STATUS_VERSION) &&
			  problem.size > 0));
	buffer_reset(&problem);
	if (archive_load(file, into, &made, nullptr, nullptr, &problem) == 0) {
		CHECK(rc == 0 && verified.bytes == made.bytes);
		check_again(&made, &problem);
	} else {
		/* Verifying without restoring does not detect a duplicate
		 * name. */
		CHECK(problem.size > 0 && access(into, F_OK) != 0);
	}
	buffer_deinit(&content);
	buffer_deinit(&problem);
	return 0;
}
