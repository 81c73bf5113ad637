/* SPDX-License-Identifier: Apache-2.0 */
/* backup.h - backups, and new clusters from a backup or from one survivor.
 * The rules of kv.h for threads and callbacks apply. */
#ifndef KV_BACKUP_BACKUP_H
#define KV_BACKUP_BACKUP_H

#include "kv/kv.h"

struct kv_backup_info {
	uint64_t index; /* of the last entry that it contains */
	uint64_t term;
	/* Since 1970, by the clock of the node that made it. */
	uint64_t made_ns;
	char name[LIMIT_NODE_NAME_BYTES + 1]; /* of that node */
	char cluster[33];		      /* hex */
	uint64_t bytes;
};

/* Called exactly once for each kv_backup(), on a thread of its own. text is a
 * line for the user, borrowed.
 * 0: the file is complete and durable.
 * STATUS_PENDING: another backup is in progress, and has not ended within 2 s.
 * STATUS_NOT_READY: there is no state yet.
 * STATUS_EXISTS: the path names something that is not a regular file.
 * STATUS_INVALID: the path is in the data directory.
 * STATUS_CORRUPT: the state is damaged; see kv_backup_damaged().
 * STATUS_INTERRUPTED, STATUS_ENDED, STATUS_NO_SPACE, STATUS_IO, ...: it
 * failed. */
typedef void (*kv_saved)(void *context, int status, const char *text);

/* Save the state that this node has applied at one instant to the file `path`,
 * while everything else continues. path is absolute. The file gets mode 0600.
 * An existing regular file is replaced in one step; anything else is refused.
 * The tables of the state are hard-linked meanwhile, so little more space is
 * needed than for the file itself. */
void kv_backup(struct kv *kv, const char *path, kv_saved saved, void *context);
/* The same, but give the bytes of the file to `take`, in parts of little more than
 * 256 KiB at most. It is called on the thread of the backup and may block, but not
 * beyond the call of kv_close(). If it returns false, the backup ends with
 * STATUS_INTERRUPTED. */
typedef bool (*kv_backup_take)(void *context, struct bytes part);
void kv_backup_stream(struct kv *kv, kv_backup_take take, kv_saved saved,
		      void *context);
/* Cancel the backup that was requested with this context, whether it runs or waits for
 * its turn. nullptr: cancel both. */
void kv_backup_interrupt(struct kv *kv, const void *context);
/* After STATUS_CORRUPT, call this once the user has been told. If the node can be
 * repaired, the process exits for that. */
void kv_backup_damaged(struct kv *kv);

/* kv_restore() and kv_recover() work on a data directory that no daemon uses.
 * Of config they use name, data, listen, peers (only this node's own address)
 * and machine.
 *
 * Create the data directory, which must be missing or empty, from a backup. The
 * result is a new cluster of this node alone, to which others can be added. The
 * whole file is verified first. STATUS_EXISTS: the directory is not empty.
 * Other errors as for kv_open(). */
[[nodiscard]] int kv_restore(const struct kv_config *config, const char *file,
			     struct kv_backup_info *info,
			     struct buffer *problem);

/* What kv_recover() found in the data directory. */
struct kv_survivor {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	bool alone; /* no other node votes: it needs no recovery */
	/* An earlier recovery was interrupted, so it must be repeated even if
	 * `alone` is set. */
	bool unfinished;
	char cluster[33];
	uint64_t applied;
	/* Up to which this node knows the log to be committed. */
	uint64_t commit;
	uint64_t last;	/* of the log */
	bool repairing; /* it was damaged and may lack entries */
};

/* Begin a new cluster in the data directory, with this node as its only member.
 * This is for a cluster whose quorum is lost for good. The state gets
 * everything that the log holds, committed or not. What the other nodes
 * acknowledged without this one is lost. If `go` is false, only fill in
 * survivor. An interrupted recovery must be repeated. If config->name is nullptr,
 * the name is read from the directory.
 * STATUS_NOT_FOUND: the directory is not that of a node.
 * Other errors as for kv_open(). */
[[nodiscard]] int kv_recover(const struct kv_config *config,
			     struct kv_survivor *survivor, bool go,
			     struct buffer *problem);

#endif
