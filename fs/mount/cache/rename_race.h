/* SPDX-License-Identifier: Apache-2.0 */
/* rename_race.h - keeps rename(2) from succeeding because another node has just done the same.
 *
 * For rename("g", "f"), the kernel looks up g and then f. If another node renames g to f in
 * between, both have the same inode. The kernel takes them for hard links, and returns 0 without a
 * request. So the second LOOKUP is refused with ESTALE, and the kernel begins the call again.
 *
 *   RR1  A LOOKUP is suspect if the previous name in the walk of its thread had the same inode,
 *        and is now gone. It is also suspect if it finds an inode that was just cached under
 *        another name, because that needs no LOOKUP.
 *   RR2  The kernel repeats a LOOKUP that fails for a name that it has, but it repeats the call
 *        only once. So a thread is refused until it is seen to begin again, and then no more.
 *   RR3  It is seen to do so by a GETATTR or by the LOOKUP of another name. To make sure of the
 *        GETATTR, the attributes of the directory are revoked, and not cached meanwhile.
 *   RR4  After a takeover, the previous name of a thread is unknown until its first request. That
 *        LOOKUP is suspect if the journal shows a recent rename of its inode.
 *
 * Only callers in rename(2) are refused (caller_renames()), because other calls may need their one
 * repetition.
 *
 * Any thread. No mutex may be held, because /proc may be read. */
#ifndef FS_MOUNT_CACHE_RENAME_RACE_H
#define FS_MOUNT_CACHE_RENAME_RACE_H

#include "fs/mount/handle/kernel_inodes.h"
#include "kv/kv.h"

struct rename_race;

struct answered_lookup {
	pid_t thread;
	uint64_t arrived_ms;
	uint64_t dir;
	struct bytes name; /* borrowed for the call */
	uint64_t ino;	   /* 0: it has found nothing */
};

/* Both arguments are lent until rename_race_free(). */
struct rename_race *rename_race_new(struct kv *kv,
				    struct kernel_inodes *inodes);
void rename_race_free(struct rename_race *r);
/* The mount was taken over from a daemon that had applied this index (RR4). Call this before any
 * request is served. */
void rename_race_inherit(struct rename_race *r, uint64_t index);

/* Call this before the reply. If it is true, revoke the attributes of l->dir and reply ESTALE. */
bool rename_race_refuses(struct rename_race *r,
			 const struct answered_lookup *l);
/* May its call have begun under the last daemon (RR4)? */
bool rename_race_follows_takeover(const struct rename_race *r,
				  const struct answered_lookup *l);
void rename_race_on_getattr(struct rename_race *r, pid_t thread);
/* Must the attributes of directories go without a timeout (RR3)? */
bool rename_race_awaits_getattr(const struct rename_race *r);

#endif
