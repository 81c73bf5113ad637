/* SPDX-License-Identifier: Apache-2.0 */
/* last_backup.h - when a backup was last saved from this node.
 *
 * That is the modification time of the empty file `last-backup` in the data directory, so it
 * survives a restart. The file is not synced, because a power cut can then only make the
 * backup look older. Any thread; the calls block on the disk. */
#ifndef KV_BACKUP_LAST_BACKUP_H
#define KV_BACKUP_LAST_BACKUP_H

#include <stdint.h>

struct kv;

/* A whole backup has just been saved. A failure is logged. */
void kv_last_backup_record(struct kv *kv);
/* Return the time in seconds since 1970; 0: there was none. */
uint64_t kv_last_backup_s(const struct kv *kv);

#endif
