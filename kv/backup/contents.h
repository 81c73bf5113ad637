/* SPDX-License-Identifier: Apache-2.0 */
/* contents.h - opens the state in a backup for reading, without a node.
 *
 * The calls block on the disk. On failure, problem receives one line for the
 * user. */
#ifndef KV_BACKUP_CONTENTS_H
#define KV_BACKUP_CONTENTS_H

#include "kv/backup/archive.h"
#include "kv/store/store.h"

struct backup_contents {
	struct archive archive;
	uint32_t level;
	const char *release; /* the first that can restore it */
	struct store *store; /* as from store_peek_rocksdb() */
};

/* Unpack the backup into `directory`, which is empty and must stay until
 * backup_contents_close(). The caller removes it, also after an error. All parts of
 * the file are verified, but a block of the database only when it is read.
 * STATUS_CORRUPT: the file is damaged, or is no backup.
 * STATUS_VERSION: a newer raftfs made it.
 * STATUS_NOT_FOUND: it was saved before its node had a root.
 * STATUS_NO_SPACE: the directory cannot hold it.
 * STATUS_DENIED, STATUS_IO: it cannot be read or written. */
[[nodiscard]] int backup_contents_open(struct backup_contents *c,
				       const struct archive_source *source,
				       const char *directory,
				       struct buffer *problem);
void backup_contents_close(struct backup_contents *c);

#endif
