/* SPDX-License-Identifier: Apache-2.0 */
/* old_notes.h - the bounded table in which old_reads.h keeps what each program knows.
 *
 * The table lies in the takeover state, and only its index is in the heap.
 *
 *   ON1  A note counts once its kind is stored, and a program once its id is. So the daemon
 *        may be killed anywhere.
 *   ON2  A program gets a share of the room that is free, so that a backup job leaves some
 *        to the others. The results of the judgement get a larger share than its inputs.
 *
 * Nothing here takes a lock. */
#ifndef FS_MOUNT_PATHS_OLD_NOTES_H
#define FS_MOUNT_PATHS_OLD_NOTES_H

#include "fs/mount/saved/takeover_state.h"
#include "fs/tree/tree.h"

/* What a program has learned of a file. Each value can mislead it more than the one before. */
enum knowledge : uint8_t {
	KNOWS_LISTING, /* a listing lacked the file */
	KNOWS_ABSENCE,
	KNOWS_ATTRIBUTES,
	KNOWS_CONTENT,
};

enum note_kind : uint8_t {
	NOTE_FREE,
	/* Answers from the old copy. The judgement removes these three. */
	NOTE_NAME,    /* a look-up in the directory ino */
	NOTE_FILE,    /* any inode but a directory */
	NOTE_LISTING, /* of the directory ino */
	/* The program must not destroy this inode, or whatever has this name. */
	NOTE_STALE_FILE,
	NOTE_STALE_NAME,
	NOTE_STALE_RIGHTS, /* its successor would get the old owner or mode */
	NOTE_REMOVED_NAME, /* it would bring the file back */
	NOTE_KNOWN, /* it has read this version, whatever other notes suggest */
};

/* The takeover state stores the next three (takeover_state.h, LE3). */
struct old_note {
	_Atomic enum note_kind kind;
	enum knowledge knowledge;
	uint16_t program; /* its index */
	/* Of a file, or of an absent name: the look-ups whose result the program has seen. */
	uint16_t look_count;
	bool was_opened; /* only for reading */
	uint32_t rights; /* old_note_rights() of a file */
	uint64_t ino;
	uint64_t offset; /* a read at or before this one reads the file again */
	union {
		struct {
			uint64_t found;	 /* 0: the name was absent */
			uint64_t target; /* the same, after links */
		};
		struct {
			uint64_t version;
			int64_t mtime_ns;
		};
		uint64_t last_cookie;
		struct {
			uint64_t unique;
			pid_t thread;
			uint8_t harms; /* a bit for each that was refused to it */
		} refusal;
	};
	uint8_t name_size;
	uint8_t name[LIMIT_NAME_BYTES];
};

/* Notes were lost, so each file counts as stale that has changed in (since, until]. */
struct old_doubt {
	uint64_t since_index, until_index;
};

enum {
	/* They take 20 MiB. A file needs two, so one program can read 16,000 files. */
	OLD_NOTES_MAX = 1 << 16,
	OLD_PROGRAMS_MAX = 4096,
	OLD_DOUBTS_MAX = 4, /* older ones are merged */
	OLD_PROGRAM_SHARED = INT32_MAX,
};

struct old_program {
	/* A session, the negative caller_id() of a user, or OLD_PROGRAM_SHARED for all who have
	 * found no room. 0: the slot is free. */
	_Atomic pid_t id;
	uint32_t uid;
	uint32_t note_count;
	bool is_unjudged;
	bool has_lost_notes; /* since the last judgement */
	bool has_draft; /* its new file has waited through the outage (old_reads.h, RS5) */
	enum knowledge lost_knowledge;
	uint64_t since_index; /* of the old copy that it has seen first */
	uint64_t judged_ms;
	struct old_doubt doubts[OLD_DOUBTS_MAX]; /* the newest first */
};

struct old_notes {
	struct saved_old_notes {
		_Atomic uint32_t program_end, note_end; /* the rest is unused */
		struct old_program programs[OLD_PROGRAMS_MAX];
		struct old_note notes[OLD_NOTES_MAX];
	} *saved;
	atomic_uint program_count; /* any thread may read it */
	uint32_t note_count;
	/* Chains of notes, which are numbered from 1. */
	uint32_t first_free, *buckets, *next;
};

struct note_key {
	enum note_kind kind;
	uint64_t ino;
	struct bytes name;
};

/* Continue with what the state has. It may be nullptr, and is not used afterwards. */
void old_notes_init(struct old_notes *all, struct takeover_state *state);
void old_notes_deinit(struct old_notes *all);

/* Find or add the program. Without room, return the shared one. */
struct old_program *old_notes_program(struct old_notes *all, pid_t id,
				      uint32_t uid);
/* Return the program after p, or the first one after nullptr; nullptr: there is none. */
struct old_program *old_notes_next_program(const struct old_notes *all,
					   const struct old_program *p);
/* Remove the programs for which is_over() holds, with their notes. */
void old_notes_sweep(struct old_notes *all,
		     bool (*is_over)(void *context,
				     const struct old_program *p),
		     void *context);

struct old_note *old_notes_find(const struct old_notes *all,
				const struct old_program *p,
				struct note_key key);
/* Return the note with this key. If it is new, it has the other fields of `fields`.
 * nullptr: there is no room (ON2). */
struct old_note *old_notes_add(struct old_notes *all, struct old_program *p,
			       struct note_key key,
			       const struct old_note *fields);
/* As old_notes_next_program(). n may have been removed. */
struct old_note *old_notes_next(const struct old_notes *all,
				const struct old_note *n);
void old_notes_remove(struct old_notes *all,
		      struct old_note *n); /* or nullptr */

static inline struct old_program *old_notes_owner(const struct old_notes *all,
						  const struct old_note *n)
{
	return &all->saved->programs[n->program];
}

/* Return a digest of the owner, the group and the mode. */
uint32_t old_note_rights(const struct fs_attr *file);

static inline struct bytes old_note_name(const struct old_note *n)
{
	return bytes_of(n->name, n->name_size);
}

#endif
