/* SPDX-License-Identifier: Apache-2.0 */
/* key_file.h - the file `key`: the private key of this node.
 *
 * The file is one checksummed frame whose body is the key. Its mode is 0600,
 * and it is part of no snapshot and no backup. Errors are those of disk.h. */
#ifndef RAFT_MEMBERSHIP_KEY_FILE_H
#define RAFT_MEMBERSHIP_KEY_FILE_H

#include "raft/log/disk.h"
#include "raft/transport/node_key.h"

/* STATUS_NOT_FOUND: there is no file. STATUS_CORRUPT, STATUS_VERSION. */
[[nodiscard]] int key_file_load(struct disk *disk, struct node_key *key);
/* Durable on return. */
[[nodiscard]] int key_file_save(struct disk *disk, const struct node_key *key);

#endif
