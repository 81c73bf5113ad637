/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/committed_file.h"

#include "base/log.h"
#include "raft/log/record_file.h"

static const char FILE_NAME[] = "committed";
/* The only field is the index, little-endian. */
enum { FIELDS_BYTES = 8, RECORD_BYTES = FIELDS_BYTES + RECORD_CHECKSUM_BYTES };
static const struct record_layout LAYOUT = {FIELDS_BYTES, RECORD_BYTES};

static int write_index(struct committed_file *m, raft_index index)
{
	uint8_t data[RECORD_BYTES];

	m->index = index;
	put_le64(data, index);
	return record_file_write(m->disk, m->file, LAYOUT, 0, data);
}

/* A file of RECORD_BYTES already has its space on the disk. It is not written
 * here, so the node can start on a full disk. */
static int load_or_make(struct committed_file *m)
{
	uint8_t data[RECORD_BYTES];
	uint64_t size;
	int rc = m->disk->ops->size(m->file, &size);

	if (rc != 0 || size < RECORD_BYTES) {
		return rc != 0 ? rc : write_index(m, 0);
	}
	if (record_file_read(m->disk, m->file, LAYOUT, 0, data)) {
		m->index = get_le64(data);
	}
	return 0;
}

void committed_file_close(struct committed_file *m)
{
	record_file_close(m->disk, &m->file);
}

int committed_file_open(struct committed_file *m, struct disk *disk)
{
	int rc = record_file_open(disk, FILE_NAME, &m->file, NULL);

	m->index = 0;
	m->disk = disk;
	if (rc == 0) {
		rc = load_or_make(m);
	}
	if (rc != 0) {
		committed_file_close(m);
	}
	return rc;
}

void committed_file_reset(struct committed_file *m)
{
	int rc = 0;

	if (m->index > 0) {
		rc = write_index(m, 0);
		rc = rc == 0 ? m->disk->ops->sync(m->file) : rc;
	}
	if (rc != 0) {
		log_warn("cannot reset the file %s: %s", FILE_NAME,
			 disk_status_text(rc));
	}
}

void committed_file_set(struct committed_file *m, raft_index index)
{
	if (index > m->index) {
		(void)write_index(m, index);
	}
}
