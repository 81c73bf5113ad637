/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/membership/key_file.h"

#include "base/frame.h"
#include "base/status.h"

enum { FILE_KIND = 1, FILE_BYTES_MAX = 4096 };

int key_file_load(struct disk *disk, struct node_key *key)
{
	uint8_t data[FILE_BYTES_MAX];
	struct frame frame;
	size_t size;
	int rc = disk_read_file(disk, "key", data, sizeof data, &size);

	if (rc == 0) {
		rc = frame_parse_file(bytes_of(data, size), &frame);
	}
	if (rc != 0) {
		return rc;
	}
	if (frame.kind != FILE_KIND || frame.body.size != KEY_BYTES) {
		return STATUS_CORRUPT;
	}
	node_key_init(key, frame.body.data);
	return 0;
}

int key_file_save(struct disk *disk, const struct node_key *key)
{
	CLEANUP(buffer_deinit) struct buffer data = {};
	size_t start = frame_begin(&data);

	buffer_append(&data, key->private_key, KEY_BYTES);
	frame_seal(&data, start, FILE_KIND, 0);
	return disk_replace(disk, "key", "key.new", buffer_bytes(&data));
}
