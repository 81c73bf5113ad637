/* SPDX-License-Identifier: Apache-2.0 */
/* journal.h - the latest changes of the tree, from FS_LEVEL_HISTORY on.
 *
 * The journal is part of the state, so all nodes have the same events, and
 * snapshots and backups carry them. An entry of the log may have several.
 * For each event, every node finds the path and writes two keys.
 *
 *   JO1  Events are numbered from 0 without gaps, in the order of the log.
 *   JO2  The newest are kept: at most LIMIT_JOURNAL_EVENTS, and at most
 *        LIMIT_JOURNAL_BYTES. They do not count against the limits of the tree.
 *   JO3  A change of something without a path, such as an orphan, has no event.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_JOURNAL_JOURNAL_H
#define FS_TREE_JOURNAL_JOURNAL_H

#include "fs/tree/records/key.h"
#include "fs/tree/tree.h"

enum fs_event_kind {
	FS_EVENT_CREATE = 1, /* also a further name of a file */
	FS_EVENT_WRITE,
	FS_EVENT_ATTRIB,
	FS_EVENT_DELETE,
	FS_EVENT_RENAME,
	FS_EVENT_EXCHANGE,
	FS_EVENT_REPLACE, /* anything below this directory may be new */
};

struct fs_event {
	uint64_t number;
	uint64_t index;
	uint32_t part; /* counts the events of this index, from 1 */
	uint64_t time_ns;
	struct fs_origin origin;
	enum fs_event_kind kind;
	uint32_t type; /* S_IFMT bits of ino */
	uint64_t ino;
	uint64_t dir;	   /* the parent of path; 0: none is known */
	uint64_t replaced; /* the inode that had this name before, or 0 */
	/* Empty if it is too long, or not known (backlink.h). */
	struct bytes path;
	/* RENAME and EXCHANGE: where ino was before. */
	uint64_t old_dir;
	struct bytes old_path;
};

/* The numbers of the events that are kept. */
struct fs_journal_span {
	uint64_t first;
	uint64_t next;
};

/* The place after an event, as users name it. */
struct fs_position {
	uint64_t index;
	uint32_t part; /* 0: after all events of this index */
};

[[nodiscard]] int fs_journal_span(struct kv_reader *r,
				  struct fs_journal_span *span);
/* The paths of the event point into memory. -ENOENT: it is outside the span. */
[[nodiscard]] int fs_journal_get(struct kv_reader *r, uint64_t number,
				 struct buffer *memory, struct fs_event *event);
/* Get the position after an event. Errors as for fs_journal_get(). */
[[nodiscard]] int fs_journal_position(struct kv_reader *r, uint64_t number,
				      struct fs_position *position);
/* Get the number of the first event after the position, or else span.next. r
 * must not change. -ERANGE: events after the position may have been dropped. */
[[nodiscard]] int fs_journal_find(struct kv_reader *r,
				  struct fs_position position,
				  uint64_t *number);
/* Get the staging directory that has the old content after an FS_EVENT_REPLACE,
 * or 0 if there is none. */
[[nodiscard]] int fs_journal_old_content(struct kv_reader *r,
					 const struct fs_event *event,
					 uint64_t *dir);

/* As fs_journal_span() and fs_journal_get(), for KEY_JOURNAL or KEY_CLOSES. */
[[nodiscard]] int journal_ring_span(struct kv_reader *r, enum key_prefix ring,
				    struct fs_journal_span *span);
[[nodiscard]] int journal_ring_get(struct kv_reader *r, enum key_prefix ring,
				   uint64_t number, struct buffer *memory,
				   struct fs_event *event);

/* --- For operations ------------------------------------------------------- */

struct change;

/* These may be called once the operation can no longer be refused. They do
 * nothing at lower levels, and leave a failure of the store in c->failure. */

/* Record the event for name in event.dir and, if there is an event.old_dir, for
 * old_name in that. The caller sets the kind, the type and the inodes. */
void journal_event(struct change *c, struct fs_event event, struct bytes name,
		   struct bytes old_name);
/* Record an event for name in dir or, if name is empty, for the names of
 * ino. */
void journal_name(struct change *c, enum fs_event_kind kind, uint64_t dir,
		  struct bytes name, uint64_t ino, uint32_t type);
/* Record the event of a successful operation for the inode of its result, if it
 * has changed anything. The event has the usual kind (0: there is none), except
 * that creating a file is a CREATE and setting its size is a WRITE. */
void journal_operation(struct change *c, enum fs_event_kind usual);

/* Record a close for the names of ino (closes.h). */
void journal_close(struct change *c, uint64_t ino);
/* Store an event with its paths, and with the index, time and origin of c. */
[[nodiscard]] int journal_append(struct change *c, enum key_prefix ring,
				 const struct fs_event *event);
/* Verify JO1 and JO2, as fs_check() does. */
[[nodiscard]] int journal_check(struct kv_reader *r, enum key_prefix ring,
				struct buffer *problem);

#endif
