/* SPDX-License-Identifier: Apache-2.0 */
/* Writing the bytes of a record into the segment in use. The caller syncs them.
 *
 * A small record bypasses the page cache if the file system supports that. It
 * is written as whole blocks: the earlier records of its first block, itself,
 * and zeros. The page cache would send the same blocks to the device. Only the
 * record differs from what they held, so a torn write changes nothing else
 * (segment.h). Writing single sectors would make a device with larger ones read
 * before it writes.
 *
 * Other records go through the page cache, which is faster for them.
 *
 * The first write to a block that is only allocated (log_segments.c) makes the
 * next sync write metadata, too. A small record that reaches such a block takes
 * zeros along, so that the records after it do not pay for that.
 *
 * Direct I/O needs a stated alignment, which ext4 and XFS have but btrfs and tmpfs lack.
 * O_DSYNC was no faster on a disk without FUA, so durability rests on fdatasync(2) alone.
 * */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "raft/log/log_internal.h"

enum {
	SMALL_BYTES_MAX = 64 << 10,
	SMALL_SHARE = 8, /* of a segment, if that is less */
	/* A small record, and the rest of its first and last block. */
	BLOCKS_BYTES = SMALL_BYTES_MAX + DISK_BLOCK_BYTES,
};

uint32_t log_block_end(uint32_t at)
{
	return (at + DISK_BLOCK_BYTES - 1) / DISK_BLOCK_BYTES *
	       DISK_BLOCK_BYTES;
}

void log_writer_close(struct log *log)
{
	log->disk->ops->close(log->writer.direct);
	mem_free(log->writer.memory);
	log->writer = (struct log_writer){};
}

void log_writer_open(struct log *log, uint32_t written)
{
	struct log_writer *w = &log->writer;
	char name[SEGMENT_NAME_BYTES];

	log_writer_close(log);
	w->written = written;
	w->memory = mem_alloc(BLOCKS_BYTES + DISK_BLOCK_BYTES);
	w->blocks = w->memory + -(uintptr_t)w->memory % DISK_BLOCK_BYTES;
	segment_name(log_segment_in_use(log)->number, name);
	if (log->disk->ops->open_direct(log->disk, name, &w->direct) != 0) {
		w->direct = nullptr;
	}
}

/* Put the earlier records of the block at log->end at the front of the buffer.
 * False: they cannot be read. */
static bool load_front(struct log *log)
{
	struct log_writer *w = &log->writer;
	uint32_t size = log->end % DISK_BLOCK_BYTES;

	return size == 0 || w->front_end == log->end ||
	       log->disk->ops->read(log_segment_in_use(log)->file,
				    log->end - size, w->blocks, size) == 0;
}

static int write_blocks(struct log *log, uint32_t at, uint32_t size)
{
	const struct disk_ops *ops = log->disk->ops;
	struct log_writer *w = &log->writer;

	if (w->direct != nullptr) {
		int rc = ops->write(w->direct, at, w->blocks, size);

		if (rc != STATUS_IO || errno != EINVAL) {
			return rc;
		}
		ops->close(w->direct);
		w->direct = nullptr;
	}
	return ops->write(log_segment_in_use(log)->file, at, w->blocks, size);
}

static int write_small(struct log *log, struct bytes record)
{
	struct log_writer *w = &log->writer;
	uint32_t from = log->end - log->end % DISK_BLOCK_BYTES;
	uint32_t end = log->end + (uint32_t)record.size;
	uint32_t to = log_block_end(end);
	uint32_t front = end % DISK_BLOCK_BYTES;
	int rc;

	if (to > w->written) {
		to = MAX(to, from + SMALL_BYTES_MAX);
	}
	to = MIN(to, log_segment_in_use(log)->bytes);
	memcpy(w->blocks + (log->end - from), record.data, record.size);
	memset(w->blocks + (end - from), 0, to - end);
	rc = write_blocks(log, from, to - from);
	if (rc == 0) {
		memmove(w->blocks, w->blocks + (end - front - from), front);
		w->front_end = end;
		w->written = MAX(w->written, to);
	}
	return rc;
}

int log_write(struct log *log, struct bytes record)
{
	struct log_writer *w = &log->writer;
	size_t small = MIN(SMALL_BYTES_MAX, log->segment_bytes / SMALL_SHARE);
	bool is_small = record.size <= small && load_front(log);
	uint32_t end = log->end + (uint32_t)record.size;

	w->front_end = 0;
	if (is_small) {
		return write_small(log, record);
	}
	w->written = MAX(w->written, log_block_end(end));
	return log->disk->ops->write(log_segment_in_use(log)->file, log->end,
				     record.data, record.size);
}
