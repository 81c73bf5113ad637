/* SPDX-License-Identifier: Apache-2.0 */
/* place_file.h - the file `place`, which shows that a data directory is a copy.
 *
 * The file stores what no copy of files takes along: its own inode number and birth time,
 * those of the file `committed`, and the UUID of the machine. A copy therefore describes
 * another file or another machine. A rename, a reboot or a change of owner keeps all three.
 * The file also holds the generations of this directory and of the peers' (copied_data.h).
 *
 *   PF1  The node replaces the file when it starts and stops, and from time to time in
 *        between. So an older version that is written over it in place, as by cp, describes
 *        another inode too. rsync skips the file if it has not changed, but not `committed`.
 *   PF2  A copy that replaces the file stores its verdict there. So it remains a copy over
 *        restarts and crashes, until it saves the verdict PLACE_ORIGINAL.
 *   PF3  A fact counts only if it is known both then and now. An inode number alone proves
 *        nothing, because some filesystems draw new ones at each mount.
 *   PF4  The UUID is not used in a container that is expected to move between machines.
 *   PF5  Releases up to 1.0.0 ignore the file. Without it, the directory is a copy if the
 *        file `identity`, which each start replaces, was born after its last modification.
 *   PF6  A damaged file may have been that of a copy, and has lost the generations. So the
 *        directory counts as a copy.
 *
 * A snapshot of a disk or of a filesystem that is started on the same machine is not
 * recognized. All calls block on the disk. One thread at a time may make them. */
#ifndef RAFT_NODE_DATADIR_PLACE_FILE_H
#define RAFT_NODE_DATADIR_PLACE_FILE_H

#include "raft/core/raft.h"

/* The numbers are stored in the file. */
enum place_verdict {
	PLACE_ORIGINAL,
	PLACE_OTHER_FILES,
	PLACE_OTHER_MACHINE,
	PLACE_SUPERSEDED, /* a peer knows a higher generation */
	PLACE_DAMAGED,	  /* it counts as a copy (PF6) */
};

/* What the node keeps in the file. */
struct place_state {
	enum place_verdict verdict;
	uint64_t generation;
	struct place_peer {
		raft_id id; /* 0: the slot is free */
		uint64_t generation;
	} peers[LIMIT_PEERS];
};

struct place_file {
	int directory_fd;
	uint64_t machine; /* a digest of the UUID; 0: unknown */
	raft_id self;	  /* the file of another incarnation is ignored */
};

/* Open the directory and tell whether it is a copy. Call this before `identity` is saved.
 * The errors are those of disk.h. After one, nothing is open. */
[[nodiscard]] int place_file_open(struct place_file *f, const char *path,
				  raft_id self, struct place_state *state);
void place_file_close(struct place_file *f);
/* Replace the file. Durable on return. After an error of disk.h, the file is the old one or
 * the new one. */
[[nodiscard]] int place_file_save(const struct place_file *f,
				  const struct place_state *state);

/* The daemon is about to replace the files of this directory by copies of its own
 * (base/os/reclaim.h). Keep an original from becoming a copy by that. */
void place_file_before_reclaim(int directory_fd);

#endif
