/* SPDX-License-Identifier: Apache-2.0 */
/* key.h - the keys of the tree in the ordered map.
 *
 *   i ino           inode: attributes, then inline content or link target
 *   x ino           the extended attributes of an inode
 *   d dir name      entry: inode, type, cookie
 *   c dir cookie    the same entry in listing order: inode, type, name
 *   e ino chunk     chunk 1, 2, ... of a file: its id and size (chunk 0 is
 *                   in the inode)
 *   b id block      a block of a chunk: up to 32 KiB; missing bytes are zeros
 *   g id            a detached chunk
 *   o ino           orphan: when its last name was removed
 *   y ino           an orphan that is in use and counts (orphan_count.h)
 *   Q number        the limits of a directory and their use (quota.h)
 *   p kind          how much each user has of a resource (ledger.h)
 *   f               counters and limits
 *   l ino           the locks of a file, held and waiting
 *   L ino           the dormant locks of a file (dormant.h)
 *   M ino           the sessions that take turns at a mapped file (turn.h)
 *   k               the summary of all locks
 *   a ino           the run whose lock is armed or lost (run.h)
 *   r [ino]         the last fence of a run; when the last run of ino began
 *   h ...           old versions (history_record.h)
 *   n ino ...       the names of an inode (backlink.c)
 *   j slot          an event of the journal (journal.c)
 *   q slot          a close (closes.h)
 *   w session [ino] the files that the session has written and not closed
 *   X ino           the sessions in which a file runs (program_marks.h)
 *   t ino           a staging directory (staging.h)
 *   u dir           the last cookie before the content of dir was replaced
 *   T [name]        the last removal of a tag; a tag (tag.h)
 *   O ino           the origin of an inode of a tag
 *   U               the names of user and group numbers (owners.h)
 *   R [name node]   the last question to watches; the report of one (reloads.h)
 *   v session id    the registration of the registrant `id` (registration.h)
 *   z               what is forgotten and must be erased (erasure.c)
 *
 *   d 1 "etc" --> i 7 (directory) <-- parent -- i 9 (file, 20 MiB)
 *                  d 7 "big" ------------------^ |-- chunk 0 --> b 10 0 ...
 *                  c 7 3 ----------------------^ |-- e 9 1 ----> b 11 0 ...
 *                                                `-- e 9 2 ----> b 12 0 ...
 *
 * Numbers are big-endian, so the order of the bytes is the order of the
 * numbers. Inode numbers and chunk ids come from one counter and are never
 * reused. So a single number tells a purge what to free, and a detached chunk
 * cannot reappear when its file grows again. The prefixes m and s belong to
 * kv. */
#ifndef FS_TREE_RECORDS_KEY_H
#define FS_TREE_RECORDS_KEY_H

#include "base/bytes.h"
#include "base/limits.h"

enum { KEY_BYTES_MAX = 1 + 8 + LIMIT_NAME_BYTES };

struct key {
	uint8_t data[KEY_BYTES_MAX];
};

enum key_prefix {
	KEY_INODE = 'i',
	KEY_XATTRS = 'x',
	KEY_ENTRY = 'd',
	KEY_COOKIE = 'c',
	KEY_CHUNK = 'e',
	KEY_BLOCK = 'b',
	KEY_DETACHED = 'g',
	KEY_ORPHAN = 'o',
	KEY_COUNTED = 'y',
	KEY_QUOTA = 'Q',
	KEY_LEDGER = 'p',
	KEY_COUNTERS = 'f',
	KEY_STAGING = 't',
	KEY_BOUNDARY = 'u',
	KEY_TAG = 'T',
	KEY_ORIGIN = 'O',
	KEY_OWNERS = 'U',
	KEY_RELOAD = 'R',
	KEY_LOCKS = 'l',
	KEY_DORMANT = 'L',
	KEY_TURN = 'M',
	KEY_LOCK_SUMMARY = 'k',
	KEY_RUN = 'a',
	KEY_LAST_RUN = 'r',
	KEY_HISTORY = 'h',
	KEY_BACKLINK = 'n',
	KEY_JOURNAL = 'j',
	KEY_CLOSES = 'q',
	KEY_UNCLOSED = 'w',
	KEY_PROGRAM = 'X',
	KEY_REGISTRATION = 'v',
	KEY_ERASURE = 'z',
};

/* Build a key in *key. The returned slice points into it. */
struct bytes key_all(struct key *key, enum key_prefix prefix);
struct bytes key_number(struct key *key, enum key_prefix prefix, uint64_t a);
struct bytes key_pair(struct key *key, enum key_prefix prefix, uint64_t a,
		      uint64_t b);
/* name is at most LIMIT_NAME_BYTES long. */
struct bytes key_entry(struct key *key, uint64_t dir, struct bytes name);

/* Return the first or second number of a key; 0: the key is too short. */
uint64_t key_first(struct bytes key);
uint64_t key_second(struct bytes key);
/* Return the name in the key of an entry. */
struct bytes key_name(struct bytes key);

#endif
