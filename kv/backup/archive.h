/* SPDX-License-Identifier: Apache-2.0 */
/* archive.h - writes a checkpoint of the state to one file, a backup, and reads
 * it back. proto/kv.proto describes the bytes, at message Backup.
 *
 *   AR1  The file appears under its name complete and readable by its owner
 *        only, or not at all.
 *   AR2  Each part has a checksum that covers its position, and the end is
 *        marked. A file that is truncated, changed or assembled from two is
 *        refused, and the message names the place.
 *   AR3  Nothing that came from a refused file is left behind.
 *   AR4  Only a regular file is ever replaced, never a directory, link, device,
 *        pipe or socket. This holds for the name itself and for NAME.partial,
 *        under which the file is written.
 *   AR5  If not every release may restore a backup, its first line names the
 *        release that is required. Older releases then refuse the file.
 *
 * The calls block on the disk and may be made on any thread. On failure,
 * problem receives one line for the user. */
#ifndef KV_BACKUP_ARCHIVE_H
#define KV_BACKUP_ARCHIVE_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"

enum { ARCHIVE_REQUIRES_BYTES = 64 };

struct archive {
	uint64_t index; /* of the last entry that it contains */
	uint64_t term;
	uint64_t made_ns; /* since 1970 */
	uint8_t cluster[16];
	char name[LIMIT_NODE_NAME_BYTES + 1];	  /* of the node that made it */
	char requirement[ARCHIVE_REQUIRES_BYTES]; /* AR5; "": any release */
	/* Set by both calls. */
	uint64_t files;
	uint64_t bytes;
};

/* Write the files of the directory to `path`, durably. An existing file is
 * replaced. cancelled is checked from time to time.
 * STATUS_INTERRUPTED: cancelled was set. STATUS_EXISTS: refused by AR4.
 * STATUS_NOT_FOUND: the directory for the file does not exist.
 * STATUS_IO, STATUS_NO_SPACE, STATUS_DENIED: it could not be written. */
[[nodiscard]] int archive_save(const char *path, const char *directory,
			       struct archive *a, const atomic_bool *cancelled,
			       struct buffer *problem);
/* The same, but give the bytes to `take`, which may block. If that returns false,
 * the result is STATUS_INTERRUPTED. */
typedef bool (*archive_take)(void *context, struct bytes part);
[[nodiscard]] int archive_stream(archive_take take, void *context,
				 const char *directory, struct archive *a,
				 const atomic_bool *cancelled,
				 struct buffer *problem);
/* Called after each part that was read. size_bytes is 0 for a pipe. */
typedef void (*archive_report)(void *context, uint64_t done_bytes,
			       uint64_t size_bytes);
/* Verify the whole file. If `into` is not nullptr, also create that directory from
 * it, durably. `report` may be nullptr.
 * STATUS_CORRUPT: the file is damaged. STATUS_VERSION: a newer raftfs made it.
 * STATUS_EXISTS: the directory exists already.
 * STATUS_NOT_FOUND, STATUS_DENIED, STATUS_IO: the file cannot be read.
 * STATUS_NO_SPACE, STATUS_DENIED, STATUS_IO: the directory cannot be
 * written. */
[[nodiscard]] int archive_load(const char *path, const char *into,
			       struct archive *a, archive_report report,
			       void *context, struct buffer *problem);

/* An open file or pipe with a backup. */
struct archive_source {
	int fd;
	const char *name;      /* for messages */
	archive_report report; /* may be nullptr */
	void *context;
};

/* Verify the rest of the source, and write its files into the empty directory
 * `into`, which is temporary: nothing is made durable, and the caller removes it
 * after an error, too. Errors as for archive_load(). */
[[nodiscard]] int archive_unpack(const struct archive_source *source,
				 const char *into, struct archive *a,
				 struct buffer *problem);

#endif
