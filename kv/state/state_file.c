/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/frame.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

enum { FILE_BYTES_MAX = 4096, FILE_KIND = 1 };

/* A file with a correct checksum that cannot be understood was written by a
 * newer release. */
static int parse(struct bytes file, struct state_file *m)
{
	kv_Marker record = kv_Marker_init_zero;
	struct frame frame;
	pb_istream_t in;
	int rc = frame_parse_file(file, &frame);

	if (rc != 0) {
		return rc;
	}
	in = pb_istream_from_buffer(frame.body.data, frame.body.size);
	if (frame.kind != FILE_KIND ||
	    !pb_decode(&in, kv_Marker_fields, &record) ||
	    record.directory == 0) {
		return STATUS_VERSION;
	}
	*m = (struct state_file){
		.directory = record.directory,
		.index = record.index,
		.term = record.term,
		.installed = record.installed,
		.erased = record.erased,
		.members_index = record.members_index,
		.members_hash = record.members_hash,
	};
	return 0;
}

int state_file_load(int directory, const char *data, struct state_file *m,
		    struct buffer *problem)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/state", data);
	uint8_t bytes[FILE_BYTES_MAX];
	int fd = openat(directory, "state", O_RDONLY | O_CLOEXEC);
	ssize_t size = -1;
	int rc = 0;

	if (fd >= 0) {
		size = read(fd, bytes, sizeof bytes);
	}
	if (fd < 0 && errno == ENOENT) {
		rc = STATUS_NOT_FOUND;
	} else if (size < 0) {
		rc = status_failed(problem, "read", path);
	} else {
		rc = parse(bytes_of(bytes, (size_t)size), m);
		if (rc != 0) {
			buffer_printf(
				problem,
				rc == STATUS_VERSION
					? "%s was written by a newer raftfs "
					  "than this, " RAFTFS_VERSION
					  ": install the newer release on this "
					  "node and start it again"
					: "%s is damaged: it does not "
					  "name the state database",
				path);
		}
	}
	descriptors_close_one(&fd);
	return rc;
}

static void encode(const struct state_file *m, struct buffer *out)
{
	kv_Marker record = {
		.directory = m->directory,
		.index = m->index,
		.term = m->term,
		.installed = m->installed,
		.erased = m->erased,
		.members_index = m->members_index,
		.members_hash = m->members_hash,
	};
	size_t start = frame_begin(out);

	CHECK(m->directory > 0);
	codec_encode(out, kv_Marker_fields, &record, kv_Marker_size);
	frame_seal(out, start, FILE_KIND, 0);
}

static int write_synced(int directory, const char *name, struct bytes bytes)
{
	int fd = openat(directory, name,
			O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	bool written;

	if (fd < 0) {
		return -1;
	}
	written = write(fd, bytes.data, bytes.size) == (ssize_t)bytes.size &&
		  fsync(fd) == 0;
	return close(fd) == 0 && written ? 0 : -1;
}

int state_file_save(int directory, const char *data, const struct state_file *m,
		    struct buffer *problem)
{
	static const char name[] = "state";
	static const char next[] = "state.new";
	CLEANUP(mem_release) char *path = mem_printf("%s/%s", data, name);
	CLEANUP(buffer_deinit) struct buffer file = {};
	int rc = 0;

	encode(m, &file);
	errno = 0;
	if (write_synced(directory, next, buffer_bytes(&file)) != 0 ||
	    renameat(directory, next, directory, name) != 0 ||
	    fsync(directory) != 0) {
		rc = status_failed(problem, "write", path);
		(void)unlinkat(directory, next, 0);
	}
	return rc;
}

char *state_file_directory(const char *data, const struct state_file *m)
{
	return mem_printf("%s/state-%" PRIu64, data, m->directory);
}

bool state_file_directory_exists(const char *data, const struct state_file *m)
{
	char *path = state_file_directory(data, m);
	struct stat at;
	bool exists = stat(path, &at) == 0;

	mem_free(path);
	return exists;
}
