/* SPDX-License-Identifier: Apache-2.0 */
/* history_record.h - the keys and records of the history (history.h).
 *
 * An object is an inode or a name, identified by its key in the tree, or a former
 * name (former_name.h).
 *
 *   hs                      struct history_summary
 *   hm revision             the first second of an old revision, a mark
 *                           (former_name.h, FN4), and from level 7 on its clock_s and
 *                           the distance to its stretch, in 4 bytes each
 *   hv object 0 revision    struct version, then the old records of the object
 *   hh object               struct chain
 *   hl dir cookie revision  the name of a version, in listing order
 *   hc id                   struct share
 *   hq place                the queue of expiry: a revision, then an object, or
 *                           nothing for the record hm
 *   ho uid place            the queue of an owner (history_owner.h)
 *   hp place                struct ownership
 *   hg dir                  the last revision of which dir has lost a name
 *
 * A record has 8 bytes with its version, then the fields of its struct as
 * little-endian numbers of 8 bytes, then a body.
 *
 *   HR1  The versions of an object are dropped oldest first. Its chain counts
 *        them, and each has one place in the queue.
 *   HR2  A share belongs to the version of its last revision.
 *   HR3  summary.bytes is the sum of the costs of revisions, versions and
 *        shares. It is no less than the size of their keys and records.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_HISTORY_HISTORY_RECORD_H
#define FS_TREE_HISTORY_HISTORY_RECORD_H

#include "fs/tree/capacity.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/key.h"

enum history_table {
	HISTORY_SUMMARY = 's',
	HISTORY_REVISION = 'm',
	HISTORY_VERSION = 'v',
	HISTORY_CHAIN = 'h',
	HISTORY_LISTING = 'l',
	HISTORY_SHARE = 'c',
	HISTORY_QUEUE = 'q',
	HISTORY_OWNED = 'o',
	HISTORY_OWNERSHIP = 'p',
	HISTORY_GAP = 'g',
};

enum { HISTORY_TABLE_BYTES = 2, HISTORY_REVISION_COST = 64 };
constexpr int64_t HISTORY_UNKNOWN_S = INT64_MAX;

struct history_summary {
	uint64_t days;
	uint64_t versions_max;
	uint64_t bytes_max; /* FS_HISTORY_TENTH: of the tree's limit */
	uint64_t interval_s;
	uint64_t is_disk_low; /* as the last FS_OP_EXPIRE said */
	uint64_t bytes;
	uint64_t oldest; /* readable revision; at most newest + 1 */
	uint64_t newest; /* the number of the last interval */
	int64_t since_s; /* the first second of the present revision */
	/* These three describe the last interval. */
	int64_t start_s;    /* HISTORY_UNKNOWN_S: it was ended early */
	uint64_t first_ino; /* inodes from here on were made in it */
	uint64_t added_bytes;
	/* All places of the queue lie in [queue_first, queue_next). */
	uint64_t queue_first;
	uint64_t queue_next;
	/* The bytes that were copied in this window of LIMIT_APPLY_ENTRIES log
	 * indexes. */
	uint64_t copy_window;
	uint64_t copy_bytes;
	/* Of the present revision (struct history_time). Both are 0 and not stored
	 * before the first change under the cluster clock. */
	uint64_t clock_s;
	uint64_t stretch;
};

/* When the last change that a revision includes was made. Each time is rounded up. */
struct history_time {
	int64_t since_s; /* its date */
	/* Seconds since the start of the cluster clock; 0: it was made before. */
	uint64_t clock_s;
	/* A stretch is a series of revisions whose dates do not fall. This is the first
	 * revision of that stretch. All from before the cluster clock count as one. */
	uint64_t stretch;
};

/* The state of an object in the revisions in (previous, revision]. The body of
 * an inode is its record and then that of its extended attributes. An empty
 * body stands for a lost inode or an absent name. */
struct version {
	uint64_t revision;
	uint64_t previous;
	uint64_t place;
	uint64_t xattr_bytes;
};

struct chain {
	uint64_t count;
	uint64_t newest; /* revision */
};

/* A chunk that the versions of one file from `first` to `last` refer to. */
struct share {
	uint64_t first;
	uint64_t last;
	uint64_t bytes;
	uint64_t is_live; /* the file itself still has it */
};

/* Whose the version at a place is, and what it costs with its share. */
struct ownership {
	uint64_t uid;
	uint64_t bytes;
};

struct history_key {
	uint8_t data[HISTORY_TABLE_BYTES + KEY_BYTES_MAX + 9];
	size_t size;
};

/* Build or extend a key. The returned slice points into it. */
struct bytes history_key(struct history_key *key, enum history_table table);
struct bytes history_key_add(struct history_key *key, uint64_t number);
struct bytes history_key_number(struct history_key *key,
				enum history_table table, uint64_t number);
struct bytes history_key_chain(struct history_key *key, struct bytes object);
struct bytes history_key_version(struct history_key *key, struct bytes object,
				 uint64_t revision);
struct bytes history_key_owned(struct history_key *key, uint32_t uid,
			       uint64_t place);
/* body: that of a version of the name `object`, not empty. */
[[nodiscard]] int history_key_listing(struct history_key *key,
				      struct bytes object, uint64_t revision,
				      struct bytes body);

/* fields: a struct of numbers of 8 bytes. body may be nullptr; it is replaced. */
[[nodiscard]] int history_record_decode(struct bytes value, void *fields,
					size_t size, struct buffer *body);
/* -ENOENT. */
[[nodiscard]] int history_record_get(struct kv_reader *r, struct bytes key,
				     void *fields, size_t size);
void history_record_put(struct kv_batch *b, struct bytes key,
			const void *fields, size_t size, struct bytes body);
/* Replace *key by the first key from there on that shares its first
 * prefix_size bytes, and decode its record. -ENOENT. */
[[nodiscard]] int history_record_seek(struct kv_reader *r,
				      struct history_key *key,
				      size_t prefix_size, void *fields,
				      size_t size, struct buffer *body);

/* A tree without the record has the defaults. */
[[nodiscard]] int history_summary_get(struct kv_reader *r,
				      struct history_summary *s);
void history_summary_put(struct kv_batch *b, const struct history_summary *s);
bool history_summary_is_on(const struct history_summary *s);
/* Return the limit that was set, and the one that applies now. The second is
 * lower while a disk is nearly full. */
uint64_t history_summary_limit(const struct history_summary *s,
			       uint64_t tree_bytes_max);
uint64_t history_summary_limit_now(const struct history_summary *s,
				   uint64_t tree_bytes_max);

/* -ERANGE: the revision has expired or is yet to come. */
[[nodiscard]] int history_time_get(struct kv_reader *r,
				   const struct history_summary *s,
				   uint64_t revision,
				   struct history_time *time);
void history_time_put(struct kv_batch *b, uint64_t revision,
		      const struct history_time *time, struct bytes mark);

/* An object without versions has a chain of zeros. */
[[nodiscard]] int history_chain_get(struct kv_reader *r, struct bytes object,
				    struct chain *chain);
/* Get the first version of this revision or a later one. -ENOENT. */
[[nodiscard]] int history_version_get(struct kv_reader *r, struct bytes object,
				      uint64_t revision,
				      struct version *version,
				      struct buffer *body);
/* Get the version of exactly this revision, which must exist. */
[[nodiscard]] int history_version_at(struct kv_reader *r, struct bytes object,
				     uint64_t revision, struct version *version,
				     struct buffer *body);
uint64_t history_version_cost(struct bytes object, size_t body_size);
/* -ENOENT. */
[[nodiscard]] int history_share_get(struct kv_reader *r, uint64_t id,
				    struct share *share);

#endif
