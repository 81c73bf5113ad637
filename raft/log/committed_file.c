/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/committed_file.h"

#include "raft/log/record_file.h"

static const char FILE_NAME[] = "committed";
/* The only field is the index, little-endian. */
enum { FIELDS_BYTES = 8, RECORD_BYTES = FIELDS_BYTES + RECORD_CHECKSUM_BYTES };
static const struct record_layout LAYOUT = {FIELDS_BYTES, RECORD_BYTES};

static int write_index(struct committed_file *f, raft_index index)
{
	uint8_t data[RECORD_BYTES];

	f->index = index;
	put_le64(data, index);
	return record_file_write(f->disk, f->file, LAYOUT, 0, data);
}

/* A file of RECORD_BYTES already has its space on the disk. It is not written
 * here, so the node can start on a full disk. */
static int load_or_make(struct committed_file *f)
{
	uint8_t data[RECORD_BYTES];
	uint64_t size;
	int rc = f->disk->ops->size(f->file, &size);

	if (rc != 0 || size < RECORD_BYTES) {
		return rc != 0 ? rc : write_index(f, 0);
	}
	if (record_file_read(f->disk, f->file, LAYOUT, 0, data)) {
		f->index = get_le64(data);
	}
	return 0;
}

void committed_file_close(struct committed_file *f)
{
	record_file_close(f->disk, &f->file);
}

int committed_file_open(struct committed_file *f, struct disk *disk)
{
	int rc = record_file_open(disk, FILE_NAME, &f->file, nullptr);

	f->index = 0;
	f->disk = disk;
	if (rc == 0) {
		rc = load_or_make(f);
	}
	if (rc != 0) {
		committed_file_close(f);
	}
	return rc;
}

/* A missing, empty or torn file means index 0, so only the removal must be durable. */
static int make_anew(struct committed_file *f)
{
	struct disk *disk = f->disk;
	int rc;

	committed_file_close(f);
	rc = disk->ops->remove(disk, FILE_NAME);
	rc = rc == 0 ? disk->ops->sync_directory(disk) : rc;
	return rc == 0 ? committed_file_open(f, disk) : rc;
}

int committed_file_reset(struct committed_file *f, struct buffer *problem)
{
	int rc = write_index(f, 0);

	rc = rc == 0 ? f->disk->ops->sync(f->file) : rc;
	if (rc == STATUS_IO) {
		rc = make_anew(f); /* it may lie on a bad sector */
	}
	if (rc != 0) {
		buffer_printf(problem, "cannot reset the file %s: %s",
			      FILE_NAME, disk_status_text(rc));
	}
	return rc;
}

void committed_file_set(struct committed_file *f, raft_index index)
{
	if (index > f->index) {
		(void)write_index(f, index);
	}
}

void committed_file_sync(const struct committed_file *f)
{
	(void)f->disk->ops->sync(f->file);
}
