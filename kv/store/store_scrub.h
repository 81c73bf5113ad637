/* SPDX-License-Identifier: Apache-2.0 */
/* store_scrub.h - verifies the checksums in the files of RocksDB, for
 * store_ops.scrub.
 *
 * RocksDB's C interface cannot do that. A scan skips the blocks that are in the
 * cache, and reads index and filter only when it opens a table. Even a second
 * instance of the database ignores a filter with a wrong checksum, and would
 * keep all tables from being deleted. So the files are read here, one at a time.
 * Their formats are fixed (store_options.c). Keys and values are not decoded.
 *
 * Each function returns 0, or:
 *   STATUS_CORRUPT  The file is damaged or missing, or the disk reports EIO.
 *   STATUS_ENDED    pace() has returned false.
 *   STATUS_VERSION  The file has a format that is not known here.
 *   STATUS_IO       It cannot be read now, for example for lack of
 *                   descriptors. */
#ifndef KV_STORE_STORE_SCRUB_H
#define KV_STORE_STORE_SCRUB_H

#include "kv/store/store.h"

/* A file that is open for scrubbing. */
struct scrubbed_file {
	store_pace pace; /* may be nullptr */
	void *context;
	int fd;
	uint64_t size;
	uint64_t offset;    /* of the last read */
	struct buffer data; /* what that has read */
};

/* store_scrub.c: replace f->data by so many bytes of the file, and call
 * pace(). */
[[nodiscard]] int scrub_read(struct scrubbed_file *f, uint64_t offset,
			     uint64_t size);
/* Continue a CRC-32C, which begins at 0. */
uint32_t scrub_crc(uint32_t crc, struct bytes more);
/* Return a CRC in the form in which RocksDB stores it. */
uint32_t scrub_masked(uint32_t crc);

/* store_scrub_table.c: verify every byte of a table. */
[[nodiscard]] int scrub_table(struct scrubbed_file *f);
/* store_scrub_manifest.c: verify a manifest. Its last record may be
 * incomplete. */
[[nodiscard]] int scrub_manifest(struct scrubbed_file *f);

#endif
