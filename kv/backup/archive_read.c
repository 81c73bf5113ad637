/* SPDX-License-Identifier: Apache-2.0 */
/* archive_read.c - verifies a backup, and creates a directory from it. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/status.h"
#include "kv/backup/archive_format.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

enum {
	FRAME_BYTES_MAX = FRAME_HEADER_BYTES + ARCHIVE_CHUNK_BYTES,
	FILES_MAX = 65536,
};

struct reader {
	int fd;
	const char *path;
	const char *into; /* nullptr: only verify */
	bool is_durable;
	bool has_read; /* at least one byte */
	struct archive *archive;
	uint8_t *bytes; /* FRAME_BYTES_MAX of them */
	struct frame frame;
	uint64_t at; /* position of the frame in the file */
	uint64_t number;
	int out; /* the file being written; -1: none */
	char out_name[64];
	uint64_t left; /* to read of it */
	archive_report report;
	void *context;
	struct buffer *problem;
};

static int damage(struct reader *r, const char *what)
{
	buffer_printf(r->problem, "%s is damaged at offset %" PRIu64 ": %s",
		      r->path, r->at, what);
	return STATUS_CORRUPT;
}

/* Its checksum is right, but it cannot be understood. */
static int newer(struct reader *r, const char *what)
{
	buffer_printf(r->problem,
		      "%s was made by a newer raftfs than this, " RAFTFS_VERSION
		      ": at offset %" PRIu64 " %s",
		      r->path, r->at, what);
	return STATUS_VERSION;
}

/* Read exactly `size` bytes. */
static int read_all(struct reader *r, uint8_t *data, size_t size)
{
	while (size > 0) {
		ssize_t got = read(r->fd, data, size);

		if (got < 0 && errno == EINTR) {
			continue;
		}
		if (got < 0) {
			return status_failed(r->problem, "read", r->path);
		}
		if (got == 0) {
			return damage(r, "it ends too early");
		}
		r->has_read = true;
		data += got;
		size -= (size_t)got;
	}
	return 0;
}

static void report_progress(const struct reader *r)
{
	struct stat file;

	if (r->report != nullptr && fstat(r->fd, &file) == 0) {
		r->report(r->context, r->at, (uint64_t)file.st_size);
	}
}

static int read_frame(struct reader *r)
{
	size_t size = 0;
	size_t unused;
	int rc = read_all(r, r->bytes, FRAME_HEADER_BYTES);

	if (rc != 0) {
		return rc;
	}
	size = FRAME_HEADER_BYTES + (size_t)get_le32(r->bytes);
	rc = frame_parse(bytes_of(r->bytes, FRAME_HEADER_BYTES), r->number,
			 &r->frame, &unused);
	if ((rc != STATUS_SHORT && rc != STATUS_VERSION) ||
	    size > FRAME_BYTES_MAX) {
		return damage(r, "no part begins here");
	}
	rc = read_all(r, r->bytes + FRAME_HEADER_BYTES,
		      size - FRAME_HEADER_BYTES);
	if (rc != 0) {
		return rc;
	}
	rc = frame_parse(bytes_of(r->bytes, size), r->number, &r->frame,
			 &unused);
	if (rc == STATUS_VERSION &&
	    frame_is_later(bytes_of(r->bytes, size), r->number)) {
		return newer(r, "the parts have an unknown format");
	}
	if (rc != 0) {
		return damage(r, "checksum");
	}
	r->number++;
	r->at += size;
	report_progress(r);
	return 0;
}

static bool decode(const struct reader *r, const pb_msgdesc_t *fields,
		   void *record)
{
	pb_istream_t in =
		pb_istream_from_buffer(r->frame.body.data, r->frame.body.size);

	return pb_decode(&in, fields, record);
}

/* Read the rest of the line that begins with ARCHIVE_LINE: a space and
 * `requires`. */
static int read_line(struct reader *r, char requires[ARCHIVE_REQUIRES_BYTES])
{
	size_t size = 0;
	char byte;
	int rc = read_all(r, (uint8_t *)&byte, 1);

	if (rc != 0 || byte != ' ') {
		return rc != 0 ? rc : STATUS_CORRUPT;
	}
	while ((rc = read_all(r, (uint8_t *)&byte, 1)) == 0 && byte != '\n') {
		if (size == ARCHIVE_REQUIRES_BYTES - 1) {
			return STATUS_CORRUPT;
		}
		requires[size++] = byte;
	}
	r->at = ARCHIVE_MAGIC_BYTES + 1 + size + 1;
	return rc;
}

static int read_head(struct reader *r, char requires[ARCHIVE_REQUIRES_BYTES])
{
	uint8_t head[ARCHIVE_MAGIC_BYTES];
	int rc = read_all(r, head, sizeof head);

	if (rc == 0 && memcmp(head, ARCHIVE_LINE, sizeof head) == 0) {
		rc = read_line(r, requires);
		rc = rc == 0 ? read_all(r, head, sizeof head) : rc;
	}
	if (rc == STATUS_CORRUPT ||
	    (rc == 0 &&
	     memcmp(head, ARCHIVE_MAGIC, ARCHIVE_MAGIC_BYTES) != 0)) {
		buffer_reset(r->problem);
		buffer_printf(r->problem, "%s is not a raftfs backup%s",
			      r->path, r->has_read ? "" : ": it is empty");
		return STATUS_CORRUPT;
	}
	r->at += sizeof head;
	return rc;
}

static int read_begin(struct reader *r)
{
	kv_Backup record = kv_Backup_init_zero;
	char requires[ARCHIVE_REQUIRES_BYTES] = "";
	int rc = read_head(r, requires);

	rc = rc == 0 ? read_frame(r) : rc;
	if (rc != 0) {
		return rc;
	}
	if (r->frame.kind != ARCHIVE_BEGIN ||
	    !decode(r, kv_Backup_fields, &record) || record.index == 0) {
		return newer(r, "the header has an unknown format");
	}
	if (strcmp(record.requires, requires) != 0) {
		return damage(r, "its first line does not match its header");
	}
	*r->archive = (struct archive){
		.index = record.index,
		.term = record.term,
		.made_ns = record.made_ns,
	};
	r->number += record.made_ns;
	memcpy(r->archive->cluster, record.cluster, sizeof record.cluster);
	memcpy(r->archive->name, record.name, sizeof r->archive->name);
	r->archive->name[sizeof r->archive->name - 1] = '\0';
	memcpy(r->archive->requirement, requires, sizeof requires);
	return 0;
}

/* Only a plain name is accepted, so that nothing outside the directory is
 * written. */
static bool is_plain(const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyz"
				      "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

	return name[0] != '\0' && name[0] != '.' &&
	       strspn(name, allowed) == strlen(name);
}

static int close_file(struct reader *r)
{
	int rc = 0;

	if (r->left > 0) {
		return damage(r, "a file ends too early");
	}
	if (r->out >= 0) {
		if (r->is_durable && fsync(r->out) != 0) {
			rc = status_failed(r->problem, "write", r->out_name);
		}
		close(r->out);
		r->out = -1;
	}
	return rc;
}

static int open_file(struct reader *r)
{
	kv_BackupFile record = kv_BackupFile_init_zero;
	int rc = close_file(r);

	if (rc != 0) {
		return rc;
	}
	if (!decode(r, kv_BackupFile_fields, &record)) {
		return newer(r, "a file record has an unknown format");
	}
	if (!is_plain(record.name) || r->archive->files == FILES_MAX ||
	    record.size > INT64_MAX) {
		return damage(r, "a file record is invalid");
	}
	r->left = record.size;
	r->archive->files++;
	r->archive->bytes += record.size;
	memcpy(r->out_name, record.name, sizeof r->out_name);
	if (r->into != nullptr) {
		char *path = mem_printf("%s/%s", r->into, record.name);

		r->out = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
			      0600);
		if (r->out < 0) {
			rc = errno == EEXIST
				     ? damage(r, "a file appears twice")
				     : status_failed(r->problem, "make", path);
		}
		mem_free(path);
	}
	return rc;
}

static int take_data(struct reader *r)
{
	struct bytes data = r->frame.body;

	if (data.size > r->left) {
		return damage(r, "more content than the file has");
	}
	r->left -= data.size;
	if (r->out >= 0 && !descriptors_write(r->out, data, -1)) {
		return status_failed(r->problem, "write", r->out_name);
	}
	return 0;
}

static int read_end(struct reader *r)
{
	kv_BackupEnd end = kv_BackupEnd_init_zero;
	uint8_t more;
	int rc = close_file(r);

	if (rc != 0) {
		return rc;
	}
	if (!decode(r, kv_BackupEnd_fields, &end) ||
	    end.files != r->archive->files || end.bytes != r->archive->bytes) {
		return damage(r, "the end record does not match the content");
	}
	if (end.files == 0) {
		return damage(r, "it has no files");
	}
	return read(r->fd, &more, 1) == 0
		       ? 0
		       : damage(r, "there is data after the end record");
}

static int unknown_part(struct reader *r)
{
	char what[64];

	(void)snprintf(what, sizeof what, "there is a part of unknown kind %u",
		       r->frame.kind);
	return r->frame.kind == ARCHIVE_BEGIN
		       ? damage(r, "there is a second header")
		       : newer(r, what);
}

static int read_parts(struct reader *r)
{
	int rc = read_begin(r);

	while (rc == 0) {
		rc = read_frame(r);
		if (rc == 0 && r->frame.kind == ARCHIVE_END) {
			return read_end(r);
		}
		if (rc == 0) {
			rc = r->frame.kind == ARCHIVE_FILE   ? open_file(r)
			     : r->frame.kind == ARCHIVE_DATA ? take_data(r)
							     : unknown_part(r);
		}
	}
	return rc;
}

static int unpack(const struct archive_source *source, const char *into,
		  bool is_durable, struct archive *a, struct buffer *problem)
{
	struct reader r = {
		.fd = source->fd,
		.path = source->name,
		.into = into,
		.is_durable = is_durable,
		.archive = a,
		.bytes = mem_alloc(FRAME_BYTES_MAX),
		.out = -1,
		.report = source->report,
		.context = source->context,
		.problem = problem,
	};
	int rc = read_parts(&r);

	descriptors_close_one(&r.out);
	mem_free(r.bytes);
	return rc;
}

int archive_unpack(const struct archive_source *source, const char *into,
		   struct archive *a, struct buffer *problem)
{
	return unpack(source, into, false, a, problem);
}

int archive_load(const char *path, const char *into, struct archive *a,
		 archive_report report, void *context, struct buffer *problem)
{
	struct archive_source source = {open(path, O_RDONLY | O_CLOEXEC), path,
					report, context};
	int rc = 0;

	if (source.fd < 0) {
		return status_failed(problem, "read", path);
	}
	if (into != nullptr && directory_make(into) != 0) {
		rc = status_failed(problem, "make", into);
		close(source.fd);
		return rc;
	}
	rc = unpack(&source, into, true, a, problem);
	close(source.fd);
	if (rc == 0 && into != nullptr && directory_sync(into) != 0) {
		rc = status_failed(problem, "write", into);
	}
	if (rc != 0 && into != nullptr) {
		(void)directory_remove(
			into); /* nothing of a refused file stays (AR3) */
	}
	return rc;
}
