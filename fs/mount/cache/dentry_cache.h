/* SPDX-License-Identifier: Apache-2.0 */
/* dentry_cache.h - which names, present or absent, the kernel may cache.
 *
 * Names are never revoked. That would wait for the kernel's lock of the
 * directory, whose holder may wait for this daemon. A daemon that was killed in
 * such a wait would never exit. Dropping all names at once needs no lock, but
 * detaches whatever is mounted inside the tree.
 *
 * Instead, access to the directory is delayed. The kernel checks the
 * permissions of a directory before it uses any name in it, and a change of a
 * name revokes the attributes of the directory (attr_cache.h). So the next path
 * through it sends GETATTR. While the reply to that is held back, the directory
 * is called closed.
 *
 *   NC1  A cached name that has changed is stale until its timeout is over.
 *        Meanwhile no GETATTR is answered, and no attributes get a timeout, for
 *        any directory that has changed since. That includes the one to which a
 *        rename has carried the kernel's entry.
 *   NC2  The kernel counts the timeout from when the caller runs again. So here
 *        it counts from when the caller is seen to have run, or NAME_RUN_MS
 *        after the reply. A caller that cannot be seen gets no timeout.
 *   NC3  Because of that wait, timeouts are short, and only names in constant
 *        use get one. After a wait no new name does for NAME_PAUSE_MS.
 *   NC4  The kernel checks ownership, as for chmod(2), and returns a cached ACL
 *        without asking for revoked attributes. It relies on the LOOKUP. So a
 *        name also becomes stale when an entry that changes the rights of its
 *        inode is appended. That closes only its own directory. Just one name
 *        of an inode is known, so a link counts as such a change, and a file
 *        with several names must get no timeout.
 *   NC5  The name of a directory is part of many paths, and rarely changes. So
 *        its uses may be further apart, and its timeout grows with the time for
 *        which it has been in constant use. A wait is then a small share of that
 *        time. During a pause (NC3) it is treated like any other name, and its
 *        timeout grows anew afterwards.
 *   NC6  After a takeover any name may be stale. So all directories are closed
 *        until the timeouts of the last daemon are over.
 *
 * The timeout of a listing covers all names of its directory. Only look-ups in
 * the directory bring it into constant use, because a listing with a timeout makes
 * an inode in the kernel for each name. A plain ls(1) needs none.
 *
 * Any thread. Nothing here depends on FUSE, so the simulator runs it, too. */
#ifndef FS_MOUNT_CACHE_DENTRY_CACHE_H
#define FS_MOUNT_CACHE_DENTRY_CACHE_H

#include "fs/tree/tree.h"
#include "kv/kv.h"

enum {
	NAME_TIMEOUT_MS = 10,
	/* One reply has so few names that a busy machine can examine each file
	 * before the timeout is over. */
	NAME_LISTING_MS = 50,
	NAME_LISTING_ENTRIES = 256,
	NAME_TICKS_MS = 25, /* the kernel's clock may advance every 10 ms */
	NAME_RUN_MS = 1000,
	NAME_PAUSE_MS = 1000,
	/* In constant use: this many look-ups, with at most this time
	 * between. */
	NAME_USES = 64,
	NAME_GAP_MS = 25,
	/* NC5. The timeout is 1/NAME_DIRECTORY_SHARE of the time in constant
	 * use, up to NAME_DIRECTORY_MS. A longer one would save few requests.
	 * To let a name expire early needs the directory's lock, and Linux 6.2. */
	NAME_DIRECTORY_GAP_MS = 250,
	NAME_DIRECTORY_SHARE = 16,
	NAME_DIRECTORY_MS = 50,
};

struct dentry_cache;

/* Return UINT64_MAX if the thread sleeps or has exited, or else how many
 * milliseconds of processor time it has used. Must not block. */
typedef uint64_t (*name_progress)(pid_t caller);

struct dentry_cache *dentry_cache_new(struct kv *kv, name_progress progress);
void dentry_cache_free(struct dentry_cache *c);
/* The mount was taken over (NC6). */
void dentry_cache_inherit(struct dentry_cache *c);

struct dentry_reply {
	uint64_t dir;
	uint64_t cache_key; /* of the name; dir for a listing */
	uint64_t since;	    /* kv_applied() before the state was read */
	pid_t caller;	    /* 0: it cannot be seen */
	bool is_directory;  /* the name is that of a directory */
	uint64_t grant;	    /* set by dentry_cache_timeout() */
};

/* Return the timeout for a reply, or 0. Unless it is 0, call
 * dentry_cache_sent() once the reply is written. */
uint32_t dentry_cache_timeout(struct dentry_cache *c, struct dentry_reply *r);
void dentry_cache_sent(struct dentry_cache *c, const struct dentry_reply *r);
/* Is this a directory that is closed (NC1)? If so, ask again later. */
bool dentry_cache_is_closed(struct dentry_cache *c, const struct fs_attr *attr);
/* The rights of the inode with this name are about to change (NC4). If that
 * closes dir, return true; its attributes must then be revoked. */
bool dentry_cache_rights_change(struct dentry_cache *c, uint64_t dir,
				struct bytes name);
/* The same for all inodes. The attributes of all directories must then be revoked. */
void dentry_cache_any_rights_change(struct dentry_cache *c);
/* The entry at index was applied (kv_watch()). nullptr: anything may have
 * changed. */
void dentry_cache_on_notification(struct dentry_cache *c, uint64_t index,
				  const struct fs_notification *notification);
/* The last three functions run under mutexes, so they do not call name_progress. If a look is
 * wanted afterwards, take it soon and without a mutex, so that the timeouts begin (NC2). */
bool dentry_cache_wants_look(const struct dentry_cache *c);
void dentry_cache_look(struct dentry_cache *c);

#endif
