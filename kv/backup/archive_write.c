/* SPDX-License-Identifier: Apache-2.0 */
/* archive_write.c - writes a directory to a backup. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/os/descriptors.h"
#include "base/status.h"
#include "kv/backup/archive_format.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

enum { RECORD_BYTES_MAX = 256 };

static_assert((int)kv_Backup_size <= (int)RECORD_BYTES_MAX, "it fits");
static_assert((int)kv_BackupFile_size <= (int)RECORD_BYTES_MAX, "it fits");

struct writer {
	int fd;
	const char *path;  /* of the file being made */
	archive_take take; /* if not nullptr, it replaces these two */
	void *context;
	const char *directory; /* where it comes from */
	const atomic_bool *cancelled;
	struct archive *archive;
	struct buffer frame;
	struct buffer names; /* each with its NUL */
	uint64_t size_bytes; /* of these files */
	uint64_t number;
	struct buffer *problem;
};

static int write_all(struct writer *w, const uint8_t *data, size_t size)
{
	if (w->take != nullptr) {
		return w->take(w->context, bytes_of(data, size))
			       ? 0
			       : STATUS_INTERRUPTED;
	}
	if (!descriptors_write(w->fd, bytes_of(data, size), -1)) {
		return status_failed(w->problem, "write", w->path);
	}
	return 0;
}

/* Seal the frame that begins at `start` in w->frame, and write it. */
static int write_frame(struct writer *w, size_t start, enum archive_part part)
{
	frame_seal(&w->frame, start, (uint8_t)part, w->number++);
	return write_all(w, w->frame.data, w->frame.size);
}

static int write_record(struct writer *w, enum archive_part part,
			const pb_msgdesc_t *fields, const void *record)
{
	size_t start;

	buffer_reset(&w->frame);
	start = frame_begin(&w->frame);
	codec_encode(&w->frame, fields, record, RECORD_BYTES_MAX);
	return write_frame(w, start, part);
}

static int write_head(struct writer *w)
{
	struct buffer *head = &w->frame;

	buffer_reset(head);
	if (w->archive->requirement[0] != '\0') {
		buffer_append(head, ARCHIVE_LINE, ARCHIVE_MAGIC_BYTES);
		buffer_printf(head, " %s\n", w->archive->requirement);
	}
	buffer_append(head, ARCHIVE_MAGIC, ARCHIVE_MAGIC_BYTES);
	return write_all(w, head->data, head->size);
}

static int write_begin(struct writer *w)
{
	const struct archive *a = w->archive;
	kv_Backup record = {
		.index = a->index,
		.term = a->term,
		.made_ns = a->made_ns,
	};
	int rc;

	memcpy(record.cluster, a->cluster, sizeof record.cluster);
	memcpy(record.name, a->name, sizeof record.name);
	memcpy(record.requires, a->requirement, sizeof record.requires);
	rc = write_record(w, ARCHIVE_BEGIN, kv_Backup_fields, &record);
	/* The numbers of two backups differ (archive.h, AR2). */
	w->number += record.made_ns;
	return rc;
}

/* Write the content of the file fd, which has `size` bytes. */
static int write_content(struct writer *w, int fd, const char *path,
			 uint64_t size)
{
	int rc = 0;

	while (size > 0 && rc == 0) {
		size_t part = size < ARCHIVE_CHUNK_BYTES ? (size_t)size
							 : ARCHIVE_CHUNK_BYTES;
		size_t start;
		ssize_t got;

		if (atomic_load(w->cancelled)) {
			return STATUS_INTERRUPTED;
		}
		buffer_reset(&w->frame);
		start = frame_begin(&w->frame);
		got = read(fd, buffer_reserve(&w->frame, part), part);
		if (got < 0 && errno == EINTR) {
			continue;
		}
		if (got <= 0) {
			/* The file has become shorter. */
			errno = got == 0 ? EIO : errno;
			return status_failed(w->problem, "read", path);
		}
		buffer_grow(&w->frame, (size_t)got);
		size -= (size_t)got;
		process_metrics.backup.done_bytes += (size_t)got;
		rc = write_frame(w, start, ARCHIVE_DATA);
	}
	return rc;
}

static int write_file(struct writer *w, const char *name)
{
	CLEANUP(mem_release) char *path =
		mem_printf("%s/%s", w->directory, name);
	kv_BackupFile record = {.size = 0};
	struct stat at = {.st_size = 0};
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int rc = 0;

	CHECK(strlen(name) < sizeof record.name);
	if (fd < 0 || fstat(fd, &at) != 0) {
		rc = status_failed(w->problem, "open", path);
	}
	if (rc == 0) {
		memcpy(record.name, name, strlen(name));
		record.size = (uint64_t)at.st_size;
		rc = write_record(w, ARCHIVE_FILE, kv_BackupFile_fields,
				  &record);
	}
	if (rc == 0) {
		rc = write_content(w, fd, path, record.size);
	}
	descriptors_close_one(&fd);
	w->archive->files++;
	w->archive->bytes += record.size;
	return rc;
}

static int add_name(void *context, const char *name)
{
	struct writer *w = context;
	CLEANUP(mem_release) char *path =
		mem_printf("%s/%s", w->directory, name);
	struct stat at;

	if (stat(path, &at) == 0) { /* write_file() reports a failure */
		w->size_bytes += (uint64_t)at.st_size;
	}
	buffer_append(&w->names, name, strlen(name) + 1);
	return 0;
}

static int write_parts(struct writer *w)
{
	kv_BackupEnd end;
	int rc = directory_list(w->directory, add_name, w);

	if (rc != 0) {
		return status_failed(w->problem, "read", w->directory);
	}
	metric_begin_transfer(&process_metrics.backup, 0, w->size_bytes);
	rc = write_head(w);
	if (rc == 0) {
		rc = write_begin(w);
	}
	for (size_t at = 0; at < w->names.size && rc == 0;) {
		const char *name = (const char *)w->names.data + at;

		rc = write_file(w, name);
		at += strlen(name) + 1;
	}
	if (rc == 0) {
		end = (kv_BackupEnd){w->archive->files, w->archive->bytes};
		rc = write_record(w, ARCHIVE_END, kv_BackupEnd_fields, &end);
	}
	return rc;
}

static int write_archive(struct writer *w)
{
	int rc;

	w->archive->files = 0;
	w->archive->bytes = 0;
	rc = write_parts(w);
	if (rc == 0 && w->take == nullptr && fsync(w->fd) != 0) {
		rc = status_failed(w->problem, "write", w->path);
	}
	if (rc == STATUS_INTERRUPTED) {
		buffer_printf(w->problem, "given up");
	}
	process_metrics.backup.is_running = false;
	buffer_deinit(&w->frame);
	buffer_deinit(&w->names);
	return rc;
}

int archive_stream(archive_take take, void *context, const char *directory,
		   struct archive *a, const atomic_bool *cancelled,
		   struct buffer *problem)
{
	struct writer w = {
		.take = take,
		.context = context,
		.directory = directory,
		.cancelled = cancelled,
		.archive = a,
		.problem = problem,
	};

	return write_archive(&w);
}

static const char *kind_text(mode_t mode)
{
	return S_ISDIR(mode)	? "a directory"
	       : S_ISLNK(mode)	? "a symbolic link"
	       : S_ISCHR(mode)	? "a device"
	       : S_ISBLK(mode)	? "a device"
	       : S_ISFIFO(mode) ? "a pipe"
				: "a socket";
}

/* AR4. A link is not followed, because it may lead to something that must not
 * be replaced. */
static int check_place(const char *path, struct buffer *problem)
{
	struct stat at;

	if (lstat(path, &at) != 0 || S_ISREG(at.st_mode)) {
		return 0; /* open() or rename() will report the reason */
	}
	buffer_printf(problem, "%s is %s: only a regular file is replaced",
		      path, kind_text(at.st_mode));
	return STATUS_EXISTS;
}

/* Check the place again, because the file took long to write. */
static int put_in_place(const char *partial, const char *path,
			struct buffer *problem)
{
	int rc = check_place(path, problem);

	if (rc == 0 && rename(partial, path) != 0) {
		rc = status_failed(problem, "make", path);
	}
	if (rc != 0) {
		(void)unlink(partial);
		return rc;
	}
	return directory_sync_name(path) == 0
		       ? 0
		       : status_failed(problem, "write", path);
}

/* An existing file was left by an earlier attempt and may have another mode. */
static int open_partial(const char *partial, struct buffer *problem, int *fd)
{
	int rc = check_place(partial, problem);

	if (rc != 0) {
		return rc;
	}
	(void)unlink(partial);
	*fd = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return *fd >= 0 ? 0 : status_failed(problem, "make", partial);
}

int archive_save(const char *path, const char *directory, struct archive *a,
		 const atomic_bool *cancelled, struct buffer *problem)
{
	CLEANUP(mem_release) char *partial = mem_printf("%s.partial", path);
	struct writer w = {
		.path = partial,
		.directory = directory,
		.cancelled = cancelled,
		.archive = a,
		.problem = problem,
	};
	int rc = check_place(path, problem);

	if (rc == 0) {
		rc = open_partial(partial, problem, &w.fd);
	}
	if (rc == 0) {
		rc = write_archive(&w);
		close(w.fd);
		/* The final sync can take as long as all the writing. */
		if (rc == 0 && atomic_load(cancelled)) {
			rc = STATUS_INTERRUPTED;
		}
		if (rc != 0) {
			(void)unlink(partial);
		}
	}
	return rc != 0 ? rc : put_in_place(partial, path, problem);
}
