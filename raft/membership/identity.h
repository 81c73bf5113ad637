/* SPDX-License-Identifier: Apache-2.0 */
/* identity.h - the identity of this node: the files `identity` and `lock`.
 *
 * The file `identity` is one checksummed frame. It is replaced as a whole:
 * written under another name, synced and renamed, then the directory is synced.
 * A crash at any point leaves the old file or the new one.
 *
 *   I1  The incarnation is random, is never 0 and never changes.
 *   I2  The number of a start is above that of each earlier start, and is saved
 *       before it is used anywhere. It is taken from the wall clock if that is
 *       higher. That protects a disk that has gone back in time and forgotten
 *       the newest starts. If a number were used again, a session of a
 *       forgotten start could be mistaken for one of the new start.
 *   I3  log_begun is saved after entry 1 is durable or, on a node that joins,
 *       together with the configuration that it was sent. So if the log is
 *       missing later, it was lost, and the node never begins a second one.
 *   I4  From level 2 on, a line of text before the frame names the release that
 *       is needed. Releases that do not know the level refuse the file before
 *       they change anything. Release 0.1.0 reports an unknown version.
 *   I5  Once the file has pins, it always has, and builds without TLS refuse it
 *       as in I4. The pins are kept here because the log is no safe source: a
 *       repair empties it, and a new member replays it from before the pins.
 *
 * Plain memory. One thread at a time. */
#ifndef RAFT_MEMBERSHIP_IDENTITY_H
#define RAFT_MEMBERSHIP_IDENTITY_H

#include "raft/log/disk.h"
#include "raft/transport/wire.h"

enum { IDENTITY_SAVE_BYTES = 64 << 10 }; /* free space that a save needs */

struct identity {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	raft_id self;
	uint64_t boot; /* of the newest start (I2); 0: there was none */
	bool founded;
	bool log_begun;
	/* The record is the configuration with which the node joined, not entry
	 * 1. */
	bool joined;
	/* The highest level that any entry of its log or state has had. A build
	 * must know this level to use the data. */
	uint32_t level;
	struct wire_config founding;	       /* once founded */
	uint8_t record[WIRE_CONFIG_BYTES_MAX]; /* `founding`, encoded */
	size_t record_size;
	/* The newest configuration with pins that is known to be committed. Its
	 * serial is 0 if the cluster is not encrypted. */
	struct wire_config pinned;
};

/* Lock the directory until *fd is closed. Creates the lock file if necessary.
 * STATUS_BUSY: another process holds the lock. */
[[nodiscard]] int identity_lock(const char *directory, int *fd,
				struct buffer *problem);

/* Make a new incarnation that has never been started. */
void identity_make(struct identity *id, const char *name);
/* Give the node the number of its next start (I2). now_ms is the time of the
 * wall clock. */
void identity_start(struct identity *id, uint64_t now_ms);
/* Load the file. newest is the highest level that this build may use.
 * STATUS_NOT_FOUND: there is no file. STATUS_VERSION: the file has a higher
 * level. STATUS_CORRUPT, STATUS_IO, STATUS_DENIED. Each error but
 * STATUS_NOT_FOUND comes with a line in problem. */
[[nodiscard]] int identity_load(struct disk *disk, uint32_t newest,
				struct identity *id, struct buffer *problem);
/* Durable on return. After an error of the disk, the old file still exists. */
[[nodiscard]] int identity_save(struct disk *disk, const struct identity *id,
				struct buffer *problem);

/* Take over a founding record. record has its bytes, *founding the decoded
 * record. */
void identity_found(struct identity *id, struct bytes record,
		    const struct wire_config *founding);
/* The same for a node that joins an existing cluster. */
void identity_join(struct identity *id, struct bytes record,
		   const struct wire_config *config);
/* The member of that name in a list, or in the founding record; nullptr: there is none. */
const struct wire_member *identity_find(const struct wire_member *members,
					size_t count, const char *name);
const struct wire_member *identity_member(const struct wire_config *founding,
					  const char *name);

/* Random numbers from the system. */
void random_bytes(void *data, size_t size);
uint64_t random_id(void); /* never 0 */

#endif
