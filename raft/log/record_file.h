/* SPDX-License-Identifier: Apache-2.0 */
/* record_file.h - small files whose records are overwritten in place.
 *
 * A record has a fixed size. It consists of its fields, their checksum
 * (XXH3-64, little-endian) and perhaps padding. A crash during a write leaves
 * the old record, the new one, or one whose checksum fails. Nothing here syncs:
 * vote_file.h, committed_file.h and acked_index_file.h each say what is durable
 * when.
 *
 * A file whose size varies is one frame instead (base/frame.h), and is
 * replaced as a whole.
 *
 * The errors, and the rules for threads, are those of disk.h. */
#ifndef RAFT_LOG_RECORD_FILE_H
#define RAFT_LOG_RECORD_FILE_H

#include "raft/log/disk.h"

enum { RECORD_CHECKSUM_BYTES = 8 };

struct record_layout {
	size_t fields_bytes; /* the checksum follows them */
	size_t total_bytes;  /* with checksum and padding */
};

/* Open the file, or create an empty one. Unless is_new is nullptr, *is_new tells
 * which. After an error, *file is nullptr. */
[[nodiscard]] int record_file_open(struct disk *disk, const char *name,
				   struct disk_file **file, bool *is_new);
/* Close *file unless it is nullptr, and set it to nullptr. */
void record_file_close(struct disk *disk, struct disk_file **file);

/* Read record number `slot` of the file, counted from 0. Return false if it is
 * missing, cannot be read or has a wrong checksum. */
[[nodiscard]] bool record_file_read(struct disk *disk, struct disk_file *file,
				    struct record_layout layout, uint64_t slot,
				    uint8_t *record);
/* Put the checksum into `record`, and store it with a single write. */
[[nodiscard]] int record_file_write(struct disk *disk, struct disk_file *file,
				    struct record_layout layout, uint64_t slot,
				    uint8_t *record);

#endif
