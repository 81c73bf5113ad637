/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/record_file.h"

#include <xxhash.h>

#include "base/status.h"

int record_file_open(struct disk *disk, const char *name,
		     struct disk_file **file, bool *is_new)
{
	int rc = disk->ops->open(disk, name, false, file);

	if (is_new != nullptr) {
		*is_new = rc == STATUS_NOT_FOUND;
	}
	if (rc == STATUS_NOT_FOUND) {
		rc = disk->ops->open(disk, name, true, file);
	}
	if (rc != 0) {
		*file = nullptr;
	}
	return rc;
}

void record_file_close(struct disk *disk, struct disk_file **file)
{
	if (*file != nullptr) {
		disk->ops->close(*file);
		*file = nullptr;
	}
}

static uint64_t checksum(struct record_layout layout, const uint8_t *record)
{
	CHECK(layout.fields_bytes + RECORD_CHECKSUM_BYTES <=
	      layout.total_bytes);
	return XXH3_64bits(record, layout.fields_bytes);
}

bool record_file_read(struct disk *disk, struct disk_file *file,
		      struct record_layout layout, uint64_t slot,
		      uint8_t *record)
{
	return disk->ops->read(file, slot * layout.total_bytes, record,
			       layout.total_bytes) == 0 &&
	       checksum(layout, record) ==
		       get_le64(record + layout.fields_bytes);
}

int record_file_write(struct disk *disk, struct disk_file *file,
		      struct record_layout layout, uint64_t slot,
		      uint8_t *record)
{
	put_le64(record + layout.fields_bytes, checksum(layout, record));
	return disk->ops->write(file, slot * layout.total_bytes, record,
				layout.total_bytes);
}
